// The blocking calls of this node: BLPOP and its relatives, and blocking reads of streams. They are
// not replicated. docs/internals/blocking.md explains the rules.
//
// Each key has a queue for each group of competing waiters. When a key changes, the first waiters
// of its queues send one pop for each element that no pop in flight accounts for. A pop is an
// ordinary transaction without a deadline, so it is applied at most once, and its reply is awaited
// through failovers. A waiter whose pop finds nothing keeps its place.
//
// When this node itself sends a push, speculative pops follow it at once, and share its round trip.
//
// Waiters and this node's writes keep their order of arrival. A waiter pops only after the earlier
// writes have been sent, and a later write is held while it could take the waiter's element away.
//
// Invariant: a waiter has at most one pop in flight. The callbacks of the Port only record what
// happened, and turn() acts on it, so they may run at any time.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "ram/status.h"
#include "value/answer.h"
#include "value/operation.h"

namespace ram::node {

// The waiters of one node may wait for this many keys in total, or for one key per KiB of the
// memory limit if that is more.
inline constexpr size_t kWaitedKeysMin = size_t{1} << 20;
// The most keys that one waiter may name. The loop thread handles all of them in one step.
inline constexpr size_t kKeysOfWaiterMax = 10'000;

// The groups whose waiters pop the elements of a list or a sorted set, as in kind_name().
inline constexpr std::string_view kListWaiters = "list";
inline constexpr std::string_view kSortedSetWaiters = "sorted set";

class Waiter;

class Waiters {
 public:
  // The interface through which the waiters use their node.
  class Port {
   public:
    using PopDone = std::function<void(const Status&, const value::Reply*)>;

    // Returns an error if the node is not a member, or has no quorum.
    virtual Status refusal(Instant now) const = 0;
    virtual bool is_leaving() const = 0;
    // Writes are numbered from 1 as they arrive. These return the last number, and whether any
    // write up to `arrival` is still unsent.
    virtual uint64_t last_arrival() const = 0;
    virtual bool has_unsent_writes(uint64_t arrival) const = 0;
    // Both send a transaction ahead of the unsent writes, without a deadline, and even if memory is
    // full. A repair, which gives popped elements back, is also sent while the node is leaving. The
    // pops of a series reach the log in one record. A pop that does not fit into that record is not
    // sent, and ends with OK and no reply.
    virtual void submit_pop(Instant now, HeadroomBuffer transaction, uint64_t series,
                            PopDone done) = 0;
    virtual void submit_repair(HeadroomBuffer transaction, PopDone done) = 0;
    virtual void read_barrier(Instant now, Instant deadline, bool needs_quorum,
                              std::function<void(const Status&)> done) = 0;

   protected:
    ~Port() = default;
  };

  // `port` outlives this.
  explicit Waiters(Port& port) : port_(port) {}
  // Lowering the limit does not end existing waiters.
  void set_memory_limit(size_t bytes) { memory_limit_ = bytes; }

  // ---- calls ----

  void add(Instant now, std::shared_ptr<Waiter> waiter);
  // Ends the waiter without an element, unless its pop in flight returns one.
  void stop(const std::shared_ptr<Waiter>& waiter);
  // Ends the waiter now if it is still active, and gives back the elements that it has popped or
  // that its pop in flight returns.
  void cancel(const std::shared_ptr<Waiter>& waiter);
  // Ends all waiters. Requires: the Port has called all its callbacks.
  void close();

  // ---- changes, which are visible by the next turn() ----

  bool empty() const { return by_deadline_.empty(); }
  void on_changed(std::string_view table, std::string_view key);
  void on_cleared(std::string_view table);
  // A snapshot was installed.
  void on_all_changed();
  // Waiters for keys outside `served` end with not_served(), after the reply to any pop in flight.
  void set_served(SlotRange served);

  // ---- this node's writes, in the order in which they are sent (waiters_writes.cc) ----

  // Whether the next write must wait. `arrival` is 0 for a write that skips the queue
  // (Queueing::goes_ahead), which never waits. The node has applied its own writes up to `applied`.
  bool holds(std::string_view transaction, uint64_t arrival, Sequence applied);
  // Requires: the last call of holds() was for this write.
  void on_sent(std::string_view transaction, Sequence sequence);

  // Whether a turn() now could send pops.
  bool has_changes() const { return !changed_.empty(); }
  // `is_idle_leader`: the node leads, and has applied its whole log.
  void turn(Instant now, bool is_idle_leader = false);
  Instant next_deadline() const;

 private:
  friend class Waiter;
  using Pointer = std::shared_ptr<Waiter>;  // shared with the caller and the Port's callbacks
  struct Place {
    Pointer waiter;
    bool is_popped = false;  // the waiter's pop in flight names this key
  };
  // What this node's writes in flight may add to a key.
  struct Additions {
    void add(const value::Operation& operation, uint64_t count);
    // How many of the added elements `operation` can affect. Adding other members to a sorted set
    // affects none.
    uint64_t exposed_to(const value::Operation& operation) const;

    Sequence last;
    uint64_t elements = 0;
    std::set<size_t> members;  // their hashes
    bool has_unlisted = false;
  };
  // Describes the unserved waiters of a queue that arrived before a given write.
  struct Demand {
    bool exists = false;
    uint64_t unclaimed = 0;  // the key's elements, if such a waiter has sent no pop for the key
  };
  struct Queue {
    Additions additions;
    uint64_t announced = 0;  // the elements of the pushes sent since the last look()
    std::list<Place> places;
    bool is_changed = false;  // it is in changed_
  };
  template <class Text>
  struct Name {
    uint64_t hash;  // of the table in its upper half, and of the key in its lower half
    Text table;
    Text key;
    bool only_reads = false;
    Text group = {};
  };
  // Compares the hash first, so that a search compares few strings. A collision only costs a string
  // comparison.
  struct ByName {
    using is_transparent = void;
    template <class Left, class Right>
    bool operator()(const Left& left, const Right& right) const {
      if (left.hash != right.hash) return left.hash < right.hash;
      using Fields = std::tuple<std::string_view, std::string_view, bool, std::string_view>;
      return Fields(left.table, left.key, left.only_reads, left.group) <
             Fields(right.table, right.key, right.only_reads, right.group);
    }
  };
  using Queues = std::map<Name<std::string>, Queue, ByName>;
  struct Link {
    Queues::iterator queue;
    std::list<Place>::iterator place;
  };
  using Deadlines = std::multimap<Instant, Pointer>;

  bool is_in_served_slots(const Waiter& waiter) const;
  using VisitQueue = FunctionRef<void(Queues::iterator)>;
  void for_each_queue(std::string_view table, std::string_view key, VisitQueue visit);
  void for_each_queue(std::string_view table, VisitQueue visit);
  void mark(Queues::iterator queue);
  // Whether the waiter can send its only pop at once, because nothing has to precede that pop.
  bool can_skip_queues(const Waiter& waiter);
  void admit_early();
  void settle(const Pointer& waiter, Instant now);
  void expire(Instant now);
  void look(Queues::iterator queue, Instant now);
  void greet(const Pointer& waiter, Instant now, bool is_idle_leader);
  // Marks the places that the waiter's next pop may name, and returns their keys.
  std::vector<std::string_view> choose_keys(const Waiter& waiter, bool all_keys) const;
  // Whether a pop that is sent now cannot overtake a blocked waiter in this queue.
  bool is_next(const Link& link) const;
  // With `all_keys`, the pop also names the keys for which earlier waiters are queued.
  void pop(const Pointer& waiter, Instant now, bool all_keys);
  // Sends a pop behind a push in flight to the key of `place`. Returns whether later waiters may do
  // the same.
  bool pop_speculatively(const Place& place, Instant now);
  void send_pop(const Pointer& waiter, Instant now, HeadroomBuffer transaction);
  void on_popped(const Pointer& waiter, const Status& status, const value::Reply* reply);
  void end(Pointer waiter, const Result<bool>& result);
  void end_all(const Status& why, bool awaits_pops);
  void repair(Waiter& waiter);
  void send_repairs();
  // Calls each(queue, operation, effect) for each edit and each queue that it concerns.
  template <class Each>
  void for_each_edited(std::string_view transaction, bool only_additions, Each each);
  static Demand demand_of(std::string_view key, const Queue& queue, uint64_t arrival);
  void start_hold_timer(Instant now);

  Port& port_;
  SlotRange served_ = kAllSlots;
  Queues queues_;  // look() removes empty queues
  Deadlines by_deadline_;
  size_t waited_keys_ = 0;
  size_t memory_limit_ = 0;

  // The work of the next turn.
  std::deque<Pointer> early_;  // writes that arrived before them may be unsent
  std::vector<Pointer> arrived_;
  std::vector<Pointer> unsettled_;
  std::vector<Queues::iterator> changed_;
  // Transactions that give elements back, by the number of their pop.
  std::map<uint64_t, std::string, std::greater<>> repairs_;
  // These wait for a read barrier or for an earlier waiter's pop. Either one triggers a turn().
  std::vector<Pointer> postponed_;

  uint64_t pops_sent_ = 0;
  uint64_t pops_ended_ = 0;
  uint64_t repairs_after_ = 0;  // repairs are sent once this many pops have ended

  bool next_write_adds_ = false;       // the next write adds to a key with waiters
  std::optional<Instant> hold_until_;  // set while a write waits for pops to be sent

  uint64_t series_ = 0;  // numbers the groups of pops that one look() sends together
  Instant turned_at_ = Instant::min();
};

// One blocking call. The functions are those of ram::Consumer (include/ram/blocking.h), and read
// the node's store. None of them may call Waiters.
class Waiter {
 public:
  struct Request {
    std::string table;
    std::vector<std::string> keys;
    uint64_t count = 1;  // 0: the waiter only reads
    std::string group = {};
    Instant deadline = kNever;
    Instant barrier_deadline = kNever;  // for the read barrier that it may need first
    bool barrier_needs_quorum = false;
    bool tries_once = false;  // it may end unserved after one pop; requires: no key twice
  };

  explicit Waiter(Request request) : request_(std::move(request)) {}
  virtual ~Waiter() = default;
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  virtual bool start() = 0;
  virtual void on_blocked() {}
  virtual uint64_t available(std::string_view key) const = 0;
  // Returns an empty transaction if the waiter is served without a write.
  virtual Result<HeadroomBuffer> take(std::span<const std::string_view> keys) = 0;
  virtual Result<bool> accept(const value::Reply& reply) = 0;
  // Returns an empty string if there is nothing to give back.
  virtual std::string give_back() = 0;
  // Called once. The result is true if the waiter was served.
  virtual void done(const Result<bool>& result) = 0;

 private:
  friend class Waiters;
  bool is_active() const { return by_deadline_.has_value(); }
  bool has_any() const;

  const Request request_;
  std::vector<Waiters::Link> links_;                         // none if it skips the queues
  std::optional<Waiters::Deadlines::iterator> by_deadline_;  // until it ends
  uint64_t writes_before_ = 0;                               // Port::last_arrival() when it arrived
  Instant arrived_at_{};
  uint64_t last_pop_ = 0;               // the number of its last pop
  std::optional<uint64_t> popped_in_;   // the series of its pop in flight
  std::optional<Result<bool>> result_;  // set when it is about to end
  bool is_current_ = false;             // the store has all writes acknowledged before the call
  bool is_started_ = false;             // it has been current, and found no reason to fail
  bool is_early_ = false;               // it is in early_
  bool is_speculating_ = false;         // its pop in flight is speculative
  bool is_stopped_ = false;
  bool is_postponed_ = false;    // it is in postponed_
  bool holds_elements_ = false;  // it has popped elements and not given them back
};

}  // namespace ram::node
