// What was unlinked and may still be seen by readers: a queue in order of unlinking.
//
// Blocks are sealed in batches: a batch gets an epoch, and leaves once no reader is left that
// entered before it (epoch.h). The order that matters: *publish, seal, barrier, scan, free*. A
// reader that begins after the seal must have a revision that needs none of the batch, through no
// link. So a batch may be sealed only while everything written is published; sealed between a write
// and its publish, a version is freed while readers that begin now still go to it.
//
// Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "store/blocks.h"

namespace ram::store {

class HashIndex;

struct Retired {
  enum class Kind : uint8_t {
    kNone,
    kEntry,
    kTombstone,
    kOverflow,
    kArray,
    kRoot,
    kTreeBlock,
    kDropped,   // a table that was dropped, still to be found by its name
    kForgotten  // and one that is not
  };

  Retired() = default;
  Retired(Kind kind, void* what, uint64_t more = 0)
      : tagged_(reinterpret_cast<uintptr_t>(what) << 8 | static_cast<uintptr_t>(kind)),
        more_(more) {}

  Kind kind() const { return static_cast<Kind>(tagged_ & 0xff); }
  template <class T>
  T* as() const {
    return reinterpret_cast<T*>(tagged_ >> 8);
  }
  // Size of an array, index of a tombstone, number of a drop, Entry::slab_bytes().
  uint64_t more() const { return more_; }

 private:
  uintptr_t tagged_ = 0;
  uint64_t more_ = 0;
};

class Limbo {
 public:
  // `blocks` counts the queue.
  explicit Limbo(Blocks& blocks) : blocks_(blocks) {}

  // `bytes`: what waits for it; a batch is also full by its bytes.
  void retire(Retired retired, size_t bytes);

  bool wants_seal() const;
  bool anything_unsealed() const { return unsealed_ > 0; }
  bool anything_sealed() const { return !batches_.empty() || next_ < taken_; }
  // Requires: all that was written is published. A barrier of all cores.
  void seal();
  // The epoch of the newest batch; 0: there is none.
  uint64_t newest_epoch() const { return batches_.empty() ? 0 : batches_.back().epoch; }

  // Whether next() has something. Asks the readers, if `poll`.
  bool ready(bool poll) { return next_ < taken_ || (!batches_.empty() && take_some(poll)); }
  // The next that no reader can hold. Requires: ready().
  Retired next();
  // The next whatever readers hold; kNone at the end. Requires: no readers.
  Retired next_at_last();

  size_t size() const { return queue_.size() + taken_ - next_; }

 private:
  struct Batch {
    uint64_t epoch;
    size_t count;  // of the queue's first
  };
  bool take_some(bool poll);

  Blocks& blocks_;
  std::deque<Retired> queue_;
  std::deque<Batch> batches_;
  // Taken from the queue and prefetched together. No reader holds them.
  std::array<Retired, 16> ready_;
  size_t next_ = 0;
  size_t taken_ = 0;
  size_t unsealed_ = 0;
  size_t unsealed_bytes_ = 0;
  uint64_t passed_ = 0;  // the last that is known of epochs.passed()
};

}  // namespace ram::store
