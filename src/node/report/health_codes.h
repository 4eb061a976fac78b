// The name and the severity of each health code.
#pragma once

#include <algorithm>
#include <string_view>

#include "ram/node.h"

namespace ram::node {

struct HealthCodeRow {
  HealthCode code;
  std::string_view name;
  Health severity;  // kOk: a note
};

inline constexpr HealthCodeRow kHealthCodes[] = {
    {HealthCode::kLoading, "loading", Health::kDown},
    {HealthCode::kJoining, "joining", Health::kDown},
    {HealthCode::kNoQuorum, "no-quorum", Health::kDown},
    {HealthCode::kLeaving, "leaving", Health::kDown},
    {HealthCode::kCopy, "copy", Health::kDown},
    {HealthCode::kWrongCluster, "wrong-cluster", Health::kDown},
    {HealthCode::kShardUnserved, "shard-unserved", Health::kDown},
    {HealthCode::kElecting, "electing", Health::kDegraded},
    {HealthCode::kVoterUnreachable, "voter-unreachable", Health::kDegraded},
    {HealthCode::kMemberImpaired, "member-impaired", Health::kDegraded},
    {HealthCode::kMemoryFull, "memory-full", Health::kDegraded},
    {HealthCode::kDiskFull, "disk-full", Health::kDegraded},
    {HealthCode::kNotDurable, "not-durable", Health::kDegraded},
    {HealthCode::kShardNew, "shard-new", Health::kDegraded},
    {HealthCode::kDiskSlow, "disk-slow", Health::kDegraded},
    {HealthCode::kShardCopy, "shard-copy", Health::kOk},
    {HealthCode::kOtherCluster, "other-cluster", Health::kOk},
    {HealthCode::kFewVoters, "few-voters", Health::kOk},
    {HealthCode::kDiskLow, "disk-low", Health::kOk},
    {HealthCode::kNoJoin, "no-join", Health::kOk},
    {HealthCode::kSameName, "same-name", Health::kOk},
    {HealthCode::kOptionsIgnored, "options-ignored", Health::kOk},
};

constexpr const HealthCodeRow& row_of(HealthCode code) {
  return *std::ranges::find(kHealthCodes, code, &HealthCodeRow::code);
}

}  // namespace ram::node
