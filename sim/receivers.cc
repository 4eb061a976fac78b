#include "sim/receivers.h"

#include <algorithm>

#include "consensus/entry_log.h"

namespace ram::sim {

bool receives(const Place& place) {
  return place.lives() && place.core().replica() != nullptr && place.core().replica()->installing();
}

bool fell_behind(const Place& place, const Places& places) {
  if (!place.lives() || place.core().replica() == nullptr) return false;
  const LogIndex last = place.core().replica()->last();
  return std::any_of(places.begin(), places.end(), [&](const auto& other) {
    if (!other->lives() || other->core().replica() == nullptr) return false;
    const consensus::Replica& replica = *other->core().replica();
    return replica.is_leader() && replica.log().offset() > last;
  });
}

bool needs_leader_to_send(const Place& place, const Places& places) {
  if (!place.lives() || place.level() != kLevelZero) return false;
  if (place.core().replica() == nullptr || receives(place)) return false;
  return std::ranges::any_of(places, [&](const auto& other) {
    return receives(*other) &&
           place.core().node().stable() < other->core().replica()->log().offset();
  });
}

}  // namespace ram::sim
