// When a front hands the writes of its clients to the node.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class GatheredWrites : public FrontTest {
 protected:
  GatheredWrites() : first_(connect()), second_(connect()) {
    fake_node().lease = true;
    front_->change_options([](FrontOptions& options) {
      options.gather_time_max = std::chrono::milliseconds(1);
      options.gathered_writes_max = 5;
    });
  }

  void write_from_two() {
    settle();
    fake_node().commits = 0;
    first_.type("INCR n\r\n");
    second_.type("INCR n\r\n");
    wakes_ = 0;
    front_->turn();
    EXPECT_EQ(fake_node().commits, 0U);
    EXPECT_GT(wakes_, 0U) << "the front must not sleep on the writes";
  }
  // The number of commits after a turn in which a new client sends `bytes`.
  size_t commits_after(std::string_view bytes) {
    connect().type(bytes);
    front_->turn();
    return fake_node().commits;
  }

  TestClient& first_;
  TestClient& second_;
};

TEST_F(GatheredWrites, OneWriterDoesNotWait) {
  write_from_two();
  settle();
  first_.type("GET a\r\n");
  EXPECT_EQ(commits_after("INCR n\r\nINCR n\r\n"), 2U);
}

TEST_F(GatheredWrites, LeaveInOrderInTheFirstTurnWithoutWrites) {
  write_from_two();
  first_.type("INCR n\r\nGET n\r\n");
  front_->turn();
  EXPECT_EQ(fake_node().commits, 0U);
  settle();
  EXPECT_EQ(fake_node().commits, 1U);
  EXPECT_EQ(first_.replies(), ":1\r\n:3\r\n$1\r\n3\r\n");
  EXPECT_EQ(second_.replies(), ":2\r\n");
}

TEST_F(GatheredWrites, DoNotWaitForReaders) {
  write_from_two();
  EXPECT_EQ(commits_after("GET a\r\n"), 1U);
}

TEST_F(GatheredWrites, LeaveWhenTheirTimeIsUp) {
  for (int round = 0; round < 2; ++round) {
    write_from_two();
    EXPECT_EQ(commits_after("INCR n\r\n"), 0U);
    clock_.pass(std::chrono::milliseconds(1));
    EXPECT_EQ(commits_after("INCR n\r\n"), 1U);
  }
}

TEST_F(GatheredWrites, LeaveWhenThereAreEnough) {
  write_from_two();
  EXPECT_EQ(commits_after("INCR n\r\nINCR n\r\n"), 0U);
  EXPECT_EQ(commits_after("INCR n\r\n"), 1U);
  write_from_two();
  const std::string large(FrontOptions().gathered_bytes_max, 'x');
  EXPECT_EQ(commits_after(request({"SET", "a", large})), 1U);
}

TEST_F(GatheredWrites, LeaveWithAnOptimisticCommandOrAReadBarrier) {
  write_from_two();
  EXPECT_EQ(commits_after("INCRBYFLOAT f 0.5\r\n"), 1U);
  write_from_two();
  fake_node().lease = false;
  first_.type("INCR n\r\n");
  EXPECT_EQ(commits_after("GET a\r\n"), 1U);
}

TEST_F(GatheredWrites, LeaveBeforeRightsChangeOrAClientIsKilled) {
  write_from_two();
  front_->recheck_rights();
  EXPECT_EQ(fake_node().commits, 1U);
  write_from_two();
  first_.connection.kill();
  EXPECT_EQ(fake_node().commits, 1U);
}

TEST_F(GatheredWrites, LeaveBeforeTheirConnectionIsGone) {
  write_from_two();
  clients_.clear();
  EXPECT_EQ(fake_node().commits, 1U);
}

}  // namespace
}  // namespace ram::resp
