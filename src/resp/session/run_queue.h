// The connections of one front that have work to do, in this turn or a later one.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

namespace ram::resp {

class Connection;

class RunQueue {
 public:
  // A connection's link into the queue. The connection holds it, and only the queue changes it.
  struct Entry {
    Connection& connection;
    bool is_ready = false;
    bool waits_for_room = false;
  };

  // `wake` must cause another turn soon.
  explicit RunQueue(std::function<void()> wake) : wake_(std::move(wake)) {}

  // The connection runs in this turn, or in the next if this one has taken its batch.
  void mark(Entry& entry) {
    if (entry.is_ready) return;
    entry.is_ready = true;
    ready_.push_back(&entry);
  }
  // It runs in the next turn, which follows at once.
  void again(Entry& entry) {
    if (next_turn_.empty()) wake_();
    next_turn_.push_back(&entry);
  }
  // It runs after the next on_room().
  void wait_for_room(Entry& entry) {
    if (!std::exchange(entry.waits_for_room, true)) for_room_.push_back(&entry);
  }
  // Requires: no turn is running.
  void remove(Entry& entry) {
    for (std::vector<Entry*>* list : {&ready_, &for_room_, &next_turn_}) std::erase(*list, &entry);
  }

  bool has_ready() const { return !ready_.empty(); }
  template <class Predicate>
  bool all_ready_are(Predicate holds) const {
    return std::ranges::all_of(ready_, [&](Entry* entry) { return holds(entry->connection); });
  }
  bool has_waiting_for_room() const { return !for_room_.empty(); }

  void begin_turn() {
    for (Entry* entry : next_turn_) mark(*entry);
    next_turn_.clear();
  }
  void on_room() {
    for (Entry* entry : for_room_) {
      entry->waits_for_room = false;
      mark(*entry);
    }
    for_room_.clear();
  }
  template <class Run>
  void run_batch(Run run) {
    batch_.swap(ready_);
    for (Entry* entry : batch_) {
      entry->is_ready = false;
      run(entry->connection);
    }
  }
  // Calls `finish` for each connection that run_batch() has run.
  template <class End>
  void finish_batch(End finish) {
    for (Entry* entry : batch_) finish(entry->connection);
    batch_.clear();
  }

 private:
  const std::function<void()> wake_;
  std::vector<Entry*> ready_;
  std::vector<Entry*> batch_;
  std::vector<Entry*> for_room_;
  std::vector<Entry*> next_turn_;
};

}  // namespace ram::resp
