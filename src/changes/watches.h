// Who watches this node's data, and how they are told what changes.
//
// The history is read at a pace of its own: the node's thread only adds to it, and rings. So what a
// write costs does not grow with the number of those who watch, nor with the time they take.
//
// Who tells is alone with the index of all watches. Others leave word for him: of watches that
// begin, which first hear what they missed, and of those that were taken back.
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

  // The node's thread: something was added to the history, or it ended.
  void ring();

  // Tells some of what there is to tell; true: there may be more.
  bool tell();
  // Tells all of it, whenever there is something, until stop(); and then who watches yet has heard
  // why the history ended. For a thread of its own.
  void tell_until_stopped();
  void stop();

 private:
  friend class ram::Watch;
  using Ears = std::vector<std::shared_ptr<Ear>>;

  void remove(const std::shared_ptr<Ear>& ear);
  Place place_of(const Ear& ear) const;
  void unlist(Ear& ear);
  void catch_up(const Ears& begun);
  bool go_on(Index& index, uint64_t& next, uint64_t until);
  void end_those_before(uint64_t block, const Status& why, Index& index);

  History history_;
  std::atomic<uint32_t> rung_{0};
  std::atomic<bool> stopped_{false};
  std::atomic<size_t> listed_{0};
  std::atomic<size_t> memory_limit_{0};

  mutable std::mutex mutex_;
  size_t bytes_ = 0;  // of all that are listed, about
  Ears begun_;
  Ears gone_;
  Place reached_;  // up to where those in index_ were told

  // Who tells.
  Index index_;
  uint64_t next_ = 0;  // the block that they are told next
};

}  // namespace ram::changes
