// systemd or Kubernetes: keeps one process running for each unit, and knows nothing of ram.
//
// It restarts a process that has crashed, and kills one that outlasts the grace period of its stop.
//
// One thread.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "sim/small/site.h"

namespace ram::sim::small {

struct Unit {
  Launch launch;
  Process* process = nullptr;  // null: none runs
  bool is_enabled = false;     // it is restarted
  bool is_listless = false;
};

class Supervisor final : public Observer {
 public:
  using Units = std::vector<Unit*>;

  // `site` outlives this object.
  explicit Supervisor(Site& site) : site_(site), random_(site.world().stream("supervisor")) {}

  // Oldest first.
  const Units& units() const { return units_; }
  // The unit is not started yet.
  Unit& add(bool non_voting);
  // Stops it for good.
  void remove(Unit& unit);
  // Nodes that start from now on list the current units.
  void update_lists();

  // `is_replacement`: it gets a new name or IP address, if the setup has those.
  void start(Unit& unit, bool is_replacement);
  // Returns at once. The unit stays down until start().
  void stop(Unit& unit);
  // These run the world. The second returns false if the start has timed out.
  void wait_for_exit(const Unit& unit);
  bool wait_for_readiness(const Unit& unit, Duration limit);
  // Starts a second process under the unit's name, while the first one lives. Returns the one of
  // the two that is no longer supervised.
  Process& start_namesake(Unit& unit, bool on_same_host);

  void on_tick() override;
  void on_end(Process& process) override;

 private:
  bool is_ready(const Process& process) const;
  std::string new_name() { return "n" + std::to_string(++names_); }
  std::string new_ip() { return "10.0.0." + std::to_string(++ips_); }
  size_t new_port() { return 40'000 + ++ports_; }

  Site& site_;
  Random random_;
  std::deque<Unit> all_;
  Units units_;
  std::vector<std::string> list_;
  size_t names_ = 0;
  size_t ips_ = 0;
  size_t ports_ = 0;
};

}  // namespace ram::sim::small
