#include "value/collections/list.h"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "base/codec.h"
#include "value/arguments.h"
#include "value/collections/editor.h"
#include "value/collections/guarded_pop.h"
#include "value/collections/pop_size.h"
#include "value/collections/view_walk.h"
#include "value/key_work.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace list_family {

bool has(const Operation& operation, uint32_t flag) {
  return (operation.flags & flag) != 0;
}

// ---- at the ends ----

void push_one(Editor& list, const Operation& operation, std::string_view element) {
  list.insert_at(has(operation, kListAtTail) ? list.size() : 0, element);
}

Outcome push(Editor& list, const Operation& operation, AnswerWriter& answers) {
  if (list.size() > 0 || !has(operation, kListPushIfPresent)) {
    if (has(operation, kListAtTail)) list.work().name_event("l rpush");
    for (ArgumentReader in(operation); in.more();) push_one(list, operation, in.next());
  }
  answers.number(static_cast<int64_t>(list.size()));
  return Outcome::kApplied;
}

Outcome pop(Editor& list, const Operation& operation, AnswerWriter& answers) {
  const uint64_t size = list.size();
  if (size == 0) {
    answers.nothing();
    return Outcome::kApplied;
  }
  const bool at_tail = has(operation, kListAtTail);
  const uint64_t count = std::min(static_cast<uint64_t>(operation.delta), size);
  const uint64_t end = at_tail ? size - 1 : 0;
  if (!list.work().examine(count)) return Outcome::kTooLarge;
  if (has(operation, kListPopAnswersOne)) {
    answers.value(list.view().at(end).value);
  } else {
    if (count > 1 && is_pop_too_large(list.view(), count, at_tail, &Element::value)) {
      return Outcome::kTooLarge;
    }
    AnswerList popped;
    if (has(operation, kListPopOfMany)) popped.value(operation.key);
    uint64_t left = count;
    const auto add = [&](const Element& element) {
      popped.value(element.value);
      return --left > 0 && !popped.is_too_large();
    };
    if (count == 1) add(list.view().at(end));
    if (count > 1)
      list.view().for_each(end, at_tail ? Direction::kBackward : Direction::kForward, add);
    if (popped.is_too_large()) return Outcome::kTooLarge;
    answers.list(popped);
  }
  if (has(operation, kListPopOfMany)) list.work().hand().put(std::string_view());
  if (count == 0) return Outcome::kApplied;
  if (at_tail) list.work().name_event("l rpop");
  list.erase_range(at_tail ? size - count : 0, count);
  return Outcome::kApplied;
}

Outcome peek(Editor& list, const Operation& operation, AnswerWriter& answers) {
  if (list.size() > 0) {
    const uint64_t position = has(operation, kListAtTail) ? list.size() - 1 : 0;
    list.work().hand().put(list.view().at(position).value);
  }
  answers.nothing();
  return Outcome::kApplied;
}

Outcome push_hand(Editor& list, const Operation& operation, AnswerWriter& answers) {
  if (has(operation, kListAtTail)) list.work().name_event("l rpush");
  push_one(list, operation, list.work().hand().element());
  answers.nothing();
  return Outcome::kApplied;
}

// These two decide by the hand before they look at their key, which may be of another kind.

Outcome pop_unless_done(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (fails_pop_guard(cell, operation)) return Outcome::kConditionFailed;
  if (!has(operation, kListPopOfMany) || work.hand().is_empty()) {
    return edit<Kind::kList, pop>(cell, operation, answers, work);
  }
  answers.nothing();
  return Outcome::kApplied;
}

Outcome push_if_in_hand(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (!work.hand().is_empty()) return edit<Kind::kList, push_hand>(cell, operation, answers, work);
  answers.nothing();
  return Outcome::kApplied;
}

// ---- by index ----

Outcome set(Editor& list, const Operation& operation, AnswerWriter& answers) {
  if (list.size() == 0) return Outcome::kNoKey;
  const std::optional<uint64_t> position = list_position(operation.delta, list.size());
  if (!position) return Outcome::kOutOfRange;
  list.replace_at(*position, ArgumentReader(operation).next());
  list.touch();
  answers.nothing();
  return Outcome::kApplied;
}

Outcome trim(Editor& list, const Operation& operation, AnswerWriter& answers) {
  const uint64_t size = list.size();
  const ListRange kept = list_range(operation.delta, operation.second, size);
  list.touch();  // as in Redis, it is a write even if it keeps everything
  const uint64_t kept_end = kept.first + kept.count;
  if (kept_end < size) list.erase_range(kept_end, size - kept_end);
  if (kept.first > 0) list.erase_range(0, kept.first);
  answers.nothing();
  return Outcome::kApplied;
}

// A run does not move the elements before it. So runs that descend, as those of a search do, are
// removed together.
Outcome remove_runs(Editor& list, std::string_view runs, AnswerWriter& answers) {
  std::vector<tree::Positions> descending;
  const auto erase_collected = [&] {
    std::ranges::reverse(descending);
    list.erase_ranges(descending);
    descending.clear();
  };
  const uint64_t size_before = list.size();
  uint64_t size = size_before;
  for (Reader in(runs); !in.rest().empty();) {
    const uint64_t first = in.varint();
    const uint64_t count = in.varint();
    if (count == 0 || first >= size || count > size - first) {
      erase_collected();  // the work of a failed step counts, too
      return Outcome::kOutOfRange;
    }
    if (!list.work().spend_parts(1)) return Outcome::kTooLarge;
    size -= count;
    if (descending.empty() && in.rest().empty() && !list.is_tree()) {
      list.erase_range(first, count);  // the only run
      break;
    }
    if (!descending.empty() && first + count > descending.back().first) erase_collected();
    descending.push_back({first, first + count});
  }
  erase_collected();
  answers.number(static_cast<int64_t>(size_before - size));
  return Outcome::kApplied;
}

Outcome remove_at(Editor& list, const Operation& operation, AnswerWriter& answers) {
  return remove_runs(list, ArgumentReader(operation).next(), answers);
}

Outcome insert_at(Editor& list, const Operation& operation, AnswerWriter& answers) {
  const auto position = static_cast<uint64_t>(operation.delta);
  if (position > list.size()) return Outcome::kOutOfRange;
  list.insert_at(position, ArgumentReader(operation).next());
  answers.number(static_cast<int64_t>(list.size()));
  return Outcome::kApplied;
}

// ---- by value ----

// Calls found(position) for each element that equals `wanted`, until that returns false. Returns
// false if the search is too long for the log.
template <class OnFound>
[[gnu::flatten]] bool search(Editor& list, std::string_view wanted, Direction direction,
                             OnFound found) {
  const View view = list.view();
  if (view.size() == 0) return true;
  const bool is_forward = direction == Direction::kForward;
  Work& work = list.work();
  const size_t room = work.on_attempt()
                          ? SIZE_MAX
                          : kTransactionBytesMax - std::min(work.bytes(), kTransactionBytesMax);
  const size_t comparison = std::max(Work::kElementBytes, wanted.size());
  size_t spent = 0;
  uint64_t position = is_forward ? 0 : view.size() - 1;
  const auto examine = [&](const Element& element) {
    const bool is_compared = element.value.size() == wanted.size();
    spent += is_compared ? comparison : Work::kElementBytes;
    const uint64_t current = is_forward ? position++ : position--;
    // The elements of one list often begin alike, and seldom end alike.
    const bool is_equal =
        is_compared &&
        (wanted.empty() || (element.value.back() == wanted.back() && element.value == wanted));
    return spent <= room && (!is_equal || found(current));
  };
  if (is_forward) {
    walk_forward</*kMayBeSet=*/false>(view, 0, examine);
  } else {
    view.for_each(position, direction, examine);
  }
  return work.on_attempt() || work.examine(0, spent);
}

// In an attempt, logs an operation of `kind` with one argument instead of the search.
void send_result(Work& work, const Operation& operation, OperationKind kind, uint64_t position,
                 std::string_view argument) {
  if (!work.on_attempt()) return;
  std::string& arguments = work.new_text();
  Writer(arguments).bytes(argument);
  work.send_instead({.kind = kind,
                     .table = operation.table,
                     .key = operation.key,
                     .value = arguments,
                     .delta = static_cast<int64_t>(position),
                     .count = 1});
}

Outcome remove(Editor& list, const Operation& operation, AnswerWriter& answers) {
  const bool is_forward = operation.delta >= 0;
  const auto delta = static_cast<uint64_t>(operation.delta);
  uint64_t left = delta == 0 ? UINT64_MAX : (is_forward ? delta : 0 - delta);
  std::vector<ListRange> runs;
  const auto note = [&](uint64_t position) {
    const bool extends = !runs.empty() && (is_forward ? runs.back().first + runs.back().count
                                                      : runs.back().first - 1) == position;
    if (!extends) runs.push_back({position, 0});
    runs.back().first = std::min(runs.back().first, position);
    ++runs.back().count;
    return --left > 0;
  };
  if (!search(list, ArgumentReader(operation).next(),
              is_forward ? Direction::kForward : Direction::kBackward, note)) {
    return Outcome::kTooLarge;
  }
  // From the tail, so that the positions of the other runs stay valid.
  if (is_forward) std::ranges::reverse(runs);
  std::string encoded;
  for (const ListRange& run : runs) {
    Writer(encoded).varint(run.first);
    Writer(encoded).varint(run.count);
  }
  if (!runs.empty()) send_result(list.work(), operation, kListRemoveAt, 0, encoded);
  return remove_runs(list, encoded, answers);
}

Outcome insert(Editor& list, const Operation& operation, AnswerWriter& answers) {
  ArgumentReader in(operation);
  const std::string_view pivot = in.next();
  const std::string_view element = in.next();
  std::optional<uint64_t> position;
  const auto note = [&](uint64_t of_pivot) {
    position = of_pivot + (has(operation, kListInsertAfter) ? 1 : 0);
    return false;
  };
  if (!search(list, pivot, Direction::kForward, note)) return Outcome::kTooLarge;
  if (position) {
    send_result(list.work(), operation, kListInsertAt, *position, element);
    list.insert_at(*position, element);
  }
  answers.number(position || list.size() == 0 ? static_cast<int64_t>(list.size()) : -1);
  return Outcome::kApplied;
}

bool is_valid_pop(const Operation& operation) {
  return has(operation, kListPopAnswersOne) ? operation.delta == 1 : operation.delta >= 0;
}

constexpr uint8_t kParts = parts_of_element(Kind::kList);
constexpr ArgumentRules kOneWord{.words = 1, .parts = kParts, .is_repeated = false};

// ---- forecasts ----

constexpr uint64_t kCutWork = 24'000;  // a leaf is hashed again

uint64_t cut_work(KeyWork&) {
  return kCutWork;
}

uint64_t pop_work(KeyWork& key) {
  const uint64_t count = at_most(key.operation.delta, key.elements());
  return key.of_answer(count) + (count > 1 ? kCutWork : 0);
}

uint64_t peek_work(KeyWork& key) {
  key.hand = {1, key.element_bytes()};
  return key.hand.longest_bytes * (1 + cost::kStoredByte);
}

uint64_t search_work(KeyWork& key) {
  constexpr uint64_t kSearchedElement = 192;  // and perhaps removed
  const uint64_t compared = std::min<uint64_t>(key.operation.value.size(), key.element_bytes());
  return kCutWork + key.elements() * std::max(kSearchedElement, compared);
}

// A run takes about four bytes, and no leaf is cut twice.
uint64_t remove_at_work(KeyWork& key) {
  const uint64_t runs = key.operation.value.size() / 4;
  return kCutWork + std::min(runs * kCutWork, (key.elements() + runs) * cost::kVisitedElement);
}

ElementEffect push_effect(const Operation& operation, const Operation&) {
  return {.adds = operation.count, .keeps = ElementEffect::kAll};
}

ElementEffect trim_effect(const Operation& trim, const Operation&) {
  if (trim.delta == 0 && trim.second >= 0) return {.keeps = static_cast<uint64_t>(trim.second) + 1};
  if (trim.delta < 0 && trim.second == -1) return {.keeps = 0 - static_cast<uint64_t>(trim.delta)};
  return {};
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kListPush, "list push", Effect::kGrows,
                     {fixed_work, kAddsArguments, push_effect}, edit<Kind::kList, push>, "l lpush",
                     "number: new length",
                     {.words = 1, .parts = kParts, .flags = kListAtTail | kListPushIfPresent}),
    family_operation(
        kLevelTwo, kListPop, "list pop", Effect::kChanges, {pop_work, kNoGrowth, only_removes},
        pop_unless_done, "l lpop", "list of the elements, one value, or nothing",
        {.flags = kListAtTail | kListPopAnswersOne | kListPopOfMany, .is_valid = is_valid_pop}),
    family_operation(kLevelTwo, kListPeek, "list peek", Effect::kReads,
                     {peek_work, {Resize::kLends}, leaves_elements}, edit<Kind::kList, peek>, "",
                     "nothing", {.flags = kListAtTail}),
    family_operation(kLevelTwo, kListPushHand, "list push hand", Effect::kChanges,
                     {hand_work, kNoGrowth, adds_one}, push_if_in_hand, "l lpush", "nothing",
                     {.flags = kListAtTail}),
    family_operation(kLevelTwo, kListSet, "list set", Effect::kGrows, kPlainAddition,
                     edit<Kind::kList, set>, "l lset", "nothing", kOneWord),
    family_operation(kLevelTwo, kListTrim, "list trim", Effect::kChanges,
                     {cut_work, kNoGrowth, trim_effect}, edit<Kind::kList, trim>, "l ltrim",
                     "nothing"),
    family_operation(kLevelTwo, kListRemove, "list remove", Effect::kChanges,
                     {search_work, kNoGrowth, only_removes}, edit<Kind::kList, remove>, "l lrem",
                     "number: elements removed", kOneWord),
    family_operation(
        kLevelTwo, kListInsert, "list insert", Effect::kGrows,
        {search_work, kAddsArguments, may_do_anything}, edit<Kind::kList, insert>, "l linsert",
        "number: new length; 0: no key, -1: no pivot",
        {.words = 2, .parts = kParts, .is_repeated = false, .flags = kListInsertAfter}),
    family_operation(kLevelTwo, kListRemoveAt, "list remove at", Effect::kChanges,
                     {remove_at_work, kNoGrowth, only_removes}, edit<Kind::kList, remove_at>,
                     "l lrem", "number: elements removed", kOneWord),
    family_operation(kLevelTwo, kListInsertAt, "list insert at", Effect::kGrows,
                     {cut_work, kAddsArguments, may_do_anything}, edit<Kind::kList, insert_at>,
                     "l linsert", "number: new length", kOneWord),
};

}  // namespace list_family
}  // namespace

std::span<const OperationRow> list_operations() {
  return list_family::kRows;
}

}  // namespace ram::value
