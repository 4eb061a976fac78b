// Writes whose commit replaces the read barrier, and their races with changes at other nodes.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "access/users.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class UnconfirmedWrites : public FrontTest {
 protected:
  static constexpr std::string_view kNoKeyRights =
      "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n";

  UnconfirmedWrites() {
    fake_node().lease = true;
    EXPECT_EQ(ask(admin_, "ACL SETUSER bob on >pw +@all ~* &*\r\n"), "+OK\r\n");
    EXPECT_EQ(ask(bob_, "AUTH bob pw\r\n"), "+OK\r\n");
    fake_node().lease = false;
    fake_node().fences = 0;
  }

  // As a write that another node has acknowledged, and that this node applies only now.
  static void apply(Batch batch) {
    ASSERT_TRUE(fake_node().cluster().commit(std::move(batch)).ok());
  }
  std::string row_of_bob() const {
    return std::string(node_->moment().get(access::kUsersTable, "bob").value_or(Found()).value);
  }
  void rewrite_bob(std::string_view keys = "~*") {
    std::string row = row_of_bob();
    row.replace(row.find("~*"), 2, keys);
    apply(Batch().put(access::kUsersTable, "bob", row));
  }
  // The node gets the writes, and answers none yet.
  void send(std::string_view requests) {
    bob_.type(requests);
    front_->turn();
    EXPECT_EQ(bob_.replies(), "");
  }
  std::string replies() {
    settle();
    return bob_.replies();
  }
  std::string value_of(std::string_view key) const {
    const Moment now = node_->moment();
    return std::string(now.get("0", key).value_or(Found{.value = "absent"}).value);
  }
  void cache(std::string_view options = "") {
    ask(bob_, "HELLO 3\r\nCLIENT TRACKING ON" + std::string(options) + "\r\nMGET a b\r\n");
    fake_node().fences = 0;
  }
  static std::string stale(std::string_view key) {
    return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\n" + std::string(key) + "\r\n";
  }

  TestClient& admin_ = connect();
  TestClient& bob_ = connect();
};

TEST_F(UnconfirmedWrites, TakeNoBarrier) {
  EXPECT_EQ(ask(bob_, "SET a 1\r\nSET a 2 NX\r\nINCR a\r\nDEL b\r\n"),
            "+OK\r\n$-1\r\n:2\r\n:0\r\n");
  EXPECT_EQ(ask(admin_, "SET b 1\r\n"), "+OK\r\n");
  EXPECT_EQ(fake_node().fences, 0U);
}

TEST_F(UnconfirmedWrites, ShareOneBarrierWithTheReadsAmongThem) {
  EXPECT_EQ(ask(bob_, "SET a 1\r\nGET a\r\nINCR a\r\nGET a\r\n"),
            "+OK\r\n$1\r\n1\r\n:2\r\n$1\r\n2\r\n");
  EXPECT_EQ(fake_node().fences, 1U);
}

TEST_F(UnconfirmedWrites, AreRefusedOrAppliedByTheNewRights) {
  send("APPEND a 1\r\nSET b 1\r\nSET b 1 NX\r\nAPPEND a 2\r\n");
  rewrite_bob("~a");
  EXPECT_EQ(replies(), ":1\r\n" + std::string(kNoKeyRights) + std::string(kNoKeyRights) + ":2\r\n");
  EXPECT_EQ(value_of("a"), "12");
  EXPECT_EQ(value_of("b"), "absent");
}

TEST_F(UnconfirmedWrites, OfTheDefaultUserNoticeItsFirstPassword) {
  admin_.type("SET a 1\r\n");
  front_->turn();
  apply(Batch().put(access::kUsersTable, "default", row_of_bob()));
  settle();
  EXPECT_EQ(admin_.replies(), "-NOAUTH Authentication required.\r\n");
  EXPECT_EQ(value_of("a"), "absent");
}

TEST_F(UnconfirmedWrites, AreNotRefusedByOutdatedRights) {
  const std::string with_all_keys = row_of_bob();
  rewrite_bob("~b");
  send("SET a 1\r\n");
  apply(Batch().put(access::kUsersTable, "bob", with_all_keys));
  EXPECT_EQ(replies(), "+OK\r\n");
}

TEST_F(UnconfirmedWrites, AreNotOvertakenWhileTheyAreSentAgain) {
  for (const bool has_lease : {false, true}) {
    for (const std::string_view later :
         {"APPEND a 2\r\n", "MULTI\r\nAPPEND a 2\r\nEXEC\r\nPING\r\n"}) {
      apply(Batch().erase("0", "a"));
      fake_node().lease = false;
      send("APPEND a 1\r\n");
      rewrite_bob();
      fake_node().lease = has_lease;
      send(later);
      fake_node().run_fences();
      front_->turn();
      (void)replies();
      EXPECT_EQ(value_of("a"), "12") << later << has_lease;
    }
  }
}

TEST_F(UnconfirmedWrites, AreNotSentAgainIfTheirOwnConditionHasFailed) {
  for (const std::string_view write : {"SET a 2 NX", "MSETNX a 2", "RAM.CAS a 0 2"}) {
    apply(Batch().put("0", "a", "1"));
    send(std::string(write) + "\r\nDEL a\r\n");
    fake_node().run_writes();
    rewrite_bob();
    EXPECT_TRUE(replies().ends_with(":1\r\n"));
    EXPECT_EQ(value_of("a"), "absent") << write;
  }
}

TEST_F(UnconfirmedWrites, AreNotSentAgainBeforeAWriteInDoubt) {
  send("SET a 1\r\nSET a 2\r\n");
  rewrite_bob();
  fake_node().run_writes(1);
  front_->turn();
  fake_node().write_status = [] { return Status::unknown_outcome("late"); };
  fake_node().run_writes(1);
  fake_node().write_status = nullptr;
  const std::string both = replies();
  EXPECT_TRUE(both.starts_with("-TRYAGAIN this user was changed")) << both;
  EXPECT_NE(both.find("-INDOUBT"), std::string::npos) << both;
  EXPECT_EQ(value_of("a"), "absent");
}

TEST_F(UnconfirmedWrites, TellARevokedUserNothingElse) {
  const std::string with_all_keys = row_of_bob();
  fake_node().write_status = [] { return Status::out_of_memory("full"); };
  for (const std::string_view write : {"SET a 1\r\n", "SET a 1 EX never\r\n"}) {
    apply(Batch().put(access::kUsersTable, "bob", with_all_keys));
    send(write);
    fake_node().run_writes();
    front_->turn();
    rewrite_bob("~b");
    EXPECT_EQ(replies(), kNoKeyRights) << write;
  }
}

TEST_F(UnconfirmedWrites, FollowTheInvalidationsOfEarlierChanges) {
  cache();
  send("SET b 1\r\n");
  apply(Batch().put("0", "a", "new"));
  EXPECT_EQ(replies(), stale("a") + "+OK\r\n" + stale("b"));
  EXPECT_EQ(fake_node().fences, 0U);
}

TEST_F(UnconfirmedWrites, PrecedeTheInvalidationsOfLaterChanges) {
  cache(" NOLOOP");
  send("SET b 1\r\n");
  apply(Batch().put("0", "a", "new"));
  fake_node().run_writes();
  apply(Batch().put("0", "b", "newer"));
  EXPECT_EQ(replies(), stale("a") + "+OK\r\n" + stale("b"));
}

TEST_F(UnconfirmedWrites, FollowTheInvalidationsAlsoIfTheyChangeNothingOrFail) {
  cache();
  send("DEL c\r\n");
  apply(Batch().put("0", "a", "new"));
  EXPECT_TRUE(replies().starts_with(stale("a") + ":0\r\n"));

  fake_node().write_status = [] { return Status::out_of_memory("full"); };
  send("SET c 1\r\n");
  fake_node().run_writes();
  front_->turn();
  apply(Batch().put("0", "b", "new"));
  EXPECT_TRUE(replies().starts_with(stale("b") + "-OOM"));
  EXPECT_EQ(fake_node().fences, 1U);

  fake_node().write_status = [] { return Status::unavailable("no leader is known"); };
  EXPECT_TRUE(ask(bob_, "SET c 1\r\n").starts_with(">2\r\n$10\r\ninvalidate\r\n_\r\n-CLUSTERDOWN"));
}

class UnconfirmedWritesWithoutUsers : public FrontTest {};

// The first write changes nothing, so the invalidation is sent ahead of its reply.
TEST_F(UnconfirmedWritesWithoutUsers, RepeatAnInvalidationThatAnOlderReplyHasFollowed) {
  TestClient& client = connect();
  fake_node().lease = false;
  ask(client, "HELLO 3\r\nCLIENT TRACKING ON\r\nGET a\r\n");
  for (const char* requests :
       {"DEL c\r\n", "MULTI\r\nGET a\r\nSET x 1\r\nEXEC\r\n", "SET y 1\r\n"}) {
    client.type(requests);
    front_->turn();
    if (fake_node().run_fences() > 0) front_->turn();
  }
  ASSERT_EQ(fake_node().run_writes(2), 2U);
  ASSERT_TRUE(fake_node().cluster().commit(std::move(Batch().put("0", "a", "new"))).ok());
  ASSERT_EQ(fake_node().run_writes(), 1U);
  settle();
  const std::string replies = client.replies();
  const size_t old_value = replies.find("*2\r\n_\r\n+OK\r\n");
  ASSERT_NE(old_value, std::string::npos) << replies;
  EXPECT_NE(replies.find("invalidate\r\n*1\r\n$1\r\na\r\n", old_value), std::string::npos)
      << replies;
}

}  // namespace
}  // namespace ram::resp
