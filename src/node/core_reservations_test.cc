// Reservations in a calm network, with a round trip of 2 ms and an election timeout of 100 ms.
#include <gmock/gmock.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {
namespace core_reservations_test {

using testing::HasSubstr;
using value::testing::Transaction;
using Ended = std::shared_ptr<std::optional<Status>>;

constexpr Duration kLongest = 50ms;
constexpr Duration kFewRoundTrips = 8ms;

struct Cluster {
  explicit Cluster(CoreLimits limits = {}) : village(3, limits) { await_ok(); }

  struct Reserved {
    size_t at = 0;
    Nonce id;
    Ended ended;
  };

  void await_ok() {
    EXPECT_TRUE(village.until([&] { return village.all_ok(); }));
    village.run(100ms);
    leader = village.leader();
    first = (leader + 1) % 3;
    second = (leader + 2) % 3;
  }
  Reserved ask(size_t at, uint32_t conflicts = 3, Duration run_time = {}, Duration timeout = 2s) {
    Reserved reserved{at, Nonce(++last_id), std::make_shared<std::optional<Status>>()};
    village.core(at).reserve(village.now(),
                             {.id = reserved.id,
                              .run_time = run_time,
                              .conflicts = conflicts,
                              .deadline = village.now() + timeout,
                              .done = [ended = reserved.ended](const Status& status) {
                                EXPECT_FALSE(*ended);
                                *ended = status;
                              }});
    return reserved;
  }
  Status await(const Ended& ended) {
    EXPECT_TRUE(village.until([&] { return ended->has_value(); }));
    return ended->value_or(Status::invalid("it never ended"));
  }
  Reserved take(size_t at, uint32_t conflicts = 3) {
    Reserved reserved = ask(at, conflicts);
    EXPECT_TRUE(await(reserved.ended).ok());
    return reserved;
  }
  // The status is kInvalid after a conflict.
  Ended write_in(const Reserved& reserved, const Transaction& transaction, bool is_prepared) {
    auto ended = std::make_shared<std::optional<Status>>();
    village.core(reserved.at)
        .submit(village.now(), transaction.bytes(), village.now() + 2s,
                [ended](const Status& status, const value::Reply* reply) {
                  const bool conflicts = status.ok() && reply->outcome != value::Outcome::kApplied;
                  *ended = conflicts ? Status::invalid("conflict") : status;
                },
                /*allow_oom=*/false, {}, {.id = reserved.id, .is_prepared = is_prepared});
    return ended;
  }
  Ended commit(const Reserved& reserved, const Transaction& transaction) {
    Ended ended = write_in(reserved, transaction, /*is_prepared=*/true);
    release(reserved);
    return ended;
  }
  void release(const Reserved& reserved) { village.core(reserved.at).release(reserved.id); }
  Duration time_until(const Ended& ended) {
    const Instant began = village.now();
    EXPECT_TRUE(await(ended).ok());
    return village.now() - began;
  }
  // A transaction that conflicts with every write from now on.
  Transaction guarded(size_t at) {
    return Transaction()
        .if_revision("k", village.core(at).reporter().digest().revision)
        .put("k", "0");
  }

  Village village;
  size_t leader = 0;
  size_t first = 0;  // the followers
  size_t second = 0;
  uint64_t last_id = 0;
};

TEST(CoreReservations, TheHolderCommitsDespiteOtherWriters) {
  Cluster cluster;
  std::vector<Ended> writes;
  const auto all_write_for_a_millisecond = [&] {
    for (size_t at = 0; at < 3; ++at) {
      writes.push_back(cluster.village.write(at, Transaction().add("k", 1).bytes()));
    }
    cluster.village.run(1ms);
  };
  for (size_t holder = 0; holder < 3; ++holder) {
    for (int i = 0; i < 5; ++i) all_write_for_a_millisecond();
    const Cluster::Reserved reserved = cluster.ask(holder);
    for (int i = 0; i < 10 && !*reserved.ended; ++i) all_write_for_a_millisecond();
    ASSERT_TRUE(*reserved.ended && (*reserved.ended)->ok());
    const Transaction transaction = cluster.guarded(holder);
    for (int i = 0; i < 33; ++i) all_write_for_a_millisecond();
    EXPECT_TRUE(cluster.await(cluster.commit(reserved, transaction)).ok()) << holder;
    for (const Ended& write : writes) EXPECT_LE(cluster.time_until(write), kFewRoundTrips);
    EXPECT_GE(std::stoi(cluster.village.read(holder, "k")), 99);
  }
}

TEST(CoreReservations, HeldRecordsAreSubmittedInOrderOfArrival) {
  Cluster cluster;
  const Cluster::Reserved reserved = cluster.take(cluster.first);
  Ended last;
  for (const char* const digit : {"1", "2", "3", "4", "5", "6"}) {
    const size_t at = *digit % 2 == 0 ? cluster.leader : cluster.second;
    last = cluster.village.write(at, Transaction().append("k", digit).bytes());
    cluster.village.run(2ms);
  }
  EXPECT_EQ(cluster.village.read(cluster.second, "k"), "(absent)") << "reads go on";
  cluster.release(reserved);
  EXPECT_LE(cluster.time_until(last), kFewRoundTrips);
  EXPECT_EQ(cluster.village.read(cluster.second, "k"), "123456");
}

TEST(CoreReservations, NodesTakeTurnsAndAWriteWaitsForOneReservation) {
  Cluster cluster;
  const Cluster::Reserved holds = cluster.take(cluster.first);
  const Cluster::Reserved same_node = cluster.ask(cluster.first);
  const Cluster::Reserved other_node = cluster.ask(cluster.second);
  std::vector<Ended> writes;
  writes.reserve(3);
  for (size_t at = 0; at < 3; ++at) writes.push_back(cluster.village.write(at, put("k", "v")));
  cluster.village.run(5ms);
  cluster.release(holds);
  ASSERT_TRUE(cluster.await(other_node.ended).ok());
  EXPECT_FALSE(*same_node.ended);
  for (const Ended& write : writes) EXPECT_LE(cluster.time_until(write), 2ms);
  cluster.release(other_node);
  EXPECT_LE(cluster.time_until(same_node.ended), kFewRoundTrips);
}

TEST(CoreReservations, AHolderThatFreezesOrDiesDelaysWritesOnlyForItsTime) {
  Cluster cluster;
  cluster.take(cluster.first, /*conflicts=*/2);
  EXPECT_LE(cluster.time_until(cluster.village.write(cluster.first, put("k", "v"))),
            kLongest / 3 + kFewRoundTrips);
  cluster.take(cluster.leader);
  const Duration waited = cluster.time_until(cluster.village.write(cluster.first, put("k", "v")));
  EXPECT_GE(waited, kLongest - kFewRoundTrips);
  EXPECT_LE(waited, kLongest + kFewRoundTrips);

  cluster.take(cluster.first);
  cluster.village.kill(cluster.first);
  const Ended write = cluster.village.write(cluster.second, put("k", "w"));
  cluster.village.run(kLongest + 1ms);
  EXPECT_EQ(cluster.village.core(cluster.leader).grants().since(), kNever);
  EXPECT_TRUE(cluster.await(write).ok());
}

TEST(CoreReservations, TheLimitOfHeldBytesEndsIt) {
  Cluster cluster({.held_bytes = 10'000});
  cluster.take(cluster.first);
  const Ended write = cluster.village.write(cluster.second, put("k", std::string(10'000, 'v')));
  EXPECT_LE(cluster.time_until(write), kFewRoundTrips);
}

TEST(CoreReservations, HeldWritesAndWaitingCallersSurviveAChangeOfLeader) {
  for (const bool is_transfer : {true, false}) {
    Cluster cluster;
    const Cluster::Reserved holds = cluster.take(cluster.first);
    const Cluster::Reserved waits = cluster.ask(cluster.second);
    const Ended held = cluster.village.write(cluster.second, Transaction().add("n", 1).bytes());
    const Ended paused = cluster.village.write(cluster.first, Transaction().add("n", 1).bytes());
    cluster.village.run(3ms);
    if (is_transfer) {
      const Instant now = cluster.village.now();
      cluster.village.core(cluster.leader)
          .operate(now, AdminKind::kTransfer, {}, now + 1s, [](const Status&) {});
    } else {
      cluster.village.kill(cluster.leader);
    }
    EXPECT_TRUE(cluster.await(waits.ended).ok());
    EXPECT_NE(cluster.village.leader(), cluster.leader);
    EXPECT_TRUE(cluster.await(cluster.commit(holds, Transaction().add("n", 1))).ok());
    EXPECT_TRUE(cluster.await(held).ok() && cluster.await(paused).ok());
    EXPECT_EQ(cluster.village.read(cluster.first, "n"), "3");
  }
}

TEST(CoreReservations, ALostRequestIsRepeatedAndAnUnwantedGrantIsReleased) {
  Cluster cluster;
  cluster.village.cut(cluster.first, cluster.leader);
  const Cluster::Reserved holds = cluster.ask(cluster.first);
  cluster.village.run(3ms);
  cluster.village.mend();
  EXPECT_LE(cluster.time_until(holds.ended), 10ms + kFewRoundTrips);
  const Status late = cluster.await(cluster.ask(cluster.second, 3, {}, /*timeout=*/5ms).ended);
  EXPECT_THAT(late.message(), HasSubstr("timed out"));
  cluster.release(holds);
  cluster.village.run(2ms);
  EXPECT_LE(cluster.time_until(cluster.village.write(cluster.leader, put("k", "v"))),
            kFewRoundTrips);
}

TEST(CoreReservations, KeysThatExpireMeanwhileAreRemovedAfterTheCommit) {
  Cluster cluster;
  for (const size_t holder : {cluster.leader, cluster.first}) {
    ASSERT_TRUE(
        cluster.await(cluster.village.write(holder, Transaction().put_for("k", "v", 20).bytes()))
            .ok());
    const Cluster::Reserved reserved = cluster.take(holder);
    cluster.village.run(30ms);
    EXPECT_TRUE(
        cluster.await(cluster.commit(reserved, Transaction().if_present("k").put("a", "1"))).ok());
    cluster.village.run(kFewRoundTrips);
    EXPECT_EQ(cluster.village.in_memory(holder, "k"), "(absent)");
  }
}

TEST(CoreReservations, TheHolderMayRemoveAnOverdueKeyFirst) {
  Cluster cluster;
  const size_t holder = cluster.first;
  ASSERT_TRUE(
      cluster.await(cluster.village.write(holder, Transaction().put_for("k", "v", 15).bytes()))
          .ok());
  const Cluster::Reserved reserved = cluster.take(holder);
  const Ended paused = cluster.village.write(holder, put("other", "v"));
  cluster.village.run(25ms);
  EXPECT_LE(
      cluster.time_until(cluster.write_in(reserved, Transaction().if_absent("k").put("a", "1"),
                                          /*is_prepared=*/false)),
      kFewRoundTrips);
  EXPECT_FALSE(*paused);
}

TEST(CoreReservations, AFullCacheEvictsAfterTheCommit) {
  Cluster cluster;
  for (size_t at = 0; at < 3; ++at) cluster.village.kill(at);
  for (size_t at = 0; at < 3; ++at) {
    cluster.village.set_memory(at, size_t{1} << 20, WhenFull::kExpireFirst);
    cluster.village.start(at);
  }
  cluster.await_ok();
  const std::string value(300'000, 'v');
  for (const char* const key : {"a", "b", "c"}) {
    const Transaction cached = Transaction().put_for(key, value, 60'000);
    ASSERT_TRUE(cluster.await(cluster.village.write(cluster.second, cached.bytes())).ok());
  }
  const Cluster::Reserved reserved = cluster.take(cluster.first);
  ASSERT_TRUE(cluster.await(cluster.write_in(reserved, Transaction().put("d", value), false)).ok());
  cluster.village.run(kFewRoundTrips);
  EXPECT_TRUE(
      cluster.await(cluster.commit(reserved, Transaction().if_present("a").put("e", "1"))).ok());
  cluster.village.run(kFewRoundTrips);
  EXPECT_EQ(cluster.village.in_memory(cluster.first, "a"), "(absent)");
}

TEST(CoreReservations, ALongQueueAdmitsOnlyCallersWithManyConflicts) {
  Cluster cluster;
  for (int i = 0; i < 4; ++i) EXPECT_FALSE(*cluster.ask(cluster.first, 2).ended);
  EXPECT_EQ(cluster.await(cluster.ask(cluster.first, 2).ended).code(), Code::kOverloaded);
  EXPECT_TRUE(cluster.await(cluster.ask(cluster.first, 3).ended).ok());
}

TEST(CoreReservations, ALongOneLastsAndTheWritesThatWaitDoNotTimeOut) {
  Cluster cluster;
  for (const size_t holder : {cluster.leader, cluster.first}) {
    ASSERT_TRUE(cluster.await(cluster.village.write(holder, put("k", "5"))).ok());
    const Cluster::Reserved reserved = cluster.ask(holder, 1, 1s, 5s);
    ASSERT_TRUE(cluster.await(reserved.ended).ok());
    const Transaction transaction = cluster.guarded(holder);
    std::vector<Ended> writes(3);
    for (size_t at = 0; at < 3; ++at) {
      writes[at] = cluster.write_in({at, Nonce(), nullptr}, Transaction().add("k", 1), false);
    }
    cluster.village.run(3s);  // their timeout is 2 s
    EXPECT_EQ(cluster.village.read(cluster.second, "k"), "5");
    EXPECT_LE(cluster.village.core(cluster.leader).grants().held().size(), 2U) << "resent";
    EXPECT_TRUE(cluster.await(cluster.commit(reserved, transaction)).ok());
    for (const Ended& write : writes) EXPECT_LE(cluster.time_until(write), kFewRoundTrips);
    EXPECT_EQ(cluster.village.read(holder, "k"), "3");
  }
}

TEST(CoreReservations, ALongOneEndsSoonAfterItsHoldersNode) {
  Cluster cluster;
  ASSERT_TRUE(cluster.await(cluster.ask(cluster.first, 1, 1s).ended).ok());
  cluster.village.run(4 * kLongest);
  EXPECT_NE(cluster.village.core(cluster.leader).grants().since(), kNever);
  cluster.village.kill(cluster.first);
  cluster.village.run(kLongest + 2ms);
  EXPECT_EQ(cluster.village.core(cluster.leader).grants().since(), kNever);
}

TEST(CoreReservations, LongOnesThatAreWastedDoNotHoldUpWritesAgainAndAgain) {
  for (const bool conflicts : {false, true}) {
    Cluster cluster;
    const auto ask = [&](Duration run_time) {
      return cluster.ask(cluster.first, 1, run_time, 200ms);
    };
    for (int i = 0; i < 2; ++i) {
      const Cluster::Reserved reserved = ask(100ms);
      ASSERT_TRUE(cluster.await(reserved.ended).ok());
      cluster.village.run(100ms);
      if (conflicts) cluster.commit(reserved, Transaction().if_present("none").put("a", "1"));
      cluster.village.run(110ms);
    }
    EXPECT_THAT(cluster.await(ask(100ms).ended).message(), HasSubstr("without committing"));
    const Cluster::Reserved shorter = ask(40ms);
    EXPECT_TRUE(cluster.await(shorter.ended).ok());
    cluster.release(shorter);
    cluster.village.run(2100ms);
    EXPECT_TRUE(cluster.await(ask(100ms).ended).ok());
  }
}

TEST(CoreReservations, ARefusalSaysWhy) {
  Cluster current;
  EXPECT_THAT(current.await(current.ask(0, 2, 3s).ended).message(), HasSubstr("too little time"));
}

}  // namespace core_reservations_test
}  // namespace
}  // namespace ram::node
