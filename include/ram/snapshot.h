// Snapshot: a copy of a table's keys and values as of one revision, sorted by key.
//
//   const ram::Snapshot users = table.snapshot("user:");
//   if (!users.ok()) return users.status();
//   for (const auto& [key, value] : users) ...
//
// SnapshotWatch: a snapshot, and then every change after it (Table::follow).
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ram/change.h"
#include "ram/export.h"
#include "ram/status.h"

namespace ram {

// Like a Result, it holds the data or the reason why there is none, and reading the data of a
// failed one prints that reason and aborts. It is not a Result<Snapshot> because a loop over
// `*table.snapshot()` would read a temporary that is already destroyed.
//
// A value: it can be kept, moved to another thread, and outlive its Node.
class [[nodiscard]] Snapshot {
 public:
  using value_type = std::pair<std::string, std::string>;
  using const_iterator = std::vector<value_type>::const_iterator;

  bool ok() const { return status_.ok(); }
  const Status& status() const { return status_; }

  const_iterator begin() const { return checked().entries_.begin(); }
  const_iterator end() const { return checked().entries_.end(); }
  size_t size() const { return checked().entries_.size(); }
  bool empty() const { return checked().entries_.empty(); }

  // The position of this snapshot. Pass it as WatchOptions::after, on any node, to watch from the
  // first change that the snapshot lacks.
  Place place() const { return checked().place_; }

 private:
  friend class Table;
  explicit Snapshot(Status failure) : status_(std::move(failure)) {}
  Snapshot(std::vector<value_type> entries, Place place)
      : entries_(std::move(entries)), place_(place) {}

  const Snapshot& checked() const {
    if (!ok()) detail::abort_with("a failed Snapshot was read", status_);
    return *this;
  }

  Status status_;
  std::vector<value_type> entries_;
  Place place_;
};

// The callbacks of Table::follow. They are called one at a time, from different threads. They may
// block and call the node, but must not throw or stop the node.
struct SnapshotListener {
  // Receives a snapshot that replaces all earlier data. Called first, and again after each
  // interruption. Required.
  std::function<void(const Snapshot&)> on_snapshot = nullptr;
  // Each change since the last snapshot, once and in order. It shares its thread with the node's
  // other watches. Cause::kCleared means that all keys are gone. Required.
  std::function<void(const Change&)> on_change = nullptr;
  // Changes were missed, for this reason (see Node::watch). A new snapshot follows as soon as the
  // node can read again; none follows if the node has stopped.
  std::function<void(const Status&)> on_interrupted = nullptr;
};

// Calls its listener until it is destroyed. It has a thread of its own, and may outlive its Node.
//
// Thread-safe, except for moves.
class RAM_EXPORT SnapshotWatch {
 public:
  SnapshotWatch();  // watches nothing
  SnapshotWatch(SnapshotWatch&& other) noexcept;
  SnapshotWatch& operator=(SnapshotWatch&& other) noexcept;
  // Waits for a running callback, so do not hold a lock that the callback takes. In one of its own
  // callbacks it returns at once, and no further callback follows.
  ~SnapshotWatch();

  // The position up to which the listener has been called, for WatchOptions::after.
  Place place() const;

 private:
  friend class TableAccess;
  struct Inside;
  std::unique_ptr<Inside> inside_;
};

}  // namespace ram
