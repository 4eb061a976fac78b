// What a reader on any thread must know to answer from this node's memory without asking anybody
// (docs/internals/read-leases.md R8): until when the node is known to have every acknowledged
// write, which keys wait for an entry that is not visible yet, and what is visible.
//
// A reader takes these in this order, each a step of LocalRead (read_path.h):
//
//   1  take_lease()   then a fresh reading of its clock: the lease holds if that shows less
//   2  pending(key)   the last entry in the log that touches the key
//   3  applied()      at or above 2: what the key waits for is visible
//   4  the store      as of the revision that is published then (store/reading.h)
//
// Why that is enough: what was acknowledged before the read began was in our log, and its keys were
// noted here, before the message left that let it be acknowledged while our lease held (R2, R5.1).
// 2 comes after 1, so that it sees all that was noted when the lease was seen.
//
// Keys are noted by hash, in cells that are never cleared: a cell names the last entry that touches
// any of its keys, so keys that share a cell only wait longer, and what was noted stays right
// whatever becomes visible meanwhile. While only one key of a cell is pending, the cell also has
// that key's tag, and keys with other tags do not wait. Tables have cells of their own, for reads
// that name no keys.
//
// The loop writes, any thread reads.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "lease/pause_witness.h"
#include "node/reads/client_use.h"
#include "node/reads/pending_records.h"
#include "node/reads/recent_keys.h"

namespace ram::node {

class ReadGate {
 public:
  ReadGate();
  ReadGate(const ReadGate&) = delete;
  ReadGate& operator=(const ReadGate&) = delete;

  // ---- any thread ----

  // The lease holds while a clock reading taken afterwards is less. There is none after a pause of
  // the virtual machine (section 7). Requires: the read has begun.
  Instant take_lease() const {
    if (witness_.is_watching()) [[unlikely]]
      return lease_end_if_calm();
    return lease_end();
  }
  // For reports: it does not ask the witness.
  Instant lease_end() const {
    if (is_revoked()) [[unlikely]]
      return Instant::min();
    // acquire: whatever is read next is read after it.
    return Instant(Duration(lease_end_.load(std::memory_order_acquire)));
  }
  // The watchdog has reported this process as crashed, so no lease is valid (R8.6).
  bool is_revoked() const {
    // acquire: pairs with the watchdog's store, which precedes its notice.
    return revoked_->load(std::memory_order_acquire);
  }
  LogIndex pending(uint64_t key_hash) const {
    key_hash &= hash_bits_;
    // acquire: applied() and the store are read after them.
    const uint64_t cell = cells_[cell_of(key_hash)].load(std::memory_order_acquire);
    const uint64_t tag = cell & ~kIndexBits;
    const uint64_t index = tag == kAnyKey || tag == tag_of(key_hash) ? cell & kIndexBits : 0;
    return LogIndex(std::max(index, all_.load(std::memory_order_acquire)));
  }
  void prefetch(uint64_t key_hash) const { __builtin_prefetch(&cells_[cell_of(key_hash)]); }
  // The last entry that touches any key of the table.
  LogIndex pending_of_table(std::string_view name) const {
    // acquire: applied() is read after them.
    return LogIndex(std::max(table_cells_[cell_of_table(name)].load(std::memory_order_acquire),
                             all_.load(std::memory_order_acquire)));
  }
  // The last entry that touches anything.
  LogIndex pending_of_all() const { return LogIndex(newest_.load(std::memory_order_acquire)); }
  LogIndex applied() const {
    // acquire: pairs with publish_applied(); the store is read after it, and has it.
    return LogIndex(applied_.load(std::memory_order_acquire));
  }

  // In place of steps 2 and 3, as PendingRecords::list(). Also empty while an entry is pending for
  // all keys, and while one is pending that came before request_records().
  std::optional<PendingRecords::List> pending_records(uint64_t after) const {
    // acquire: applied() is read after it.
    const LogIndex all(all_.load(std::memory_order_acquire));
    const LogIndex visible = applied();
    return all > visible ? std::nullopt : records_.list(after, visible);
  }
  void request_records() const { records_.request(); }
  // In place of steps 2 and 3, as RecentKeys::list(). Also false while an entry is pending for all
  // keys.
  bool list_pending(std::string_view table, FunctionRef<void(std::string_view key)> each) const;

  // Counts reads that were answered here, for people. Each thread has a line of its own, as far as
  // they suffice.
  void count_local(uint64_t reads = 1) const {
    std::atomic<uint64_t>& mine = counts_[stripe()].count;
    mine.store(mine.load(std::memory_order_relaxed) + reads, std::memory_order_relaxed);
  }
  uint64_t counted_local() const;
  ClientUse& use() const { return use_; }
  const lease::PauseWitness& witness() const { return witness_; }

  // ---- the loop ----

  lease::PauseWitness& witness() { return witness_; }
  // Requires: no reader has begun, and `flag` outlives this object.
  void set_revoked_flag(const std::atomic<bool>& flag) { revoked_ = &flag; }
  // For tests: only these bits of a hash count, so cells and tags collide. Requires: nothing has
  // been noted, and no reader has begun.
  void set_hash_bits(uint64_t bits) { hash_bits_ = bits; }
  // Messages that follow must leave after a barrier(): readers have seen it by then.
  void set_lease_end(Instant end) {
    lease_end_.store(end.time_since_epoch().count(), std::memory_order_release);
  }
  // The entry at `index`, newer than all noted so far, touches the key. Requires: applied() is
  // an index of the same log.
  void touch(uint64_t key_hash, LogIndex index) {
    if (index.value > kIndexBits) [[unlikely]]
      return touch_all(index);
    key_hash &= hash_bits_;
    std::atomic<uint64_t>& cell = cells_[cell_of(key_hash)];
    // relaxed: the loop wrote them.
    const uint64_t before = cell.load(std::memory_order_relaxed);
    const bool is_visible = (before & kIndexBits) <= applied_.load(std::memory_order_relaxed);
    const bool is_alone = is_visible || (before & ~kIndexBits) == tag_of(key_hash);
    // release: a reader that no longer finds the former tag also sees the write that it stood for.
    cell.store((is_alone ? tag_of(key_hash) : kAnyKey) | index.value, std::memory_order_release);
    newest_.store(index.value, std::memory_order_release);
  }
  void touch_table(std::string_view name, LogIndex index) {
    table_cells_[cell_of_table(name)].store(index.value, std::memory_order_release);
  }
  void touch_all(LogIndex index) {
    all_.store(index.value, std::memory_order_release);
    newest_.store(index.value, std::memory_order_release);
  }
  void add_record(LogIndex index, const SharedBytes& record) { records_.add(index, record); }
  void add_key(LogIndex index, std::string_view table, std::string_view key) {
    recent_->add(index, table, key);
  }
  // Entries above `last` are not in the log any more. Cost: 16 384 cells, 5 us.
  void lower_to(LogIndex last);
  // All up to `index` is in the store, and published there.
  void publish_applied(LogIndex index) {
    // release: pairs with applied().
    applied_.store(index.value, std::memory_order_release);
    records_.drop_up_to(index);
  }
  // Whose log the indexes are of. Outlives a core: the next one of this process must not show
  // readers less of the same cluster than the last one did.
  void set_cluster(ClusterId cluster) { cluster_ = cluster; }
  LogIndex applied_of(ClusterId cluster) const {
    return cluster == cluster_ ? applied() : LogIndex();
  }
  // What was noted and ended before is seen by every reader that begins after whoever receives a
  // message sent afterwards has told it to: no store waits in this core's buffer.
  static void barrier() { std::atomic_thread_fence(std::memory_order_seq_cst); }

 private:
  static constexpr size_t kCells = 16'384;
  static constexpr size_t kTableCells = 256;
  static constexpr size_t kLine = 128;  // no false sharing, adjacent-line prefetch included

  // A key's cell has an index in these bits, and a tag above them.
  static constexpr uint64_t kIndexBits = (uint64_t{1} << 48) - 1;
  static constexpr uint64_t kAnyKey = 0;

  Instant lease_end_if_calm() const;

  // Bits that the hash index does not choose its buckets by.
  static size_t cell_of(uint64_t key_hash) { return (key_hash >> 40) % kCells; }
  static uint64_t tag_of(uint64_t key_hash) { return key_hash << 48; }
  static size_t cell_of_table(std::string_view name);

  static constexpr size_t kStripes = 128;  // more than a server has threads
  struct alignas(kLine) Stripe {
    std::atomic<uint64_t> count{0};
  };
  static size_t stripe();

  alignas(kLine) std::atomic<int64_t> lease_end_;
  std::atomic<uint64_t> all_{0};
  uint64_t hash_bits_ = UINT64_MAX;
  const std::atomic<bool> never_revoked_{false};
  const std::atomic<bool>* revoked_ = &never_revoked_;
  lease::PauseWitness witness_;
  alignas(kLine) std::atomic<uint64_t> applied_{0};
  alignas(kLine) std::atomic<uint64_t> newest_{0};
  ClusterId cluster_;
  std::unique_ptr<std::array<std::atomic<uint64_t>, kCells>> table_;
  std::array<std::atomic<uint64_t>, kCells>& cells_;
  const std::unique_ptr<RecentKeys> recent_ = std::make_unique<RecentKeys>();
  alignas(kLine) std::array<std::atomic<uint64_t>, kTableCells> table_cells_{};
  mutable std::array<Stripe, kStripes> counts_;
  mutable PendingRecords records_;
  alignas(kLine) mutable ClientUse use_;
};

}  // namespace ram::node
