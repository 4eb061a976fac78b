// Ephemeral keys are removed on every node soon after their owner ends, and the owner learns of the
// loss first.
#include <optional>

#include "node/testing/test_village.h"
#include "value/tables/owned_rows.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

using value::OperationKind;
using value::testing::Transaction;

class Owned : public NodeCoreMembers {
 protected:
  void write(size_t at, const Transaction& transaction) {
    const auto ended = village.write(at, transaction.bytes());
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    ASSERT_TRUE((*ended)->ok()) << (*ended)->message();
  }
  static Transaction own(const Owner& owner, std::string_view key) {
    return Transaction()
        .put(key, "mine")
        .operation({.kind = OperationKind::kOwn,
                    .table = "t",
                    .key = key,
                    .owner = owners::Owners::number_of(owner)});
  }
  // Creates an owner at node `at`, and records when it is notified that it has lost its keys.
  Owner owner(size_t at) {
    return village.owners(at).begin([this] { lost_at = village.now(); });
  }
  bool is_gone(size_t at, std::string_view key) { return village.in_memory(at, key) == "(absent)"; }
  // The number of rows that a sweep of node `of` would have to scan.
  size_t rows(size_t at, NodeId of) { return village.core(at).table_size(value::owned_table(of)); }

  std::optional<Instant> lost_at;
};

TEST_F(Owned, KeysGoWithTheirOwnerAndNoOthers) {
  std::optional<Owner> one = owner(follower());
  const Owner other = owner(follower());
  write(follower(), own(*one, "a"));
  write(follower(), own(*one, "b"));
  write(follower(), own(other, "c"));
  write(follower(), Transaction().put("b", "anybody's"));
  EXPECT_EQ(rows(village.leader(), village.id(follower())), 3u);
  village.run(1s);
  EXPECT_EQ(village.read(0, "a"), "mine");
  const Instant begun = village.now();
  one.reset();
  ASSERT_TRUE(village.until([&] { return is_gone(0, "a") && is_gone(1, "a") && is_gone(2, "a"); }));
  EXPECT_LE(village.now() - begun, 100ms);
  village.run(200ms);
  EXPECT_EQ(village.read(0, "b"), "anybody's");
  EXPECT_EQ(village.read(0, "c"), "mine");
  EXPECT_EQ(rows(village.leader(), village.id(follower())), 1u);
  EXPECT_FALSE(lost_at);
}

class OwnedWithClockStep : public Owned {
 protected:
  void step_wall_clock(size_t at, Duration step) {
    const Instant now = village.now();
    const Duration shown = now - Instant();
    ClockReading reading{now, shown, shown, shown, now};
    reading.wall += stepped_;
    village.core(at).look_at_clocks(reading);
    reading.wall += step;
    stepped_ += step;
    village.core(at).look_at_clocks(reading);
  }
  Duration owner_timeout() { return village.core(0).node().machine().parameters().owner_timeout; }

 private:
  Duration stepped_{};
};

TEST_F(OwnedWithClockStep, OnlyAStepOfTheOwnerTimeoutEndsAConnectedOwner) {
  const size_t at = follower();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  for (const Duration step : {Duration(20ms), owner_timeout() / 2, owner_timeout() / 2}) {
    step_wall_clock(at, step);
    village.run(100ms);
    ASSERT_FALSE(lost_at) << "a small step has ended the owner";
  }
  EXPECT_EQ(village.read(0, "a"), "mine");
  step_wall_clock(at, owner_timeout());
  EXPECT_TRUE(lost_at) << "the step did not count";
  EXPECT_TRUE(village.until([&] { return is_gone(0, "a"); }));
}

TEST_F(OwnedWithClockStep, APartitionedOwnerIsToldSoonerByTheStep) {
  const size_t at = follower();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  village.cut_off(at, true);
  const Instant cut = village.now();
  step_wall_clock(at, owner_timeout() / 2);
  ASSERT_TRUE(village.until([&] { return lost_at.has_value(); }));
  EXPECT_LT(*lost_at - cut, owner_timeout() / 2);
}

TEST_F(Owned, AnInFlightKeyIsDeletedWithItsOwner) {
  const size_t at = follower();
  std::optional<Owner> one = owner(at);
  const auto ended = village.write(at, own(*one, "a").bytes());
  one.reset();
  ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
  ASSERT_TRUE((*ended)->ok());
  village.run(200ms);
  EXPECT_TRUE(is_gone(0, "a"));
  EXPECT_EQ(rows(0, village.id(at)), 0u);
}

TEST_F(Owned, AnOwnerEndingMidSweepLeavesNoKeys) {
  const size_t at = follower();
  const Owner many = owner(at);
  for (int i = 0; i < 10; ++i) {
    Transaction taken;
    for (int k = 0; k < 600; ++k) {
      const std::string key = std::to_string(i) + " " + std::to_string(k);
      taken.put(key, "").operation({.kind = OperationKind::kOwn,
                                    .table = "t",
                                    .key = key,
                                    .owner = owners::Owners::number_of(many)});
    }
    write(at, taken);
  }
  // At each step of the sweeps that the first one causes.
  for (int delay = 0; delay < 40; ++delay) {
    const std::string key = "second " + std::to_string(delay);
    std::optional<Owner> first = owner(at), second = owner(at);
    write(at, own(*first, "first"));
    write(at, own(*second, key));
    first.reset();
    village.run(delay * 1ms);
    second.reset();
    village.run(200ms);
    ASSERT_TRUE(is_gone(at, key)) << key;
  }
}

TEST_F(Owned, KeysGoWhileOwnersEndAllTheTime) {
  const size_t leader = village.leader();
  const size_t dead = follower();
  std::optional<Owner> one = owner(leader);
  const Owner other = owner(dead);
  write(leader, own(*one, "a"));
  write(dead, own(other, "b"));
  one.reset();
  village.kill(dead);
  const auto goes = [&](std::string_view key) {
    return village.until([&] {
      const Owner brief = owner(leader);
      return is_gone(leader, key);
    });
  };
  const Instant begun = village.now();
  ASSERT_TRUE(goes("a"));
  EXPECT_LE(village.now() - begun, 1s);
  ASSERT_TRUE(goes("b"));
  EXPECT_LE(village.now() - begun, 5'200ms);
}

TEST_F(Owned, AWriteOfAnOwnerThatIsNoMoreIsRefused) {
  const size_t at = follower();
  const Transaction of_gone = own(owner(at), "a");
  const Owner lost = owner(at);
  village.owners(at).lose_all();
  village.run(200ms);
  for (const Transaction& late : {of_gone, own(lost, "a")}) {
    const auto ended = village.write(at, late.bytes());
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    EXPECT_EQ((*ended)->code(), Code::kInvalid);
    EXPECT_TRUE(is_gone(at, "a"));
  }
}

TEST_F(Owned, OneThatIsCutOffKnowsBeforeItsKeysGo) {
  const size_t at = follower();
  const size_t leader = village.leader();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  village.run(10s);
  ASSERT_TRUE(one.holds());
  const Instant begun = village.now();
  village.cut_off(at, true);
  ASSERT_TRUE(village.until([&] { return is_gone(leader, "a"); }));
  EXPECT_FALSE(one.holds());
  ASSERT_TRUE(lost_at);
  EXPECT_LT(*lost_at, village.now());
  EXPECT_GE(village.now() - begun, 4'900ms);
  EXPECT_LE(village.now() - begun, 5'200ms);
}

TEST_F(Owned, OneThatIsEvictedKnowsBeforeItsKeysGoToo) {
  const size_t at = follower();
  const size_t leader = village.leader();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  village.run(10s);
  const Instant begun = village.now();
  ASSERT_TRUE(evicted_unheard(leader, at));
  ASSERT_TRUE(village.until([&] { return is_gone(leader, "a"); }));
  ASSERT_TRUE(lost_at);
  EXPECT_LT(*lost_at, village.now());
  EXPECT_GE(village.now() - begun, 4'900ms);
  EXPECT_LE(village.now() - begun, 5'200ms);
}

TEST_F(Owned, ANewLeaderGivesEverybodyItsTime) {
  const size_t dead = village.leader();
  const size_t at = (dead + 1) % 3;
  const Owner one = owner(at);
  const Owner late = owner(dead);
  write(at, own(one, "a"));
  write(dead, own(late, "b"));
  village.run(1s);
  village.kill(dead);
  ASSERT_TRUE(village.until([&] { return village.leader() < 3; }));
  const Instant elected = village.now();
  ASSERT_TRUE(village.until([&] { return is_gone(at, "b"); }));
  EXPECT_GE(village.now() - elected, 4'900ms);
  EXPECT_LE(village.now() - elected, 5'200ms);
  EXPECT_EQ(village.read(at, "a"), "mine");
  EXPECT_TRUE(one.holds());
}

TEST_F(Owned, ALeavingNodeLeavesNoKeys) {
  const size_t at = follower();
  const size_t leader = village.leader();
  const NodeId id = village.id(at);
  const Owner one = owner(at);
  write(at, own(one, "a"));
  village.core(at).membership().leave();
  ASSERT_TRUE(village.until([&] { return !village.lives(at); }));
  EXPECT_TRUE(lost_at);
  EXPECT_TRUE(is_gone(leader, "a"));
  EXPECT_EQ(rows(leader, id), 0u);
}

TEST_F(Owned, RowsOfKeysThatAreNobodysDoNotPileUp) {
  const size_t at = follower();
  const Owner one = owner(at);
  write(at, own(one, "stays"));
  for (int i = 0; i < 5; ++i) {
    Transaction taken, given_back;
    for (int k = 0; k < 600; ++k) {
      const std::string key = "job " + std::to_string(i) + " " + std::to_string(k);
      taken.put(key, "").operation({.kind = OperationKind::kOwn,
                                    .table = "t",
                                    .key = key,
                                    .owner = owners::Owners::number_of(one)});
      given_back.erase(key);
    }
    write(at, taken);
    write(at, given_back);
    village.run(300ms);
    EXPECT_LT(rows(0, village.id(at)), 1'700u);
  }
  EXPECT_EQ(village.read(0, "stays"), "mine");
}

// ---- the timeout, when leaders change ----

class OwnedAndFailovers : public Owned {
 protected:
  // Moves leadership between the other two nodes every `interval`, until `done` or for 20 seconds.
  template <class Done>
  void change_leaders(size_t absent, Duration interval, Done done) {
    const Instant give_up = village.now() + 20s;
    for (Instant next = village.now() + interval; !done() && village.now() < give_up;) {
      village.run(1ms);
      if (village.now() < next) continue;
      next += interval;
      const size_t other =
          (absent + 1) % 3 == village.leader() ? (absent + 2) % 3 : (absent + 1) % 3;
      transfer(other, "n" + std::to_string(other));
    }
  }
};

TEST_F(OwnedAndFailovers, TheTimeoutContinuesAcrossFailovers) {
  const size_t at = follower();
  const size_t stays = village.leader();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  village.run(1s);
  const Instant begun = village.now();
  village.cut_off(at, true);
  change_leaders(at, 700ms, [&] { return is_gone(stays, "a"); });
  EXPECT_GE(village.lines_with("this node leads"), 6u);
  EXPECT_GE(village.now() - begun, 4'900ms);
  EXPECT_LE(village.now() - begun, 5'400ms);
  ASSERT_TRUE(lost_at);
  EXPECT_LT(*lost_at, village.now());
}

TEST_F(OwnedAndFailovers, ANodeThatIsBackInTimeKeepsItsKeys) {
  const size_t at = follower();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  village.cut_off(at, true);
  village.run(2s);
  village.cut_off(at, false);
  const Instant until = village.now() + 7s;
  change_leaders(at, 2s, [&] { return village.now() >= until; });
  EXPECT_TRUE(one.holds());
  EXPECT_EQ(village.read(at, "a"), "mine");
}

TEST_F(OwnedAndFailovers, EvictAfterContinuesAcrossFailovers) {
  village.set_evict_after(2s);
  for (size_t at : {0U, 1U, 2U}) {
    village.kill(at);
    village.start(at);
    ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
    ASSERT_TRUE(village.until([&] { return status(village.leader()).voters == 3; }));
  }
  const size_t dead = follower();
  const size_t stays = village.leader();
  const Instant begun = village.now();
  village.kill(dead);
  change_leaders(dead, 700ms, [&] { return status(stays).voters == 2; });
  EXPECT_GE(village.now() - begun, 2s);
  EXPECT_LE(village.now() - begun, 3s);
}

TEST_F(Owned, TheKeysOfANodeThatCanSendButNotReceiveGo) {
  const size_t leader = village.leader();
  const size_t at = follower();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  for (const size_t from : {0U, 1U, 2U}) village.cut_one_way(from, at);
  ASSERT_TRUE(village.until([&] { return is_gone(leader, "a"); }));
  EXPECT_TRUE(lost_at);
}

// ---- the loss of a single key ----

TEST_F(Owned, AnOwnerIsNotifiedWhenAnotherNodeChangesItsKey) {
  const size_t at = follower();
  for (const Transaction& change :
       {Transaction().erase("a"), Transaction().put("a", "mine"), Transaction().append("a", "x"),
        Transaction().end_in("a", 60'000), Transaction().clear(), Transaction().clear_all()}) {
    lost_at.reset();
    const Owner one = owner(at);
    const Owner bystander = village.owners(at).begin(nullptr);
    write(at, own(one, "a"));
    write(at, own(one, "b"));
    write(village.leader(), Transaction().if_absent("a").put("a", "refused"));
    EXPECT_EQ(village.read(at, "a"), "mine");
    EXPECT_TRUE(one.holds());

    write(village.leader(), change);
    village.read(at, "a");
    EXPECT_FALSE(one.holds());
    EXPECT_TRUE(lost_at);
    EXPECT_TRUE(bystander.holds());
    EXPECT_TRUE(village.until([&] { return is_gone(at, "b"); }));
  }
}

TEST_F(Owned, AnOwnerIsNotifiedWhenItsKeyExpires) {
  for (const size_t at : {follower(), village.leader()}) {
    const Owner one = owner(at);
    write(at, Transaction()
                  .put_for("a", "mine", 100)
                  .operation({.kind = OperationKind::kOwn,
                              .table = "t",
                              .key = "a",
                              .owner = owners::Owners::number_of(one)}));
    EXPECT_TRUE(one.holds());
    ASSERT_TRUE(village.until([&] { return is_gone(at, "a"); }));
    EXPECT_FALSE(one.holds());
  }
}

TEST_F(Owned, WritesThroughItsNodeAreItsOwnUnlessTheyNameAnotherOwner) {
  const size_t at = follower();
  const Owner one = owner(at);
  write(at, own(one, "a"));
  write(at, own(one, "a"));
  write(at, Transaction().erase("a"));
  write(village.leader(), Transaction().put("a", "no longer its key"));
  write(at, own(one, "b"));
  EXPECT_TRUE(one.holds());
  const Owner other = owner(at);
  write(at, own(other, "b"));
  EXPECT_FALSE(one.holds());
  EXPECT_TRUE(other.holds());
}

TEST_F(Owned, AMessageComesAfterTheLossesOfItsRecordAndBeforeTheReply) {
  const size_t at = follower();
  const Owner one = owner(at);
  const Owner other = owner(at);
  write(at, own(one, "a"));
  const LogIndex before = village.visible(at);
  const auto ended = village.write(
      at, own(other, "a").operation({.kind = OperationKind::kPublish, .key = "c"}).bytes());
  int messages = 0;
  const auto listener = [&](const Result<Message>& message) {
    if (!message.ok()) return;
    ++messages;
    EXPECT_GT(village.visible(at), before);  // a read in the listener does not wait
    EXPECT_FALSE(one.holds());
    EXPECT_FALSE(ended->has_value());
  };
  const Result<Subscription> subscription =
      village.audience(at).subscribe({ChannelKind::kPlain, "c"}, listener);
  ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
  EXPECT_EQ(messages, 1);
  EXPECT_TRUE(other.holds());
}

TEST_F(Owned, EachPortionHasItsOwnWriter) {
  const size_t at = follower();
  Owner one = owner(at);
  Owner two = owner(at);
  Owner three = owner(at);
  for (Owner* each : {&one, &two, &three}) each->require_written_by();
  write(at, own(one, "a"));
  write(at, own(two, "b"));
  write(at, own(three, "c"));
  const Transaction shared = Transaction()
                                 .erase("a")
                                 .step(value::Step::kPortion)
                                 .erase("absent")
                                 .step(value::Step::kPortion)
                                 .erase("b")
                                 .step(value::Step::kPortion)
                                 .erase("c");
  const uint64_t first = owners::Owners::number_of(one);
  village.core(at).submit(
      village.now(), shared.bytes(), village.now() + 2s, [](const Status&, const value::Reply*) {},
      /*allow_oom=*/false,
      {first, owners::Owners::number_of(two), first, owners::Owners::number_of(three)});
  ASSERT_TRUE(village.until([&] { return is_gone(at, "c"); }));
  EXPECT_TRUE(one.holds());
  EXPECT_FALSE(two.holds());
  EXPECT_TRUE(three.holds());

  write(at, own(one, "a"));
  write(at, Transaction().erase("a"));
  EXPECT_FALSE(one.holds()) << "that write named nobody";
}

TEST(OwnedAndSnapshots, AnOwnerIsToldOfALossThatASnapshotBrings) {
  Village village(3, {.log_entries = 16, .transfer_log_entries = 16});
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  const size_t leader = village.leader();
  const size_t at = (leader + 1) % 3;
  const Owner loses = village.owners(at).begin(nullptr);
  const Owner keeps = village.owners(at).begin(nullptr);
  for (const auto& [owner, key] : {std::pair(&loses, "a"), std::pair(&keeps, "b")}) {
    village.write(at, Transaction()
                          .put(key, "mine")
                          .operation({.kind = OperationKind::kOwn,
                                      .table = "t",
                                      .key = key,
                                      .owner = owners::Owners::number_of(*owner)})
                          .bytes());
  }
  ASSERT_TRUE(village.until([&] { return village.in_memory(at, "b") == "mine"; }));
  village.cut_off(at, true);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(village.write_and_wait(leader, "a", "taken"));
  village.cut_off(at, false);
  ASSERT_TRUE(village.until([&] { return village.in_memory(at, "a") == "taken"; }));
  ASSERT_GT(village.lines_with("caught up with a s"), 0u);
  EXPECT_FALSE(loses.holds());
  village.run(6s);
  EXPECT_TRUE(keeps.holds());

  ASSERT_TRUE(village.write_and_wait(village.leader(), "b", "taken"));
  EXPECT_EQ(village.read(at, "b"), "taken");
  EXPECT_FALSE(keeps.holds());
}

}  // namespace
}  // namespace ram::node
