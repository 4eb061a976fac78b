#include "lease/pause_witness.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <latch>
#include <optional>
#include <thread>
#include <vector>

namespace ram::lease {
namespace {

using namespace std::chrono_literals;

struct FakeHostClock final : HostClock {
  std::optional<Reading> read() const override {
    if (on_read) on_read();
    if (fails) return std::nullopt;
    const Duration took = slow_readings-- > 0 ? Duration(5ms) : Duration(2us);
    return Reading{.before = raw, .host = raw + offset, .after = raw + took};
  }

  Duration raw = 100s;
  Duration offset = 500'000h;
  bool fails = false;
  mutable int slow_readings = 0;
  std::function<void()> on_read;
};

struct WitnessedMachine {
  WitnessedMachine() {
    witness.attach({.marker = &marker, .host_clock = &host, .evidence = Evidence::kFound});
    witness.allow_slew(0.095);
  }
  std::optional<Pause> look() {
    std::optional<Pause> found;
    witness.look(now, [&found](const Pause& pause) { found = pause; });
    return found;
  }

  Instant now{1h};
  std::atomic<uint64_t> marker{7};
  FakeHostClock host;
  PauseWitness witness;
};

TEST(PauseWitness, IsAlwaysCalmWithoutADevice) {
  PauseWitness witness;
  witness.attach({});
  witness.look(Instant(), [](const Pause&) { ADD_FAILURE(); });
  EXPECT_TRUE(witness.is_calm());
}

TEST(PauseWitness, ReportsAChangedMarkerOnce) {
  WitnessedMachine machine;
  EXPECT_TRUE(machine.witness.is_calm());
  ++machine.marker;
  EXPECT_FALSE(machine.witness.is_calm());
  EXPECT_TRUE(machine.look().value_or(Pause{.is_certain = false}).is_certain);
  EXPECT_TRUE(machine.witness.is_calm());
  EXPECT_FALSE(machine.look());
}

TEST(PauseWitness, SeesTheHostClockMoveInEitherDirection) {
  for (const Duration step : {4ms, -4ms}) {
    WitnessedMachine machine;
    machine.host.raw += 25ms;
    machine.host.offset += step;
    EXPECT_FALSE(machine.witness.is_calm());
    EXPECT_EQ(machine.look().value_or(Pause{.missed = 1h}).missed, step > 0ms ? step : 0ms);
    EXPECT_TRUE(machine.witness.is_calm());
  }
}

TEST(PauseWitness, AllowsAHostToSlewByEightPercent) {
  for (const Duration slew : {4ms, -4ms}) {
    WitnessedMachine machine;
    for (int heartbeat = 0; heartbeat < 100; ++heartbeat) {
      machine.host.raw += 50ms;
      machine.host.offset += slew;
      ASSERT_TRUE(machine.witness.is_calm());
      ASSERT_FALSE(machine.look());
    }
  }
}

TEST(PauseWitness, IsNotCalmBeforeTheLeaseIsVoid) {
  WitnessedMachine machine;
  int pauses = 0;
  const auto void_leases = [&](const Pause&) {
    ++pauses;
    EXPECT_FALSE(machine.witness.is_calm()) << "a reader would use the old lease";
  };
  ++machine.marker;
  machine.witness.look(machine.now, void_leases);
  machine.host.offset += 1s;
  machine.witness.look(machine.now, void_leases);
  EXPECT_EQ(pauses, 2);
}

TEST(PauseWitness, SeesASecondPauseDuringALook) {
  WitnessedMachine machine;
  ++machine.marker;
  machine.witness.look(machine.now, [&](const Pause&) { ++machine.marker; });
  EXPECT_FALSE(machine.witness.is_calm());
  machine.witness.look(machine.now, [&](const Pause&) { machine.host.offset += 1s; });
  EXPECT_FALSE(machine.witness.is_calm());
}

TEST(PauseWitness, RepeatsAPreemptedReadingTwice) {
  WitnessedMachine machine;
  machine.host.slow_readings = 2;
  EXPECT_TRUE(machine.witness.is_calm());
  machine.host.slow_readings = 3;
  EXPECT_FALSE(machine.witness.is_calm());
}

// Otherwise the allowance for slew would grow until it hides a long pause.
TEST(PauseWitness, AssumesAPauseWhileTheHostClockIsUnreadable) {
  WitnessedMachine machine;
  machine.host.fails = true;
  EXPECT_FALSE(machine.witness.is_calm());
  EXPECT_FALSE(machine.look().value_or(Pause{}).is_certain);
  machine.host.fails = false;
  EXPECT_FALSE(machine.witness.is_calm());
  EXPECT_TRUE(machine.look());
  EXPECT_TRUE(machine.witness.is_calm());
}

TEST(PauseWitness, IsUnreliableFromTheTenthPauseInARowUntilAMinuteWithoutOne) {
  WitnessedMachine machine;
  for (int look = 0; look < 10; ++look) {
    EXPECT_EQ(machine.witness.guard(false), Guard::kDevice);
    ++machine.marker;
    machine.look();
  }
  machine.now += 59s;
  ++machine.marker;
  machine.look();
  machine.now += 59s;
  machine.look();
  EXPECT_EQ(machine.witness.guard(false), Guard::kNone);
  EXPECT_EQ(machine.witness.guard(true), Guard::kOneKernel);
  machine.now += 1s;
  machine.look();
  EXPECT_EQ(machine.witness.guard(false), Guard::kDevice);
}

TEST(PauseWitness, TheFirstGuardThatAppliesCounts) {
  const auto guard_of = [](Evidence evidence, bool is_one_kernel) {
    PauseWitness witness;
    witness.attach({.evidence = evidence});
    return witness.guard(is_one_kernel);
  };
  EXPECT_EQ(PauseWitness().guard(false), Guard::kNone);
  EXPECT_EQ(guard_of(Evidence::kNone, true), Guard::kOneKernel);
  EXPECT_EQ(guard_of(Evidence::kSteady, true), Guard::kSteady);
  EXPECT_EQ(guard_of(Evidence::kNamed, true), Guard::kDevice);
  EXPECT_EQ(guard_of(Evidence::kFound, true), Guard::kOneKernel);
  EXPECT_EQ(guard_of(Evidence::kFound, false), Guard::kDevice);
}

TEST(PauseWitness, OnOneKernelAReaderAsksNoDeviceAndAPauseCostsNothing) {
  WitnessedMachine machine;
  machine.witness.adopt(Guard::kOneKernel);
  machine.host.offset += 1h;
  machine.host.on_read = [] { ADD_FAILURE(); };
  EXPECT_TRUE(machine.witness.is_calm());
  EXPECT_EQ(machine.witness.missed_until_now(), 0s);
  machine.host.on_read = nullptr;
  EXPECT_FALSE(machine.look());
  machine.witness.adopt(Guard::kDevice);
  EXPECT_TRUE(machine.witness.is_calm());
  EXPECT_EQ(machine.witness.missed_until_now(), 0s);
}

TEST(PauseWitness, CountsMissedTimeOnceBeforeDuringAndAfterALook) {
  WitnessedMachine machine;
  for (const Duration sum : {5s, 10s}) {
    machine.host.offset += 5s;
    EXPECT_EQ(machine.witness.missed_until_now(), sum);
    machine.witness.look(machine.now,
                         [&](const Pause&) { EXPECT_EQ(machine.witness.missed_until_now(), sum); });
    EXPECT_EQ(machine.witness.missed_until_now(), sum);
    EXPECT_EQ(machine.witness.missed(), sum);
  }
}

// The machine is paused right after a reading, whose thread has not returned yet.
struct PausingHostClock final : HostClock {
  std::optional<Reading> read() const override {
    EXPECT_EQ(++inside, 1) << "two threads read at once";
    const Reading reading{.before = 1s, .host = offset.load(), .after = 1s};
    if (pauses.exchange(false)) {
      offset = 1h;
      has_paused.count_down();
      may_return.wait();
    }
    --inside;
    return reading;
  }

  mutable std::atomic<Duration> offset{};
  mutable std::atomic<int> inside{0};
  mutable std::atomic<bool> pauses{false};
  mutable std::latch has_paused{1};
  mutable std::latch may_return{8};
};

TEST(PauseWitness, ReadersShareNoReadingThatBeganBeforeThem) {
  for (int round = 0; round < 50; ++round) {
    PausingHostClock host;
    PauseWitness witness;
    witness.attach({.host_clock = &host, .evidence = Evidence::kFound});
    host.pauses = true;
    std::vector<std::thread> readers;
    readers.emplace_back([&] { EXPECT_TRUE(witness.is_calm()); });
    host.has_paused.wait();
    for (int reader = 0; reader < 8; ++reader) {
      readers.emplace_back([&] {
        host.may_return.count_down();
        EXPECT_FALSE(witness.is_calm());
      });
    }
    for (std::thread& reader : readers) reader.join();
  }
}

}  // namespace
}  // namespace ram::lease
