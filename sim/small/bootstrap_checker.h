// Checks that no node bootstraps while a member with data could reach it throughout its wait, and
// that a node which waits for that reason names such a member.
//
// A member can reach a fresh node if the two are connected, and one has the other's address.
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

class BootstrapChecker final : public Observer {
 public:
  // Both outlive this object.
  BootstrapChecker(Site& site, RunCounters& counters) : site_(site), counters_(counters) {}

  void on_tick() override;
  void on_pass(Process& process) override;

 private:
  bool can_reach(const Process& member, const Process& fresh) const;
  // A member that has been able to reach `fresh` since `time`; null if there is none.
  const Process* witness_since(const Process& fresh, WorldTime time) const;
  bool would_bootstrap(const Process& fresh) const;
  void check_blocked(const Process& fresh);

  Site& site_;
  RunCounters& counters_;
  // By the fresh process, and then by the member.
  std::map<size_t, std::map<size_t, WorldTime>> reachable_since_;
  // By incarnation: the witness at the time when it stopped being fresh, or null.
  std::map<NodeId, const Process*> witnesses_;
  std::set<size_t> blocked_;
};

}  // namespace ram::sim::small
