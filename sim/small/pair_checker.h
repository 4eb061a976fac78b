// Checks the rules for two voters (docs/internals/membership.md).
//
// - A voter that would heal if its partner died has every committed entry.
// - A heal happens only if the other voter is dead, and only in a configuration that allows it.
// - After a heal, the old cluster neither leads nor reads under a lease.
// - A pair whose dead voter has restarted under its name and IP address serves within 10 s.
//   Neither a joiner nor a stop of the survivor after that death prevents the heal.
// - A second node gets a vote if a voter had its name, and otherwise not.
//
// One thread.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "sim/run.h"
#include "sim/small/site.h"

namespace ram::sim::small {

class PairChecker final : public Observer {
 public:
  // Both outlive this object.
  PairChecker(Site& site, RunCounters& counters) : site_(site), counters_(counters) {}

  void on_tick() override;
  void on_pass(Process& process) override;
  void on_stop(Process& process) override;
  void on_end(Process& process) override;

 private:
  struct Cluster {
    LogIndex commit;  // the highest at any node
    LogIndex members_index;
    consensus::Configuration members;  // the last that was committed
    WorldTime changed;
    std::map<std::string, WorldTime> last_vote;  // by name
    bool was_healed = false;
  };
  // A process after its previous pass.
  struct Seen {
    ClusterId cluster;
    std::string why_no_heal;
    NodeId partner;
  };

  // Why the state of `process` allows no heal, even if its partner is dead. Empty: it does.
  std::string why_no_heal(const Process& process) const;
  static NodeId partner_of(const Process& process);
  bool has_lost_partner(const Process& process) const;
  bool must_heal(const Process& process) const;
  bool is_partner_restarted(const Process& process) const;
  void check_heal(const Process& process, const Seen& before);
  void check_complete(ClusterId id, const Cluster& cluster);
  void on_committed(Cluster& cluster, const consensus::Configuration& members);
  void check_serves_in_time(const Process& process);
  void check_second_vote(const Process& leader);

  Site& site_;
  RunCounters& counters_;
  std::map<ClusterId, Cluster> clusters_;
  std::map<NodeId, Seen> seen_;
  std::map<NodeId, WorldTime> joined_;          // when each incarnation first had data
  std::map<size_t, WorldTime> healable_since_;  // by process
  // By incarnation: the partner that it has lost. No later change may keep it from healing.
  std::map<NodeId, NodeId> lost_partners_;
  std::set<size_t> stopped_after_loss_;  // processes
};

}  // namespace ram::sim::small
