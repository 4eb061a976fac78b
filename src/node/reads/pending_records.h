// The records that are in the log but not applied yet, for a reader that needs the names of their
// keys. The cells of the read gate cannot say whether any of a million keys, or a prefix, is among
// them.
//
// Records are numbered from 1, and no number is reused. They are listed only after a reader has
// first asked, so a node without such readers takes no lock.
//
// The loop writes, any thread reads.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace ram::node {

class PendingRecords {
 public:
  struct List {
    uint64_t first = 0;               // all records with a lower number are visible, or were lost
    uint64_t last = 0;                // the number of the newest record so far
    std::vector<SharedBytes> newest;  // they end with that record
  };

  // ---- any thread ----

  // relaxed: a record that the loop adds before it sees this counts as unlisted.
  void request() { is_requested_.store(true, std::memory_order_relaxed); }
  // Returns the pending records with a number above `after`, or nullopt if a record above `applied`
  // is not listed.
  std::optional<List> list(uint64_t after, LogIndex applied) const;

  // ---- the loop ----

  // Requires: `index` is above that of all listed records.
  void add(LogIndex index, const SharedBytes& record) {
    if (is_requested_.load(std::memory_order_relaxed)) [[unlikely]]
      return push(index, record);
    // release: as the cells of the read gate.
    unlisted_.store(index.value, std::memory_order_release);
  }
  // Requires: all records up to `applied` are visible.
  void drop_up_to(LogIndex applied) {
    if (!records_.empty()) [[unlikely]]
      pop(applied);
  }
  // Drops all records. Those up to `unlisted` may still be pending.
  void clear(LogIndex unlisted);

 private:
  struct Record {
    LogIndex index;
    SharedBytes bytes;
  };

  void push(LogIndex index, const SharedBytes& record);
  void pop(LogIndex applied);

  std::atomic<bool> is_requested_{false};
  std::atomic<uint64_t> unlisted_{0};  // the index of the last record that is not listed
  mutable std::mutex mutex_;           // guards the rest, which the loop may read without it
  std::deque<Record> records_;
  uint64_t last_ = 0;  // the number of the newest record
};

}  // namespace ram::node
