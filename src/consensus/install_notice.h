// A follower ignores entries while it installs a snapshot, and the leader's Flow counts them as in
// flight. So the result that ends an install asks for them again. Otherwise the leader would wait
// as long as the slowest link takes to carry them, which is many seconds.
#pragma once

#include <cstdint>

#include "consensus/sync_queue.h"

namespace ram::consensus {

// A feature bit of AppendEntriesResult. Leaders before 0.5 ignore it.
inline constexpr uint16_t kFeatureInstalled = 0x4000;
static_assert(kFeatureInstalled != kFeatureSyncing);

}  // namespace ram::consensus
