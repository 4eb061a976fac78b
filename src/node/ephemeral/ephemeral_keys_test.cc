#include "node/ephemeral/ephemeral_keys.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "value/testing/testing.h"

namespace ram::node {
namespace {
namespace owned_keys_test {

using namespace std::chrono_literals;

constexpr Instant at(Duration time) {
  return Instant(time);
}

class EphemeralKeysTest : public ::testing::Test {
 protected:
  EphemeralKeysTest() { owned.enter({.timeout = 5s, .lease = 4s, .ask_every = 50ms}); }

  NoLog log;
  const std::shared_ptr<owners::Owners> owners =
      std::make_shared<owners::Owners>([] { return at(0s); }, [] {});
  SilenceMarks marks;
  EphemeralKeys owned{NodeId(1), owners, marks, log, [] {}};
  FenceAsker asker;
};

TEST_F(EphemeralKeysTest, AnOwnerHasItsKeysUntilNobodyCanProveThatThisNodeWasHeard) {
  EXPECT_EQ(owned.next_deadline(), kNever);
  bool lost = false;
  const Owner owner = owners->begin([&] { lost = true; });
  owned.watch(at(10s), nullptr, asker);
  EXPECT_EQ(owned.next_deadline(), at(14s));
  owned.watch(at(11s), nullptr, asker);
  const std::optional<FenceAsker::Asked> asked = asker.ask(at(11s));
  ASSERT_TRUE(asked);
  asker.on_answer(asked->nonce, LogIndex(1));
  asker.on_applied(LogIndex(1));
  EXPECT_EQ(owned.next_deadline(), at(15s)) << "as of the question, not of the answer";
  owned.watch(at(15s) - 1ms, nullptr, asker);
  EXPECT_FALSE(lost);
  owned.watch(at(15s), nullptr, asker);
  EXPECT_TRUE(lost);
}

TEST_F(EphemeralKeysTest, AnAnswerProvesNothingWhileThisNodeIsMarkedSilent) {
  const Owner owner = owners->begin(nullptr);
  owned.watch(at(10s), nullptr, asker);
  owned.watch(at(11s), nullptr, asker);
  const std::optional<FenceAsker::Asked> asked = asker.ask(at(11s));
  ASSERT_TRUE(asked);
  marks.on_snapshot(NodeId(1), at(11s));
  asker.on_answer(asked->nonce, LogIndex(1));
  asker.on_applied(LogIndex(1));
  EXPECT_EQ(owned.next_deadline(), at(14s));
}

struct PausedMachine final : lease::HostClock {
  std::optional<Reading> read() const override { return Reading{0s, missed, 0s}; }
  Duration missed{};
};

TEST_F(EphemeralKeysTest, HoldsCountsWhatTheHostsClockShowsAsMissedBeforeTheNodeLooks) {
  PausedMachine machine;
  lease::PauseWitness witness;
  witness.attach({.host_clock = &machine, .evidence = lease::Evidence::kFound});
  EphemeralKeys keys(NodeId(1), owners, marks, log, [] {});
  keys.enter({.timeout = 5s, .lease = 4s, .ask_every = 50ms});
  keys.count_pauses(witness);
  const Owner owner = owners->begin(nullptr);
  keys.watch(at(0s), nullptr, asker);

  machine.missed = 3s;
  EXPECT_TRUE(owner.holds());
  witness.look(at(0s), [&](const lease::Pause& pause) {
    keys.on_uncounted_time(at(0s), pause.missed);
    EXPECT_TRUE(owner.holds()) << "the pause counts once";
  });
  keys.watch(at(0s), nullptr, asker);
  EXPECT_TRUE(owner.holds());
  machine.missed = 4s;
  EXPECT_FALSE(owner.holds());
}

TEST_F(EphemeralKeysTest, AllLoseTheirsForAReason) {
  bool lost = false;
  const Owner owner = owners->begin([&] { lost = true; });
  owned.watch(at(10s), "this node leaves", asker);
  EXPECT_TRUE(lost);
  EXPECT_TRUE(owners->is_empty());
}

TEST_F(EphemeralKeysTest, AWriteIsAdmittedWhileItsOwnerIsHere) {
  const auto write_of = [](const Owner& owner) {
    return value::testing::Transaction()
        .put("k", "v")
        .operation({.kind = value::OperationKind::kOwn,
                    .table = "t",
                    .key = "k",
                    .owner = owners::Owners::number_of(owner)})
        .bytes();
  };
  std::optional<Owner> goes = owners->begin(nullptr);
  const Owner loses = owners->begin(nullptr);
  const std::string late = write_of(*goes);
  EXPECT_TRUE(owned.admit(late).ok());
  goes.reset();
  EXPECT_EQ(owned.admit(late).code(), Code::kInvalid);
  EXPECT_TRUE(owned.admit(write_of(loses)).ok());
  owned.lose_all("a test");
  EXPECT_EQ(owned.admit(write_of(loses)).code(), Code::kInvalid);
  EXPECT_TRUE(owned.admit(value::testing::Transaction().put("k", "v").bytes()).ok());
}

}  // namespace owned_keys_test
}  // namespace
}  // namespace ram::node
