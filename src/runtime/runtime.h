// Runs a NodeCore in production: one thread with an event loop, the links to peers, and the mailbox
// through which all other threads submit their calls.
//
// In each pass of the loop, frames are fed to the core as they are read. Then the calls in the
// mailbox are fed to it, and the core takes one turn for all of that input. A pass without input
// does nothing. When the core's incarnation is spent, the next one starts in its place.
//
// In `ram serve`, an I/O thread or a worker that submits a few small writes to the sleeping node
// sends them itself, in a visit of the loop (net/loop.h, and decision 12). The caller of a lone
// read barrier does the same with its question. That visit runs no callback, so an embedded node
// allows it too.
//
// Thread-safe, except for start and stop. Each callback runs exactly once: on the runtime's thread,
// or on the caller's if the call fails at once. A visitor may also refuse a write, and ask blocked
// calls for their pops, but it never delivers a reply. Callbacks must not block.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/clock_reading.h"
#include "base/function_ref.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/process_memory.h"
#include "base/shard_admin.h"
#include "base/sized_thread.h"
#include "changes/watches.h"
#include "channels/subscriptions.h"
#include "node/core_options.h"
#include "node/membership/admin_kind.h"
#include "node/reads/read_gate.h"
#include "node/report/event_watch.h"
#include "node/writes/queueing.h"
#include "owners/owners.h"
#include "ram/node.h"
#include "ram/options.h"
#include "ram/status.h"
#include "runtime/clock_device.h"
#include "runtime/mailbox.h"
#include "runtime/watchdog_contact.h"
#include "store/store_slot.h"

namespace ram::net {
class Loop;
class Timer;
}  // namespace ram::net

namespace ram::node {

class DataDirectory;
class Directory;
class NodeCore;
class PeerLinks;
class Waiters;
class WriteGroup;

class Runtime {
 public:
  struct Write {
    HeadroomBuffer transaction;  // as ram::Batch encodes it
    Instant deadline;
    WriteDone done;
    bool allow_oom = false;
    owners::Writers writers = {};
    Queueing queueing = {};
    std::shared_ptr<const std::string> flushed_by = nullptr;  // as in WriteGroup
    InReservation in = {};                                    // set by submit()
  };
  // While this exists, the writes that its thread submits to `runtime` belong to a reservation.
  class ReservedWrites {
   public:
    ReservedWrites(const Runtime& runtime, InReservation in);
    ReservedWrites(const ReservedWrites&) = delete;
    ReservedWrites& operator=(const ReservedWrites&) = delete;
    ~ReservedWrites();

    static InReservation of_this_thread(const Runtime& runtime);

   private:
    const Runtime& runtime_;
    const InReservation in_;
    const ReservedWrites* const outer_;
  };
  // `core` is usable only if `status` is OK.
  using Look = std::function<void(const Status& status, const NodeCore* core, Instant now)>;

  // `waiters` is usable only if `status` is OK.
  using WaiterCall = std::function<void(const Status& status, Waiters* waiters, Instant now)>;

  // Returns once the node listens. Errors: kInvalid, an option is out of range; kUnavailable, the
  // address is in use or is not an address of this machine.
  static Result<std::unique_ptr<Runtime>> start(NodeOptions options, ShardFlags shard = {},
                                                ProcessMemory memory = {},
                                                bool has_password_file = false);
  // Lets tests inject clocks, to check the detection of faulty ones.
  using ReadClocks = std::function<ClockReading()>;
  static Result<std::unique_ptr<Runtime>> start(NodeOptions options, ReadClocks read_clocks,
                                                ShardFlags shard = {}, ProcessMemory memory = {},
                                                bool has_password_file = false);

  // What start() would refuse, apart from addresses and a directory that are in use.
  static Status check(const NodeOptions& options, const ShardFlags& shard);

  ~Runtime();
  // Leaves the cluster within leave_timeout, fails the calls in progress, and ends the thread. A
  // write that was already sent fails with kUnknownOutcome; all other calls, including later ones,
  // fail with kUnavailable. Do not call it from a callback. Returns kUnavailable if the node
  // stopped without having left. A node that can resume from its disk stays a member.
  Status stop();
  // As stop(), but even a node that can resume from its disk leaves the cluster.
  Status leave();
  // Call it after stop(). Releases the application's callbacks, and replaces the store with an
  // empty one.
  void retire();
  // After retire(). False: a reader may still use the data, or this object.
  bool free_data();

  void submit(Write write);
  // Queues the writes in order, with no other call between them, or fails them all at once. Moves
  // from `writes`.
  void submit(std::span<Write> writes);
  // The same for groups, which belong to no reservation. On a loop that makes visits, they may stay
  // in the mailbox until the end of its pass, so the caller must not wait for them.
  void submit(std::span<std::shared_ptr<WriteGroup>> groups);
  Nonce next_reservation_id() { return Nonce(++reservations_); }
  void reserve(ReserveCall call);
  // If the mailbox is full, the reservation ends when its time is over.
  void release(Nonce reservation);
  void fence(Instant deadline, Trust trust, FenceDone done);
  void wait_applied(LogIndex index, Instant deadline, FenceDone done);
  void wait_for_copies(size_t wanted, Instant deadline, std::function<void(Result<size_t>)> done);
  void wait_for_syncs(SyncedNodes wanted, Instant deadline, Callback<Result<SyncedNodes>> done);
  void save(FenceDone done);
  // Completes with OK once the node's state is kOk. At the deadline, it fails with kUnavailable and
  // says what the node is waiting for.
  void when_ok(Instant deadline, FenceDone done);
  // Completes once this node serves, or has met a member. Otherwise it completes after the
  // listening time (node/membership/askers.h), and up to 2 s later if a bootstrap is then near.
  void when_listened(FenceDone done);
  void operate(AdminKind kind, std::string_view name, Instant deadline, FenceDone done);
  void recover(bool others_are_dead, std::function<void(Result<std::string>)> done);
  // As in api/server_port.h.
  void shard_report(Instant deadline, Callback<Result<ShardReport>> done);
  void shard_admin(ShardRequest request, Instant deadline, FenceDone done);
  // Node::set_join.
  Status set_join(std::vector<std::string> addresses);
  // Errors: kOverloaded, there are already kListenersMax listeners.
  Result<std::shared_ptr<Listening::Inside>> listen(std::function<void(const Event&)> listener);
  // As changes::Watches::watch(). The first call starts the thread that delivers changes.
  Result<Watch> watch(changes::Topic topic, const std::optional<Place>& after,
                      changes::Watches::Listener listener);
  // Both run `call` in the next pass. A full mailbox refuses only the first, since a waiter whose
  // cancellation is lost would pop an element for nobody.
  void add_waiter(WaiterCall call);
  void change_waiter(WaiterCall call);
  // Calls `look` between passes.
  void look(Look look);
  // Calls `done` with OK at `when`, and not before.
  void wake_at(Instant when, FenceDone done);
  // Call it from a `look` callback. Returns the core's status, and why peers refuse this node.
  NodeStatus status(Instant now) const;

  // As in api/server_port.h.
  void copy_fixed_options(NodeOptions& options) const;

  Instant now() const;
  // A deadline `timeout` from now.
  Instant after(Duration timeout) const;
  // True for a visitor too, while it has the loop.
  bool on_own_thread() const { return std::this_thread::get_id() == thread_id_.load(); }
  // False on the runtime's thread and on the thread that delivers changes to watches, because
  // neither can wait for itself to end.
  bool may_stop_here() const {
    return !on_own_thread() && std::this_thread::get_id() != delivery_thread_id_.load();
  }
  // How many visits have taken writes or a read barrier.
  uint64_t visits() const { return visits_.load(std::memory_order_relaxed); }
  const store::StoreSlot& slot() const { return slot_; }
  // Only for `look` callbacks.
  store::StoreSlot& writable_slot() { return slot_; }
  const ReadGate& gate() const { return gate_; }
  channels::Subscriptions& audience() const { return *audience_; }
  const changes::Watches& watches() const { return *watches_; }
  owners::Owners& owners() const { return *owners_; }
  const std::string& name() const { return name_; }
  // The address that this node advertises to its peers.
  const std::string& address() const { return address_; }

 private:
  struct OkWait {
    Instant deadline;
    FenceDone done;
    bool ends_with_listening = false;
  };
  struct Alarm {
    Instant when;
    FenceDone done;
  };
  struct Listener {
    std::shared_ptr<Listening::Inside> ear;
    EventWatch watch;
  };
  // Writes have their own kinds, which spares them the allocation of a closure.
  using Call = std::variant<Write, std::shared_ptr<WriteGroup>, Look>;

  Runtime(NodeOptions options, ReadClocks read_clocks);
  Status open_clock_device();
  Status open_data_directory();
  Status listen();
  void shut_down(bool leaves);
  void depart();
  bool stop_if_failed();
  void run();
  void make_core();
  void adopt_join_list();
  bool waits_for_join_list() const { return options_.wait_for_join && join_.empty(); }
  void pass();
  // Calls `work` in the place of the runtime's thread, if that sleeps.
  void try_visit(FunctionRef<void()> work);
  void visit();
  void send_as_visitor();
  // False: the barrier was not taken, and `done` is unchanged.
  bool ask_as_visitor(Instant deadline, Trust trust, FenceDone& done);
  // Whether this is the node of `ram serve`, and not one that a program embeds.
  bool is_server() const { return memory_.room != 0; }
  bool may_visit(size_t writes, size_t bytes) const;
  bool are_clocks_due(Instant now) const;
  Instant look_at_clocks();
  void feed(Instant now, Call& call);
  bool is_listening() const;
  // When a departure is given up; kNever: there is none.
  Instant leave_deadline() const;
  void turn_ok_waits(Instant now);
  void turn_leaving(Instant now);
  void ring_alarms(Instant now);
  void tell_listeners(Instant now);
  void stop_telling();
  void arm_timer(Instant now);
  // A call that runs `use(now, done)` in the next pass, or else fails `done`.
  template <class Done, class Use>
  Call input(Done done, Use use);
  Call input(WaiterCall call);
  void push(Call call, size_t bytes = 0);
  Status status_of(Pushed pushed) const;
  // Why calls fail after the stop.
  Status stopped(std::string_view outcome = {}) const;
  static void refuse(Call& call, const Status& why);

  NodeOptions options_;  // constant until retire()
  ShardFlags shard_;
  bool has_password_file_ = false;  // its server has one
  ProcessMemory memory_;
  uint64_t room_ = 0;  // the last value of memory_.current_room; loop thread only
  Former former_;      // for the current or next incarnation
  const ReadClocks read_clocks_;
  const uint64_t hash_seed_;  // CoreOptions::hash_seed
  std::unique_ptr<Log> log_;
  std::unique_ptr<net::Loop> loop_;
  Mailbox<Call> mailbox_;
  store::StoreSlot slot_;
  std::unique_ptr<ClockDevice> clock_device_;  // outlives gate_, whose readers use it
  ReadGate gate_;
  // Shared: subscriptions may outlive this.
  const std::shared_ptr<channels::Subscriptions> audience_ =
      std::make_shared<channels::Subscriptions>();
  // Shared: watches may outlive this.
  const std::shared_ptr<changes::Watches> watches_;
  // Shared: owners may outlive this.
  const std::shared_ptr<owners::Owners> owners_;
  std::string name_;
  std::string address_;
  std::string client_address_;  // advertised to other nodes; empty: none
  Duration listening_time_{};
  bool calls_wait_for_listening_ = false;
  SizedThread thread_;
  std::once_flag stopped_;
  std::atomic<std::thread::id> thread_id_;
  std::atomic<Instant> leave_until_{kNever};  // the deadline of stop()
  bool leaves_ = false;                       // even with a disk; written before leave_until_
  std::atomic<size_t> listeners_taken_{0};
  std::atomic<uint64_t> reservations_{0};
  std::atomic<uint64_t> visits_{0};  // guards no other memory

  mutable std::mutex parameters_mutex_;
  std::optional<machine::Parameters> parameters_;  // under the mutex above; of the latest cluster

  std::mutex delivery_mutex_;
  bool is_delivery_stopped_ = false;  // under delivery_mutex_
  SizedThread delivery_thread_;       // under delivery_mutex_; started by the first watch
  std::atomic<std::thread::id> delivery_thread_id_;

  // Only the runtime's thread, or a visitor, uses the remaining members.
  std::vector<std::string> join_ = options_.join;
  bool join_changed_ = false;            // since the core was made
  std::unique_ptr<DataDirectory> data_;  // null: memory-only
  std::unique_ptr<PeerLinks> links_;
  std::unique_ptr<NodeCore> core_;
  std::unique_ptr<Directory> directory_;
  std::unique_ptr<net::Timer> timer_;
  WatchdogContact watchdog_;
  std::vector<Call> taken_;
  std::vector<OkWait> ok_waits_;
  std::vector<Alarm> alarms_;
  Instant leave_deadline_ = kNever;
  Status left_;                 // written before the thread ends
  bool stayed_member_ = false;  // the same
  bool has_failed_ = false;
  std::atomic<bool> shows_failure_{false};  // `failure_` has been written
  std::string failure_;
  uint64_t retired_epoch_ = 0;
  std::vector<Listener> listeners_;
  Instant next_look_{};
  bool news_ = false;  // the core has received input since its last turn
  bool clock_trusted_ = true;
  Instant evidence_read_{};
  Instant clocks_read_ = Instant::min();
  [[maybe_unused]] Instant invariants_checked_ = Instant::min();
};

}  // namespace ram::node
