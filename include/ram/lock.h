// Lock: a cluster-wide lock with a fencing token. Election: leader election on top of it.
//
//   ram::Result<ram::Lock> lock = ram::Lock::acquire(locks, "report", node.name());
//   if (!lock.ok()) return lock.status();
//   node.commit(lock->batch().put("reports", "today", text));  // no effect if the lock was lost
//
// A lock is one ephemeral key (owner.h), so it excludes Redis clients that take the same key with
// RAM.OWN ... NX. It is released when its holder or its holder's node goes away. It is neither
// reentrant nor fair: when it is released, the first waiter of each node competes for it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "ram/batch.h"
#include "ram/export.h"
#include "ram/moment.h"
#include "ram/owner.h"
#include "ram/snapshot.h"
#include "ram/status.h"
#include "ram/table.h"

namespace ram {

// What ends a wait early.
struct WaitOptions {
  // Empty: no limit. It includes the write that takes a lock: use try_acquire instead of zero.
  std::optional<std::chrono::nanoseconds> timeout = std::nullopt;
  std::stop_token stop = {};
};

// A held lock. Its const functions are thread-safe. It may outlive its Node, but the lock is then
// lost.
class RAM_EXPORT Lock {
 public:
  // Waits until `key` is absent, and takes it. `holder` becomes its value, for others to read.
  //
  // Blocks, also through failovers and while the node has no quorum or is joining; not to be called
  // from a callback or a watch listener. It watches the key, and sends nothing while it waits.
  // Cost: one write, and another for each release while it is this node's first waiter.
  // Errors: kUnavailable, `options` ended the wait, or the node has stopped or keeps no watch
  // history; kInvalid; kOutOfMemory. If a failed call did write the key, ram removes it again.
  static Result<Lock> acquire(const Table& table, std::string_view key, std::string_view holder,
                              const WaitOptions& options = {});
  // Takes the lock if it is free; returns nullopt if it is held. Blocks and fails as a write does.
  // If a holder at this node has been destroyed, it first waits until that holder's key is removed.
  static Result<std::optional<Lock>> try_acquire(const Table& table, std::string_view key,
                                                 std::string_view holder);

  Lock(Lock&& other) noexcept = default;
  Lock& operator=(Lock&& other) noexcept = default;
  // Releases the lock in the background.
  ~Lock() = default;

  // Returns the fencing token. Each later holder gets a higher one. A resource outside ram should
  // refuse a token that is lower than the highest it has seen, because a paused holder cannot know
  // that it has lost the lock.
  uint64_t fencing_token() const { return token_; }
  // A new batch that has an effect only if the lock is still held when the batch is applied.
  Batch batch() const;
  // Whether the lock is held in that snapshot. In Node::transact, pass the Attempt: it then commits
  // only while the answer stays the same.
  bool holds_in(const Moment& moment) const;

  // False once the lock is lost or released. Does not block. A holder whose node is partitioned
  // sees false before anybody else can get the lock. After a pause of a virtual machine, it can be
  // wrongly true until a Node::fence() has succeeded; see Owner::holds.
  bool holds() const { return owner_ && owner_->holds(); }
  // Returns a token on which a stop is requested when the lock is lost: the node is partitioned or
  // stops, or somebody deletes or overwrites the key. A std::stop_callback runs on the node's
  // thread then, and must not block. Releasing the lock requests no stop.
  std::stop_token lost() const { return lost_.get_token(); }
  // Blocks until the lock is lost or `options` end the wait. Returns !holds().
  bool wait_until_lost(const WaitOptions& options = {}) const;

  // Releases the lock, and waits until the key is gone. Does nothing if the lock is not held.
  //
  // Blocks and fails as a write does. After a failure the lock is released in the background.
  Status release();

 private:
  Lock(Table table, std::string_view key) : table_(std::move(table)), key_(key) {}
  // Starts the write that takes the lock. `done` gets the token, or nullopt if the lock is held.
  void request(std::string_view holder, std::optional<std::chrono::nanoseconds> timeout,
               Callback<Result<std::optional<uint64_t>>> done);

  Table table_;
  std::string key_;
  uint64_t token_ = 0;
  std::stop_source lost_;
  std::optional<Owner> owner_;
};

// The leader is the candidate that holds the lock `key`.
//
// Thread-safe; a handle, which may outlive its Node.
class RAM_EXPORT Election {
 public:
  Election(Table table, std::string_view key) : table_(std::move(table)), key_(key) {}

  // Waits until `candidate` is the leader, as Lock::acquire does. It leads until the Lock is lost;
  // release or destroy the Lock to resign.
  Result<Lock> campaign(std::string_view candidate, const WaitOptions& options = {}) const {
    return Lock::acquire(table_, key_, candidate, options);
  }

  // Returns the leader in `value` and its fencing token in `revision`, or nullopt if there is no
  // leader.
  Result<std::optional<Entry>> leader(ReadOptions options = {}) const {
    return table_.fetch(key_, options);
  }

  // Calls `listener` with the current leader, and then with each change. It resumes, blocks and
  // fails as Table::follow does, and repeats the current leader after an interruption.
  Result<SnapshotWatch> observe(std::function<void(const std::optional<Entry>&)> listener) const;

 private:
  Table table_;
  std::string key_;
};

}  // namespace ram
