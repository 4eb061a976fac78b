// The rules that keep a durable cluster durable while its voters change
// (docs/internals/membership.md, "Voters with disks").
//
// Pure functions.
#pragma once

#include <cstddef>

#include "consensus/configuration.h"

namespace ram::node {

// With fewer voters that have a disk, one damaged disk could lose writes.
inline constexpr size_t kDiskVotersMin = 3;

// Whether a majority of the voters have a disk.
bool is_durable(const consensus::Configuration& members);

// Whether the disks allow `standby` to be the next that gets a vote.
bool disks_allow_promotion(const consensus::Configuration& members,
                           const consensus::Server& standby, bool replaces_last_voter = false);

// Whether the disks allow the leader to demote or evict `member` unasked. `has_successor`: a
// standby with a disk is ready to take the vote. Without one, `kept` voters with disks must remain.
bool disks_allow_demotion(const consensus::Configuration& members, const consensus::Server& member,
                          bool has_successor, size_t kept);

}  // namespace ram::node
