#include "node/reads/read_gate.h"

#include "lease/follower_lease.h"
#include "store/hash.h"

namespace ram::node {

ReadGate::ReadGate()
    : lease_end_(lease::kNoLease.time_since_epoch().count()),
      table_(std::make_unique<std::array<std::atomic<uint64_t>, kCells>>()),
      cells_(*table_) {}

Instant ReadGate::lease_end_if_calm() const {
  if (lease_end() == lease::kNoLease) return lease::kNoLease;  // saves reading a slow device
  return witness_.is_calm() ? lease_end() : lease::kNoLease;
}

bool ReadGate::list_pending(std::string_view table,
                            FunctionRef<void(std::string_view key)> each) const {
  // acquire: applied() is read after it.
  const LogIndex all(all_.load(std::memory_order_acquire));
  const LogIndex visible = applied();
  return all <= visible && recent_->list(table, visible, each);
}

// The seed is constant: names that share a cell only wait for each other's writes.
size_t ReadGate::cell_of_table(std::string_view name) {
  return store::hash_of(name, 0) % kTableCells;
}

size_t ReadGate::stripe() {
  static std::atomic<size_t> threads{0};
  // No guard variable: in position-independent code each thread-local has a cost.
  thread_local size_t mine = kStripes;
  size_t stripe = mine;
  if (stripe == kStripes) [[unlikely]] {
    // relaxed: only to be different.
    mine = stripe = threads.fetch_add(1, std::memory_order_relaxed) % kStripes;
  }
  return stripe;
}

uint64_t ReadGate::counted_local() const {
  uint64_t sum = 0;
  for (const Stripe& stripe : counts_) sum += stripe.count.load(std::memory_order_relaxed);
  return sum;
}

void ReadGate::lower_to(LogIndex last) {
  // relaxed loads: the loop wrote them.
  const auto lower = [last](std::atomic<uint64_t>& index, uint64_t bits = UINT64_MAX) {
    if ((index.load(std::memory_order_relaxed) & bits) > last.value) {
      index.store(last.value, std::memory_order_release);
    }
  };
  // A cell that is lowered loses its tag, and so stands for any key.
  for (std::atomic<uint64_t>& cell : cells_) lower(cell, kIndexBits);
  for (std::atomic<uint64_t>& cell : table_cells_) lower(cell);
  lower(all_);
  lower(newest_);
  records_.clear(pending_of_all());
}

}  // namespace ram::node
