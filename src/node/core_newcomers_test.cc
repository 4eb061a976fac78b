// What becomes of a member that was being let in when the majority went.
#include <gtest/gtest.h>

#include <string>

#include "node/testing/test_hamlet.h"

namespace ram::node {
namespace {

// Two survive that know each other: a newcomer, and a voter that has the entry by which it came.
// The newcomer has one entry more, of the leader after.
TEST(CoreNewcomers, OfTwoThatKnowEachOtherOneGoesOn) {
  Hamlet hamlet(5);
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  const size_t leader = hamlet.leader();
  const size_t next = hamlet.followers()[0], voter = hamlet.followers()[1];
  const auto lags = [&](size_t at) { return at < 5 && at != leader && at != next && at != voter; };
  // Three of five have the change, and the leader does not hear so from one of them.
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    return from != voter && !(lags(to) && holds_entries(message));
  };
  const size_t newcomer = hamlet.move_in({Hamlet::address(leader)});
  const auto knows = [&](size_t at) {
    return hamlet.core(at).replica() != nullptr &&
           hamlet.replica(at).latest().find(hamlet.id(newcomer)) != nullptr;
  };
  ASSERT_TRUE(hamlet.until([&] { return knows(newcomer) && knows(next) && knows(voter); }));
  // Of all that speak to `next`, and hear it, only the newcomer gets its entries.
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    return to == next || (from == next && (to == newcomer || !holds_entries(message)));
  };
  hamlet.kill(leader);
  ASSERT_TRUE(
      hamlet.until([&] { return hamlet.replica(newcomer).last() > hamlet.replica(voter).last(); }));
  ASSERT_TRUE(knows(newcomer) && knows(voter));
  for (size_t at = 0; at < 5; ++at) {
    if (at != voter) hamlet.kill(at);
  }
  hamlet.passes = [](size_t, size_t, PeerMessage&) { return true; };
  hamlet.run(2s);
  const std::string one = hamlet.recover(newcomer), other = hamlet.recover(voter);
  EXPECT_TRUE(one.starts_with("recovered") || other.starts_with("recovered")) << one << "\n"
                                                                              << other;
}

}  // namespace
}  // namespace ram::node
