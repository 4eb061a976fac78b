// All hosts of a run with copies, and what can be done to them.
//
// An *original* runs on the current directory of its node, also after a move. A directory that is
// rolled back in place stays an original. All other hosts with data are copies.
//
// One thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "sim/copies/host.h"
#include "sim/copies/links.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim::copies {

// What a seed draws for its whole run.
struct Setup {
  size_t may_vote = 3;  // of the first nodes
  size_t non_voting = 0;
  bool has_dns_names = false;    // otherwise nodes advertise their IP addresses
  bool has_nat = false;          // half of the hosts are behind it
  bool has_hosts_files = false;  // each original resolves its own name to itself
  bool has_watchdogs = false;
  bool has_short_logs = false;
  // The generator also does what no cluster can detect. Otherwise every fault counts.
  bool is_reckless = false;
  Duration delay_max{};
  Duration disk_job_max{};
};

// `nodes`: how many may vote; 0: the seed says.
Setup draw_setup(const World& world, size_t nodes);
std::string describe(const Setup& setup);

bool reports(const NodeStatus& status, HealthCode code);

class Site {
 public:
  using Listener = std::function<void(Host& host)>;

  // Both outlive this object.
  Site(World& world, const Setup& setup);

  World& world() const { return world_; }
  const Setup& setup() const { return setup_; }
  Links& links() { return links_; }
  void set_pass_listener(Listener listener) { on_pass_ = std::move(listener); }

  // ---- hosts ----

  std::string new_endpoint();
  // The host has an empty directory, and is an original until Host::copy is set.
  Host& add(Launch launch);
  // Kills its process. It never starts again.
  void retire(Host& host);
  // These are not retired, and may be down.
  Hosts originals() const;
  Hosts copies() const;
  // Null: that node has left.
  Host* original_named(const std::string& name) const;
  // The original that leads the highest term; or null.
  Host* leader() const;

  // ---- actions ----

  // These do nothing if the process already runs, or does not run.
  void start(Host& host);
  void kill(Host& host);
  // SIGTERM, and SIGKILL after a grace period. Returns when the process has exited.
  void stop(Host& host);
  void cut_power(Host& host);
  // DNS leads to `host` after `delay`, if that advertises a name.
  void publish(const Host& host, Duration delay = {});
  void set_dns_fails(bool fails);
  void cut_off(Host& host);
  // Ends the partition, and the failure of DNS.
  void repair_network();
  // No host is cut off, and DNS answers and is up to date.
  bool is_network_sound() const;

  void wait(Duration span) { world_.run_until(world_.now() + span); }
  // Runs the world until `condition` holds, for at most `limit`. Returns whether it holds.
  bool wait_until(const std::function<bool()>& condition, Duration limit);
  // One line for each host, with its health.
  std::string describe_hosts() const;

 private:
  void configure(const Host& host, node::CoreOptions& options) const;
  void resolve_list(Host& host, uint64_t life);

  World& world_;
  const Setup& setup_;
  Random random_;
  Swarm swarm_;
  SimNetwork no_network_;  // a Place needs one
  Links links_;
  std::deque<Host> hosts_;
  Places places_;  // one for each host
  Hosts in_use_;
  Listener on_pass_;
  size_t endpoints_ = 0;
  size_t stale_names_ = 0;
  bool is_partitioned_ = false;
};

}  // namespace ram::sim::copies
