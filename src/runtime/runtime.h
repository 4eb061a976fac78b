// The production home of a NodeCore: one thread with a loop, the links to peers, and the mailbox
// through which every other thread hands in its calls.
//
// A pass: frames that arrived are fed to the core as they are read; at the end, what the mailbox
// has is fed, then the core turns once for all of it. A pass without news does nothing. When the
// core's incarnation is spent, the next one starts in its place.
//
// Thread-safe, but for start and stop. Callbacks run on the runtime's thread, exactly once, or in
// the caller if a call fails at once; they must not block.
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
#include "ram/options.h"
#include "ram/status.h"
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
    InReservation in = {};  // set by submit()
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
  // Unless `status` is OK there is no core to look at.
  using Look = std::function<void(const Status& status, const NodeCore* core, Instant now)>;

  // Unless `status` is OK there are no waiters.
  using WaiterCall = std::function<void(const Status& status, Waiters* waiters, Instant now)>;

  // Returns once it listens.
  // Errors: kInvalid, an option is out of range; kUnavailable, the address is taken or not ours.
  static Result<std::unique_ptr<Runtime>> start(NodeOptions options, ShardFlags shard = {},
                                                ProcessMemory memory = {});
  // Tests read other clocks than the machine's, to see whether they misbehave.
  using ReadClocks = std::function<ClockReading()>;
  static Result<std::unique_ptr<Runtime>> start(NodeOptions options, ReadClocks read_clocks,
                                                ShardFlags shard = {}, ProcessMemory memory = {});

  // What start() would refuse, apart from addresses and a directory that are in use.
  static Status check(const NodeOptions& options, const ShardFlags& shard);

  ~Runtime();
  // Leaves the cluster, within leave_timeout; then ends calls under way, kUnknownOutcome where a
  // write was sent, else kUnavailable, and the thread. Later calls fail with kUnavailable. Not from
  // a callback. kUnavailable: it stopped without having left.
  // A node that can resume from its disk stays a member.
  Status stop();
  // The same, but that node leaves too.
  Status leave();
  // After stop(): lets go of the program's functions, and replaces the store by an empty one.
  void retire();
  // After retire(). False: a reader may still use the data, or this object.
  bool free_data();

  void submit(Write write);
  // All in this order, with nothing between them; or all fail at once. Moves from `writes`.
  void submit(std::span<Write> writes);
  // The same for groups, which belong to no reservation.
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
  // OK once the node's state is kOk; kUnavailable at the deadline, saying what is waited for.
  void when_ok(Instant deadline, FenceDone done);
  void operate(AdminKind kind, std::string_view name, Instant deadline, FenceDone done);
  void recover(bool others_are_dead, std::function<void(Result<std::string>)> done);
  // As in api/server_port.h.
  void shard_report(Instant deadline, Callback<Result<ShardReport>> done);
  void shard_admin(ShardRequest request, Instant deadline, FenceDone done);
  // Node::set_join.
  Status set_join(std::vector<std::string> addresses);
  // kOverloaded: it has kListenersMax.
  Result<std::shared_ptr<Listening::Inside>> listen(std::function<void(const Event&)> listener);
  // changes::Watches, and a thread that tells them.
  Result<Watch> watch(changes::Topic topic, const std::optional<Place>& after,
                      changes::Watches::Listener listener);
  // Both run `call` in the next pass. A full mailbox refuses only the first, since a waiter whose
  // cancellation is lost would pop an element for nobody.
  void add_waiter(WaiterCall call);
  void change_waiter(WaiterCall call);
  // Calls `look` between passes.
  void look(Look look);
  // OK at `when`, and not before.
  void wake_at(Instant when, FenceDone done);
  // For `look`: what the core says, and why others do not talk to this node.
  NodeStatus status(Instant now) const;

  // As in api/server_port.h.
  void copy_fixed_options(NodeOptions& options) const;

  Instant now() const;
  // A deadline `timeout` from now.
  Instant after(Duration timeout) const;
  bool on_own_thread() const { return std::this_thread::get_id() == thread_id_.load(); }
  // On that, or on the one that tells who watches: neither can wait for itself to end.
  bool may_stop_here() const {
    return !on_own_thread() && std::this_thread::get_id() != teller_id_.load();
  }
  const store::StoreSlot& slot() const { return slot_; }
  // For `look` alone.
  store::StoreSlot& writable_slot() { return slot_; }
  const ReadGate& gate() const { return gate_; }
  channels::Subscriptions& audience() const { return *audience_; }
  const changes::Watches& watches() const { return *watches_; }
  owners::Owners& owners() const { return *owners_; }
  const std::string& name() const { return name_; }
  // That peers are told.
  const std::string& address() const { return address_; }

 private:
  struct OkWait {
    Instant deadline;
    FenceDone done;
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
  Instant look_at_clocks();
  void feed(Instant now, Call& call);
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
  ProcessMemory memory_;
  Former former_;  // of the incarnation that runs, or will
  const ReadClocks read_clocks_;
  const uint64_t hash_seed_;  // CoreOptions::hash_seed
  std::unique_ptr<Log> log_;
  std::unique_ptr<net::Loop> loop_;
  Mailbox<Call> mailbox_;
  store::StoreSlot slot_;
  ReadGate gate_;
  // Shared: subscriptions may outlive this.
  const std::shared_ptr<channels::Subscriptions> audience_ =
      std::make_shared<channels::Subscriptions>();
  // The same, of watches.
  const std::shared_ptr<changes::Watches> watches_;
  // Shared as well.
  const std::shared_ptr<owners::Owners> owners_;
  std::string name_;
  std::string address_;
  std::string client_address_;  // that others are told; empty: none
  SizedThread thread_;
  std::once_flag stopped_;
  std::atomic<std::thread::id> thread_id_;
  std::atomic<Instant> leave_until_{kNever};  // when stop() is out of patience
  bool leaves_ = false;                       // even with a disk; written before leave_until_
  std::atomic<size_t> listeners_taken_{0};
  std::atomic<uint64_t> reservations_{0};

  mutable std::mutex parameters_mutex_;
  std::optional<machine::Parameters> parameters_;  // under it; those of the latest cluster

  std::mutex telling_;
  bool tells_no_more_ = false;  // under it
  SizedThread teller_;          // the same; from the first watch on
  std::atomic<std::thread::id> teller_id_;

  // The rest is the thread's.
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
  bool news_ = false;  // something was fed to the core since it turned
  bool clock_trusted_ = true;
  Instant clocks_read_ = Instant::min();
  [[maybe_unused]] Instant invariants_checked_ = Instant::min();
};

}  // namespace ram::node
