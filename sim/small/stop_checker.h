// Checks that a clean stop costs neither the quorum nor the last copy.
//
// A stop is judged if, from the signal to the exit, no new fault happens, the nodes that the
// leaving node reaches are all connected and have a quorum, and one of them is an heir. An *heir*
// may vote, is not stopping, and has the data or can copy it in time. After the exit, those nodes
// must still have a quorum. The stop of a voter that heals meanwhile is judged from that heal on.
//
// One thread.
#pragma once

#include <cstddef>
#include <map>

#include "sim/run.h"
#include "sim/small/site.h"

namespace ram::sim::small {

class StopChecker final : public Observer {
 public:
  // Both outlive this object.
  StopChecker(Site& site, RunCounters& counters) : site_(site), counters_(counters) {}

  void on_stop(Process& process) override;
  void on_pass(Process& process) override;
  void on_tick() override;
  void on_end(Process& process) override;

 private:
  struct Stop {
    Process* leaver = nullptr;
    ClusterId cluster;
    WorldTime since;  // the signal, or a heal after it
    Processes group;  // the leaver, and the nodes that it reaches
    Processes heirs;
    bool has_last_copy = false;
    bool needs_shrinking = false;  // the other voters of the group are no majority of the rest
  };
  struct Membership {
    ClusterId cluster;
    WorldTime since;
  };

  void begin(Process& process);
  bool is_heir(const Process& other, const Stop& stop) const;
  bool can_copy_in_time(const Process& leaver) const;
  // Updates the group and the heirs. False: the stop can no longer be judged.
  bool follow(Stop& stop) const;
  void judge(Stop stop);

  Site& site_;
  RunCounters& counters_;
  std::map<size_t, Stop> stops_;              // by process
  std::map<size_t, Membership> memberships_;  // the same
};

}  // namespace ram::sim::small
