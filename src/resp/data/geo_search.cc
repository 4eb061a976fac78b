#include "resp/data/geo_search.h"

#include <algorithm>
#include <optional>

namespace ram::resp::geo {
namespace {

auto comes_later(Order order) {
  return [is_ascending = order == Order::kNearestFirst](const Match& a, const Match& b) {
    return a.meters == b.meters ? a.number > b.number : (a.meters > b.meters) == is_ascending;
  };
}

// Bounds the memory of a search with COUNT. For a higher count, one call would take too long.
void drop_surplus(std::vector<Match>& heap, const Query& query) {
  constexpr uint64_t kCountMax = 50'000;
  constexpr uint64_t kSlack = 4'096;
  if (query.count > kCountMax || heap.size() < 2 * query.count + kSlack) return;
  const auto best = heap.end() - static_cast<std::ptrdiff_t>(query.count);
  std::nth_element(heap.begin(), best, heap.end(), comes_later(query.order));
  heap.erase(heap.begin(), best);
  std::make_heap(heap.begin(), heap.end(), comes_later(query.order));
}

}  // namespace

Search::Search(const View& set, const Query& query) : set_(set), query_(query) {
  const std::vector<Scores> cover = query.area.cover();
  ranks_.reserve(cover.size());
  for (const Scores& scores : cover) {
    ranks_.push_back({set.count_below(scores.min), set.count_below(scores.end)});
    candidates_ += ranks_.back().end - ranks_.back().first;
  }
}

void Search::examine(uint64_t most) {
  const uint64_t rest = candidates_ - std::min(candidates_, most);
  for (Ranks& ranks : ranks_) {
    const auto goes_on = [&] { return ranks.first < ranks.end && candidates_ > rest; };
    if (!goes_on()) continue;
    set_.for_each(ranks.first, Direction::kForward, [&](const Element& element) {
      ++ranks.first;
      examine(element);
      return goes_on();
    });
  }
}

void Search::examine(const Element& element) {
  --candidates_;
  const std::optional<double> meters = query_.area.meters_to(point_of(element.score));
  if (!meters) return;
  matches_.push_back({element.key, element.score, *meters, UINT64_MAX - candidates_});
  if (query_.order != Order::kAsFound) {
    std::push_heap(matches_.begin(), matches_.end(), comes_later(query_.order));
    drop_surplus(matches_, query_);
  }
  if (query_.takes_any && matches_.size() == query_.count) candidates_ = 0;
}

uint64_t Search::matches_left() const {
  return std::min<uint64_t>(matches_.size(), query_.count) - taken_;
}

Match Search::take() {
  if (query_.order == Order::kAsFound) return matches_[taken_++];
  const auto end = matches_.end() - static_cast<std::ptrdiff_t>(taken_++);
  std::pop_heap(matches_.begin(), end, comes_later(query_.order));
  return *(end - 1);
}

}  // namespace ram::resp::geo
