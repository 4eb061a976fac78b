#include "resp/data/combination.h"

#include <cmath>
#include <optional>
#include <tuple>
#include <utility>

#include "value/collections/views.h"

namespace ram::resp {
namespace {

// "$0\r\n\r\n"
constexpr size_t kEmptyBulkBytes = 6;

// Infinity times 0, and the sum of opposite infinities, are 0 in Redis.
double zero_if_nan(double score) {
  return std::isnan(score) ? 0 : score;
}

}  // namespace

uint64_t Combination::lookups_of(const Plan& plan) {
  uint64_t all = 0;
  uint64_t smallest = UINT64_MAX;
  for (const Source& source : plan.sources) {
    all += source.view.size();
    smallest = std::min(smallest, source.view.size());
  }
  if (plan.of == Of::kUnion) return all;
  const uint64_t visited = plan.of == Of::kIntersection ? smallest : plan.sources[0].view.size();
  return visited * plan.sources.size();
}

Combination::Combination(Plan plan, size_t bytes_max)
    : plan_(std::move(plan)),
      bytes_max_(bytes_max),
      sources_to_visit_(plan_.of == Of::kUnion ? plan_.sources.size() : 1) {
  // An intersection visits only the smallest. Redis adds scores in this order, too, so that sums
  // are rounded alike.
  if (plan_.of != Of::kDifference) {
    std::ranges::stable_sort(plan_.sources, {},
                             [](const Source& source) { return source.view.size(); });
  }
  // Only members of the visited sources are kept.
  for (Source& source : plan_.sources) source.view = value::Views::without_copies(source.view);
  for (size_t i = 0; i < sources_to_visit_; ++i) {
    value::Views::keep_copies_in(plan_.sources[i].view, copies_);
  }
  // Growing would move all members in one slice.
  uint64_t most = 0;
  for (size_t i = 0; i < sources_to_visit_; ++i) most += plan_.sources[i].view.size();
  most = std::min<uint64_t>(most, bytes_max / kEmptyBulkBytes + 1);
  if (plan_.of == Of::kUnion) {
    seen_ = std::pmr::polymorphic_allocator<>(&seen_arena_).new_object<Seen>();
    seen_->reserve(most);
  }
  if (plan_.has_scores) gathered_.reserve(most);
  if (plan_.of != Of::kUnion && !plan_.has_scores) walk_in_hash_order();
}

// Does nothing unless all sources have that order, and their sizes are similar.
void Combination::walk_in_hash_order() {
  constexpr uint64_t kSizeRatioMax = 4;
  View& visited = plan_.sources[0].view;
  for (const Source& source : plan_.sources) {
    const std::optional<View> members = value::members_by_hash(source.view);
    if (!members || members->size() > kSizeRatioMax * visited.size()) return walks_.clear();
    walks_.emplace_back(*members);
  }
  visited = value::members_by_hash(visited).value_or(visited);
}

bool Combination::advance(size_t budget, Emit emit) {
  budget_ = std::max<size_t>(budget, 1);
  return visit_sources(emit) && emit_sorted(emit);
}

bool Combination::visit_sources(Emit emit) {
  const auto has_enough = [this] { return count_ >= plan_.members_max || bytes_ > bytes_max_; };
  while (source_ < sources_to_visit_ && !has_enough()) {
    const View& view = plan_.sources[source_].view;
    if (rank_ == view.size()) {
      ++source_;
      rank_ = 0;
      continue;
    }
    if (budget_ == 0) return false;
    view.for_each(rank_, Direction::kForward, [&](const Element& element) {
      ++rank_;
      if (!visit(element, emit)) budget_ = 0;
      return budget_ > 0 && !has_enough();
    });
  }
  return true;
}

bool Combination::visit(const Element& element, Emit emit) {
  // A lookup hashes the whole member.
  constexpr size_t kBytesPerLookup = 1024;
  const size_t lookups = plan_.of == Of::kUnion ? 1 : plan_.sources.size();
  spend(lookups * (1 + element.key.size() / kBytesPerLookup));

  double score = zero_if_nan(weighted(source_, element));
  if (!is_in_result(element.key, score)) return true;
  ++count_;
  if (!plan_.has_scores) return emit({.key = element.key});
  gathered_.push_back({score, element.key});
  bytes_ += kEmptyBulkBytes + element.key.size();
  return true;
}

// Whether a member of the source that is being visited is a new member of the result.
bool Combination::is_in_result(std::string_view member, double& score) {
  if (plan_.of == Of::kUnion) {
    const auto [seen, is_new] = seen_->try_emplace(member, gathered_.size());
    if (!is_new && plan_.has_scores) {
      double& so_far = gathered_[seen->second].score;
      so_far = aggregated(so_far, score);
    }
    return is_new;
  }
  if (!walks_.empty()) {
    return std::all_of(walks_.begin() + 1, walks_.end(), [&](value::AscendingLookup& other) {
      return other.contains(member) == (plan_.of == Of::kIntersection);
    });
  }
  for (size_t other = 1; other < plan_.sources.size(); ++other) {
    const std::optional<Element> found = plan_.sources[other].view.find(member);
    if (found.has_value() != (plan_.of == Of::kIntersection)) return false;
    if (found) score = aggregated(score, weighted(other, *found));
  }
  return true;
}

double Combination::weighted(size_t source, const Element& element) const {
  const auto& [view, weight] = plan_.sources[source];
  const bool counts = view.kind() == Kind::kSet || plan_.aggregate == Aggregate::kCount;
  return weight * (counts ? 1 : element.score);
}

double Combination::aggregated(double score, double other) const {
  if (plan_.aggregate == Aggregate::kSum || plan_.aggregate == Aggregate::kCount) {
    return zero_if_nan(score + other);
  }
  const bool replaces = plan_.aggregate == Aggregate::kMin ? other < score : other > score;
  return replaces ? other : score;
}

bool Combination::emit_sorted(Emit emit) {
  const auto is_later = [](const Scored& one, const Scored& other) {
    return std::tie(one.score, one.member) > std::tie(other.score, other.member);
  };
  for (; is_sorted_ && checked_ < gathered_.size(); ++checked_, spend(1)) {
    if (budget_ == 0) return false;
    is_sorted_ = is_later(gathered_[checked_], gathered_[checked_ - 1]);
  }
  const bool sorts = !is_sorted_ && bytes_ <= bytes_max_;
  for (; sorts && heap_size_ < gathered_.size(); spend(1)) {
    if (budget_ == 0) return false;
    std::push_heap(gathered_.data(), gathered_.data() + ++heap_size_, is_later);
  }
  for (; emitted_ < gathered_.size(); ++emitted_, spend(1)) {
    if (budget_ == 0) return false;
    const size_t left = gathered_.size() - emitted_;
    if (sorts) std::pop_heap(gathered_.data(), gathered_.data() + left, is_later);
    const Scored next = gathered_[sorts ? left - 1 : emitted_];
    if (!emit({.key = next.member, .score = next.score})) budget_ = 0;
  }
  return true;
}

}  // namespace ram::resp
