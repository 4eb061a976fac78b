// The union, intersection or difference of sets and sorted sets, computed a slice at a time.
//
// It borrows the views of its sources, and the members in them. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/function_ref.h"
#include "ram/view.h"
#include "value/collections/ascending_lookup.h"
#include "value/strings/string_copies.h"

namespace ram::resp {

class Combination {
 public:
  enum class Of : uint8_t { kUnion, kIntersection, kDifference };
  enum class Aggregate : uint8_t { kSum, kMin, kMax, kCount };

  // The members of a set have the score 1, and with kCount all members have.
  struct Source {
    View view;
    double weight = 1;
  };
  struct Plan {
    Of of = Of::kUnion;
    std::vector<Source> sources = {};  // at least one
    // The result is ordered like a sorted set. Otherwise it has no scores and no order.
    bool has_scores = false;
    Aggregate aggregate = Aggregate::kSum;
    uint64_t members_max = UINT64_MAX;  // without scores: it stops after this many members
  };

  // At most how many lookups the whole result takes.
  static uint64_t lookups_of(const Plan& plan);

  // A result with scores is gathered first. Once it has more than `bytes_max`, it is handed out as
  // it is, incomplete and unsorted: the caller must refuse a result of that size.
  Combination(Plan plan, size_t bytes_max);
  Combination(const Combination&) = delete;
  Combination& operator=(const Combination&) = delete;

  // Does about `budget` lookups, and calls `emit` for the next members of the result. Pauses when
  // that returns false. Returns whether the result is complete.
  using Emit = FunctionRef<bool(const Element&)>;
  bool advance(size_t budget, Emit emit);

 private:
  struct Scored {
    double score;
    std::string_view member;
  };

  void walk_in_hash_order();
  bool visit_sources(Emit emit);
  bool visit(const Element& element, Emit emit);
  bool is_in_result(std::string_view member, double& score);
  double weighted(size_t source, const Element& element) const;
  double aggregated(double score, double other) const;
  bool emit_sorted(Emit emit);
  void spend(size_t work) { budget_ -= std::min(budget_, work); }

  Plan plan_;
  value::StringCopies copies_;  // those of a call may not outlive its slice
  const size_t bytes_max_;
  size_t budget_ = 0;  // the lookups left in this slice

  size_t sources_to_visit_;
  size_t source_ = 0;  // the next element to visit
  uint64_t rank_ = 0;
  uint64_t count_ = 0;  // of the result so far
  size_t bytes_ = 0;    // a lower bound on the reply size of `gathered_`

  // One for each source, if all are walked in the order of their hashes.
  std::vector<value::AscendingLookup> walks_;
  // A union's members, with their places in `gathered_`. The map is freed with its arena and never
  // destroyed, because its destructor would visit all members in one slice.
  using Seen = std::pmr::unordered_map<std::string_view, size_t>;
  std::pmr::monotonic_buffer_resource seen_arena_{std::pmr::new_delete_resource()};
  Seen* seen_ = nullptr;
  // Sorted by way of a heap, which can pause after any element.
  std::vector<Scored> gathered_;
  size_t heap_size_ = 0;
  // The members often come in order. They then need no heap.
  bool is_sorted_ = true;
  size_t checked_ = 1;
  size_t emitted_ = 0;
};

}  // namespace ram::resp
