// What changed last at this node, in order: kept whether or not anybody watches, so that one who
// was away finds what he missed.
//
// The node's thread notes what a record changes while it is applied, and adds it when that is
// visible. It costs a write next to nothing: what stands in the record is not copied, and the log
// has the record anyway.
//
// Blocks are numbered. A number is left out where something is missing: so whoever reads on from
// where he was finds either all of it, or that it is gone.
//
// Thread-safe where nothing else is said.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <memory_resource>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "changes/block.h"
#include "ram/change.h"
#include "ram/status.h"

namespace ram::changes {

// Whether `a` is before `b`, if both are of one cluster.
constexpr bool is_before(const Place& a, const Place& b) {
  return a.revision != b.revision ? a.revision < b.revision : a.left > b.left;
}

class History {
 public:
  // Keeps about `bytes_max`; 0: nothing.
  explicit History(size_t bytes_max) : bytes_max_(bytes_max) {}

  // ---- the node's thread ----

  bool keeps_any() const { return bytes_max_ != 0; }
  // A record is about to be applied. What it holds is kept as long as its changes are.
  void begin(SharedBytes record);
  // One of its transactions has this effect; these follow the order of the log. No value: the key
  // is gone. The views need not outlive the call; `whole` has the value, too, if it is not null,
  // and spares a copy. Requires: `table` is no system table.
  void note(Revision revision, std::string_view table, std::string_view key,
            std::optional<std::string_view> value, Cause cause,
            const SharedBytes* whole = nullptr) {
    if (!keeps_any()) return;
    if (noted_.empty()) first_revision_ = revision.value;
    Block::Row& row = noted_.emplace_back();
    row.table_at = keep(table);
    row.key_at = keep(key);
    row.value_at = value ? keep(*value, whole) : Block::kNoValue;
    row.value_bytes = value ? static_cast<uint32_t>(value->size()) : 0;
    row.revision = static_cast<uint32_t>(revision.value - first_revision_);
    row.key_bytes = static_cast<uint16_t>(key.size());
    row.table_bytes = static_cast<uint8_t>(table.size());
    row.cause = cause;
  }
  // The same for a put whose value is read on demand.
  void note(Revision revision, std::string_view table, std::string_view key,
            std::unique_ptr<DeferredValue> value);
  // The record has made such values take this much more memory.
  void charge(size_t bytes) { copied_ += bytes; }
  // All of it is visible; `revision` is that of the state.
  void add(Revision revision);

  // Until the next restart(), now() is a position of no cluster. Requires: it is closed.
  void forget_cluster();
  // From now on there is another state, as of `revision`, of `cluster`: who reads what was before
  // is told `why`.
  void restart(ClusterId cluster, Revision revision, const Status& why);
  // There is none, for this reason.
  void close(const Status& why);
  // Frees so many blocks of those that nobody needs. True: there are more.
  bool give_back(size_t blocks);

  // ---- readers ----

  // Where a reader begins, who is to see all after `after`.
  struct Start {
    uint64_t block = 0;
    Place after;
  };
  // Nothing: after all that there is. kInvalid: it is not known any more what came after that
  // place. Not OK as well: there is no state.
  Result<Start> find(const std::optional<Place>& after) const;
  // After all that there is.
  Place now() const {
    const std::lock_guard lock(mutex_);
    return end();
  }
  // This node has not seen `place` yet, or it is none of this cluster's.
  bool is_ahead(const Place& place) const;

  struct Piece {
    uint64_t first = 0;  // the number of the first of them
    std::vector<std::shared_ptr<const Block>> blocks;
    Place up_to;  // that of the last one; what was asked for, if there are none
    // Not OK: blocks below `first` are gone, for this reason.
    Status lost;
  };
  // Some blocks from number `from` on, below `end`.
  Piece read(uint64_t from, uint64_t end) const;
  // Calls `each` with the changes after `after` until it returns false, and returns the place after
  // the last one that it accepted. Errors: as find().
  Result<Place> replay(const Place& after, FunctionRef<bool(const Change&)> each) const;
  // The number that the next block will have.
  uint64_t next() const;

 private:
  struct Slot {
    std::shared_ptr<const Block> block;
    uint64_t revision = 0;  // the last one in it
    size_t bytes = 0;
  };

  // Where the block will find `text`. A view that begins in the record lies in it.
  uint32_t keep(std::string_view text, const SharedBytes* whole = nullptr) {
    if (text.empty()) return Block::kEmpty;
    const uintptr_t offset = reinterpret_cast<uintptr_t>(text.data()) -
                             reinterpret_cast<uintptr_t>(record_.view().data());
    return offset < record_.size() ? static_cast<uint32_t>(offset) : keep_apart(text, whole);
  }
  uint32_t keep_apart(std::string_view text, const SharedBytes* whole);
  uint32_t add_apart(const char* text);
  Place end() const { return {.revision = revision_, .left = 0, .cluster = cluster_}; }
  uint64_t next_number() const { return first_ + slots_.size(); }
  void forget(const Status& why);

  const size_t bytes_max_;

  // The node's thread: of the record at hand.
  SharedBytes record_;
  std::vector<Block::Row> noted_;
  uint64_t first_revision_ = 0;
  std::vector<const char*> apart_;
  std::unique_ptr<std::pmr::monotonic_buffer_resource> copies_;
  std::vector<SharedBytes> values_;
  std::vector<std::unique_ptr<DeferredValue>> deferred_;
  size_t copied_ = 0;      // with what is in values_
  size_t unclaimed_ = 0;   // bytes of records that changed nothing, since the last one that did
  std::deque<Slot> over_;  // to be freed

  mutable std::mutex mutex_;
  std::deque<Slot> slots_;
  uint64_t first_ = 1;  // the number of the first of them
  size_t bytes_ = 0;
  uint64_t begin_ = 0;     // all after this revision is there,
  uint64_t revision_ = 0;  // up to this one
  uint32_t cluster_ = 0;
  Status closed_ = Status::joining("this node is not part of a cluster yet");
  // Who asks for a block below `restarted_` is told this; below first_, that he was too slow.
  uint64_t restarted_ = 1;
  Status why_restarted_;
};

}  // namespace ram::changes
