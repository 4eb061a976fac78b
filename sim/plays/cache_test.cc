// The hit rate of a cache in which one node takes all writes, and the others all reads.
#include <gtest/gtest.h>

#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/random.h"
#include "sim/plays/test_play.h"
#include "store/reading.h"

namespace ram::sim {
namespace {
namespace cache_play {

constexpr double kKeys = 4'000;  // about 500 fit
constexpr size_t kValueBytes = 2'000;
constexpr size_t kRounds = 400;
constexpr size_t kWarmUpRounds = 150;
constexpr size_t kReadsPerRound = 40;

bool hits(const Place& place, const std::string& key, Random& random) {
  const auto chance = static_cast<uint32_t>(random.next());
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table("script");
  const store::Key hashed = reading.store().key(key);
  if (table == nullptr || reading.find(*table, hashed) == nullptr) return false;
  reading.store().usage().on_read("script", hashed.hash, chance);
  return true;
}

// Zipf's law.
std::string popular_key(Random& random) {
  const double uniform = static_cast<double>(random.below(1'000'000)) / 1e6;
  return std::to_string(static_cast<int>(std::pow(kKeys, uniform)));
}

struct Measured {
  double hit_percent = 0;
  size_t messages = 0;  // with touches
};

// Every run has the same requests. Some touches are lost, and the leader fails halfway.
Measured measure(WhenFull policy) {
  Swarm swarm = Script::swarm();
  swarm.memory_bytes_max = size_t{1} << 20;
  swarm.when_full = policy;
  Measured measured;
  Script s(1, swarm);
  EXPECT_TRUE(s.found());
  Place& old = s.leader();
  Place& writer = s.other(0, {&old});
  std::vector<const Place*> readers = {&s.other(1, {&old}), &old};
  s.lose([&](size_t, size_t, const node::Frame& frame) {
    const auto* const told = std::get_if<node::KeyTouches>(&frame.message);
    return told != nullptr && !told->touches.empty() && ++measured.messages % 11 == 0;
  });
  Random random(1);
  for (size_t round = 0; round < kRounds; ++round) {
    if (round == kRounds / 2) {
      s.isolate(old);
      readers.pop_back();
    }
    std::set<std::string> missed;
    for (size_t i = 0; i < kReadsPerRound; ++i) {
      const std::string key = popular_key(random);
      if (!hits(*readers[i % readers.size()], key, random)) {
        missed.insert(key);
      } else if (round >= kWarmUpRounds) {
        measured.hit_percent += 100.0 / (kReadsPerRound * (kRounds - kWarmUpRounds));
      }
    }
    std::shared_ptr<std::optional<Status>> last;
    for (const std::string& key : missed)
      last = s.write(writer, key, std::string(kValueBytes, 'v'));
    EXPECT_TRUE(s.pass_until([&] { return last == nullptr || last->has_value(); }));
  }
  EXPECT_EQ(s.failure(), "");
  return measured;
}

TEST(CacheHitRate, ReadsOnOtherNodesCount) {
  const Measured oldest = measure(WhenFull::kEvictOldest);
  EXPECT_EQ(oldest.messages, 0U);
  const double lru_least = oldest.hit_percent + 2.5;
  EXPECT_GT(measure(WhenFull::kAllKeysLru).hit_percent, lru_least) << "LRU has too few hits";
  EXPECT_GT(measure(WhenFull::kAllKeysLfu).hit_percent, oldest.hit_percent + 6);
}

}  // namespace cache_play
}  // namespace
}  // namespace ram::sim
