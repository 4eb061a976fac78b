// One address, and the process that lives there, if one does. It has a machine of its own, unless
// it is moved to a shared one.
//
// A process is one incarnation: a NodeCore and the store that readers of that process look into. It
// dies without a word; the next one at the same address is a stranger with the same name, unless
// it resumes from the disk. A paused
// process runs nothing; what comes meanwhile waits. What it is told of the name that stands for all
// lacks some addresses at first.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "changes/watches.h"
#include "channels/subscriptions.h"
#include "node/node_core.h"
#include "owners/owners.h"
#include "sim/sim_clock.h"
#include "sim/sim_clock_device.h"
#include "sim/sim_disk.h"
#include "sim/sim_machine.h"
#include "sim/sim_transport.h"
#include "sim/swarm.h"
#include "sim/world.h"
#include "store/store_slot.h"

namespace ram::sim {

class Place {
 public:
  struct Setup {
    size_t number = 0;
    std::string name;
    std::string address;
    std::vector<std::string> join;    // of its first process
    std::vector<std::string> rejoin;  // of later ones
    std::string name_of_all;          // in both: stands for `doors`; empty: there is none
    std::vector<std::string> doors;
    size_t expect = 0;
    std::string shard = {};
    std::vector<std::string> split_from = {};
  };
  using Input = std::function<void(node::NodeCore& core, Instant now)>;
  using Listener = std::function<void(Place& place)>;
  // Replaces the SimNetwork.
  struct OwnNetwork {
    std::function<std::unique_ptr<node::Network>(NodeId incarnation)> attach;
    std::function<void(const std::string& address, node::Pieces notice)> send_crash_notice;
  };

  // `turned` hears of each pass that ended, `dying` of each process that is about to go.
  Place(World& world, SimNetwork& network, const Swarm& swarm, Setup setup, Listener turned,
        Listener dying);
  ~Place();

  // A process, as it is started by its flags.
  void start();
  // The page cache survives.
  void crash();
  // Ends the process, if there is one. The machine reboots, unless another process runs there.
  void lose_power(Unsynced unsynced = Unsynced::kLost);
  // As SIGTERM does.
  void stop();
  // These apply from the next start on.
  void use_disk(bool uses) { uses_disk_ = uses; }
  void set_join(const std::vector<std::string>& join) { setup_.join = setup_.rejoin = join; }
  // Has the last word on the options of each incarnation. Null: none.
  using Configure = std::function<void(node::CoreOptions& options)>;
  void set_options(Configure configure) { configure_ = std::move(configure); }
  // Requires: no process has run here.
  void set_network(OwnNetwork network) { own_network_ = std::move(network); }
  // While its service is disabled, start() does nothing. A running process is not affected.
  void set_enabled(bool enabled) { is_enabled_ = enabled; }
  // An unattended process that exits without an I/O error fails the run, unless this was called.
  void allow_failure() { may_fail_ = true; }
  // Require: !lives(). The name moves with the disk, and is given with --rename from now on.
  void set_name(std::string name) { disk_.rename_node(std::move(name)); }
  void set_address(std::string address) { setup_.address = std::move(address); }
  // Requires: !lives(). The address and the disk move along.
  void move_to(SimMachine& machine);
  // Its watchdog, if it has one, reports a crash, but the process keeps running.
  void revoke();
  // Requires: lives().
  std::string token() const;
  void pause(Duration span);
  // So does its machine, whose elapsed time stands still. Requires: the machine is its own.
  void suspend(Duration span);
  // As SimMachine::pause(), unless the process is dead or paused.
  void freeze(Duration span);
  // Its loop stands still for so long; other threads, which read, go on.
  void stall(Duration span);
  // Ends all of these.
  void wake();
  // A CPU quota: `times` pauses of `stopped`, with `running` between them.
  void throttle(Duration stopped, Duration running, int times);
  // The next process that is started understands all that we do.
  void upgrade() { next_level_ = kLevelOfThis; }
  // At once, and the new one is told of all members that this one knew, as operators would.
  void replace();
  // The same process continues with a new core, as in Runtime::adopt_join_list().
  void reincarnate();

  bool lives() const { return process_ != nullptr; }
  bool is_enabled() const { return is_enabled_; }
  bool paused() const { return world_.now() < paused_until_ || machine_->is_paused(); }
  // When the process that lives here ran again after its latest pause, or after a crash.
  WorldTime resumed_at() const { return resumed_at_; }
  // Counts the incarnations that have lived here.
  uint64_t life() const { return life_; }
  // Counts the processes. Each has one incarnation or more.
  uint64_t processes() const { return processes_; }
  // Counts the calls of send_only(), in all of them.
  uint64_t visits() const { return visits_; }
  // What the process understands that was started last.
  Level level() const { return level_; }
  size_t number() const { return setup_.number; }
  const std::string& name() const { return disk_.node_name(); }
  const std::string& address() const { return setup_.address; }
  // The --join list of the process that was started last.
  const std::vector<std::string>& join() const { return join_; }
  SimMachine& machine() { return *machine_; }
  const SimMachine& machine() const { return *machine_; }
  SimClock& clock() { return machine_->clock(); }
  const SimClock& clock() const { return machine_->clock(); }
  SimClockDevice& clock_device() { return machine_->clock_device(); }
  // Whether its clock has stood still during this incarnation. Requires: lives().
  bool was_frozen() const {
    return clock().is_stopped() || machine_->missed_pauses() != process_->missed_pauses_before;
  }
  SimDisk& disk() { return disk_; }
  const SimDisk& disk() const { return disk_; }
  // Whether the process that was started last has a data directory.
  bool has_disk() const { return has_disk_; }
  // Not OK if the last process exited because its core had failed.
  const Status& exit_status() const { return exit_status_; }
  // Require: lives().
  node::NodeCore& core() { return *process_->core; }
  const node::NodeCore& core() const { return *process_->core; }
  NodeId id() const { return process_->id; }  // the incarnation
  NodeId member() const;
  // False until the node has bootstrapped a cluster, or loaded a snapshot.
  bool has_machine() const { return core().node().has_machine(); }
  NodeStatus status() const { return core().status(clock().now()); }
  node::DiskStatus disk_status() const {
    return node::disk_status_of(core().node(), clock().now());
  }
  const store::StoreSlot& slot() const { return process_->slot; }
  const node::ReadGate& gate() const { return process_->gate; }
  channels::Subscriptions& audience() { return *process_->audience; }
  changes::Watches& watches() { return *process_->watches; }
  owners::Owners& owners() { return *process_->owners; }

  // Runs `input` on the loop of the process that lives here now, as soon as it runs; never, if it
  // dies before. Within a callback of the core: at once, and only submit() and fence() may be
  // called.
  void deliver(Input input);
  // The same for an input that only calls submit(), outside a reservation. With Swarm::visits, it
  // usually ends in send_only() if the core allows that, as in Runtime::send_as_visitor().
  void deliver_writes(Input input) { deliver_visit(Visit::kWrites, std::move(input)); }
  // The same for one fence(), and ask_only().
  void deliver_barrier(Input input) { deliver_visit(Visit::kBarrier, std::move(input)); }
  // As deliver(), for a step of another thread of the process.
  void run(std::function<void()> step);
  // As ram::mark_in_use().
  void note_use();

 private:
  enum class Visit : uint8_t { kWrites, kBarrier };

  class Lines;
  struct Process {
    Process(NodeId own, uint64_t hash_seed);
    NodeId id;
    store::StoreSlot slot;
    bool has_watchdog = false;
    bool is_stopping = false;
    bool is_exiting = false;
    uint64_t missed_pauses_before = 0;   // of its machine
    Instant next_look = Instant::min();  // at the clock device
    std::atomic<bool> revoked = false;
    node::ReadGate gate;
    std::shared_ptr<channels::Subscriptions> audience = std::make_shared<channels::Subscriptions>();
    // So small that some who were away come too late.
    std::shared_ptr<changes::Watches> watches =
        std::make_shared<changes::Watches>(size_t{64} << 10);
    std::shared_ptr<owners::Owners> owners;
    std::unique_ptr<node::Network> transport;
    std::unique_ptr<node::NodeCore> core;
  };

  // A new incarnation, of the process that was started last.
  void live();
  void end_incarnation();
  void finish_disk_jobs();
  void note_saved_id();
  void exit();
  void execute(const std::function<void()>& step);
  void execute_on_loop(const std::function<void()>& step);
  bool stalled() const { return world_.now() < stalled_until_; }
  void end_pause();
  void run_backlog();
  void end_stall();
  void take(const Input& input);
  void after_input();
  void deliver_visit(Visit kind, Input input);
  bool may_visit(Visit kind) const;
  // Runs a pass. Returns whether it has sent, scheduled, logged or applied anything.
  bool turn_has_effects();
  void visit(Visit kind, const Input& input, bool is_audited);
  void look_for_pause();
  void turn();
  void after_turn();
  void arm();
  void resolve(WorldTime born);
  void end_owners();

  World& world_;
  SimNetwork& network_;
  const Swarm& swarm_;
  Setup setup_;
  const Listener turned_;
  const Listener dying_;
  Random random_;
  Random resolver_;
  Random visitor_;
  SimMachine own_machine_;
  SimMachine* machine_ = &own_machine_;
  std::unique_ptr<Lines> lines_;
  SimDisk disk_;
  bool uses_disk_;
  bool has_disk_ = false;
  bool is_enabled_ = true;
  bool may_fail_ = false;
  Configure configure_;
  std::optional<OwnNetwork> own_network_;
  Status exit_status_;

  std::unique_ptr<Process> process_;
  std::vector<std::string> join_;  // as that process has it
  node::Former former_;            // the same
  uint64_t life_ = 0;
  uint64_t processes_ = 0;
  uint64_t visits_ = 0;
  Level next_level_, level_;
  int pauses_left_ = 0;  // of a CPU quota
  WorldTime paused_until_{};
  std::optional<WorldTime> asleep_since_;
  WorldTime resumed_at_{};
  std::deque<std::function<void()>> backlog_;  // of a paused process
  WorldTime stalled_until_{};
  std::deque<std::function<void()>> loop_backlog_;  // of a loop that stands still
  bool turn_waits_ = false;
  bool inside_ = false;  // a method of the core is under way
  uint64_t timer_ = 0;
  Instant armed_ = kNever;
};

}  // namespace ram::sim
