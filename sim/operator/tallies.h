// The clients of an operator's run, and the check of their histories, for each cluster id.
//
// Each machine has a client that adds to one counter and reads it, in whichever cluster its node
// is. No two additions may get the same sum, and no call may see less than one that ended before it
// began. So a cluster keeps every write that it has acknowledged.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/workloads/workload.h"

namespace ram::sim {

class Tallies {
 public:
  explicit Tallies(const Scene& scene) : scene_(scene), random_(scene.world.stream("tallies")) {}

  void start();
  // Whether `cluster` has acknowledged a write that began at `since` or later.
  bool has_written(ClusterId cluster, WorldTime since) const;
  // The same for a read at `place`.
  bool has_read(const Place& place, WorldTime since) const;
  // The users that clients have tried to create. None is ever changed.
  const std::vector<std::string>& users() const { return users_; }

 private:
  struct Tally {
    int64_t seen = 0;  // the highest sum
    std::set<int64_t> sums;
    std::optional<WorldTime> last_write;  // when it began
  };

  void think(Place& place);
  void add(Place& place);
  void read(Place& place);
  // `sum` is the result of a call that began when `at_least` had been seen.
  void note_sum(const Place& place, int64_t sum, int64_t at_least);

  const Scene& scene_;
  Random random_;
  std::map<ClusterId, Tally> tallies_;
  std::map<size_t, WorldTime> last_reads_;  // by place: when it began
  std::vector<std::string> users_;
};

}  // namespace ram::sim
