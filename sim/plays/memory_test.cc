// The memory limit, when a node's writes arrive long after it has admitted them.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {
namespace memory_play {

constexpr size_t kLimit = size_t{1} << 20;
constexpr size_t kValueBytes = 4'000;

using Writes = std::vector<std::shared_ptr<std::optional<Status>>>;

// More than fits.
Writes flood(Script& s, Place& place) {
  Writes writes;
  for (size_t i = 0; i < kLimit / kValueBytes + 10; ++i) {
    writes.push_back(
        s.write(place, place.name() + std::to_string(i), std::string(kValueBytes, 'v')));
  }
  return writes;
}

bool have_ended(Script& s, const Writes& writes) {
  return s.pass_until([&] {
    return std::ranges::all_of(writes, [](const auto& write) { return write->has_value(); });
  });
}

// Both followers admit writes while memory is empty. The leader fills it and is cut off, and only
// the next leader gets their writes.
bool late_writes(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  Place& first = s.other(0, {&old});
  Place& second = s.other(1, {&old});
  s.lose([](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::RecordForward>(frame.message);
  });
  const Writes of_first = flood(s, first);
  const Writes of_second = flood(s, second);
  if (!have_ended(s, flood(s, old))) return false;
  s.isolate(old);
  s.lose(nullptr);
  if (!have_ended(s, of_first) || !have_ended(s, of_second)) return false;
  const store::Store& store = first.slot().current();
  const size_t bytes = store.memory_bytes() - store.limbo_bytes();
  s.expect(bytes > kLimit, "no write arrived late");
  s.expect(bytes <= kLimit + kLimit / 16, "the data takes " + std::to_string(bytes) + " bytes");
  return true;
}

TEST(MemoryLimit, WritesThatArriveAfterAFailoverOvershootByASixteenthAtMost) {
  Swarm swarm = Script::swarm();
  swarm.memory_bytes_max = kLimit;
  expect_caught("memory-in-flight", late_writes, swarm);
}

}  // namespace memory_play
}  // namespace
}  // namespace ram::sim
