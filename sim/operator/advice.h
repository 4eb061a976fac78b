// The operator repairs its fleet, and does only what the health codes prescribe
// (docs/operating/monitor.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/operator/fleet.h"

namespace ram::sim {

class Advice {
 public:
  explicit Advice(Fleet& fleet) : fleet_(fleet) {}

  // Ends the faults. Fails the run unless all running servers end in the real cluster, under their
  // names, and without any reason or note.
  void follow();

  uint64_t steps() const { return steps_; }

 private:
  std::string what_is_wrong() const;
  void follow_recovery();
  void act_on_lasting_reasons();
  // These return false if there was nothing to do.
  bool act(Place& place, const HealthReason& reason);
  bool help_to_join(Place& place, const std::string& text);
  bool start_missing();
  bool mount_volume(Place& place);
  bool stop_copies();
  bool recover(Place& place);
  bool evict_dead_members(Place& at);
  bool separate_clusters();
  bool stop_strangers_without_quorum();
  bool empty_other_clusters();
  bool correct_list(Place& place);
  bool correct_any_list();
  bool correct_options(Place& place);
  bool correct_memory_options();
  bool give_up_lease(const std::string& text);
  bool restart(Place& place);
  bool enlarge_disks();
  bool repair_disks();

  Fleet& fleet_;
  std::map<std::pair<size_t, HealthCode>, WorldTime> reported_since_;  // by place and code
  uint64_t steps_ = 0;
};

}  // namespace ram::sim
