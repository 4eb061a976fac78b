// How long a new leader waits for the leases of those before it: counterexamples of model/.
#include <gtest/gtest.h>

#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {

using namespace std::chrono_literals;

// Isolates a follower once it has its own silence mark. The leader then logs nothing more, so the
// follower can still win an election.
bool isolate_with_whole_log(Script& s, const Place& follower) {
  const LogIndex before = s.leader().core().replica()->last();
  for (const Place* to : s.but(follower)) s.cut_one_way(follower, *to);
  if (!s.pass_until([&] { return follower.core().replica()->last() > before; })) return false;
  s.isolate(follower);
  return true;
}

// Who has long been silent itself is elected by one that answered the old leader just now.
bool quiet_winner(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  Place& voter = s.other(0, {&old});
  Place& quiet = s.other(1, {&old});
  if (!isolate_with_whole_log(s, quiet)) return false;
  s.lose(vote_requests_from(voter));
  s.pass(4s);     // longer than a lease, drift allowed for
  old.stall(3s);  // it does not notice that it is alone
  s.isolate(old);
  s.mend(voter, quiet);
  if (!s.pass_until([&] { return s.leads(voter) || s.leads(quiet); }, 4s)) return false;
  return s.leads(quiet) && s.written(quiet, "key", "value");
}

TEST(Elections, AQuietWinnerWaitsForWhomItsVotersAnswered) {
  expect_well(quiet_winner);
}

// A new leader whose clock is fast, and the old one, which reads on.
bool fast_winner(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  Place& next = s.other(0, {&old});
  Place& third = s.other(1, {&old});
  next.clock().set_drift_ppm(195'000);  // a fifth is allowed for
  old.stall(4s);
  s.isolate(old);
  if (!s.pass_until([&] { return s.leads(next) || s.leads(third); }, 4s)) return false;
  return s.leads(next) && s.written(next, "key", "value");
}

TEST(Elections, AFastClockWaitsLonger) {
  expect_well(fast_winner);
}

TEST(Elections, TheOldLeadersLeaseEndsBeforeTheFirstWrite) {
  expect_well(fast_winner);
}

// The winner relies on the silence that its voter reports, and both have fast clocks.
TEST(Elections, AVoterWithAFastClockOverstatesItsSilence) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& old = s.leader();
    Place& voter = s.other(0, {&old});
    Place& winner = s.other(1, {&old});
    if (!isolate_with_whole_log(s, winner)) return false;
    s.lose(vote_requests_from(voter));
    s.pass(4s);
    voter.clock().set_drift_ppm(195'000);
    winner.clock().set_drift_ppm(195'000);
    old.stall(4s);
    s.isolate(old);
    s.pass(500ms);
    s.mend(voter, winner);
    if (!s.pass_until([&] { return Script::leads(voter) || Script::leads(winner); }, 2s)) {
      return false;
    }
    return Script::leads(winner) && s.written(winner, "key", "value");
  };
  expect_well(play);
}

// Who would have voted, and did not, has not entered the term, and reads on under its lease.
bool pre_voter(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  Place& next = s.other(0, {&old});
  Place& third = s.other(1, {&old});
  s.lose([&](size_t from, size_t to, const node::Frame& frame) {
    const auto* asks = raft_message<consensus::RequestVote>(frame);
    // The old leader votes only after it has stepped down, and the first election must succeed.
    if (to == third.number()) return asks == nullptr || !asks->pre_vote || Script::leads(old);
    if (from == third.number()) return raft_message<consensus::RequestVoteResult>(frame) == nullptr;
    return from == old.number() && leader_news(frame) != nullptr;
  });
  if (!s.pass_until([&] { return s.leads(next); }, 4s)) return false;
  s.rejoin(old);
  s.cut(third, old);
  return s.written(next, "key", "value");
}

TEST(Elections, ThePromiseOfAVoteIsNoVote) {
  expect_well(pre_voter);
}

}  // namespace
}  // namespace ram::sim
