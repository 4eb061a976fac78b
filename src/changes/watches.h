// The watches on this node's data, and the delivery of changes to them.
//
// Delivery is asynchronous: the node's thread only appends to the history and calls ring(). So the
// cost of a write depends neither on the number of watchers nor on their speed.
//
// Only the delivering thread uses the index of all watches. Other threads queue new and cancelled
// watches for it. A new watch first receives the changes that it missed.
//
// Thread-safe; tell() by one thread at a time. Shared: a Watch may outlive its node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "changes/history.h"
#include "changes/index.h"
#include "ram/change.h"
#include "ram/status.h"

namespace ram::changes {

class Watches : public std::enable_shared_from_this<Watches> {
 public:
  using Listener = std::function<void(Result<Change>)>;

  explicit Watches(size_t history_bytes) : history_(history_bytes) {}

  History& history() { return history_; }
  const History& history() const { return history_; }

  // Errors: as History::find(); kInvalid, a name is too long; kOverloaded, there are too many.
  Result<Watch> watch(Topic topic, const std::optional<Place>& after, Listener listener);

  // See base/listener_limit.h. Existing watches stay.
  void set_memory_limit(size_t bytes) { memory_limit_ = bytes; }

  // As Detail::defer_values().
  static void defer_values(Watch& watch);

  // May be out of date by the time that it returns.
  bool is_empty() const { return listed_.load(std::memory_order_relaxed) == 0; }

  // Wakes the delivering thread. The node's thread calls it when the history has grown or ended.
  void ring();

  // Delivers some pending changes. Returns true if there may be more.
  bool tell();
  // Delivers changes as they arrive, until stop(). By the time it returns, the remaining watches
  // have received the reason why the history ended. Run it on a dedicated thread.
  void deliver_until_stopped();
  void stop();

 private:
  friend class ram::Watch;
  using Watchers = std::vector<std::shared_ptr<Watcher>>;

  void remove(const std::shared_ptr<Watcher>& watcher);
  Place place_of(const Watcher& watcher) const;
  void unlist(Watcher& watcher);
  void catch_up(const Watchers& begun);
  bool go_on(Index& index, uint64_t& next, uint64_t until);
  void end_those_before(uint64_t block, const Status& why, Index& index);

  History history_;
  std::atomic<uint32_t> rung_{0};
  std::atomic<bool> stopped_{false};
  std::atomic<size_t> listed_{0};
  std::atomic<size_t> memory_limit_{0};

  mutable std::mutex mutex_;
  size_t bytes_ = 0;  // approximate memory of all listed watches
  Watchers begun_;
  Watchers gone_;
  Place reached_;  // the watches in index_ have received all changes up to here

  // Only the delivering thread uses these.
  Index index_;
  uint64_t next_ = 0;  // the next block to deliver
};

}  // namespace ram::changes
