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

}  // namespace ram::sim
