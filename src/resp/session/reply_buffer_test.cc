#include "resp/session/reply_buffer.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "api/server_port.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class LongStrings : public FrontTest {
 protected:
  // Returns the reply that GET gives afterwards.
  std::string put(const std::string& key, char filler, size_t size = kSharedStringBytesMin) {
    const std::string value = key + std::string(size, filler);
    EXPECT_EQ(ask(request({"SET", key, value})), "+OK\r\n");
    return "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
  }
  size_t take_shared_count() { return std::exchange(clients_.front()->wire.stored_values, 0); }
};

TEST_F(LongStrings, AreSentWithoutACopy) {
  for (const char* const command :
       {"GET a", "GETDEL a", "GETEX a EX 100", "GETSET a x", "SET a x GET", "SET a x NX GET"}) {
    const std::string a = put("a", 'v');
    EXPECT_EQ(ask(command), a) << command;
    EXPECT_EQ(take_shared_count(), 1U) << command;
  }
}

TEST_F(LongStrings, KeepTheirPlacesAmongOtherReplies) {
  const std::string a = put("a", 'v');
  const std::string b = put("b", 'w');
  fake_node().lease = true;
  EXPECT_EQ(ask("MGET a none b\r\nKEYS a\r\nGET b\r\nCLIENT REPLY SKIP\r\nMGET a b\r\nGET a\r\n"
                "CLIENT REPLY SKIP\r\nGETDEL a\r\nGET a"),
            "*3\r\n" + a + "$-1\r\n" + b + "*1\r\n$1\r\na\r\n" + b + a + "$-1\r\n");
  EXPECT_EQ(take_shared_count(), 4U);
  EXPECT_EQ(clients_.front()->connection.unread_bytes(), 0U);
}

TEST_F(LongStrings, AreCopiedForOtherKindsOfReply) {
  const std::string a = put("a", 'v');
  EXPECT_TRUE(ask("GETEX a EX 0").starts_with("-ERR invalid expire"));
  ask("RPUSH tree " + std::string(2'000, 'e'));
  ask("MULTI\r\nGETDEL a\r\nLLEN tree");
  EXPECT_EQ(ask("EXEC"), "*2\r\n" + a + ":1\r\n");
  EXPECT_EQ(take_shared_count(), 0U);
}

TEST_F(LongStrings, LimitAPipelineOfConditionalSetsEvenIfMemoryIsAmple) {
  constexpr size_t kSize = size_t{256} << 10;
  FrontOptions options;
  options.reply_bytes_max = 2 * kSize;
  options.all_unread_bytes_max = 100 * kSize;
  make_front(options);
  const std::string a = put("a", 'v', kSize);
  ASSERT_TRUE(front_->memory().is_ample());
  TestClient& client = *clients_.front();
  for (int i = 0; i < 50; ++i) client.type("SET a x NX GET\r\n");
  front_->turn();
  EXPECT_GT(client.connection.queued(), 1U);
  EXPECT_LE(client.connection.queued() * kSize, front_->memory().window());
  settle();
  EXPECT_EQ(client.replies().size(), 50 * a.size());
}

TEST_F(LongStrings, CountTowardsTheLimits) {
  FrontOptions options;
  options.reply_bytes_max = options.output_bytes_max = 3 * kSharedStringBytesMin;
  options.turn_bytes_max = 100;
  make_front(options);
  const std::string a = put("a", 'v');
  const std::string b = put("b", 'w', 200);
  EXPECT_TRUE(ask("MGET a a a").starts_with("-ERR the reply would be larger"));
  EXPECT_EQ(ask("MGET a b a"), "*3\r\n" + a + b + a);
  clients_.front()->wire.reads = false;
  EXPECT_EQ(ask("GET a\r\nGET a\r\nGET a\r\nGET a"), a + a + a);
  EXPECT_EQ(front_->memory().unread_bytes(), 3 * a.size());
}

}  // namespace
}  // namespace ram::resp
