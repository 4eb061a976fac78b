#include "value/now.h"

#include <algorithm>
#include <cstdint>
#include <limits>

namespace ram::value {

std::optional<End> end_of(const Until& until, const Now& now) {
  using Wide = __int128;
  constexpr Wide kMin = std::numeric_limits<int64_t>::min();
  constexpr Wide kMax = std::numeric_limits<int64_t>::max();
  if (until.is_same) {
    // The other key existed, so a copied deadline that is past stays past until the key is removed.
    return End{.at = ElapsedMs(std::max<int64_t>(until.ms, 1)), .wall = WallMs(until.same_wall_ms)};
  }
  const auto wall_now = static_cast<Wide>(now.wall);
  const Wide in = until.is_wall ? until.ms - wall_now : until.ms;
  const Wide at = static_cast<Wide>(now.elapsed) + in;
  const Wide wall = wall_now + in;
  if (at > kMax || wall > kMax) return std::nullopt;
  const Wide after_all = static_cast<Wide>(now.elapsed) + 1;
  // A time in the past counts as past, however long ago it was.
  const Wide least = until.expires_after_commit || now.is_import ? after_all : kMin;
  return End{.at = ElapsedMs(static_cast<int64_t>(std::max(at, least))),
             .wall = WallMs(static_cast<int64_t>(std::max(wall, kMin)))};
}

}  // namespace ram::value
