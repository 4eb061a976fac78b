#include "value/collections/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <span>

#include "tree/bounded_range.h"
#include "tree/draft.h"
#include "value/arguments.h"
#include "value/collections/bulk_add.h"
#include "value/collections/editor.h"
#include "value/collections/guarded_pop.h"
#include "value/collections/pop_size.h"
#include "value/collections/views.h"
#include "value/key_work.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace sorted_set_family {

constexpr uint32_t kConditions = kScoreIfAbsent | kScoreIfPresent | kScoreIfGreater | kScoreIfLess;

bool has(const Operation& operation, uint32_t flags) {
  return (operation.flags & flags) != 0;
}

bool allows(const Operation& operation, const std::optional<Element>& before, double score) {
  if (!before) return !has(operation, kScoreIfPresent);
  if (has(operation, kScoreIfGreater) && score <= before->score) return false;
  if (has(operation, kScoreIfLess) && score >= before->score) return false;
  return !has(operation, kScoreIfAbsent);
}

Outcome add(Editor& set, const Operation& operation, AnswerWriter& answers) {
  if (operation.count >= kBulkArgumentsMin && !has(operation, kConditions | kScoreCountsChanges))
      [[unlikely]] {
    answers.number(add_all(set, Kind::kSortedSet, operation));
    return Outcome::kApplied;
  }
  int64_t count = 0;
  for (ArgumentReader in(operation); in.more();) {
    const double score = in.next_score();
    const std::string_view member = in.next();
    if (has(operation, kConditions) && !allows(operation, set.find(member), score)) continue;
    const Editor::Put put = set.put({.key = member, .score = score});
    const bool counts_change = put == Editor::Put::kChanged && has(operation, kScoreCountsChanges);
    if (put == Editor::Put::kAdded || counts_change) ++count;
  }
  answers.number(count);
  return Outcome::kApplied;
}

Outcome increment(Editor& set, const Operation& operation, AnswerWriter& answers) {
  ArgumentReader in(operation);
  double score = in.next_score();
  const std::string_view member = in.next();
  const std::optional<Element> before = set.find(member);
  if (before) score += before->score;
  if (std::isnan(score) && !has(operation, kScoreIfAbsent)) return Outcome::kNotANumber;
  if (allows(operation, before, score)) {
    set.put({.key = member, .score = score});
    answers.value(score_bytes(score));
  } else {
    answers.nothing();
  }
  return Outcome::kApplied;
}

Outcome erase(Editor& set, const Operation& operation, AnswerWriter& answers) {
  int64_t erased = 0;
  for (ArgumentReader in(operation); in.more();) erased += set.erase(in.next()) ? 1 : 0;
  answers.number(erased);
  return Outcome::kApplied;
}

Outcome erase_range(Editor& set, const Operation& operation, AnswerWriter& answers) {
  const RankRange ranks = erased_range(set.view(), operation);
  // A short cut looks up each of its members in the index. A longer one leaves that for later.
  const uint64_t lookups = ranks.count <= tree::Draft::kEagerCutMax ? ranks.count : 0;
  if (!set.work().examine(lookups)) return Outcome::kTooLarge;
  if (ranks.count > 0) set.erase_range(ranks.first, ranks.count);
  answers.number(static_cast<int64_t>(ranks.count));
  return Outcome::kApplied;
}

Outcome pop_members(Editor& set, const Operation& operation, AnswerWriter& answers) {
  const uint64_t size = set.size();
  const uint64_t count = std::min(static_cast<uint64_t>(operation.delta), size);
  if (count == 0) {
    answers.nothing();
    return Outcome::kApplied;
  }
  if (!set.work().examine(count)) return Outcome::kTooLarge;
  AnswerList popped;
  if (has(operation, kScorePopsFirstKey)) {
    popped.value(operation.key);
    set.work().hand().put(std::string_view());
  }
  const bool highest = has(operation, kScorePopsHighest);
  if (count > 1 && is_pop_too_large(set.view(), count, highest, &Element::key)) {
    return Outcome::kTooLarge;
  }
  uint64_t left = count;
  const auto answer = [&](const Element& member) {
    popped.value(member.key);
    popped.value(score_bytes(member.score));
    return --left > 0 && !popped.is_too_large();
  };
  const uint64_t first = highest ? size - 1 : 0;
  if (count == 1) {
    answer(set.view().at(first));
  } else {
    set.view().for_each(first, highest ? Direction::kBackward : Direction::kForward, answer);
  }
  if (popped.is_too_large()) return Outcome::kTooLarge;
  set.erase_range(highest ? size - count : 0, count);
  if (highest) set.work().name_event("z zpopmax");
  answers.list(popped);
  return Outcome::kApplied;
}

// The keys after the first one with a member may hold any kind.
Outcome pop(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (fails_pop_guard(cell, operation)) return Outcome::kConditionFailed;
  if (has(operation, kScorePopsFirstKey) && !work.hand().is_empty()) {
    answers.nothing();
    return Outcome::kApplied;
  }
  return edit<Kind::kSortedSet, pop_members>(cell, operation, answers, work);
}

bool is_score(std::string_view bytes) {
  return bytes.size() == sizeof(double) && !std::isnan(score_in(bytes));
}

bool has_scored_members(const Operation& operation) {
  for (ArgumentReader in(operation); in.more(); (void)in.next()) {
    if (!is_score(in.next())) return false;
  }
  return true;
}

template <bool (*kIsBound)(std::string_view)>
bool has_bounds(const Operation& operation) {
  ArgumentReader in(operation);
  const bool has_min = kIsBound(in.next());
  return has_min && kIsBound(in.next());
}

bool has_count(const Operation& operation) {
  return operation.delta >= 0;
}

constexpr Kind kKind = Kind::kSortedSet;
constexpr uint8_t kParts = parts_of_element(kKind);

// ---- forecasts ----

// It does not leave the elements alone, because it can give a member a new score.
ElementEffect add_effect(const Operation& operation, const Operation&) {
  return {.adds = operation.count / 2};
}

uint64_t erase_range_work(KeyWork& key) {
  // Each unapplied member can be erased only once.
  const uint64_t unapplied = std::min(key.unapplied.elements, tree::Draft::kEagerCutMax);
  key.unapplied.elements -= unapplied;
  const uint64_t stored =
      key.view().kind() == kKind ? erased_range(key.view(), key.operation).count : 0;
  const uint64_t count = std::min(stored + unapplied, tree::Draft::kEagerCutMax);
  return count == 0 ? 0 : count * (cost::kErasedMember + key.element_bytes());
}

constexpr Forecast kRangeRemoval{erase_range_work, kNoGrowth, only_removes};

uint64_t pop_work(KeyWork& key) {
  const uint64_t count = at_most(key.operation.delta, key.elements());
  return key.of_answer(count) + std::min(count, tree::Draft::kEagerCutMax) * cost::kErasedMember;
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kSortedSetAdd, "sorted set add", Effect::kGrows,
                     {fixed_work, kAddsArguments, add_effect}, edit<kKind, add>, "z zadd",
                     "number: new members",
                     {.words = 2,
                      .parts = kParts,
                      .flags = kConditions | kScoreCountsChanges,
                      .is_valid = has_scored_members}),
    family_operation(kLevelTwo, kSortedSetIncrement, "sorted set increment", Effect::kGrows,
                     kPlainAddition, edit<kKind, increment>, "z zincr",
                     "value: the score, or nothing",
                     {.words = 2,
                      .parts = kParts,
                      .is_repeated = false,
                      .flags = kConditions,
                      .is_valid = has_scored_members}),
    family_operation(kLevelTwo, kSortedSetErase, "sorted set erase", Effect::kChanges,
                     kPlainRemoval, edit<kKind, erase>, "z zrem", "number: members erased",
                     {.words = 1, .parts = kParts}),
    family_operation(kLevelTwo, kSortedSetEraseByRank, "sorted set erase by rank", Effect::kChanges,
                     kRangeRemoval, edit<kKind, erase_range>, "z zremrangebyrank",
                     "number: members erased"),
    family_operation(kLevelTwo, kSortedSetEraseByScore, "sorted set erase by score",
                     Effect::kChanges, kRangeRemoval, edit<kKind, erase_range>,
                     "z zremrangebyscore", "number: members erased",
                     {.words = 2,
                      .is_repeated = false,
                      .flags = kScoreExcludesMin | kScoreExcludesMax,
                      .is_valid = has_bounds<is_score>}),
    family_operation(kLevelTwo, kSortedSetEraseByMember, "sorted set erase by member",
                     Effect::kChanges, kRangeRemoval, edit<kKind, erase_range>, "z zremrangebylex",
                     "number: members erased",
                     {.words = 2, .is_repeated = false, .is_valid = has_bounds<is_member_bound>}),
    family_operation(kLevelTwo, kSortedSetPop, "sorted set pop", Effect::kChanges,
                     {pop_work, kNoGrowth, only_removes}, pop, "z zpopmin",
                     "list: members and scores, or nothing",
                     {.flags = kScorePopsHighest | kScorePopsFirstKey, .is_valid = has_count}),
};

}  // namespace sorted_set_family
}  // namespace

RankRange ranks_by_member(const View& view, std::string_view min, std::string_view max) {
  // Searches among equal scores are slow, so a short range takes only one.
  if (Views::is_tree(view) && min.starts_with('[') && max.size() > 1 &&
      min.substr(1) <= max.substr(1)) {
    const tree::Version members = Views::tree_of(view);
    const uint64_t score = members.at(0).prefix;
    if (score == members.at(members.count() - 1).prefix) {
      const tree::Positions found = tree::positions_between(
          *members.root, {score, min.substr(1)}, {score, max.substr(1)}, max.starts_with('['));
      return RankRange::until(found.first, found.last);
    }
  }
  const auto rank = [&view](std::string_view bound, char after_member) {
    if (bound == "-") return uint64_t{0};
    if (bound == "+") return view.size();
    return view.count_below(bound.substr(1), bound.front() == after_member);
  };
  return RankRange::until(rank(min, '('), rank(max, '['));
}

RankRange erased_range(const View& set, const Operation& operation) {
  if (operation.kind == kSortedSetEraseByRank) {
    return ranks_between(set, operation.delta, operation.second);
  }
  ArgumentReader in(operation);
  const std::string_view min = in.next();
  const std::string_view max = in.next();
  if (operation.kind == kSortedSetEraseByMember) return ranks_by_member(set, min, max);
  return ranks_by_score(set, {.min = score_in(min),
                              .max = score_in(max),
                              .excludes_min = (operation.flags & kScoreExcludesMin) != 0,
                              .excludes_max = (operation.flags & kScoreExcludesMax) != 0});
}

std::span<const OperationRow> sorted_set_operations() {
  return sorted_set_family::kRows;
}

}  // namespace ram::value
