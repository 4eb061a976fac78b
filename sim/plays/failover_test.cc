// The short lease, ranked candidates and silence marks: counterexamples of model/, and the longest
// write pauses in virtual time.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "sim/plays/test_play.h"
#include "value/operation.h"
#include "value/transaction_codec.h"

namespace ram::sim {
namespace {
namespace failover_plays {

using namespace std::chrono_literals;

// With the default times.
Swarm with_round_trip(Duration round_trip, size_t founders = 3, size_t joiners = 0) {
  Swarm swarm = Script::swarm(founders, joiners);
  swarm.lease_times.reset();
  swarm.calm.delay_min = swarm.calm.delay_max = round_trip / 2;
  return swarm;
}

// Leases outlast a silence, and a member that lagged soon gets another.
Swarm with_long_leases() {
  Swarm swarm = Script::swarm();
  lease::Times times = swarm.times();
  times.backoff_min = times.backoff_max = 10ms;
  swarm.lease_times = times;
  return swarm;
}

LogIndex last_index(const Place& place) {
  return place.core().replica()->last();
}

// A leader and two followers.
struct Cast {
  explicit Cast(Script& s)
      : old(s.leader()), next(s.other(0, {&old})), member(s.other(1, {&old})) {}
  Place& old;
  Place& next;
  Place& member;
};

bool move_leadership(Script& s, Place& to) {
  s.leader().deliver([name = to.name()](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kTransfer, name, now + 5s, [](const Status&) {});
  });
  return s.pass_until([&] { return Script::leads(to); }, 2s);
}

// The claims checker fails the play if the member still has a lease when the write is visible.
bool write_without_member(Script& s, const Cast& cast) {
  s.isolate(cast.member);
  return move_leadership(s, cast.next) && s.written(cast.next, "key", "value");
}

bool is_relayed(const node::Frame& frame) {
  return std::holds_alternative<node::Relay>(frame.message);
}

bool may_carry_a_write(const node::Frame& frame) {
  return std::holds_alternative<node::RecordForward>(frame.message) || is_relayed(frame);
}

bool says_stable_after(const node::Frame& frame, LogIndex index) {
  const node::LeaderNews* news = leader_news(frame);
  return is_relayed(frame) || (news != nullptr && news->stable > index);
}

// All nodes apply a mark for the member, which cannot clear it.
bool mark_member(Script& s, const Cast& cast) {
  const LogIndex before = last_index(cast.old);
  const size_t member = cast.member.number();
  s.lose([member](size_t from, size_t, const node::Frame&) { return from == member; });
  if (!s.pass_until([&] { return last_index(cast.old) > before; })) return false;
  s.lose([](size_t, size_t, const node::Frame& frame) { return may_carry_a_write(frame); });
  s.pass(3s);
  return cast.next.core().applied() > before;
}

// ---- silence marks ----

TEST(Marks, EndTheLeaseOfAMember) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    return mark_member(s, cast) && write_without_member(s, cast);
  };
  expect_well(play, with_long_leases());
}

TEST(Marks, KeepALeaderFromBeingReady) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    if (!mark_member(s, cast)) return false;
    const LogIndex barrier = last_index(cast.old).next();
    s.lose([barrier](size_t, size_t, const node::Frame& frame) {
      const auto* append = raft_message<consensus::AppendEntries>(frame);
      return may_carry_a_write(frame) ||
             (append != nullptr && append->previous + append->entries.size() > barrier);
    });
    if (!move_leadership(s, cast.member)) return false;
    s.pass(10ms);
    cast.member.stall(4s);
    s.isolate(cast.member);
    s.lose(nullptr);
    return s.written(cast.next, "key", "value");
  };
  // The barrier must travel without the record that clears the mark.
  Swarm swarm = with_long_leases();
  for (node::CoreLimits& limits : swarm.limits) limits.replication_bytes = 32;
  expect_well(play, swarm);
}

TEST(Marks, AreNotClearedByAnEarlierRecord) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    const LogIndex record = last_index(cast.old).next();
    s.write(cast.member, "earlier", "value");
    if (!s.pass_until([&] { return last_index(cast.old) == record; })) return false;
    // The member is mute until it has the mark. The mark then waits for the other follower.
    s.lose([&](size_t from, size_t to, const node::Frame& frame) {
      if (may_carry_a_write(frame)) return true;
      if (from == cast.member.number()) return last_index(cast.member) <= record;
      return to == cast.next.number() && has_entries(frame);
    });
    if (!s.pass_until([&] { return cast.member.core().applied() == record; })) return false;
    s.pass(250ms);  // its back-off ends
    s.isolate(cast.member);
    s.lose(nullptr);
    return s.pass_until([&] { return cast.next.core().applied() > record; }) &&
           write_without_member(s, cast);
  };
  expect_well(play, with_long_leases());
}

TEST(Marks, AreTrustedOnlyWhenStable) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    const LogIndex before = last_index(cast.old);
    s.isolate(cast.member);
    return s.pass_until([&] { return last_index(cast.next) > before; }) &&
           write_without_member(s, cast);
  };
  expect_well(play, with_long_leases());
}

TEST(Marks, AreNotTrustedIfALaterRecordIsInTheLog) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    if (!mark_member(s, cast)) return false;
    s.lose([&, mark = last_index(cast.old)](size_t, size_t to, const node::Frame& frame) {
      return to == cast.next.number() && says_stable_after(frame, mark);
    });
    return s.pass_until([&] { return Script::has_lease(cast.member); }) &&
           write_without_member(s, cast);
  };
  expect_well(play, with_long_leases());
}

TEST(Marks, EndWithATruncation) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    const LogIndex before = last_index(cast.old);
    const Term term = Script::term(cast.old);
    s.lose([&](size_t from, size_t to, const node::Frame& frame) {
      if (from == cast.member.number()) return Script::term(cast.member) == term;
      return from == cast.old.number() && to != cast.member.number() && has_entries(frame);
    });
    if (!s.pass_until([&] { return last_index(cast.member) > before; })) return false;
    s.expect(!Script::has_lease(cast.member), "a marked member has a lease");
    s.isolate(cast.old);
    s.expect(s.pass_until([&] { return Script::has_lease(cast.member); }, 5s),
             "an idle member does not regain its lease");
    return true;
  };
  expect_well(play, with_round_trip(2ms, 5));
}

// ---- the short lease ----

bool leases_have_gaps(Script& s) {
  const auto lacks_lease = [&] {
    return !Script::has_lease(s.at(0)) || !Script::has_lease(s.at(1)) ||
           !Script::has_lease(s.at(2));
  };
  return s.pass_until(lacks_lease, 3s);
}

NodeStatus status_at(const Place& place) {
  return place.core().status(place.clock().now());
}

// A cluster that was raised to level 3 on slow links has the long pace in its stored parameters.
TEST(ShortLease, AClusterWithTheLongPaceKeepsItsLocalReads) {
  for (const Duration round_trip : {2ms, 45ms, 76ms}) {
    Swarm swarm = with_round_trip(round_trip);
    swarm.parameters.keeps_long_pace = round_trip == 76ms;
    Script s(1, swarm);
    ASSERT_TRUE(s.found());
    // The pace also reaches a node that joins later.
    s.at(1).replace();
    s.pass(10s);
    ASSERT_TRUE(move_leadership(s, s.at(1)));
    s.pass(5s);
    EXPECT_FALSE(leases_have_gaps(s)) << round_trip / 1ms;
    const auto is_long = [&] { return s.at(1).gate().lease_end() > s.at(1).clock().now() + 200ms; };
    EXPECT_EQ(s.pass_until(is_long, 1s), swarm.parameters.keeps_long_pace) << round_trip / 1ms;
    EXPECT_EQ(status_at(s.at(0)).waiting_for, "");
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(ShortLease, SlowLinksAreReportedWithASettingThatCuresThem) {
  for (const Duration setting : {500ms, 1200ms}) {
    Swarm swarm = with_round_trip(120ms);
    swarm.parameters.failover_after = setting;
    Script s(1, swarm);
    for (size_t i = 0; i < 3; ++i) s.at(i).start();
    s.pass(20s);
    EXPECT_EQ(leases_have_gaps(s), setting == 500ms);
    for (size_t i = 0; i < 3; ++i) {
      const std::string advice = status_at(s.at(i)).waiting_for;
      EXPECT_TRUE(setting == 500ms ? advice.ends_with("--failover-after 1200ms") : advice.empty())
          << advice;
    }
  }
}

TEST(ShortLease, NoSettingIsAdvisedThatTheOptionRefuses) {
  Swarm swarm = with_round_trip(10s);
  swarm.parameters.failover_after = 1min;
  swarm.parameters.owner_timeout = 1h;
  Script s(1, swarm);
  for (size_t i = 0; i < 3; ++i) s.at(i).start();
  s.pass(20min);
  const std::string advice = status_at(s.at(0)).waiting_for;
  EXPECT_TRUE(advice.ends_with("no --failover-after is long enough for that link")) << advice;
}

// ---- short grants ----

// Grants are short after `window` without a stall, instead of a minute.
Swarm with_short_grants(Swarm swarm, Duration window = 800ms) {
  lease::Times times = swarm.times();
  times.lateness_window = window;
  swarm.lease_times = times;
  return swarm;
}

TEST(ShortGrants, EndBeforeAWriteGoesOnWithoutTheMember) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    s.pass(1s);
    cast.old.clock().set_drift_ppm(195'000);
    s.isolate(cast.member);
    return s.written(cast.old, "key", "value");
  };
  expect_well(play, with_short_grants(with_round_trip(2ms)));
}

TEST(ShortGrants, EndNoLaterThanTheLeadersOwnLease) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& old = s.leader();
    Place& holder = s.other(3, {&old});  // the last ranked candidate
    s.pass(1s);
    // Its grants stay below D, but are long enough to outlast an election.
    holder.pause(100ms);
    s.pass(200ms);
    s.isolate(old, {&holder});
    s.isolate(holder, {&old});
    return s.written(s.other(0, {&old}), "key", "value");
  };
  expect_well(play, with_short_grants(with_round_trip(500us, 5)));
}

// Counts the messages of 200 steps, with or without a write in each.
size_t count_messages(const Swarm& swarm, Duration step, bool writes) {
  size_t messages = 0;
  Script s(1, swarm);
  EXPECT_TRUE(s.found());
  const Cast cast(s);
  s.pass(2s);
  s.lose([&](size_t, size_t, const node::Frame&) {
    ++messages;
    return false;
  });
  const auto has_gap = [&] {
    return !Script::has_lease(cast.next) || !Script::has_lease(cast.member);
  };
  for (int i = 0; i < 200; ++i) {
    if (writes) s.write(cast.old, "key", "value");
    EXPECT_FALSE(s.pass_until(has_gap, step));
  }
  EXPECT_EQ(s.failure(), "");
  return messages;
}

TEST(ShortGrants, HaveNoGapsAndCostNoMessages) {
  for (const Duration round_trip : {500us, 20'000us}) {
    const Swarm swarm = with_round_trip(round_trip);
    for (const auto& [step, writes] : {std::pair{10ms, false}, {2ms, true}, {37ms, true}}) {
      EXPECT_LE(count_messages(with_short_grants(swarm), step, writes),
                count_messages(swarm, step, writes))
          << "short grants cost messages, with steps of " << step / 1ms << " ms";
    }
  }
}

// Returns how long a write takes that begins with a stall of the member.
Duration write_during_stall(Script& s, const Cast& cast, Duration stall) {
  EXPECT_TRUE(s.written(cast.old, "key", "value"));
  const WorldTime start = s.now();
  cast.member.pause(stall);
  EXPECT_TRUE(s.written(cast.old, "key", "value"));
  return s.now() - start;
}

TEST(ShortGrants, GrowAfterTheFirstStallWithoutABackoff) {
  Script s(1, with_round_trip(500us));
  ASSERT_TRUE(s.found());
  const Cast cast(s);
  for (int minute = 0; minute < 2; ++minute) {
    s.pass(61s);
    EXPECT_LE(write_during_stall(s, cast, 110ms) / 1ms, 92);
    EXPECT_FALSE(Script::has_lease(cast.member));
    ASSERT_TRUE(s.pass_until([&] { return Script::has_lease(cast.member); }, 50ms))
        << "the stall started a back-off";
    s.pass(55s);
    EXPECT_GE(write_during_stall(s, cast, 100ms) / 1ms, 100);
    ASSERT_TRUE(Script::has_lease(cast.member)) << "the next stall ended the lease too";
  }
  EXPECT_EQ(s.failure(), "");
}

TEST(ShortGrants, DoNotSpareASilentMemberItsBackoff) {
  Script s(1, with_short_grants(with_round_trip(500us)));
  ASSERT_TRUE(s.found());
  const Cast cast(s);
  s.pass(1s);
  EXPECT_LE(write_during_stall(s, cast, 300ms) / 1ms, 92);
  const auto has_lease = [&] { return Script::has_lease(cast.member); };
  EXPECT_FALSE(s.pass_until(has_lease, 1s)) << "the silence started no back-off";
  EXPECT_TRUE(s.pass_until(has_lease, 2s));
  EXPECT_EQ(s.failure(), "");
}

// Counts how often a follower loses its lease when its disk becomes slow.
int count_lost_leases(const Swarm& swarm) {
  Script s(1, swarm);
  EXPECT_TRUE(s.found() && s.settle());
  const Cast cast(s);
  s.pass(2s);
  cast.member.disk().set_slowdown(100ms);
  int lost = 0;
  for (int i = 0; i < 8; ++i) {
    s.write(cast.old, "key", "value");
    if (s.pass_until([&] { return !Script::has_lease(cast.member); }, 400ms)) ++lost;
    s.pass(1110ms);
  }
  EXPECT_EQ(s.failure(), "");
  return lost;
}

TEST(ShortGrants, CostASlowDiskItsLeaseAtMostOnce) {
  const Swarm swarm = Script::durable();
  EXPECT_EQ(count_lost_leases(swarm), 0);
  EXPECT_LE(count_lost_leases(with_short_grants(swarm, 1800ms)), 1);
}

// ---- ranked candidates ----

// The followers in the order of their turns.
std::vector<Place*> by_rank(Script& s) {
  const Place& leader = s.leader();
  const auto& servers = leader.core().replica()->latest().servers;
  std::vector<Place*> places;
  for (const consensus::Server& server : servers) {
    for (size_t i = 0; i < servers.size(); ++i) {
      if (s.at(i).id() == server.id && server.id != leader.id()) places.push_back(&s.at(i));
    }
  }
  return places;
}

void expect_one_election(Script& s, const Place& winner, Duration within) {
  const Term term = Script::term(s.leader());
  s.isolate(s.leader());
  s.expect(s.pass_until([&] { return Script::leads(winner); }, within),
           "it is not elected in time");
  s.pass(2s);
  s.expect(Script::term(winner) == term.next(), "the election took more than one term");
}

TEST(Ranks, DistantVotersElectInOneTerm) {
  const Play play = [](Script& s) {
    for (size_t i = 0; i < 3; ++i) s.at(i).start();
    s.pass(10s);
    expect_one_election(s, *by_rank(s)[0], 530ms);
    return true;
  };
  expect_well(play, with_round_trip(120ms));
}

TEST(Ranks, AShortLogPassesTheTurnOn) {
  for (const size_t voters : {3U, 5U}) {
    Script s(1, with_round_trip(2ms, voters));
    ASSERT_TRUE(s.found());
    const std::vector<Place*> ranks = by_rank(s);
    s.lose([&, old = s.leader().number()](size_t from, size_t to, const node::Frame& frame) {
      return from == old && to == ranks[0]->number() && has_entries(frame);
    });
    s.write(s.leader(), "key", "value");
    s.pass(5ms);
    expect_one_election(s, *ranks[1], voters == 3 ? 235ms : 285ms);
    EXPECT_EQ(s.failure(), "") << voters;
  }
}

TEST(Ranks, ADeadFirstRankCostsAStepUntilItIsMarked) {
  for (const Duration dead_for : {0s, 1s}) {
    Script s(1, with_round_trip(2ms, 5));
    ASSERT_TRUE(s.found());
    const std::vector<Place*> ranks = by_rank(s);
    ranks[0]->pause(1min);
    s.pass(dead_for);
    expect_one_election(s, *ranks[1], dead_for == 0s ? 285ms : 235ms);
    EXPECT_EQ(s.failure(), "") << dead_for / 1s;
  }
}

TEST(Ranks, ADeafFirstRankCostsAStep) {
  for (Duration deaf_for = 0ms; deaf_for < 1s; deaf_for += 45ms) {
    Script s(1, with_round_trip(2ms, 5));
    ASSERT_TRUE(s.found());
    const std::vector<Place*> ranks = by_rank(s);
    for (const Place* from : s.but(*ranks[0])) s.cut_one_way(*from, *ranks[0]);
    s.pass(deaf_for);
    expect_one_election(s, *ranks[1], 335ms);
    EXPECT_EQ(s.failure(), "") << deaf_for / 1ms;
  }
}

// As when the machine stops, or all nodes apply a long transaction. The leader takes longest.
TEST(Ranks, APauseOfAllNodesChangesNoTerm) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const Cast cast(s);
    const Term term = Script::term(cast.old);
    for (const Duration pause : {160ms, 300ms, 500ms}) {
      cast.old.pause(pause * 8 / 5);
      cast.next.pause(pause);
      cast.member.pause(pause);
      s.pass(2s);
      s.expect(Script::term(cast.next) == term, "a pause of all nodes caused an election");
    }
    return true;
  };
  expect_well(play, with_round_trip(2ms));
}

TEST(Ranks, NodesUnderACpuQuotaReachTheirTurn) {
  Script s(1, with_round_trip(200us));
  ASSERT_TRUE(s.found());
  const Cast cast(s);
  const auto throttle = [&](int periods) {
    for (int period = 0; period < periods; ++period) {
      for (size_t i = 0; i < 3; ++i) s.at(i).pause(90ms);
      s.pass(100ms);
    }
  };
  const Term term = Script::term(cast.old);
  throttle(10);
  EXPECT_EQ(Script::term(cast.next), term);
  s.isolate(cast.old);
  const auto write = s.write(cast.next, "key", "value");
  throttle(3);
  EXPECT_TRUE(write->has_value());
}

TEST(Ranks, TheLeaderAnnouncesAShortEntryThatIsMuchWork) {
  Script s(1, with_round_trip(2ms));
  ASSERT_TRUE(s.found());
  const Cast cast(s);
  ASSERT_TRUE(s.written(cast.old, "large", std::string(size_t{1} << 20U, 'x')));
  size_t announcements = 0;
  s.lose([&](size_t, size_t, const node::Frame& frame) {
    if (says_stable_after(frame, cast.old.core().applied())) ++announcements;
    return false;
  });
  for (const uint32_t reads : {1U, 10U}) {
    std::string edits;
    for (uint32_t i = 0; i < reads; ++i) {
      value::encode(
          edits,
          value::Operation{.kind = value::OperationKind::kGet, .table = "script", .key = "large"});
    }
    cast.next.deliver([&](node::NodeCore& core, Instant now) {
      core.submit(now, value::encode_transaction(0, {}, reads, edits), now + 1s,
                  [](const Status&, const value::Reply*) {});
    });
    s.pass(100ms);
    EXPECT_EQ(announcements, reads == 1 ? 0U : 2U);
  }
}

TEST(Ranks, AFalseElectionFailsNoCall) {
  for (const Duration stall : {227ms, 230ms, 240ms, 300ms, 700ms}) {
    Script s(1, with_round_trip(2ms));
    ASSERT_TRUE(s.found() && s.written(s.leader(), "key", "value"));
    const Term term = Script::term(s.leader());
    s.leader().stall(stall);
    const auto succeeded = std::make_shared<size_t>(0);
    std::vector<std::shared_ptr<std::optional<Status>>> writes;
    for (size_t i = 0; i < 750; ++i) {
      writes.push_back(s.write(s.at(i % 3), "key", "value"));
      s.at(i % 3).deliver([succeeded](node::NodeCore& core, Instant now) {
        core.fence(now, now + 1500ms, node::Trust::kQuorum, [succeeded](const Status& status) {
          if (status.ok()) ++*succeeded;
        });
      });
      s.pass(1ms);
    }
    s.pass(100ms);
    EXPECT_GT(Script::term(s.leader()), term) << stall / 1ms;
    EXPECT_EQ(*succeeded, writes.size());
    for (const auto& write : writes) ASSERT_TRUE(write->value_or(Status::invalid("waits")).ok());
    EXPECT_EQ(s.failure(), "");
  }
}

// ---- write pauses ----

using Fault = std::function<void(Script& s, Place& victim)>;

// The longest write, in ms, of a client that writes in a loop at a surviving voter. A non-voting
// node, if there is one, is dead.
int64_t longest_write(const Swarm& swarm, bool hits_leader, const Fault& fault) {
  Duration longest{};
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Script s(seed, swarm);
    EXPECT_TRUE(s.found());
    for (const size_t place : swarm.non_voting) s.at(place).pause(1min);
    s.pass(1s + 3ms * static_cast<int>(seed));
    Place& victim = hits_leader ? s.leader() : s.other(0, {&s.leader()});
    Place& survivor = s.other(seed % 2, {&victim});
    EXPECT_TRUE(s.written(survivor, "key", "value"));
    fault(s, victim);
    for (const WorldTime end = s.now() + 400ms; s.now() < end;) {
      const WorldTime start = s.now();
      if (!s.written(survivor, "key", "value")) return INT64_MAX;
      longest = std::max<Duration>(longest, s.now() - start);
    }
    EXPECT_EQ(s.failure(), "");
  }
  return longest / 1ms;
}

TEST(WritePauses, OfAFrozenOrUnreachableNode) {
  const Fault freeze = [](Script&, Place& victim) { victim.pause(1min); };
  const Fault cut = [](Script& s, Place& victim) { s.isolate(victim); };
  for (const Fault& fault : {freeze, cut}) {
    EXPECT_LE(longest_write(with_round_trip(500us), /*hits_leader=*/true, fault), 250);
    EXPECT_LE(longest_write(with_round_trip(500us), /*hits_leader=*/false, fault), 220);
    EXPECT_LE(longest_write(with_round_trip(20ms), /*hits_leader=*/true, fault), 350);
    EXPECT_LE(longest_write(with_round_trip(20ms), /*hits_leader=*/false, fault), 260);
    for (const auto& [round_trip, most] : {std::pair{500us, 100}, {20'000us, 160}}) {
      const Swarm quiet = with_short_grants(with_round_trip(round_trip));
      EXPECT_LE(longest_write(quiet, /*hits_leader=*/false, fault), most);
    }
  }
}

// The advice of docs/operating/plan.md, and its price.
TEST(WritePauses, AreShorterWithASettingThatTakesAStallForAFailure) {
  Swarm swarm = with_round_trip(500us);
  swarm.parameters.failover_after = 180ms;
  const Fault freeze = [](Script&, Place& victim) { victim.pause(1min); };
  for (const bool hits_leader : {true, false}) {
    EXPECT_LT(longest_write(swarm, hits_leader, freeze), 100) << hits_leader;
  }
  Script s(1, swarm);
  ASSERT_TRUE(s.found());
  const Term term = Script::term(s.leader());
  s.leader().stall(90ms);
  s.pass(1s);
  EXPECT_GT(Script::term(s.leader()), term);
}

TEST(WritePauses, OfAPlannedStopBesideADeadNode) {
  const Fault stop = [](Script&, Place& victim) {
    victim.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
  };
  for (const Duration round_trip : {500us, 20'000us}) {
    Swarm swarm = with_round_trip(round_trip, 3, 1);
    swarm.parameters.voters_max = 3;
    swarm.non_voting = {3};
    swarm.outage_max = 1h;
    for (const bool hits_leader : {true, false}) {
      EXPECT_LE(longest_write(swarm, hits_leader, stop), round_trip == 20ms ? 110 : 10)
          << hits_leader;
    }
  }
}

}  // namespace failover_plays
}  // namespace
}  // namespace ram::sim
