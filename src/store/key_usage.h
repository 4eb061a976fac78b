// When each key was last read and how often it is used, for LRU and LFU eviction.
//
// This is a hint, not replicated state: it may be lost, late or different between nodes. Entries
// are immutable, so it is kept beside them, in a lossy hash table with a cache line for each
// bucket. A full bucket forgets the key that the policy would evict first.
//
// A read is stamped with a revision, so that it can be compared with a write. The stamp moves on
// after writes to a 64th of the keys. The counter is approximate (Morris, "Counting large numbers
// of events in small registers", 1978). So most reads of a hot key change nothing, and write no
// memory. One that does is a *touch*, and is queued for the other nodes.
//
// Cells are accessed relaxed: each is complete in itself, and a lost update only loses a hint.
//
// Loop thread only, except where noted.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "store/blocks.h"
#include "store/epoch.h"

namespace ram::store {

class KeyUsage {
 public:
  enum class Mode : uint8_t { kOff, kRecency, kFrequency };
  struct Touch {
    uint32_t id = 0;  // id_of() the key
    uint8_t count = 0;
  };
  // The lowest is evicted first.
  struct Rank {
    uint8_t count = 0;
    uint64_t used_at = 0;  // a revision
    bool operator<(const Rank& other) const {
      return count != other.count ? count < other.count : used_at < other.used_at;
    }
  };

  // Further touches are not queued.
  static constexpr size_t kQueuedMax = 12'000;

  // `blocks` counts the table's memory, and outlives this.
  explicit KeyUsage(Blocks& blocks) : blocks_(blocks) {}
  KeyUsage(const KeyUsage&) = delete;
  ~KeyUsage() { release(); }

  // The same on all nodes. `hash` is the key's.
  static uint32_t id_of(std::string_view table, uint64_t hash) {
    constexpr uint32_t kFnvPrime = 16'777'619;
    auto id = static_cast<uint32_t>(hash);
    for (const char c : table) id = (id ^ static_cast<uint8_t>(c)) * kFnvPrime;
    return id;
  }

  // ---- also for any thread that holds a Reading ----

  Mode mode() const { return mode_.load(std::memory_order_relaxed); }
  bool is_on() const { return mode() != Mode::kOff; }
  void prefetch(std::string_view table, uint64_t hash) const;
  // Records a read of an existing key. `chance` is a uniformly distributed random number.
  void on_read(std::string_view table, uint64_t hash, uint32_t chance) const;
  // Exact up to 8, then it grows with the cube root of the uses. 0 unless the mode is kFrequency.
  uint8_t count(uint32_t id) const;

  // ---- the loop ----

  // Every node applies every write, so this queues no touch. Requires: is_on().
  void on_write(std::string_view table, uint64_t hash, bool is_new_key);
  // `written`: the revision of the key's entry.
  Rank rank(uint32_t id, Revision written) const;

  size_t queued() const { return queued_.load(std::memory_order_relaxed); }
  std::vector<Touch> take_touches();
  // Merges the touches of another node.
  void merge(std::span<const Touch> touches);
  // The keys that were written while this was on.
  uint64_t writes() const { return writes_; }

  // Follows the mode, the store's size and its published revision, with a bounded amount of work.
  // True: there is more to do at once.
  bool tick(Mode wanted, size_t keys, Revision revision);
  // Frees the table. Requires: no reader is left.
  void release();

 private:
  static constexpr size_t kCellsPerBucket = 8;
  using Bucket = std::array<std::atomic<uint64_t>, kCellsPerBucket>;
  using Buckets = std::span<Bucket>;
  struct Retired {
    std::unique_ptr<Buckets> buckets;
    uint64_t epoch;
  };

  // Null: it is off.
  Bucket* bucket_of(uint32_t id) const;
  // Returns the key's new count if its cell has changed, else -1.
  int use(uint32_t id, uint32_t chance) const;
  // Stores `cell` over the least valuable one.
  void insert(Bucket& bucket, uint64_t cell) const;
  std::unique_ptr<Buckets> allocate(size_t keys);
  void free(std::unique_ptr<Buckets> buckets);
  void replace(std::unique_ptr<Buckets> buckets);
  void resize(size_t keys);
  bool age(size_t keys);

  // Read by everyone, and seldom written.
  alignas(kNoSharing) std::atomic<Mode> mode_{Mode::kOff};
  std::atomic<const Buckets*> published_{nullptr};  // current_
  std::atomic<uint64_t> stamp_{0};
  mutable std::vector<std::atomic<uint64_t>> queue_;  // sized before the first table is published

  alignas(kNoSharing) mutable std::atomic<size_t> queued_{0};

  alignas(kNoSharing) Blocks& blocks_;
  std::unique_ptr<Buckets> current_;
  std::unique_ptr<Buckets> next_;  // during a resize
  size_t copied_ = 0;              // buckets of current_ that are in next_
  std::vector<Retired> retired_;
  uint64_t writes_ = 0;
  uint64_t stamped_at_ = 0;  // writes_ when stamp_ was set
  uint64_t aging_due_ = 0;   // in overwrites
  size_t aged_ = 0;          // the next bucket to age
};

}  // namespace ram::store
