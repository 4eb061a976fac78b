#include "node/membership/admin_requests.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

namespace ram::node {
namespace {

using namespace std::chrono_literals;

class AdminRequestsTest : public testing::Test {
 protected:
  void add(AdminKind kind, NodeId target) {
    requests_.add({kind, target, NodeId(), kLevelZero, "n", Instant(1s),
                   [this](const Status& status) { ended_ = status; }});
  }
  size_t asked(uint64_t leader) {
    size_t count = 0;
    requests_.ask(NodeId(leader), [&](const AdminRequest&) { ++count; });
    return count;
  }

  AdminRequests requests_;
  std::optional<Status> ended_;
};

TEST_F(AdminRequestsTest, AreAskedAgainUntilTheyAreDone) {
  add(AdminKind::kEvict, NodeId(3));
  EXPECT_EQ(asked(1), 1u);
  EXPECT_EQ(asked(2), 1u) << "of a new leader, too";
  requests_.settle([](const AdminRequests::Pending&) { return false; });
  EXPECT_FALSE(ended_);
  requests_.settle(
      [](const AdminRequests::Pending& pending) { return pending.target == NodeId(3); });
  ASSERT_TRUE(ended_);
  EXPECT_TRUE(ended_->ok());
  EXPECT_EQ(asked(2), 0u);
}

TEST_F(AdminRequestsTest, LeadershipThatHasMovedIsNotMovedOn) {
  add(AdminKind::kTransfer, NodeId());
  EXPECT_EQ(asked(1), 1u);
  EXPECT_EQ(asked(1), 1u);
  EXPECT_EQ(asked(2), 0u);
}

TEST_F(AdminRequestsTest, WhatIsDoneIsNotReportedAsRefused) {
  add(AdminKind::kEvict, NodeId(3));
  requests_.ask(NodeId(1),
                [&](const AdminRequest& request) { requests_.on_refusal(request.nonce, "no"); });
  requests_.settle([](const AdminRequests::Pending&) { return true; });
  ASSERT_TRUE(ended_);
  EXPECT_TRUE(ended_->ok());
}

TEST_F(AdminRequestsTest, ARefusalEndsOnlyWhatItIsOf) {
  add(AdminKind::kEvict, NodeId(3));
  const auto is_done = [](const AdminRequests::Pending&) { return false; };
  requests_.on_refusal(Nonce(99), "no");
  requests_.settle(is_done);
  EXPECT_FALSE(ended_);
  requests_.ask(NodeId(1),
                [&](const AdminRequest& request) { EXPECT_EQ(request.target, NodeId(3)); });
  requests_.on_refusal(Nonce(1), "no");
  requests_.settle(is_done);
  ASSERT_TRUE(ended_);
  EXPECT_EQ(ended_->code(), Code::kInvalid);
}

TEST_F(AdminRequestsTest, WhatALeaderWasAskedForMayBeDoneAfterItsDeadline) {
  add(AdminKind::kEvict, NodeId(3));
  EXPECT_EQ(asked(1), 1u);
  requests_.expire(Instant(1s));
  ASSERT_TRUE(ended_);
  EXPECT_TRUE(ended_->perhaps_applied());
  ended_.reset();
  add(AdminKind::kTransfer, NodeId(3));
  EXPECT_EQ(asked(1), 1u);
  requests_.stop();
  ASSERT_TRUE(ended_);
  EXPECT_TRUE(ended_->perhaps_applied());
}

TEST_F(AdminRequestsTest, EndAtTheirDeadline) {
  add(AdminKind::kTransfer, NodeId(3));
  EXPECT_EQ(requests_.expire(Instant(999ms)), Instant(1s));
  EXPECT_FALSE(ended_);
  EXPECT_EQ(requests_.expire(Instant(1s)), kNever);
  ASSERT_TRUE(ended_);
  EXPECT_EQ(ended_->code(), Code::kUnavailable);
}

}  // namespace
}  // namespace ram::node
