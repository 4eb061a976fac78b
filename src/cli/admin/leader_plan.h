// Chooses where each shard's leader should be, so that the machines lead equal numbers of shards.
//
// This is a minimum-cost assignment, found by successive shortest paths (Ahuja, Magnanti and Orlin,
// "Network Flows").
//
// Pure functions.
#pragma once

#include <span>
#include <string>
#include <vector>

namespace ram::cli {

struct LeaderChoice {
  std::string host;                     // of the shard's present leader
  std::vector<std::string> candidates;  // the hosts that may lead it; none: the leader stays
};

// Returns a host for each shard. No other choice has a lower sum of the squares of the hosts'
// numbers of leaders, and no choice with the same sum moves fewer leaders.
std::vector<std::string> plan_leaders(std::span<const LeaderChoice> shards);

}  // namespace ram::cli
