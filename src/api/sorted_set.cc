#include "ram/sorted_set.h"

#include <algorithm>
#include <cmath>

#include "api/collection_access.h"
#include "api/detail.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"
#include "value/collections/sorted_set_ranges.h"

namespace ram {
namespace {
namespace sorted_set_calls {

using Scored = std::vector<ScoredMember>;

// `Text` owns the member if the read may outlive its call.
template <class Text>
auto score_of(Text member) {
  return [member = std::move(member)](const View& set) {
    const std::optional<Element> found = set.find(member);
    return found ? std::optional(found->score) : std::nullopt;
  };
}

template <class Text>
auto rank_of(Text member, ScoreEnd from) {
  return [member = std::move(member), from](const View& set) {
    const std::optional<uint64_t> rank = set.rank_of(member);
    return rank && from == ScoreEnd::kHighest ? std::optional(set.size() - 1 - *rank) : rank;
  };
}

// Copies `count` members, from the rank `first` on and away from the end `from`.
Scored copy_members(const View& set, uint64_t first, uint64_t count, ScoreEnd from) {
  Scored members;
  if (count == 0) return members;
  members.reserve(count);
  set.for_each(first, from == ScoreEnd::kLowest ? Direction::kForward : Direction::kBackward,
               [&](const Element& member) {
                 members.push_back({std::string(member.key), member.score});
                 return members.size() < count;
               });
  return members;
}

auto by_rank(int64_t start, int64_t stop, ScoreEnd from) {
  return [=](const View& set) {
    const auto [first, count] = value::ranks_between(set, start, stop);
    return copy_members(set, from == ScoreEnd::kLowest ? first : set.size() - 1 - first, count,
                        from);
  };
}

auto by_score(ScoreRange scores, uint64_t limit, ScoreEnd from) {
  return [=](const View& set) {
    const auto [first, count] = value::ranks_by_score(set, scores);
    return copy_members(set, from == ScoreEnd::kLowest ? first : first + count - 1,
                        std::min(count, limit), from);
  };
}

Status check_bounds(const ScoreRange& scores) {
  if (!std::isnan(scores.min) && !std::isnan(scores.max)) return {};
  return {Code::kInvalid, "a bound of the score range is NaN"};
}

bool is_one(const Answer& answer) {
  return answer.number == 1;
}

uint64_t count_of(const Answer& answer) {
  return static_cast<uint64_t>(answer.number);
}

// A batch with one edit of `set`.
template <class... Parameters, class... Arguments>
Batch batch_of(const SortedSet& set, Batch& (SortedSetEdits::*edit)(Parameters...),
               Arguments... arguments) {
  Batch batch;
  (batch.sorted_set(set.table(), set.key()).*edit)(arguments...);
  return batch;
}

}  // namespace sorted_set_calls
}  // namespace

// ---- edits ----

SortedSetEdits Batch::sorted_set(std::string_view table, std::string_view key) {
  return {*this, table, key};
}

Batch& SortedSetEdits::add(std::string_view member, double score) {
  return Detail::add(batch_, value::ArgumentWriter().add_score(score).add(member).in(
                                 {.kind = value::kSortedSetAdd, .table = table_, .key = key_}));
}

Batch& SortedSetEdits::add_all(const std::vector<ScoredMember>& members) {
  value::ArgumentWriter arguments;
  for (const auto& [member, score] : members) arguments.add_score(score).add(member);
  return Detail::add(batch_,
                     arguments.in({.kind = value::kSortedSetAdd, .table = table_, .key = key_}));
}

Batch& SortedSetEdits::increment(std::string_view member, double delta) {
  return Detail::add(batch_,
                     value::ArgumentWriter().add_score(delta).add(member).in(
                         {.kind = value::kSortedSetIncrement, .table = table_, .key = key_}));
}

Batch& SortedSetEdits::erase(std::string_view member) {
  return Detail::add(batch_, value::ArgumentWriter().add(member).in(
                                 {.kind = value::kSortedSetErase, .table = table_, .key = key_}));
}

Batch& SortedSetEdits::erase_by_rank(int64_t first, int64_t last) {
  return Detail::add(batch_, {.kind = value::kSortedSetEraseByRank,
                              .table = table_,
                              .key = key_,
                              .delta = first,
                              .second = last});
}

Batch& SortedSetEdits::erase_by_score(ScoreRange scores) {
  value::ArgumentWriter bounds;
  bounds.add_score(scores.min).add_score(scores.max);
  return Detail::add(batch_, bounds.in({.kind = value::kSortedSetEraseByScore,
                                        .flags = value::flags_of(scores),
                                        .table = table_,
                                        .key = key_}));
}

Batch& SortedSetEdits::pop(ScoreEnd end, uint64_t count) {
  return Detail::add(batch_, {.kind = value::kSortedSetPop,
                              .flags = end == ScoreEnd::kHighest ? value::kScorePopsHighest : 0,
                              .table = table_,
                              .key = key_,
                              .delta = static_cast<int64_t>(std::min<uint64_t>(count, INT64_MAX))});
}

double SortedSetEdits::score_of(const Answer& answer) {
  return value::score_in(answer.value.value_or(""));
}

std::vector<ScoredMember> SortedSetEdits::members_of(const Answer& answer) {
  std::vector<ScoredMember> members;
  value::AnswerReader list = value::AnswerReader::of_list(answer);
  for (value::Answer member, score; list.next(member) && list.next(score);) {
    members.push_back(
        {std::string(member.value.value_or("")), value::score_in(score.value.value_or(""))});
  }
  return members;
}

// ---- reads of the handle ----

SortedSet Table::sorted_set(std::string_view key) const {
  return {node_->table(name_), key};
}

Result<std::optional<double>> SortedSet::score(std::string_view member, ReadOptions options) const {
  return read_collection<std::optional<double>>(*this, options, sorted_set_calls::score_of(member));
}
void SortedSet::score(std::string_view member, ReadOptions options,
                      Callback<Result<std::optional<double>>> callback) const {
  read_collection<std::optional<double>>(
      *this, options, sorted_set_calls::score_of(std::string(member)), std::move(callback));
}

Result<std::optional<uint64_t>> SortedSet::rank(std::string_view member, ScoreEnd from,
                                                ReadOptions options) const {
  return read_collection<std::optional<uint64_t>>(*this, options,
                                                  sorted_set_calls::rank_of(member, from));
}
void SortedSet::rank(std::string_view member, ScoreEnd from, ReadOptions options,
                     Callback<Result<std::optional<uint64_t>>> callback) const {
  read_collection<std::optional<uint64_t>>(
      *this, options, sorted_set_calls::rank_of(std::string(member), from), std::move(callback));
}

SortedSet::Members SortedSet::range(int64_t first, int64_t last, ScoreEnd from,
                                    ReadOptions options) const {
  return read_collection<sorted_set_calls::Scored>(*this, options,
                                                   sorted_set_calls::by_rank(first, last, from));
}
void SortedSet::range(int64_t first, int64_t last, ScoreEnd from, ReadOptions options,
                      Callback<Members> callback) const {
  read_collection<sorted_set_calls::Scored>(
      *this, options, sorted_set_calls::by_rank(first, last, from), std::move(callback));
}

SortedSet::Members SortedSet::range_by_score(ScoreRange scores, uint64_t limit, ScoreEnd from,
                                             ReadOptions options) const {
  if (Status status = sorted_set_calls::check_bounds(scores); !status.ok()) return status;
  return read_collection<sorted_set_calls::Scored>(*this, options,
                                                   sorted_set_calls::by_score(scores, limit, from));
}
void SortedSet::range_by_score(ScoreRange scores, uint64_t limit, ScoreEnd from,
                               ReadOptions options, Callback<Members> callback) const {
  if (!TableAccess::inside(table()).admits(callback)) return;
  if (Status status = sorted_set_calls::check_bounds(scores); !status.ok())
    return callback(std::move(status));
  read_collection<sorted_set_calls::Scored>(
      *this, options, sorted_set_calls::by_score(scores, limit, from), std::move(callback));
}

// ---- writes of the handle ----

Result<bool> SortedSet::add(std::string_view member, double score, WriteOptions options) {
  return edit_collection<bool>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::add, member, score), options,
      sorted_set_calls::is_one);
}
void SortedSet::add(std::string_view member, double score, WriteOptions options,
                    Callback<Result<bool>> callback) {
  edit_collection<bool>(*this,
                        sorted_set_calls::batch_of(*this, &SortedSetEdits::add, member, score),
                        options, sorted_set_calls::is_one, std::move(callback));
}

Result<double> SortedSet::increment(std::string_view member, double delta, WriteOptions options) {
  return edit_collection<double>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::increment, member, delta), options,
      SortedSetEdits::score_of);
}
void SortedSet::increment(std::string_view member, double delta, WriteOptions options,
                          Callback<Result<double>> callback) {
  edit_collection<double>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::increment, member, delta), options,
      SortedSetEdits::score_of, std::move(callback));
}

Result<bool> SortedSet::erase(std::string_view member, WriteOptions options) {
  return edit_collection<bool>(*this,
                               sorted_set_calls::batch_of(*this, &SortedSetEdits::erase, member),
                               options, sorted_set_calls::is_one);
}
void SortedSet::erase(std::string_view member, WriteOptions options,
                      Callback<Result<bool>> callback) {
  edit_collection<bool>(*this, sorted_set_calls::batch_of(*this, &SortedSetEdits::erase, member),
                        options, sorted_set_calls::is_one, std::move(callback));
}

Result<uint64_t> SortedSet::erase_by_score(ScoreRange scores, WriteOptions options) {
  return edit_collection<uint64_t>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::erase_by_score, scores), options,
      sorted_set_calls::count_of);
}
void SortedSet::erase_by_score(ScoreRange scores, WriteOptions options,
                               Callback<Result<uint64_t>> callback) {
  edit_collection<uint64_t>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::erase_by_score, scores), options,
      sorted_set_calls::count_of, std::move(callback));
}

SortedSet::Members SortedSet::pop(ScoreEnd end, uint64_t count, WriteOptions options) {
  return edit_collection<sorted_set_calls::Scored>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::pop, end, count), options,
      SortedSetEdits::members_of);
}
void SortedSet::pop(ScoreEnd end, uint64_t count, WriteOptions options,
                    Callback<Members> callback) {
  edit_collection<sorted_set_calls::Scored>(
      *this, sorted_set_calls::batch_of(*this, &SortedSetEdits::pop, end, count), options,
      SortedSetEdits::members_of, std::move(callback));
}

}  // namespace ram
