// Dumps of collections, with concurrent writers.
#include <cstddef>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class DumpOfCollections : public FrontTest {
 protected:
  static constexpr int kElements = 2'000;

  // Elements of 600 bytes, so that the collection takes several pieces.
  void fill(std::string_view command, std::string_view key, char letter) {
    for (int i = 0; i < kElements; i += 100) {
      std::string line = std::string(command) + " " + std::string(key);
      for (int j = i; j < i + 100; ++j) {
        const std::string number = " " + std::to_string(j);
        line += command == "SADD" ? number + std::string(600, letter)
                                  : number + number + std::string(600, letter);
      }
      ASSERT_TRUE(ask(line).starts_with(":"));
    }
  }
  // Appends the next piece; false at the end.
  bool read_piece(TestClient& client, std::string& text) {
    const std::string reply = ask(client, "RAM.DUMP NEXT\r\n");
    if (reply == "$-1\r\n" || reply[0] != '$') {
      EXPECT_EQ(reply, "$-1\r\n");
      return false;
    }
    EXPECT_LT(reply.size(), size_t{800} << 10);
    const size_t line = reply.find("\r\n") + 2;
    text.append(reply, line, reply.size() - line - 2);
    return true;
  }
  std::string contents() {
    return ask("HGETALL h") + ask("SMEMBERS s") + ask("ZRANGE z 0 -1 WITHSCORES") +
           ask("HGETALL small") + ask("PEXPIRETIME z") + ask("GET string") + ask("DBSIZE");
  }
  static size_t limbo_bytes() { return fake_node().cluster().slot().current().limbo_bytes(); }
  static void free_all() {
    store::StoreSlot& slot = fake_node().cluster().slot();
    while (slot.tick(1'000) || slot.tick(1'000)) {
    }
  }
};

TEST_F(DumpOfCollections, RecreatesThemAsTheyWereWhateverHappensBetweenItsPieces) {
  fill("HSET", "h", 'a');
  fill("SADD", "s", 'a');
  fill("ZADD", "z", 'a');
  ask("HSET small b 1 a 2");
  ask("SET string v");
  ask("PEXPIREAT z 1700000009000");
  const std::string before = contents();

  TestClient& client = connect();
  ASSERT_EQ(ask(client, "RAM.DUMP START\r\n"), "+OK\r\n");
  const char* const changes[] = {
      "ZREMRANGEBYRANK z 0 1500", "RENAME h moved", "SPOP s 500", "DEL s small",
      "HSET moved 1 new",         "FLUSHALL"};
  std::string text;
  for (const char* const change : changes) {
    ASSERT_FALSE(ask(change).starts_with("-")) << change;
    free_all();
    ASSERT_TRUE(read_piece(client, text));
  }
  while (read_piece(client, text)) {
  }
  free_all();
  EXPECT_EQ(limbo_bytes(), 0);

  EXPECT_NE(text.find("ram dump 3 of"), std::string::npos);
  EXPECT_EQ(ask(client, text).find("\r\n-"), std::string::npos);
  EXPECT_TRUE(contents() == before);
}

TEST_F(DumpOfCollections, KeepsNoMoreThanTheDataHoweverMuchIsWritten) {
  fill("HSET", "h", 'a');
  free_all();
  const size_t data = fake_node().cluster().slot().memory_bytes();
  TestClient& client = connect();
  ask(client, "RAM.DUMP START\r\n");
  std::string text;
  ASSERT_TRUE(read_piece(client, text));
  for (const char letter : {'b', 'c', 'd'}) fill("HSET", "h", letter);
  free_all();
  EXPECT_GT(limbo_bytes(), data / 2);
  EXPECT_LT(limbo_bytes(), data * 11 / 10);  // with the list of what is kept

  clock_.pass(std::chrono::seconds(30));  // and so it is given up
  front_->sweep();
  settle();
  free_all();
  EXPECT_EQ(limbo_bytes(), 0);
}

TEST_F(DumpOfCollections, WaitsOutAFullMailboxAndEndsWithItsNode) {
  ask("HSET h a 1");
  ask("RAM.DUMP START");
  fake_node().look_status = [] { return Status::overloaded("full"); };
  EXPECT_EQ(ask("RAM.DUMP NEXT"), "$0\r\n\r\n");
  fake_node().look_status = nullptr;
  EXPECT_NE(ask("RAM.DUMP NEXT").find("HSET"), std::string::npos);

  ask("RAM.DUMP START");
  fake_node().look_status = [] { return Status::unavailable("the node has stopped"); };
  EXPECT_EQ(ask("RAM.DUMP NEXT"), "-ERR the dump was given up: the node has stopped\r\n");
}

}  // namespace
}  // namespace ram::resp
