// The node's current store, which a snapshot may replace as a whole while readers read.
//
// The store that was replaced is kept until no reader and no view of it is left, then given up in
// pieces.
//
// Loop thread only, but for what Reading does, and what it says of the time.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/cluster_time.h"
#include "base/function_ref.h"
#include "ram/status.h"
#include "store/store.h"
#include "store/time_estimate.h"

namespace ram::store {

// Why a node whose store has no data answers nothing.
Status no_data();

class StoreSlot {
 public:
  explicit StoreSlot(std::unique_ptr<Store> store);
  StoreSlot(const StoreSlot&) = delete;
  ~StoreSlot();  // requires: no reader is left, and no view but those of view_of()

  // relaxed: the loop wrote it.
  Store& current() { return *current_.load(std::memory_order_relaxed); }
  const Store& current() const { return *current_.load(std::memory_order_relaxed); }

  // From now on readers begin with `store`. It is published.
  void replace(std::unique_ptr<Store> store);
  // Gives `store` up in pieces, as what was replaced is. Requires: no reader ever saw it.
  void discard(std::unique_ptr<Store> store);

  // The view of a user in another thread, which reads it through the loop. The first call freezes
  // the current store, and tick() closes the view once no copy of `user` is left. Null: as
  // freeze(). Not OK: the view was ended, or the store has no data.
  Result<FrozenView*> view_of(const std::shared_ptr<const void>& user);
  // Ends those of these views for whose kept bytes `why` is not OK.
  void end_views(FunctionRef<Status(size_t kept_bytes)> why);

  // Upkeep of the current store and of those given up; as Store::tick().
  bool tick(size_t budget, Seals seals = Seals::kIfIdle);

  // Of the current store and of those given up.
  size_t memory_bytes() const;
  size_t held_bytes() const;
  // Whether a store that was replaced or discarded still has memory.
  bool has_given_up() const { return !given_up_.empty(); }

  // Store::has_data() of the current store. Any thread; a reader must also ask the store that it
  // reads. relaxed: for that reason.
  bool has_data() const { return has_data_.load(std::memory_order_relaxed); }

  // Any thread.
  CompactionStatus& compaction_status() const { return compaction_status_; }

  // Cluster time, as the loop last heard of it: for answers, which are late by a heartbeat. Who
  // finds a key with an end finds a time here that is not from before the end was set.
  ElapsedMs time() const { return time_.known(); }
  void set_time(ElapsedMs time) { time_.set(time); }
  // The same, counted on by `clock` for at most `window` (time_estimate.h).
  ElapsedMs time_now() const { return time_.now(); }
  void run_time_by(const Clock& clock, Duration window) { time_.run_by(clock, window); }

  // False: no key or field is past its deadline by time_now(), or commands are not to check that.
  bool is_expiry_near() const { return is_expiry_near_.load(std::memory_order_relaxed); }
  // After the time or the store has changed.
  void check_expiry() {
    const bool is_near = current().has_deadlines() && time_.can_reach(current().next_deadline());
    if (is_near != is_expiry_near()) is_expiry_near_.store(is_near, std::memory_order_relaxed);
  }

  // Full disks may keep the removal of expired keys out of the log, so a read must not rely on it.
  bool is_expiry_stalled() const { return is_expiry_stalled_.load(std::memory_order_acquire); }
  void set_expiry_stalled(bool is_stalled) {
    is_expiry_stalled_.store(is_stalled, std::memory_order_release);
  }

  // While the data stays below this size, the node neither refuses nor holds a write, given a
  // quorum. Any thread. relaxed: it is as of the latest pass, and guards no other memory.
  size_t write_limit() const { return write_limit_.load(std::memory_order_relaxed); }
  void set_write_limit(size_t bytes) { write_limit_.store(bytes, std::memory_order_relaxed); }

  // What the wall clock of the node that leads shows at `time`, if it goes on as it did when it was
  // last set; or less.
  WallMs wall(ElapsedMs time) const {
    return WallMs(static_cast<int64_t>(time) + wall_ahead_.load(std::memory_order_relaxed));
  }
  void set_wall(WallMs wall, ElapsedMs time) {
    wall_ahead_.store(static_cast<int64_t>(wall) - static_cast<int64_t>(time),
                      std::memory_order_relaxed);
  }

 private:
  friend class Reading;

  struct GivenUp {
    std::unique_ptr<Store> store;
    uint64_t epoch;
  };
  struct LentView {
    std::weak_ptr<const void> user;
    std::unique_ptr<FrozenView> view;
    Status ended = {};
  };
  std::atomic<Store*> current_;  // owned
  std::atomic<bool> is_expiry_near_{false};
  std::atomic<bool> is_expiry_stalled_{false};
  std::atomic<bool> has_data_{true};
  std::vector<GivenUp> given_up_;
  std::vector<LentView> lent_;
  // On lines of its own: it is written in every pass, and readers begin with current_.
  alignas(128) TimeEstimate time_;
  std::atomic<int64_t> wall_ahead_{0};
  std::atomic<size_t> write_limit_{0};
  mutable CompactionStatus compaction_status_;
};

}  // namespace ram::store
