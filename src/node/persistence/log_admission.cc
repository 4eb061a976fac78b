#include "node/persistence/log_admission.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "node/memory/growth.h"
#include "node/persistence/persistence.h"
#include "value/collections/field_ttl.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

// A transaction must free the size of the data divided by one of these.
constexpr int64_t kLastRoomDivisor = 16;
constexpr int64_t kRemovalDivisor = 512;
// The pause between rounds doubles whenever they have taken so many pages.
constexpr Duration kFirstRoundPause = std::chrono::milliseconds(100);
constexpr uint64_t kPagesPerDoubling = 16;
constexpr uint64_t kRoundDoublingsMax = 20;  // about a day

// A node without a disk assumes that the others use the default sizes.
disk::Sizes log_sizes(const LocalNode& node) {
  return node.options().disk != nullptr ? node.options().disk->sizes() : disk::Sizes();
}

struct OwnRemovals {
  int64_t bytes = 0;  // of keys; hash fields are not estimated
  bool is_expiry_or_eviction = false;
};

// Nothing unless `transaction` consists of the conditional removals that ram itself writes.
std::optional<OwnRemovals> removals_in(const store::Store& store, std::string_view transaction) {
  std::optional<OwnRemovals> removals;
  value::TransactionReader reader(transaction);
  for (value::Operation operation; reader.next(operation);) {
    const bool is_of_key = operation.kind == value::OperationKind::kExpire ||
                           operation.kind == value::OperationKind::kRemove;
    if (!is_of_key && operation.kind != value::kExpireFields) return std::nullopt;
    const store::Table* const table = is_of_key ? store.find_table(operation.table) : nullptr;
    const store::Entry* const entry =
        table == nullptr ? nullptr : store.find(*table, store.key(operation.key));
    OwnRemovals& all = removals ? *removals : removals.emplace();
    all.is_expiry_or_eviction |= operation.kind != value::OperationKind::kRemove ||
                                 operation.why == value::Gone::kExpired ||
                                 operation.why == value::Gone::kEvicted;
    if (entry != nullptr) {
      all.bytes += std::ssize(operation.key) +
                   (entry->is_tree() ? static_cast<int64_t>(entry->tree().memory_bytes())
                                     : std::ssize(entry->value()));
    }
  }
  return removals;
}

}  // namespace

bool LogAdmission::admits(std::string_view transaction, size_t bytes_ahead, bool is_allowed) const {
  const Persistence* const disk = node_.persistence();
  if (disk != nullptr && disk->is_full() &&
      (disk->is_blocked() || bytes_ahead + transaction.size() > disk->room_for_deletes() / 2)) {
    return false;
  }
  const store::Store& store = node_.slot().current();
  const auto data = static_cast<int64_t>(node_.state_bytes());
  int64_t wanted = is_allowed ? 0 : 1;
  int64_t freed = 0;
  if (const std::optional<OwnRemovals> removals = removals_in(store, transaction)) {
    if (!is_allowed && removals->is_expiry_or_eviction) {
      wanted = std::max<int64_t>(1 + data / kRemovalDivisor, std::ssize(transaction));
    }
    freed = removals->bytes;
  } else {
    const Growth growth = growth_of(store, transaction);
    if (growth.stores) wanted = std::ssize(transaction);
    // What removing elements frees is not estimated.
    freed = growth.removes_elements && !growth.stores ? std::max<int64_t>(-growth.data, 1)
                                                      : -growth.data;
  }
  if (reports_.needs_large_deletes()) wanted = std::max(wanted, 1 + data / kLastRoomDivisor);
  return wanted == 0 || freed >= wanted;
}

// Each entry may take a page. All nodes count the same ones, also those whose own disks have room.
bool LogAdmission::has_allowance() const {
  const disk::Sizes sizes = log_sizes(node_);
  return node_.replica().last() <
         restricted_after_.value_or(LogIndex()) + sizes.segment_bytes / 4 / sizes.page_bytes;
}

void LogAdmission::follow_disks() {
  store::StoreSlot& slot = node_.slot();
  if (!is_restricted()) {
    restricted_after_.reset();
    next_round_ = Instant::min();
    round_pages_ = 0;
    if (slot.current().has_deadlines() && slot.current().next_deadline() < expiry_stalled_at_) {
      return;
    }
    expiry_stalled_at_.reset();
    slot.set_expiry_stalled(false);
    return;
  }
  if (!restricted_after_) restricted_after_ = node_.replica().last();
  expiry_stalled_at_ = slot.time_now();
  slot.set_expiry_stalled(true);

  own_.fail_waiting(reports_.write_refusal(), [&](std::span<const std::string_view> waiting) {
    std::vector<bool> passes(waiting.size());
    size_t bytes = own_.in_flight_bytes();
    size_t removals = 0;  // right before the transaction at hand
    for (size_t i = 0; i < waiting.size(); ++i) {
      if (admits(waiting[i], bytes, has_allowance())) {
        // A write would see its expired keys without their removals, which share its page.
        for (size_t at = i - std::exchange(removals, 0); at <= i; ++at) {
          passes[at] = true;
          bytes += waiting[at].size();
        }
      } else {
        removals = removals_in(slot.current(), waiting[i]) ? removals + 1 : 0;
      }
    }
    return passes;
  });
}

// Every voter may have this many records in flight, and together they take half of the room.
size_t LogAdmission::window() const {
  constexpr uint64_t kRecordsMin = 2;
  const Persistence* const disk = node_.persistence();
  if (disk == nullptr || !disk->is_logging()) return kRecordsInFlightMax;
  const uint64_t share =
      disk->room_on_volume() / 2 / std::max<size_t>(node_.replica().latest().voters(), 1);
  return std::clamp<uint64_t>(share / kRecordBytesWanted, kRecordsMin, kRecordsInFlightMax);
}

bool LogAdmission::admit_round(Instant now, std::string_view removal) {
  if (!is_restricted() || admits(removal, own_.in_flight_bytes(), /*is_allowed=*/false)) {
    return true;
  }
  const bool is_admitted = admits(removal, own_.in_flight_bytes(), /*is_allowed=*/true);
  if (is_admitted) round_pages_ += 1 + removal.size() / log_sizes(node_).page_bytes;
  const uint64_t doublings = std::min(round_pages_ / kPagesPerDoubling, kRoundDoublingsMax);
  next_round_ = now + kFirstRoundPause * (int64_t{1} << doublings);
  return is_admitted;
}

}  // namespace ram::node
