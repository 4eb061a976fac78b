// Data directories that are rolled back, so that a majority has forgotten committed entries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "sim/plays/test_play.h"

namespace ram::sim::two_histories {
namespace {

using namespace std::chrono_literals;

bool refuses_leader(const Place& place) {
  return std::ranges::count(place.status().reasons, HealthCode::kWrongCluster, &HealthReason::code);
}

// Three voters with a backup of each directory. The last place, the witness, follows, and is never
// rolled back.
class RolledBack : public Script {
 public:
  explicit RolledBack(uint64_t seed = 1) : Script(seed, durable()) {
    EXPECT_TRUE(found() && settle() && written(at(0), "key", "backup"));
    if (leads(witness())) replace_leader();
    pass(1s);
    for (size_t i = 0; i < 2; ++i) backups_.push_back(at(i).disk().copy());
  }
  RolledBack(const RolledBack&) = delete;
  ~RolledBack() { EXPECT_EQ(failure(), ""); }

  Place& witness() { return at(2); }
  Place& new_leader() { return leads(at(0)) ? at(0) : at(1); }

  void write_often(size_t times, const std::string& value) {
    for (size_t i = 0; i < times; ++i) EXPECT_TRUE(written(at(0), "key", value));
  }
  // An ordinary failover.
  void replace_leader() {
    Place& old = leader();
    isolate(old);
    EXPECT_TRUE(pass_until([&] { return &leader_or(old) != &old; }));
    rejoin(old);
    EXPECT_TRUE(settle());
  }
  // Cuts off the witness, and starts the two others from their backups.
  void roll_back() {
    EXPECT_TRUE(pass_until([&] { return witness().core().applied() == at(0).core().applied(); }));
    allow_two_histories();
    isolate(witness());
    for (size_t i = 0; i < 2; ++i) at(i).crash();
    for (size_t i = 0; i < 2; ++i) at(i).disk().restore(backups_[i]);
    start_majority();
  }
  void start_majority() {
    start_all();
    const auto is_ok = [&](size_t i) { return at(i).status().state == NodeState::kOk; };
    EXPECT_TRUE(poll([&] { return is_ok(0) && is_ok(1); }, 30s));
  }
  bool refuses_within(Duration span) {
    return poll([&] { return refuses_leader(witness()); }, span);
  }
  bool stops_refusing_within(Duration span) {
    return poll([&] { return !refuses_leader(witness()); }, span);
  }

 private:
  // A status costs too much for the short steps of pass_until().
  bool poll(const std::function<bool()>& condition, Duration at_most) {
    for (const WorldTime end = now() + at_most; !condition(); pass(20ms)) {
      if (now() >= end || !failure().empty()) return false;
    }
    return true;
  }
  Place& leader_or(Place& old) {
    for (size_t i = 0; i < 3; ++i) {
      if (&at(i) != &old && leads(at(i))) return at(i);
    }
    return old;
  }

  std::vector<DiskImage> backups_;
};

TEST(TwoHistories, TheNodeThatHasTheLostWritesStaysOut) {
  for (const size_t new_writes : {0U, 40U}) {
    RolledBack s;
    s.write_often(20, "lost");
    s.roll_back();
    s.write_often(new_writes, "new");
    const NodeId incarnation = s.witness().id();
    s.rejoin(s.witness());
    ASSERT_TRUE(s.refuses_within(5s)) << "a node follows another history";
    s.evict(s.new_leader(), s.witness());
    ASSERT_TRUE(s.pass_until([&] { return s.members_are(s.new_leader(), {&s.at(0), &s.at(1)}); }));
    EXPECT_FALSE(s.stops_refusing_within(10s));
    EXPECT_EQ(s.witness().id(), incarnation);
    EXPECT_EQ(s.witness().status().health, Health::kDown);
    EXPECT_EQ(Script::value(s.witness(), "key"), "lost");
    EXPECT_TRUE(s.written(s.at(0), "key", "newer"));

    s.at(0).crash();
    s.at(1).crash();
    EXPECT_TRUE(s.stops_refusing_within(5s));
  }
}

TEST(TwoHistories, AWriteCountsOnceItIsApplied) {
  RolledBack s;
  // The witness learns that the write is stable, but not from Raft.
  const LogIndex backup = s.witness().core().applied();
  s.lose([&](size_t, size_t to, const node::Frame& frame) {
    const auto* append = raft_message<consensus::AppendEntries>(frame);
    return to == s.witness().number() && append != nullptr && append->commit > backup;
  });
  ASSERT_TRUE(s.written(s.witness(), "key", "lost"));
  ASSERT_EQ(s.witness().core().replica()->commit(), backup);
  s.roll_back();
  s.lose(nullptr);
  s.rejoin(s.witness());
  EXPECT_TRUE(s.refuses_within(5s)) << "an applied entry is replaced";
}

// The leader's first message is beyond the witness's log, so the witness cannot judge it.
TEST(TwoHistories, TheStableIndexOfARefusedLeaderIsForgotten) {
  RolledBack s;
  s.write_often(5, "lost");
  s.roll_back();
  s.write_often(20, "new");
  s.new_leader().crash();
  s.start_majority();
  s.rejoin(s.witness());
  ASSERT_TRUE(s.refuses_within(5s));
  EXPECT_EQ(s.witness().core().node().stable(), s.witness().core().applied());
}

TEST(TwoHistories, AHeartbeatFromBeforeTheRollbackGetsNoLaterEntryAcknowledged) {
  RolledBack s;
  s.write_often(20, "lost");
  s.roll_back();
  s.write_often(40, std::string(10'000, 'n'));  // so many bytes that heartbeats go separately
  s.lose([&](size_t, size_t to, const node::Frame& frame) {
    return to == s.witness().number() && has_entries(frame);
  });
  s.rejoin(s.witness());
  const consensus::Replica& leader = *s.new_leader().core().replica();
  ASSERT_TRUE(s.pass_until([&] { return leader.match(s.witness().member()) != LogIndex(); }, 5s));
  EXPECT_LT(leader.match(s.witness().member()), leader.barrier())
      << "entries are acknowledged by a node that lacks them";
  s.lose(nullptr);
  EXPECT_TRUE(s.refuses_within(5s));
}

TEST(TwoHistories, TheyShareNoTerm) {
  RolledBack s;
  const Term before = Script::term(s.leader());
  s.replace_leader();
  EXPECT_EQ(Script::term(s.leader()), before.next()) << "an ordinary failover skips terms";
  s.write_often(20, "lost");
  s.roll_back();
  s.write_often(40, "new");
  s.rejoin(s.witness());
  EXPECT_TRUE(s.refuses_within(5s)) << "two histories share a term";
}

// A restart in the lost history has skipped terms too, perhaps more than the rollback does.
TEST(TwoHistories, TheMajorityKeepsItsHistoryIfTheLostOneHasTheHigherTerm) {
  size_t played = 0;
  for (uint64_t seed = 1; seed <= 20 && played < 3; ++seed) {
    RolledBack s(seed);
    s.isolate(s.at(1));
    s.witness().crash();
    s.pass(2s);
    s.witness().start();
    s.pass(5s);
    s.rejoin(s.at(1));
    ASSERT_TRUE(s.settle());
    s.write_often(5, "lost");
    s.roll_back();
    s.write_often(10, "new");
    if (Script::term(s.witness()) < Script::term(s.new_leader())) continue;
    ++played;
    s.rejoin(s.witness());
    s.pass(10s);
    EXPECT_TRUE(refuses_leader(s.witness()));
    EXPECT_EQ(Script::value(s.at(1), "key"), "new");
    EXPECT_TRUE(s.written(s.at(0), "key", "newer"));
  }
  EXPECT_EQ(played, 3U);
}

// The witness is described, so only the voter's incarnation tells it to skip.
TEST(TwoHistories, ACandidateSkipsTermsForAVoterThatHasResumed) {
  RolledBack s;
  const Term before = Script::term(s.leader());
  s.at(0).crash();
  s.at(1).crash();
  s.pass(2s);
  s.lose(vote_requests_from(s.at(0)));
  s.at(0).start();
  ASSERT_TRUE(s.pass_until([&] { return Script::leads(s.witness()); }));
  EXPECT_GT(Script::term(s.witness()), before + 100) << "no terms are skipped";
}

TEST(TwoHistories, ASoleVoterSkipsTermsWhenItResumes) {
  Script s(1, Script::durable(1));
  ASSERT_TRUE(s.found() && s.settle() && s.written(s.at(0), "key", "backup"));
  s.allow_two_histories();
  const DiskImage backup = s.at(0).disk().copy();
  std::vector<Term> terms;
  for (int i = 0; i < 2; ++i) {
    s.at(0).crash();
    s.at(0).disk().restore(backup);
    s.at(0).start();
    ASSERT_TRUE(s.settle());
    terms.push_back(Script::term(s.at(0)));
  }
  EXPECT_NE(terms[0], terms[1]) << "two histories share a term";
}

}  // namespace
}  // namespace ram::sim::two_histories
