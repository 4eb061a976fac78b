// All processes of a small cluster, and what only the simulator knows of them: which live, which
// reach each other and since when, and which could elect a leader.
//
// One thread.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/small/links.h"
#include "sim/small/process.h"
#include "sim/small/setup.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim::small {

class Observer {
 public:
  virtual ~Observer() = default;
  // Every 20 ms, and before the first pass of a process.
  virtual void on_tick() {}
  virtual void on_pass(Process& /*process*/) {}
  virtual void on_stop(Process& /*process*/) {}
  // Its incarnation is about to end. Process::has_exited tells whether the process ends too.
  virtual void on_end(Process& /*process*/) {}
};

class Site {
 public:
  // Both outlive this object.
  Site(World& world, const Setup& setup);

  // Observers hear of each event in the order in which they were added.
  void add(Observer& observer) { observers_.push_back(&observer); }
  World& world() const { return world_; }
  const Setup& setup() const { return setup_; }
  const Swarm& swarm() const { return swarm_; }
  const Places& places() const { return places_; }
  const Links& links() const { return links_; }

  // ---- actions ----

  Process& start(Launch launch);
  // SIGTERM. The process exits when it has left, or at its --leave-timeout.
  void stop(Process& process);
  // SIGKILL at the end of a grace period.
  void kill(Process& process);
  // A fault. With `is_host_lost`, the process closes no connection, and its host falls silent.
  void crash(Process& process, bool is_host_lost = false);
  void freeze(Process& process, Duration span);
  // As in Links.
  void cut(const std::string& from, const std::string& to);
  void mend();
  // Ends the cuts and the freezes.
  void repair();
  // As Runtime::set_join().
  void set_join(Process& process, std::vector<std::string> list);
  void wait(Duration span) { world_.run_until(world_.now() + span); }
  // Runs the world until `condition` holds, for at most `limit`. Returns whether it holds.
  bool wait_until(const std::function<bool()>& condition, Duration limit,
                  Duration step = std::chrono::milliseconds(50));

  // ---- knowledge ----

  // Oldest first, with the frozen ones.
  const Processes& living() const { return living_; }
  // Null: that incarnation has ended.
  Process* find(NodeId incarnation) const;
  // The process that has or had that incarnation.
  const Process& owner_of(NodeId incarnation) const { return *owners_.at(incarnation); }
  // Whether another incarnation has had its name and IP address since its process started.
  bool has_restarted(NodeId incarnation) const;
  // Both run, and each can dial the other.
  bool are_connected(const Process& a, const Process& b) const;
  // Whether they had been connected at `time` for long enough to have heard each other, and still
  // are.
  bool had_met(const Process& a, const Process& b, WorldTime time) const;
  // Whether some of `group` could elect a leader of `cluster`. Requires: all are connected.
  static bool has_quorum(const Processes& group, ClusterId cluster);
  // The last kill, freeze or cut, or the last change of a DNS name that a living process had.
  WorldTime last_fault() const { return last_fault_; }
  // For how long no process has started or exited, and all have been connected.
  Duration calm_for() const { return world_.now() - last_unrest_; }

 private:
  void on_ending(Process& process);
  void configure(Process& process, node::CoreOptions& options) const;
  void publish_dns_name(const Process& process);
  void tick();
  void look();

  World& world_;
  const Setup& setup_;
  Random random_;
  Swarm swarm_;
  SimNetwork no_network_;  // a Place needs one
  Links links_;
  Places places_;  // one for each process
  std::deque<Process> processes_;
  Processes living_;
  std::map<NodeId, const Process*> owners_;
  std::vector<Observer*> observers_;
  std::map<std::pair<size_t, size_t>, WorldTime> connected_since_;
  std::map<size_t, WorldTime> leaving_since_;
  std::map<size_t, bool> has_new_list_;
  WorldTime last_fault_{};
  WorldTime last_unrest_{};
};

}  // namespace ram::sim::small
