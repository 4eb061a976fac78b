// Checks what a data directory promises, apart from the data, which the other checkers compare:
// - A directory that nobody has harmed is never found damaged.
// - A member keeps its saved id until it is removed, or its cluster is recovered.
// - No new cluster is bootstrapped after a write, while a directory has that write's cluster.
// - A directory stays within its size bound.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "sim/place.h"
#include "sim/stage.h"
#include "sim/swarm.h"

namespace ram::sim {

class Durability {
 public:
  Durability(const Swarm& swarm, const Places& places) : swarm_(swarm), places_(places) {}

  // Call after each pass of the process at `place`. Returns what is wrong, or an empty string.
  std::string look(const Place& place);

  uint64_t resumes() const { return resumes_; }

 private:
  struct Seen {
    NodeId incarnation;
    bool has_loaded = false;
    ClusterId cluster = {};
    uint64_t operations = 0;
  };

  struct Cluster {
    bool has_writes = false;
    bool was_recovered = false;
    LogIndex members_since;
    consensus::Configuration members;  // committed
  };

  bool must_keep_id(const SimDisk& disk);
  std::string check_start(const Place& place, Seen& seen);
  std::string check_cluster(const Place& place, Seen& seen);
  std::string check_size(const Place& place, Seen& seen);

  const Swarm& swarm_;
  const Places& places_;
  std::map<size_t, Seen> seen_;  // by place
  std::map<ClusterId, Cluster> clusters_;
  uint64_t snapshot_bytes_max_ = 0;
  std::map<std::string, uint64_t> log_bytes_allowed_;  // by node name
  uint64_t resumes_ = 0;
};

}  // namespace ram::sim
