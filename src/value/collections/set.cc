#include "value/collections/set.h"

#include <algorithm>
#include <bit>
#include <span>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "value/arguments.h"
#include "value/collections/bulk_add.h"
#include "value/collections/editor.h"
#include "value/collections/view_walk.h"
#include "value/key_work.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace set_family {

constexpr Kind kKind = Kind::kSet;
constexpr uint8_t kParts = parts_of_element(kKind);

Outcome add(Editor& set, const Operation& operation, AnswerWriter& answers) {
  set.allow_packing(operation);
  if (operation.count >= kBulkArgumentsMin) [[unlikely]] {
    answers.number(add_all(set, Kind::kSet, operation));
    return Outcome::kApplied;
  }
  int64_t added = 0;
  for (ArgumentReader in(operation); in.more();) {
    if (set.put({.key = in.next()}) == Editor::Put::kAdded) ++added;
  }
  answers.number(added);
  return Outcome::kApplied;
}

Outcome erase(Editor& set, const Operation& operation, AnswerWriter& answers) {
  int64_t erased = 0;
  for (ArgumentReader in(operation); in.more();) erased += set.erase(in.next()) ? 1 : 0;
  answers.number(erased);
  return Outcome::kApplied;
}

// Ranks are the same on all nodes, so the seed picks the same members everywhere. How it does so is
// part of the record format. Returns a rank among the members that `done` earlier draws have left.
uint64_t drawn_rank(const Operation& pop, uint64_t size, uint64_t done) {
  return mix64(static_cast<uint64_t>(pop.second) + done) % (size - done);
}

// As is_pop_too_large(), for random members. It returns false without looking where that would cost
// more than it saves: if the pop will probably fit, or `drawn` would be as large as the copy.
[[gnu::noinline]] bool is_draw_too_large(const View& set, const Operation& pop, uint64_t count) {
  const uint64_t size = set.size();
  if (set.bytes() / size * count < kTransactionBytesMax / 4 * 3) return false;
  if (size > kTransactionBytesMax / 8) return false;
  // A Fenwick tree: drawn[first + step] counts the draws among the `step` ranks from `first` on.
  std::vector<uint32_t> drawn(std::bit_ceil(size));
  uint64_t bytes = 0;
  for (uint64_t done = 0; done < count && bytes <= kTransactionBytesMax; ++done) {
    uint64_t rank = drawn_rank(pop, size, done);
    uint64_t first = 0;
    for (uint64_t step = drawn.size() / 2; step > 0; step /= 2) {
      if (const uint64_t left = step - drawn[first + step]; rank < left) {
        ++drawn[first + step];
      } else {
        rank -= left;
        first += step;
      }
    }
    bytes += set.at(first).key.size();
  }
  return bytes > kTransactionBytesMax;
}

Outcome pop(Editor& set, const Operation& operation, AnswerWriter& answers) {
  const uint64_t size = set.size();
  const uint64_t count = std::min(static_cast<uint64_t>(operation.delta), size);
  if (!set.work().examine(count) || !set.work().spend_parts(count * kParts)) {
    return Outcome::kTooLarge;
  }
  if (count > 1 && is_draw_too_large(set.view(), operation, count)) return Outcome::kTooLarge;
  AnswerList popped;
  for (uint64_t done = 0; done < count; ++done) {
    const uint64_t rank = drawn_rank(operation, size, done);
    with_element(set.view(), rank, [&](const Element& member) { popped.value(member.key); });
    if (popped.is_too_large()) return Outcome::kTooLarge;
    set.erase_range(rank, 1);
  }
  answers.list(popped);
  return Outcome::kApplied;
}

Outcome move_out(Editor& set, const Operation& operation, AnswerWriter& answers) {
  if (set.size() == 0) return Outcome::kNoKey;
  const std::string_view member = ArgumentReader(operation).next();
  if ((operation.flags & kSetMovesToItself) != 0) {
    answers.number(set.view().find(member) ? 1 : 0);
  } else if (set.erase(member)) {
    set.work().hand().put(member);
    answers.number(1);
  } else {
    answers.number(0);
  }
  return Outcome::kApplied;
}

Outcome move_in(Editor& set, const Operation&, AnswerWriter& answers) {
  const Hand& hand = set.work().hand();
  if (!hand.is_empty()) set.put({.key = hand.element()});
  answers.nothing();
  return Outcome::kApplied;
}

bool has_count(const Operation& operation) {
  return operation.delta >= 0;
}

// ---- forecasts ----

uint64_t pop_work(KeyWork& key) {
  const uint64_t count = at_most(key.operation.delta, key.elements());
  return key.of_answer(count) + count * cost::kErasedMember;
}

uint64_t move_out_work(KeyWork& key) {
  key.hand = {1, key.operation.value.size()};
  return key.hand.longest_bytes * (1 + cost::kStoredByte);
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kSetAdd, "set add", Effect::kGrows, kPlainAddition,
                     edit<kKind, add>, "s sadd", "number: new members",
                     {.words = 1, .parts = kParts}),
    family_operation(kLevelTwo, kSetErase, "set erase", Effect::kChanges, kPlainChange,
                     edit<kKind, erase>, "s srem", "number: members that existed",
                     {.words = 1, .parts = kParts}),
    family_operation(kLevelTwo, kSetPop, "set pop", Effect::kChanges,
                     {pop_work, kNoGrowth, may_do_anything}, edit<kKind, pop>, "s spop",
                     "list: members", {.is_valid = has_count}),
    family_operation(
        kLevelTwo, kSetMoveOut, "set move out", Effect::kChanges,
        {move_out_work, {Resize::kLends}, may_do_anything}, edit<kKind, move_out>, "s srem",
        "number: 1 if it existed, else 0",
        {.words = 1, .parts = 2 * kParts, .is_repeated = false, .flags = kSetMovesToItself}),
    family_operation(kLevelTwo, kSetMoveIn, "set move in", Effect::kChanges,
                     {hand_work, kNoGrowth, may_do_anything}, edit<kKind, move_in>, "s sadd",
                     "nothing"),
};

}  // namespace set_family
}  // namespace

std::span<const OperationRow> set_operations() {
  return set_family::kRows;
}

}  // namespace ram::value
