// The memory that blocked commands and watched keys hold, for as long as their clients like.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace parked_test {

constexpr size_t kKiB = 1'024;

// Half of that share may be parked, which is about 2,000 awaited or 3,000 watched keys.
class Parked : public FrontTest {
 protected:
  Parked() : FrontTest(FrontOptions{.all_unread_bytes_max = 2'048 * kKiB}) {
    fake_node().lease = true;
  }

  std::string keys(int count) {
    std::string all;
    for (int i = 0; i < count; ++i) all.append(" key:").append(std::to_string(next_key_++));
    return all;
  }
  // The fake node would end a wait, so it does not run.
  TestClient& park(const std::string& requests) {
    TestClient& client = connect();
    client.type(requests + "\r\n");
    for (int turn = 0; turn < 3; ++turn) front_->turn();
    return client;
  }
  size_t parked_bytes() { return server_->totals().parked_bytes.get(); }

  const std::string refused_ = "-" + std::string(kTooMuchParked) + "\r\n";
  int next_key_ = 0;
};

TEST_F(Parked, AwaitedKeysAreBoundedAndReturnedWhenTheWaitEnds) {
  for (int i = 0; i < 2; ++i) ASSERT_EQ(park("BRPOP" + keys(1'000) + " 0").replies(), "");
  EXPECT_EQ(park("BZPOPMIN" + keys(1'000) + " 0").replies(), refused_) << "it is not counted";
  std::string ids;
  for (int i = 0; i < 1'000; ++i) ids += " $";
  EXPECT_EQ(park("XREAD BLOCK 0 STREAMS" + keys(1'000) + ids).replies(), refused_);
  settle();
  EXPECT_EQ(parked_bytes(), 0U);
  EXPECT_EQ(park("BRPOP" + keys(1'000) + " 0").replies(), "");
}

TEST_F(Parked, RequestsBehindABlockedOneCountAndAFewKeysAreNeverRefused) {
  const std::string requests = "BRPOP jobs 0\r\nECHO " + std::string(28'000, 'v');
  int served = 0;
  while (served < 100 && park(requests).replies().empty()) ++served;
  EXPECT_LE(served * 28'000, 1'024 * 1'024) << "it is not counted";
  while (park("WATCH" + keys(10)).replies() != refused_) ASSERT_LT(next_key_, 20'000);
  EXPECT_EQ(park("BRPOP" + keys(5) + " 0").replies(), "");
  EXPECT_EQ(park("WATCH" + keys(5)).replies(), "+OK\r\n");
}

TEST_F(Parked, AWatchIsServedOrRefusedAtOnceAndHoldsNoGrant) {
  TestClient& client = connect();
  std::string all;
  for (int i = 0; i < 7; ++i) all += "WATCH" + keys(500) + "\r\n";
  const std::string replies = ask(client, all);
  EXPECT_TRUE(replies.starts_with("+OK\r\n+OK\r\n") && replies.ends_with(refused_)) << replies;
  EXPECT_EQ(server_->client_memory().granted(), 0U) << "others would wait for it";
  EXPECT_EQ(ask(client, "MULTI\r\nSET a 1\r\nEXEC\r\n"), "+OK\r\n+QUEUED\r\n*-1\r\n");
  EXPECT_EQ(parked_bytes(), 0U);
}

TEST_F(Parked, WatchedKeysAreReturnedHoweverTheyEnd) {
  for (const char* const end : {"UNWATCH\r\n", "MULTI\r\nEXEC\r\n", "RESET\r\n", ""}) {
    TestClient& client = connect();
    ASSERT_EQ(ask(client, "WATCH" + keys(2'000) + "\r\n"), "+OK\r\n");
    EXPECT_GT(parked_bytes(), 500 * kKiB);
    *end == '\0' ? clients_.pop_back() : (void)ask(client, end);
    EXPECT_EQ(parked_bytes(), 0U) << end;
  }
}

TEST_F(Parked, ABlockedConnectionAmongManyKeepsNoBuffers) {
  for (int i = 0; i < 200; ++i) connect();
  std::string reads;
  for (int i = 0; i < 100; ++i) reads += "MGET a b\r\n";
  TestClient& client = park("ECHO " + std::string(28'000, 'v') + "\r\n" + reads + "BRPOP jobs 0");
  ASSERT_TRUE(client.connection.is_blocked());
  EXPECT_LT(client.connection.output().spare_bytes(), 100U) << "a buffer was kept";
  EXPECT_LT(client.connection.pipeline().capacity_bytes(), 2 * kKiB) << "a buffer was kept";
  EXPECT_LE(client.connection.space().size(), 16 * kKiB) << "a buffer was kept";

  TestClient& followed = park("BRPOP jobs 0\r\nECHO behind");
  settle();
  EXPECT_EQ(followed.replies(), "*-1\r\n$6\r\nbehind\r\n");
}

}  // namespace parked_test
}  // namespace
}  // namespace ram::resp
