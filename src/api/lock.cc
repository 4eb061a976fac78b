// Lock and Election.
//
// Each try for a lock has an Owner of its own. Destroying that Owner removes the key if the try did
// write it, so a try whose outcome is unknown, or that nobody waits for any more, needs no repair.

#include "ram/lock.h"

#include <algorithm>
#include <chrono>
#include <list>
#include <map>
#include <mutex>
#include <tuple>

#include "api/table_access.h"
#include "api/table_inside.h"
#include "base/stoppable_waiter.h"
#include "node/node_core.h"
#include "value/tables/owned_rows.h"

namespace ram {
namespace {

using LockAnswer = Result<std::optional<uint64_t>>;

constexpr std::string_view kCannotHoldLocks = "this node cannot hold locks at present";

// A node that cannot hold locks may stay so until it is restarted, and each try can cost the
// cluster a write and an erase.
constexpr Duration kLossPauseMin = std::chrono::milliseconds(50);
constexpr Duration kLossPauseMax = std::chrono::seconds(2);

// Sets `released` when `key` is removed, or when the watch ends and may have missed that.
Result<Watch> watch_for_release(const Table& table, std::string_view key,
                                const StoppableWaiter<bool>& released) {
  return table.watch(key, [released](const Result<Change>& change) {
    if (!change.ok() || !change->value) released.set(true);
  });
}

// The revision of `key` in this node's memory, or 0 if it is absent.
uint64_t local_revision(const Table& table, std::string_view key) {
  const Moment moment = TableAccess::node(table).moment();
  const View view = moment.peek(table, key);
  return view.exists() ? view.revision() : 0;
}

// Whether `key`, as written at `revision`, belongs to an owner at this node that has ended.
Result<bool> has_ended_owner(const Table& table, std::string_view key, uint64_t revision) {
  if (table.name().size() + key.size() > value::kOwnedNamesBytesMax) return false;
  const auto& node = TableAccess::inside(table);
  const std::string name = value::owned_row(table, key);
  return node.wait_for<Result<bool>>([&](const Callback<Result<bool>>& done) {
    node.runtime->look([&, done](const Status& status, const node::NodeCore* core, Instant) {
      if (!status.ok()) return done(status);
      bool has_ended = false;
      {
        const Moment moment = node.twin.moment();
        const View row = moment.peek(value::owned_table(core->node().id()), name);
        has_ended = row.exists() && row.revision() == revision &&
                    !node.runtime->owners().has(value::owned_key(name, row.string()).owner);
      }
      done(has_ended);
    });
  });
}

// The key of a destroyed Lock is removed in the background, and does not count as held meanwhile.
// Erasing it here would be faster, but all keys of an Owner must go at once.
Status await_background_release(const Table& table, std::string_view key, Instant deadline) {
  const uint64_t revision = local_revision(table, key);
  if (revision == 0) return {};
  const Result<bool> has_ended = has_ended_owner(table, key, revision);
  if (!has_ended.ok() || !*has_ended) return has_ended.status();

  // The watch only shortens the pauses. A node may have no history, or this may be its listener.
  constexpr Duration kPause = std::chrono::milliseconds(10);
  const StoppableWaiter<bool> released;
  const Result<Watch> watch = watch_for_release(table, key, released);
  const auto& node = TableAccess::inside(table);
  while (local_revision(table, key) == revision) {
    const Duration left = deadline - node.runtime->now();
    if (left <= Duration::zero()) {
      return Status::unavailable(
          "this node could not release the lock for its last holder in time; not applied");
    }
    released.wait({}, std::min(kPause, left));
    // This fails if the node has stopped.
    if (const auto runs = has_ended_owner(table, key, revision); !runs.ok()) return runs.status();
  }
  return {};
}

Status wait_ended(std::string_view key, const WaitOptions& options, const std::string& obstacle) {
  const char* const how = options.stop.stop_requested() ? "was cancelled" : "timed out";
  return Status::unavailable("the wait for the lock '" + std::string(key) + "' " + how +
                             (obstacle.empty() ? "" : ": " + obstacle));
}

// A place in the queue of one node's waiters for one lock. Only the first of them competes, so a
// release costs one write for each node, and not one for each waiter.
class LockTurn {
 public:
  LockTurn(const Table& table, std::string_view key) {
    const std::lock_guard guard(all().mutex);
    queue_ = all().queues.try_emplace(Id(&TableAccess::node(table), table.name(), key)).first;
    Queue& waiters = queue_->second;
    place_ = waiters.emplace(waiters.end());
    if (waiters.size() == 1) place_->set(true);
  }
  LockTurn(const LockTurn&) = delete;
  LockTurn& operator=(const LockTurn&) = delete;
  ~LockTurn() {
    const std::lock_guard guard(all().mutex);
    Queue& waiters = queue_->second;
    waiters.erase(place_);
    if (waiters.empty()) {
      all().queues.erase(queue_);
    } else {
      waiters.front().set(true);
    }
  }

  // Returns whether this waiter has become the first.
  bool wait(const std::stop_token& stop, Duration timeout) const {
    return place_->wait(stop, timeout).has_value();
  }

 private:
  using Id = std::tuple<const Node*, std::string, std::string>;
  using Queue = std::list<StoppableWaiter<bool>>;
  struct All {
    std::mutex mutex;
    std::map<Id, Queue> queues;
  };

  // Never destroyed: a thread may still wait when the program exits.
  static All& all() {
    static auto* const instance = new All;
    return *instance;
  }

  std::map<Id, Queue>::iterator queue_;
  Queue::iterator place_;
};

}  // namespace

// ---- Lock ----

void Lock::request(std::string_view holder, std::optional<Duration> timeout,
                   Callback<LockAnswer> done) {
  Result<Owner> owner =
      TableAccess::node(table_).owner([lost = lost_]() mutable { lost.request_stop(); });
  if (!owner.ok()) return done(owner.status());
  // Another thread of this program that deletes the key takes the lock away like anybody else.
  owner->require_written_by();
  owner_ = std::move(*owner);
  table_.compare_and_set(key_, 0, holder, {.timeout = timeout, .owner = &*owner_}, std::move(done));
}

Result<std::optional<Lock>> Lock::try_acquire(const Table& table, std::string_view key,
                                              std::string_view holder) {
  const auto& node = TableAccess::inside(table);
  if (Status refused = node.may_block(); !refused.ok()) return refused;
  const Instant deadline = node.deadline(std::nullopt);
  if (Status status = await_background_release(table, key, deadline); !status.ok()) return status;
  Lock lock(table, key);
  const auto answer = node.wait_for<LockAnswer>([&](Callback<LockAnswer> done) {
    lock.request(holder, deadline - node.runtime->now(), std::move(done));
  });
  if (!answer.ok()) {
    if (answer.status().code() != Code::kInvalid || !lock.lost_.stop_requested()) {
      return answer.status();
    }
    return Status::unavailable(std::string(kCannotHoldLocks) + "; not applied; try again");
  }
  const std::optional<uint64_t> token = *answer;
  if (!token) return std::optional<Lock>();
  lock.token_ = *token;
  return std::optional(std::move(lock));
}

Result<Lock> Lock::acquire(const Table& table, std::string_view key, std::string_view holder,
                           const WaitOptions& options) {
  const auto& node = TableAccess::inside(table);
  if (Status status = node.is_here(); !status.ok()) return status;
  if (!node.runtime->may_stop_here()) {
    return Status::invalid(
        "waiting for a lock in a callback or watch listener would wait for itself; use another "
        "thread");
  }
  const Instant deadline = node.runtime->after(options.timeout.value_or(Duration::max()));
  const auto time_left = [&] { return deadline - node.runtime->now(); };

  const LockTurn turn(table, key);
  if (!turn.wait(options.stop, time_left())) {
    return wait_ended(key, options, "an earlier caller at this node still waits for it");
  }

  std::string obstacle;
  Duration loss_pause = kLossPauseMin;
  do {
    if (options.stop.stop_requested()) break;
    // The watch comes first, so that it sees every release after the write below.
    const StoppableWaiter<bool> released;
    const Result<Watch> watch = watch_for_release(table, key, released);
    if (!watch.ok()) {
      const Code code = watch.status().code();
      if (code != Code::kJoining && code != Code::kOverloaded) return watch.status();
      obstacle = watch.status().message();
      pause_before_retry(options.stop, time_left());
      continue;
    }

    Lock lock(table, key);
    const StoppableWaiter<LockAnswer> answered;
    lock.request(holder, std::nullopt,
                 [answered](LockAnswer answer) { answered.set(std::move(answer)); });
    const std::optional<LockAnswer> answer = answered.wait(options.stop, time_left());
    if (!answer) {
      if (obstacle.empty()) obstacle = "the cluster has not answered";
      break;
    }
    const bool is_lost = !lock.holds();
    lock.token_ = answer->ok() ? (*answer)->value_or(0) : 0;
    if (lock.token_ != 0 && !is_lost) return lock;
    lock.owner_.reset();

    if (is_lost) {
      obstacle = kCannotHoldLocks;
      StoppableWaiter<bool>().wait(options.stop, std::min(loss_pause, time_left()));
      loss_pause = std::min(2 * loss_pause, kLossPauseMax);
      continue;
    }
    loss_pause = kLossPauseMin;
    if (answer->ok()) {
      obstacle = "somebody else holds it";
      released.wait(options.stop, time_left());
      continue;
    }
    const Code code = answer->status().code();
    if (code == Code::kOutOfMemory || code == Code::kInvalid) return answer->status();
    obstacle = answer->status().message();
    pause_before_retry(options.stop, time_left());
  } while (time_left() > Duration::zero());
  return wait_ended(key, options, obstacle);
}

Batch Lock::batch() const {
  Batch guarded;
  guarded.if_revision(table_.name(), key_, token_);
  return guarded;
}

bool Lock::holds_in(const Moment& moment) const {
  const std::optional<Found> found = moment.get(table_.name(), key_);
  return found && found->revision == token_;
}

bool Lock::wait_until_lost(const WaitOptions& options) const {
  if (!holds()) return true;
  const StoppableWaiter<bool> is_lost;
  const std::stop_callback on_loss(lost(), [&is_lost] { is_lost.set(true); });
  is_lost.wait(options.stop, options.timeout.value_or(Duration::max()));
  return !holds();
}

Status Lock::release() {
  const bool was_held = holds();
  owner_.reset();
  if (!was_held) return {};
  return TableAccess::node(table_).commit(batch().erase(table_.name(), key_)).status();
}

// ---- Election ----

Result<SnapshotWatch> Election::observe(
    std::function<void(const std::optional<Entry>&)> listener) const {
  if (!listener) return Status::invalid("the listener is empty; pass a function");
  // Shared: a listener with state of its own must not be copied.
  const auto tell = std::make_shared<decltype(listener)>(std::move(listener));
  const auto load = [table = table_, key = key_, tell] {
    std::optional<Entry> current;
    const Place place = TableAccess::read(
        table, [&](const Moment& moment) { current = entry_in(moment, table.name(), key); });
    (*tell)(current);
    return place;
  };
  const auto on_change = [tell](const Change& change) {
    if (!change.value) return (*tell)(std::nullopt);
    (*tell)(Entry{.value = std::string(*change.value), .revision = change.place.revision});
  };
  return TableAccess::follow(table_,
                             {.topic = {.table = table_.name(), .key = key_, .is_prefix = false},
                              .load = load,
                              .on_change = on_change},
                             {});
}

}  // namespace ram
