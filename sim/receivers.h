// Predicates for nodes that wait for a snapshot, or will need one.
#pragma once

#include "sim/place.h"
#include "sim/stage.h"

namespace ram::sim {

// Whether the member fell behind the log, and has not received all of the snapshot that it asked
// for.
bool receives(const Place& place);

// Whether a leader's log begins after the end of the log of `place`, which therefore needs a
// snapshot.
bool fell_behind(const Place& place, const Places& places);

}  // namespace ram::sim
