// The machines of an operator: what each one is for, and what the operator can do to it.
//
// The *servers* are meant to form one cluster, the *real* one. Methods that wait run the
// simulation, so an event handler must not call them.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/faults.h"
#include "sim/stage.h"

namespace ram::sim {

enum class Purpose : uint8_t {
  kNone,  // not used yet, or retired
  kServer,
  kCopy,      // runs on a copy of a server's directory
  kStranger,  // an unrelated cluster of one node
};

// What the operator has changed at one machine.
struct Machine {
  Purpose purpose = Purpose::kNone;
  std::optional<machine::Parameters> options = {};  // nullopt: those of the real cluster
  bool adopts_options = false;
  std::optional<size_t> memory_limit = {};  // nullopt: the swarm's
  std::optional<WhenFull> when_full = {};
  bool no_read_lease = false;
  bool may_recover = false;                   // `ram recover` may have changed its cluster
  bool must_stay_out = false;                 // it is a clone that has met its original
  std::optional<DiskImage> left_volume = {};  // that was not mounted
};

class Fleet {
 public:
  using Group = std::vector<Place*>;

  // The nodes that bootstrap the cluster are the servers. The other places are spare machines.
  Fleet(World& world, const Swarm& swarm, Stage& stage, Faults& faults);

  World& world() const { return world_; }
  const Swarm& swarm() const { return swarm_; }
  Faults& faults() const { return faults_; }
  bool is_durable() const { return !swarm_.disks.empty(); }

  // ---- machines ----

  Machine& at(const Place& place) { return machines_[place.number()]; }
  const Machine& at(const Place& place) const { return machines_[place.number()]; }
  Group all(Purpose purpose) const;
  Group servers() const { return all(Purpose::kServer); }
  Group running_servers() const;
  Group running() const;
  // Requires: one is left.
  Place& take_spare(Purpose purpose);
  std::string new_address();
  // The addresses of all servers.
  std::vector<std::string> server_list() const;
  // Blocks all traffic between `place` and the others. Null removes the firewall.
  void set_firewall(const Place* place) { firewalled_ = place; }
  bool share_secret(const Place& a, const Place& b) const {
    return network_.share_secret(a.number(), b.number());
  }

  // From its next start on, `clone` advertises the address of `original`, which keeps it.
  void clone_address(Place& clone, const Place& original) {
    clone.set_address(original.address());
    network_.set_clone(clone.number(), original.number());
  }
  void end_clone(const Place& clone) { network_.set_clone(clone.number(), std::nullopt); }

  // Limits the links to `place`; 0 removes the limit.
  void limit_links_to(const Place& place, uint64_t bytes_per_ms);
  const Places& places() const { return places_; }

  // ---- the real cluster ----

  ClusterId cluster() const { return cluster_; }
  void set_cluster(ClusterId cluster);
  // Also true for a cluster from which it was recovered.
  bool is_real(ClusterId cluster) const { return real_.contains(cluster); }
  const machine::Parameters& options() const { return options_; }
  void set_options(const machine::Parameters& options) { options_ = options; }
  Duration election() const { return options_.failover_after; }
  void set_no_bootstrap() { no_bootstrap_ = true; }
  bool has_no_bootstrap() const { return no_bootstrap_; }
  // For all nodes that start from now on.
  void set_common_options(Place::Configure configure) { configure_all_ = std::move(configure); }
  // Null: none.
  Place* leader() const;
  // All voters are running servers, and all running servers are members that could restart and
  // have room.
  bool is_whole() const;
  // Whether the real cluster keeps its data and its quorum if `victims` lose theirs.
  bool may_lose(const Faults::Victims& victims) const;
  // The operator has destroyed the data of a majority, so writes may be lost.
  void note_lost_majority() { has_lost_majority_ = true; }
  bool has_lost_majority() const { return has_lost_majority_; }

  // ---- actions ----

  // Ends all faults. No new one begins before resume_faults().
  void calm();
  void resume_faults() { faults_.hold(false); }
  void start(Place& place);
  // They stay down until start(). Like a service manager, stop() kills those that take too long.
  void stop(const Group& group);
  void kill(Place& place);
  void restart(Place& place);
  // Stops or kills them all, and then starts them with the wrong secret or with the right one.
  void restart_with_secret(const Group& group, bool is_wrong, bool kills);
  // `ram recover`, with or without --others-are-dead.
  Status recover(Place& place, bool others_are_dead = true);

  // ---- time ----

  void wait(Duration span) { world_.run_until(world_.now() + span); }
  bool wait_until(const std::function<bool()>& holds, Duration at_most);
  // Fails the run unless `holds` becomes true in time.
  void expect(const std::function<bool()>& holds, Duration at_most, const std::string& otherwise);
  // Fails the run, and adds each node's report to `why`.
  void fail(const std::string& why);

 private:
  void configure(const Place& place, node::CoreOptions& options) const;

  World& world_;
  const Swarm& swarm_;
  Places& places_;
  SimNetwork& network_;
  Faults& faults_;
  std::vector<Machine> machines_;  // by place
  size_t next_spare_;
  size_t addresses_made_ = 0;
  const Place* firewalled_ = nullptr;
  ClusterId cluster_;
  std::set<ClusterId> real_;
  machine::Parameters options_;
  Place::Configure configure_all_;
  bool no_bootstrap_ = false;
  bool has_lost_majority_ = false;
};

// Whether the process at `place` runs, and has `code` among its reasons.
bool reports(const Place& place, HealthCode code);
// Whether it runs, and is not down.
bool serves(const Place& place);

}  // namespace ram::sim
