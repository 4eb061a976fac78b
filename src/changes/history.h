// The watch history: this node's most recent changes, in order. They are kept whether or not
// anybody watches, so that a client can resume its watch.
//
// The loop thread notes a record's changes while it applies the record, and publishes them once the
// record is visible. Changes are packed into chunks (changes/block.h), where readers see only what
// is published. Keys and short values are copied, so that they pin no record. Long values are held
// by reference, since a copy would slow writes too much.
//
// There are two bounds. The charge of a record does not depend on how it is stored, and decides how
// many writes `bytes_max` holds. The other bound is on real memory.
//
// Blocks are numbered, and a gap in the history skips a number. So a reader that continues either
// finds all later changes, or learns that they are gone.
//
// Thread-safe unless a method says otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "base/prefetch.h"
#include "changes/block.h"
#include "ram/change.h"
#include "ram/status.h"

namespace ram::changes {

// The parts of the messages for a gap. A write between a read and a later watch would be missed.
inline constexpr const char* kValueIsLost =
    "this watch fell behind, and a large value that it had not received is no longer in the "
    "history";
inline constexpr const char* kStartOver =
    "; try another node, or first watch without a position, and then read the data again";

class History {
 public:
  // Longer values are not packed into chunks.
  static constexpr size_t kInlineBytesMax = 512;

  // Keeps the newest records whose charges add up to `bytes_max`. With 0, it keeps none.
  explicit History(size_t bytes_max) : bytes_max_(bytes_max) {}

  // ---- the node's thread ----

  bool keeps_any() const { return bytes_max_ != 0; }
  // `record` is about to be applied. Requires: it lives until add().
  void begin(const SharedBytes& record) {
    record_ = &record;
    record_bytes_ = record.view();
  }
  void begin(SharedBytes&& record) = delete;
  // Notes one change by a transaction of that record. Call it in log order. Without `value`, the
  // key was removed. The views need not outlive the call. `whole`, if not null, also holds the
  // value, and saves a copy. Requires: `table` is no system table.
  void note(Revision revision, std::string_view table, std::string_view key,
            std::optional<std::string_view> value, Cause cause,
            const SharedBytes* whole = nullptr) {
    if (!keeps_any()) return;
    if (!value) {
      at_ = begin_row(revision, table, key, cause, row::ValueForm::kNone, 0);
    } else if (value->size() <= kInlineBytesMax) {
      charge_unless_in_record(*value);
      at_ = row::put_bytes(
          begin_row(revision, table, key, cause, row::ValueForm::kInline, value->size()), *value);
    } else {
      note_long(revision, table, key, *value, cause, whole);
    }
  }
  // The same for a put whose value is read on demand.
  void note(Revision revision, std::string_view table, std::string_view key,
            std::unique_ptr<DeferredValue> value);
  // Charges the record for `bytes` more memory that deferred values use.
  void charge(size_t bytes) {
    noted_charge_ += bytes;
    deferred_bytes_ += bytes;
  }
  // Publishes the record's changes once the whole record is visible. `revision` is the store's
  // revision.
  void add(Revision revision);

  // The memory that the history holds, with what it pins and what give_back() has yet to free.
  size_t real_bytes() const { return held_bytes_ + slots_.size() * sizeof(Slot); }
  // The part of it that is the blocks of log records.
  size_t pinned_record_bytes() const { return pinned_bytes_; }
  // Forgets the oldest records, now and after each add(), until real_bytes() is within `bytes` once
  // they are freed. The newest record stays. Below SIZE_MAX, see also kWritesKept in history.cc.
  void bound(size_t bytes);

  // Until the next restart(), now() is a position of no cluster. Requires: it is closed.
  void forget_cluster();
  // Starts a new history for a state of `cluster` at `revision`. Readers of the old history get the
  // error `why`.
  void restart(ClusterId cluster, Revision revision, const Status& why);
  // Ends the history because the node has no state. Readers get the error `why`.
  void close(const Status& why);
  // Frees at most `count` chunks, values and records that were forgotten. True: there are more.
  bool give_back(size_t count);

  // ---- readers ----

  // The starting point of a reader that needs all changes after `after`.
  struct Start {
    uint64_t block = 0;
    Place after;
  };
  // Without `after`, starts at the end of the history. Fails with kInvalid if the changes after
  // that position are not known any more. Also fails if the node has no state.
  Result<Start> find(const std::optional<Place>& after) const;
  // The position after the latest change.
  Place now() const {
    const std::lock_guard lock(mutex_);
    return end();
  }
  // Whether this node has not reached `place` yet, or `place` belongs to another cluster.
  bool is_ahead(const Place& place) const;

  struct Piece {
    uint64_t first = 0;  // the number of the first block
    std::vector<Block> blocks;
    std::vector<std::shared_ptr<const void>> owners;  // keep the blocks' memory alive
    Place up_to;  // the end of the last block; the requested position if there is none
    // If not OK, the reason why the blocks below `first` are gone.
    Status lost;
  };
  // Returns some blocks, starting at number `from` and below `end`. They end with a whole record.
  Piece read(uint64_t from, uint64_t end) const;
  // Calls `each` with the changes after `after` until it returns false, and returns the place after
  // the last one that it accepted. Errors: as find().
  Result<Place> replay(const Place& after, FunctionRef<bool(const Change&)> each) const;
  // The number that the next block will have.
  uint64_t next() const;

 private:
  static constexpr ptrdiff_t kPrefetchedAhead = 512;

  // A block. A record has several if its rows lie in several chunks.
  struct Slot {
    const char* rows = nullptr;
    uint64_t revision = 0;  // with `left`, the position after its last change
    uint32_t left = 0;
    uint32_t charge = 0;  // of the record, in its last block; 0 in the others
  };
  // Memory that blocks refer to.
  struct Hold {
    uint64_t block = 0;  // the block that needs it; for a chunk, the last one
    std::shared_ptr<const void> owner;
    size_t bytes = 0;  // of several holds on one record's block, only the newest has them
    bool is_record = false;
  };
  // A long value that lies in the record.
  struct Reference {
    uint64_t block = 0;
    char* address_at = nullptr;  // in its row
    std::string_view value;
  };

  // A view that begins in the record lies in it.
  bool is_in_record(std::string_view text) const {
    return reinterpret_cast<uintptr_t>(text.data()) -
               reinterpret_cast<uintptr_t>(record_bytes_.data()) <
           record_bytes_.size();
  }
  void charge_unless_in_record(std::string_view text) {
    if (!is_in_record(text)) noted_charge_ += text.size();
  }
  // Returns where the value goes.
  [[gnu::always_inline]] char* begin_row(Revision revision, std::string_view table,
                                         std::string_view key, Cause cause, row::ValueForm form,
                                         size_t inline_bytes) {
    noted_charge_ += sizeof(Change);
    charge_unless_in_record(table);
    charge_unless_in_record(key);
    const size_t bytes = row::kOverheadBytesMax + table.size() + key.size() + inline_bytes;
    if (bytes > static_cast<size_t>(chunk_end_ - at_)) [[unlikely]] {
      open_chunk(bytes);
    }
    // A reused chunk has long left the caches.
    if (chunk_end_ - at_ > 2 * kPrefetchedAhead) {
      prefetch_for_write(at_ + kPrefetchedAhead, kPrefetchStride + 1);
    }
    const uint64_t step = revision.value - std::exchange(row_revision_, revision.value);
    return row::put_head(at_, cause, form, step, table, key);
  }
  void note_long(Revision revision, std::string_view table, std::string_view key,
                 std::string_view value, Cause cause, const SharedBytes* whole);
  const char* hold_copy(uint64_t block, std::string_view value);
  uint64_t open_block() const { return next_number() + earlier_blocks_.size(); }
  Slot close_block();
  void open_chunk(size_t row_bytes);
  bool is_worth_pinning(size_t value_bytes);
  void hold_references();
  void link_earlier_blocks(const Slot& last);
  void publish_holds();
  void trim();
  void release(std::deque<Hold>& holds);
  void forget(const Status& why);
  Place place_of(const Slot& slot) const { return {slot.revision, slot.left, cluster_}; }
  Place end() const { return {.revision = revision_, .left = 0, .cluster = cluster_}; }
  uint64_t next_number() const { return first_ + slots_.size(); }

  const size_t bytes_max_;

  // The node's thread: the record that is being applied.
  const SharedBytes* record_ = nullptr;
  std::string_view record_bytes_;
  std::vector<Slot> earlier_blocks_;
  std::vector<Reference> references_;
  std::vector<Hold> noted_holds_;
  size_t noted_charge_ = 0;  // includes the records since the last one that changed a key
  size_t deferred_bytes_ = 0;

  // The node's thread: the open block, in the newest chunk.
  char* rows_ = nullptr;
  char* at_ = nullptr;
  char* chunk_end_ = nullptr;
  uint64_t row_revision_ = 0;

  // The node's thread: memory.
  size_t real_bytes_max_ = SIZE_MAX;
  size_t charge_ = 0;      // of slots_
  size_t held_bytes_ = 0;  // of chunks_, holds_ and released_
  size_t pinned_bytes_ = 0;
  size_t released_bytes_ = 0;
  std::deque<Hold> released_;   // to be freed
  Hold* newest_pin_ = nullptr;  // in holds_
  // See is_worth_pinning().
  int64_t pin_credit_ = 0;
  const void* judged_block_ = nullptr;  // only compared: it may have been freed
  uintptr_t judged_record_ = 0;

  // Only the node's thread changes these, so it reads them without the lock.
  mutable std::mutex mutex_;
  std::deque<Slot> slots_;
  uint64_t first_ = 1;       // the number of the first block in slots_
  std::deque<Hold> chunks_;  // both are sorted by block
  std::deque<Hold> holds_;
  uint64_t begin_ = 0;     // the history has all changes after this revision,
  uint64_t revision_ = 0;  // up to this one
  uint32_t cluster_ = 0;
  Status closed_ = Status::joining("this node is not part of a cluster yet");
  // A reader of a block below `restarted_` gets `why_restarted_`. A reader of another block below
  // `first_` gets the error that it was too slow.
  uint64_t restarted_ = 1;
  Status why_restarted_;
};

}  // namespace ram::changes
