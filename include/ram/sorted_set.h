// SortedSet: a handle to a key that holds distinct strings, its members, each with a score. Members
// are ordered by score, and then by their bytes.
//
//   ram::SortedSet board = node.table("games").sorted_set("chess");
//   ram::Result<double> points = board.increment("bob", 3);
//   auto top_ten = board.range(0, 9, ram::ScoreEnd::kHighest);
//
// A rank counts from 0, or from the other end if it is negative: -1 is the last member. A score or
// a bound that is NaN makes the call fail with kInvalid. Each call costs O(log n), plus O(1) for
// each member that it returns. ram/collection.h has the rules that all handles share, and size()
// and read().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/batch.h"
#include "ram/collection.h"
#include "ram/export.h"
#include "ram/score_range.h"

namespace ram {

struct ScoredMember {
  std::string member;
  double score = 0;

  bool operator==(const ScoredMember&) const = default;
};

class RAM_EXPORT SortedSet : public Collection {
 public:
  using Members = Result<std::vector<ScoredMember>>;

  // These return nullopt if there is no such member.
  Result<std::optional<double>> score(std::string_view member, ReadOptions options = {}) const;
  void score(std::string_view member, ReadOptions options,
             Callback<Result<std::optional<double>>> callback) const;
  Result<std::optional<uint64_t>> rank(std::string_view member, ScoreEnd from = ScoreEnd::kLowest,
                                       ReadOptions options = {}) const;
  void rank(std::string_view member, ScoreEnd from, ReadOptions options,
            Callback<Result<std::optional<uint64_t>>> callback) const;

  // The members with the ranks from `first` to `last`, both included, counted from one end.
  Members range(int64_t first, int64_t last, ScoreEnd from = ScoreEnd::kLowest,
                ReadOptions options = {}) const;
  void range(int64_t first, int64_t last, ScoreEnd from, ReadOptions options,
             Callback<Members> callback) const;
  // Up to `limit` members with these scores, starting at one end of the range.
  Members range_by_score(ScoreRange scores, uint64_t limit = UINT64_MAX,
                         ScoreEnd from = ScoreEnd::kLowest, ReadOptions options = {}) const;
  void range_by_score(ScoreRange scores, uint64_t limit, ScoreEnd from, ReadOptions options,
                      Callback<Members> callback) const;

  // Adds the member, or changes its score. Returns whether it is new.
  Result<bool> add(std::string_view member, double score, WriteOptions options = {});
  void add(std::string_view member, double score, WriteOptions options,
           Callback<Result<bool>> callback);
  // Adds to the member's score, which is 0 if it is absent. Returns the sum.
  Result<double> increment(std::string_view member, double delta, WriteOptions options = {});
  void increment(std::string_view member, double delta, WriteOptions options,
                 Callback<Result<double>> callback);
  // Returns whether the member existed.
  Result<bool> erase(std::string_view member, WriteOptions options = {});
  void erase(std::string_view member, WriteOptions options, Callback<Result<bool>> callback);
  // Returns how many members it has erased.
  Result<uint64_t> erase_by_score(ScoreRange scores, WriteOptions options = {});
  void erase_by_score(ScoreRange scores, WriteOptions options, Callback<Result<uint64_t>> callback);
  // Removes up to `count` members from one end, and returns them.
  Members pop(ScoreEnd end, uint64_t count = 1, WriteOptions options = {});
  void pop(ScoreEnd end, uint64_t count, WriteOptions options, Callback<Members> callback);

  // For several members, use Batch::sorted_set().
  void erase(detail::TwoLiterals, WriteOptions = {}, Callback<Result<bool>> = {}) = delete;

 private:
  friend class Table;
  SortedSet(Table table, std::string_view key)
      : Collection(std::move(table), key, Kind::kSortedSet) {}
};

// The edits of one sorted set in a Batch. It borrows the batch and the names: use it at once.
class RAM_EXPORT SortedSetEdits {
 public:
  // Answer: number, how many members are new.
  Batch& add(std::string_view member, double score);
  Batch& add_all(const std::vector<ScoredMember>& members);
  // Fails with kNotANumber for the sum of opposite infinities. Answer: the sum, for score_of().
  Batch& increment(std::string_view member, double delta);
  // Answer: number, how many members it has erased.
  Batch& erase(std::string_view member);
  Batch& erase_by_rank(int64_t first, int64_t last);
  Batch& erase_by_score(ScoreRange scores);
  // Answer: up to `count` members, for members_of().
  Batch& pop(ScoreEnd end, uint64_t count = 1);

  static double score_of(const Answer& answer);
  static std::vector<ScoredMember> members_of(const Answer& answer);

 private:
  friend class Batch;
  SortedSetEdits(Batch& batch, std::string_view table, std::string_view key)
      : batch_(batch), table_(table), key_(key) {}

  Batch& batch_;
  std::string_view table_;
  std::string_view key_;
};

}  // namespace ram
