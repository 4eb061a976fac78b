// The memory limit, when a node's writes arrive long after it has admitted them; and compaction.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "owners/owners.h"
#include "sim/checkers/stored_data.h"
#include "sim/plays/test_play.h"
#include "value/transaction_codec.h"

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
  expect_well(late_writes, swarm);
}

bool has_key(Place& place, const std::string& key) {
  const store::Store& store = place.slot().current();
  const store::Table* const table = store.find_table("script");
  return table != nullptr && store.find(*table, store.key(key)) != nullptr;
}

void write_ephemeral(Place& place, const std::string& key, const Owner& owner) {
  std::string edits;
  value::encode(edits, {.kind = value::OperationKind::kPut, .table = "script", .key = key});
  const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                            .table = "script",
                                            .key = key,
                                            .owner = owners::Owners::number_of(owner)});
  place.deliver([transaction = value::encode_transaction(0, {}, 2, edits, level)](
                    node::NodeCore& core, Instant now) {
    core.submit(now, transaction, kNever, [](const Status&, const value::Reply*) {});
  });
}

// The oldest key of a cache is ephemeral. Two nodes each write more than fits, and the leader is
// cut off while they evict.
bool cache_turns_over(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  Place& first = s.other(0, {&old});
  Place& second = s.other(1, {&old});
  const Owner owner = first.owners().begin(nullptr);
  write_ephemeral(first, "ephemeral", owner);
  if (!s.written(first, "oldest", "") || !has_key(first, "ephemeral")) return false;
  const Writes of_first = flood(s, first);
  const Writes of_second = flood(s, second);
  if (!s.pass_until([&] { return of_first[of_first.size() * 2 / 3]->has_value(); })) return false;
  s.isolate(old);
  if (!have_ended(s, of_first) || !have_ended(s, of_second)) return false;
  for (const auto& write : of_first) {
    s.expect((*write)->code() != Code::kOutOfMemory, "a write was refused for memory");
  }
  if (!s.written(first, "newest", "")) return false;
  s.pass(std::chrono::milliseconds(200));
  const store::Store& store = first.slot().current();
  const size_t bytes = store.memory_bytes() - store.limbo_bytes();
  s.expect(bytes <= kLimit && bytes > kLimit * 7 / 8, "the data takes " + std::to_string(bytes));
  s.expect(has_key(first, "newest") && !has_key(first, "oldest"), "the wrong keys were evicted");
  s.expect(has_key(first, "ephemeral"), "an ephemeral key was evicted");
  return true;
}

TEST(MemoryLimit, EvictOldestSparesEphemeralKeysAndGoesOnAfterAFailover) {
  Swarm swarm = Script::swarm();
  swarm.memory_bytes_max = kLimit;
  swarm.when_full = WhenFull::kEvictOldest;
  expect_well(cache_turns_over, swarm);
}

// Only the first node compacts. The second round overwrites the values that it has moved.
bool one_node_compacts(Script& s) {
  if (!s.found()) return false;
  const std::vector<size_t> sizes = {1, 100, 3'000, 5'000, 15'000, 40'000};
  const store::CompactionStatus& status = s.at(0).slot().compaction_status();
  StoredData stored;
  for (const char letter : {'a', 'b'}) {
    for (const size_t size : sizes) {
      if (!s.written(s.leader(), std::to_string(size), std::string(size, letter))) return false;
    }
    const uint64_t before = status.moved_blocks;
    s.pass(std::chrono::seconds(1));
    s.expect(status.moved_blocks > before + sizes.size(), "nothing was moved");
    for (size_t at = 0; at < 3; ++at) {
      const std::string wrong = stored.look(s.at(at));
      s.expect(wrong.empty(), wrong);
    }
  }
  return true;
}

TEST(MemoryCompaction, ChangesNoValueAndNoDigest) {
  Swarm swarm = Script::swarm();
  swarm.limits[0].forced_compaction = 1'000;
  expect_well(one_node_compacts, swarm);
}

}  // namespace memory_play
}  // namespace
}  // namespace ram::sim
