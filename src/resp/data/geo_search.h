// A search of a sorted set for the members in an area. It works in small steps, sorting included,
// so that the caller can pause.
//
// Use it in the thread of the view. It is valid as long as the view is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "ram/view.h"
#include "resp/data/geo.h"

namespace ram::resp::geo {

enum class Order : uint8_t { kAsFound, kNearestFirst, kFarthestFirst };

struct Query {
  Area area;
  Order order = Order::kAsFound;
  uint64_t count = UINT64_MAX;
  bool takes_any = false;  // it stops at the first `count` matches
};

struct Match {
  std::string_view member;
  double score = 0;
  double meters = 0;
  uint64_t number = 0;  // in the order of discovery, which breaks ties
};

class Search {
 public:
  Search(const View& set, const Query& query);

  // The members that it has yet to examine.
  uint64_t candidates() const { return candidates_; }
  // Examines up to `most` of them.
  void examine(uint64_t most);

  // These require that no candidates are left.
  uint64_t matches_left() const;
  // Requires: matches_left() > 0.
  Match take();

 private:
  struct Ranks {
    uint64_t first;
    uint64_t end;
  };

  void examine(const Element& element);

  const View set_;
  const Query query_;
  std::vector<Ranks> ranks_;
  uint64_t candidates_ = 0;
  std::vector<Match> matches_;  // a heap, unless the order is kAsFound
  uint64_t taken_ = 0;
};

}  // namespace ram::resp::geo
