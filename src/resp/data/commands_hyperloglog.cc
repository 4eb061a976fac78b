// PFADD PFCOUNT PFMERGE. The format is in value/strings/hyperloglog.h.
#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/limits.h"
#include "resp/data/common_replies.h"
#include "resp/data/edits.h"
#include "resp/registry/command_table.h"
#include "value/arguments.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/hyperloglog_cache.h"

namespace ram::resp {
namespace {
namespace hyperloglog_family {

namespace hll = value::hll;

constexpr std::string_view kNotAHyperLogLog =
    "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr std::string_view kCorrupted = "INVALIDOBJ Corrupted HLL object detected";
// A value takes up to some tens of microseconds to merge.
constexpr size_t kKeysPerTurn = 64;

// These return false if they wrote an error.
bool check_damage(hll::Damage damage, Reply& reply) {
  if (damage == hll::Damage::kNone) return true;
  reply.error(damage == hll::Damage::kHeader ? kNotAHyperLogLog : kCorrupted);
  return false;
}

bool merge(hll::Registers& registers, const std::optional<Found>& found, Reply& reply) {
  return !found || check_damage(hll::merge_into(registers, found->value), reply);
}

void answer_pfadd(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kApplied) return answer_count(result, reply);
  reply.error(result.outcome == Outcome::kNotANumber ? kNotAHyperLogLog : kCorrupted);
}

// Sends only the highest value for each register, so at most 48 KiB for any number of elements.
void pfadd(WriteCall& call, Reply&) {
  const Words elements = call.words.subspan(2);
  std::string updates;
  if (elements.size() <= hll::kRegisters) {
    for (const std::string_view element : elements) {
      hll::append_update(hll::update_for(element), updates);
    }
  } else {
    hll::Registers highest{};
    for (const std::string_view element : elements) {
      const auto [index, value] = hll::update_for(element);
      highest[index] = std::max(highest[index], value);
    }
    for (uint16_t index = 0; index < hll::kRegisters; ++index) {
      if (highest[index] > 0) hll::append_update({index, highest[index]}, updates);
    }
  }
  Detail::add(call.batch,
              value::ArgumentWriter().add(updates).in(
                  {.kind = value::kRaiseRegisters, .table = call.table, .key = call.words[1]}));
  call.answer = answer_pfadd;
}

hll::CountCache& count_cache() {
  thread_local hll::CountCache cache;
  return cache;
}

// A dense value in the store keeps its count, which saves hashing 12 KiB. Sparse values and those
// of a transaction have no place for it, so they use the CountCache.
void count_one(ReadCall& call, Reply& reply) {
  const std::optional<Found> found = call.get(call.words[1]);
  if (!found) return reply.integer(uint64_t{0});
  const std::optional<LargeString> large =
      found->value.size() >= kLargeValueBytes && call.moment != nullptr
          ? find_large_string(*call.moment, call.table, call.words[1])
          : std::nullopt;
  // relaxed: all readers compute the same number from immutable bytes.
  const uint64_t known = large ? large->cardinality.load(std::memory_order_relaxed) : 0;
  if (known != 0) return reply.integer(known);
  const hll::CountCache::Count count = count_cache().count_of(found->value);
  if (!check_damage(count.damage, reply)) return;
  if (large) large->cardinality.store(count.elements, std::memory_order_relaxed);  // as above
  reply.integer(count.elements);
}

void pfcount(ReadCall& call, Reply& reply) {
  const Words keys = call.words.subspan(1);
  if (keys.size() == 1) return count_one(call, reply);
  const bool has_turns = call.moment != nullptr && keys.size() > kKeysPerTurn;
  call.is_paused = has_turns && call.progress == nullptr;
  if (call.is_paused) return;
  Progress single;
  Progress& progress = has_turns ? *call.progress : single;
  if (progress.state == nullptr) progress.state = std::make_shared<hll::Registers>();
  auto& registers = *static_cast<hll::Registers*>(progress.state.get());
  const size_t end =
      has_turns ? std::min<size_t>(keys.size(), progress.position + kKeysPerTurn) : keys.size();
  for (; progress.position < end; ++progress.position) {
    if (!merge(registers, call.get(keys[progress.position]), reply) || call.has_wrong_kind) return;
  }
  call.is_paused = end < keys.size();
  if (!call.is_paused) reply.integer(count_cache().count_of_union(registers).elements);
}

void pfmerge(UpdateCall& call, Reply& reply) {
  constexpr uint64_t kElementsPerValue = 100;  // that take as long as merging one value
  if (call.moves_to_worker(kElementsPerValue * call.words.size())) return;
  hll::Registers registers{};
  bool is_dense = false;
  for (const std::string_view key : call.words.subspan(1)) {
    const std::optional<Found> found = call.attempt.get(call.table, key);
    if (!merge(registers, found, reply)) return;
    is_dense |= found && hll::is_dense(found->value);
  }
  set_value(call, call.words[1], hll::encode(registers, is_dense), "$ pfadd");
  reply.ok();
}

const Command kRows[] = {
    row("pfadd", "key [element [element ...]]", -2, kWrite | kDenyOom | kFast,
        one_key(use::kExtend), "O(n), n: elements",
        "Adds elements to a HyperLogLog. It is a string of at most 12 KiB in Redis' format, so GET "
        "and SET exchange it with Redis.",
        "integer: 1 if the key was created or its estimate may have changed, else 0", pfadd,
        "0.3.0"),
    row("pfcount", "key [key ...]", -2, kReadonly, all_keys(use::kRW | use::kAccess),
        "O(n), n: keys",
        "Estimates the number of distinct elements in the union of HyperLogLogs, with a standard "
        "error of 0.81 %. Unlike in Redis, it never writes: each node caches the count outside "
        "the value.",
        "integer", pfcount, "0.3.0"),
    row("pfmerge", "destkey [key [key ...]]", -2, kWrite | kDenyOom,
        {key_at(1, use::kExtend | use::kAccess), key_range(2, -1, use::kRead)}, "O(n), n: keys",
        "Adds the elements of other HyperLogLogs to `destkey`.", "OK", pfmerge, "0.3.0"),
};

}  // namespace hyperloglog_family
}  // namespace

std::span<const Command> hyperloglog_commands() {
  return hyperloglog_family::kRows;
}

}  // namespace ram::resp
