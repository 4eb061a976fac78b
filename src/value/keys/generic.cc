#include "value/keys/generic.h"

#include <algorithm>
#include <cmath>
#include <span>

#include "value/collections/bulk_add.h"
#include "value/collections/editor.h"
#include "value/collections/inline_collection.h"
#include "value/key_work.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace generic_family {

Outcome capture(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (!cell.exists()) {
    answers.nothing();
  } else if ((operation.flags & kCaptureOnlyKind) != 0) {
    answers.number_and_value(type_of(cell.kind(), /*is_apart=*/false), {});
  } else if (cell.is_tree()) {
    answers.number_and_value(cell.type(), {});
    work.capture(cell, answers.mark().bytes);
  } else {
    answers.number_and_value(cell.type(), cell.value());
  }
  return Outcome::kApplied;
}

Outcome lift(Cell& cell, const Operation&, AnswerWriter& answers, Work& work) {
  if (!cell.exists()) return Outcome::kNoKey;
  work.hand().put(cell);
  cell.erase();
  answers.nothing();
  return Outcome::kApplied;
}

Outcome place(Cell& cell, const Operation&, AnswerWriter& answers, Work& work) {
  Hand& hand = work.hand();
  if (!hand.value().exists()) return Outcome::kNoKey;
  cell.take_over(hand.value());
  hand.clear();
  work.spend(cell.value_bytes());  // the new entry is a copy
  answers.nothing();
  return Outcome::kApplied;
}

template <Kind kKind>
Outcome add_elements(Editor& collection, const Operation& operation, AnswerWriter& answers) {
  if (kKind == Kind::kSet) collection.allow_packing(operation);
  constexpr bool kKeepsOrder = kKind == Kind::kHash || kKind == Kind::kList;
  if (!kKeepsOrder || !collection.create_inline(operation)) add_all(collection, kKind, operation);
  answers.nothing();
  return Outcome::kApplied;
}

template <Kind kKind>
Outcome fill(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if ((operation.flags & kFillReplaces) != 0 && cell.exists()) cell.erase();
  return edit<kKind, add_elements<kKind>>(cell, operation, answers, work);
}

bool has_scores(const Operation& operation) {
  for (ArgumentReader in(operation); in.more(); in.next()) {
    const std::string_view score = in.next();
    if (score.size() != sizeof(double) || std::isnan(score_in(score))) return false;
  }
  return true;
}

template <Kind kKind>
constexpr OperationRow fill_row(std::string_view name) {
  constexpr bool kIsScored = kKind == Kind::kSortedSet;
  return family_operation(kLevelTwo, fill_operation(kKind), name, Effect::kGrows, kPlainAddition,
                          fill<kKind>, kNoEvent, "nothing",
                          {.words = kIsScored || has_key_and_value(kKind) ? 2 : 1,
                           .parts = parts_of_element(kKind),
                           .flags = kFillReplaces,
                           .is_valid = kIsScored ? has_scores : nullptr});
}

// ---- forecasts ----

uint64_t capture_work(KeyWork& key) {
  return answer_work(key.contiguous_bytes());
}

uint64_t lift_work(KeyWork& key) {
  key.hand = {key.elements(), std::max(key.string_bytes(), key.element_bytes())};
  return key.contiguous_bytes() * cost::kStoredByte;
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kCapture, "capture", Effect::kReads,
                     {capture_work, kNoGrowth, leaves_elements}, capture, kNoEvent,
                     "type and stored bytes, or nothing", {.flags = kCaptureOnlyKind}),
    family_operation(kLevelTwo, kLift, "lift", Effect::kChanges,
                     {lift_work, {Resize::kLifts}, may_do_anything}, lift, "g rename_from",
                     "nothing"),
    family_operation(kLevelTwo, kPlace, "place", Effect::kChanges,
                     {hand_work, {Resize::kPlaces}, may_do_anything}, place, "g rename_to",
                     "nothing", {}, Reveals::kNothing),
    fill_row<Kind::kHash>("fill hash"),
    fill_row<Kind::kSet>("fill set"),
    fill_row<Kind::kSortedSet>("fill sorted set"),
    fill_row<Kind::kList>("fill list"),
    fill_row<Kind::kStream>("fill stream"),
};

}  // namespace generic_family
}  // namespace

void add_element(ArgumentWriter& arguments, Kind kind, const Element& element) {
  if (kind == Kind::kSortedSet) arguments.add_score(element.score);
  if (kind != Kind::kList) arguments.add(element.key);
  if (kind == Kind::kList || has_key_and_value(kind)) arguments.add(element.value);
}

std::span<const OperationRow> generic_operations() {
  return generic_family::kRows;
}

}  // namespace ram::value
