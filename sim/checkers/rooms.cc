#include "sim/checkers/rooms.h"

#include <algorithm>

#include "base/users_table.h"
#include "consensus/entry_log.h"
#include "node/snapshots/log_claims.h"

namespace ram::sim {
namespace {
namespace rooms {

// A log is not compacted for less than a sixteenth of it.
size_t with_slack(size_t bound) {
  return bound + bound / 15 + 1;
}

std::string check_log_bounds(const Place& place, size_t log_bytes_max) {
  const consensus::Replica& replica = *place.core().replica();
  const consensus::EntryLog& log = replica.log();
  // Only entries that are applied, committed and synced can go, and none before a change.
  LogIndex done = std::min(place.core().applied(), replica.commit());
  if (place.has_disk()) done = std::min(done, replica.synced_index());
  if (replica.installing() || done != log.last() || done < log.first()) return {};
  // A node's last pass may learn that a sync has finished, and ends before it compacts the log.
  if (place.core().membership().spent()) return {};
  const node::CoreLimits& limits = place.core().node().options().limits;
  const MemoryShares& shares = place.core().node().shares();
  const size_t entries_max = limits.log_entries + limits.transfer_log_entries;
  if (shares.is_tight() &&
      entries_max * kLogEntryOverheadBytes + limits.log_bytes + limits.transfer_log_bytes >
          shares.log + shares.transfer_log) {
    return " has bounds on its log that exceed its shares";
  }
  if (log.size() <= with_slack(entries_max) && log.bytes() <= with_slack(log_bytes_max)) return {};
  return " keeps " + std::to_string(log.size()) + " entries of " + std::to_string(log.bytes()) +
         " bytes, which is beyond its bounds";
}

std::string check_drop(const Place& place, bool has_just_dropped) {
  const node::NodeCore& core = place.core();
  const MemoryShares& shares = core.node().shares();
  if (has_just_dropped && !shares.is_tight()) return " has dropped its data, although it has room";
  if (!core.replica()->installing()) {
    return place.slot().has_data() ? "" : " continues without its data";
  }
  const store::Store& store = place.slot().current();
  if (!shares.is_tight() || !store.has_data() || store.entries() == 0) return {};
  // A fetch may have begun in this pass, with an empty store.
  const bool is_loading = core.loading_bytes() > store::Store(0).held_bytes();
  if (is_loading && !core.membership().spent() &&
      store.held_bytes() + core.loading_bytes() > shares.store_while_loading()) {
    return " keeps its old data beyond its room";
  }
  return {};
}

}  // namespace rooms
}  // namespace

std::string Rooms::look(const Place& place) {
  const consensus::Replica* const replica = place.core().replica();
  if (replica == nullptr) return {};
  const Seen now{
      place.id(),
      place.core().cluster(),
      replica->log().offset(),
      replica->last(),
      place.slot().has_data(),
      node::LogClaims::claimed_bytes_max(place.core().node().options().limits, *replica)};
  const Seen before = std::exchange(seen_[place.number()], now);
  const bool is_same = before.incarnation == now.incarnation && before.cluster == now.cluster;
  const bool has_just_dropped = is_same && before.has_data && !now.has_data;
  if (has_just_dropped) ++drops_;

  std::string wrong = rooms::check_drop(place, has_just_dropped);
  if (wrong.empty()) wrong = check_store(place);
  // The bound falls when a pass forgets the largest entry, and only the next pass can follow it.
  if (wrong.empty() && is_same) {
    wrong = rooms::check_log_bounds(place, std::max(now.log_bytes_max, before.log_bytes_max));
  }
  const bool has_compacted = is_same && now.offset > before.offset && replica->log().size() > 0 &&
                             now.offset <= before.last;
  if (wrong.empty() && has_compacted && !replica->installing()) wrong = check_forgotten(place);
  return wrong.empty() ? wrong : place.name() + wrong;
}

std::string Rooms::check_forgotten(const Place& place) const {
  const node::LocalNode& node = place.core().node();
  const consensus::Replica& replica = node.replica();
  const node::CoreLimits& limits = node.options().limits;
  // No simulated log reaches the usual bounds. A member with a full disk gets a snapshot on
  // purpose.
  if (limits.log_entries < kLogEntriesMax || limits.log_bytes < kLogBytesMax) return {};
  if (!node.full_until().empty()) return {};
  // A later member may have had its claim at a leader with a shorter log.
  if (replica.committed_configuration_index() > replica.log().offset()) return {};
  for (const auto& other : places_) {
    if (!other->lives() || other->core().replica() == nullptr) continue;
    const consensus::Replica& theirs = *other->core().replica();
    const auto counts_it = [&](const auto& any) {
      return !any->lives() || any->core().replica() == nullptr ||
             any->core().replica()->latest().find(theirs.id()) != nullptr;
    };
    if (other->core().cluster() != node.cluster() || theirs.last() > replica.log().offset() ||
        replica.committed().find(theirs.id()) == nullptr ||
        !std::ranges::all_of(places_, counts_it)) {
      continue;
    }
    return " has room, but forgets entries that " + other->name() + " lacks";
  }
  return {};
}

std::string Rooms::check_store(const Place& place) {
  const store::Store& store = place.slot().current();
  const store::Table* const users = store.find_table(kUsersTable);
  const Counts counts{store.entries(), users == nullptr ? 0 : store.size(*users)};
  const std::pair state(place.core().cluster(), store.applied().value);
  const auto known = counts_.find(state);
  if (known == counts_.end()) {
    if (store.has_data()) counts_.emplace(state, counts);
    return {};
  }
  if (known->second.users != counts.users) return " has other users than its state had";
  if (store.has_data() && known->second.entries != counts.entries) {
    return " shows stale readers a state that never existed";
  }
  return {};
}

std::string Rooms::look_at_rest() const {
  for (const auto& place : places_) {
    if (!place->lives() || place->core().replica() == nullptr) continue;
    const consensus::EntryLog& log = place->core().replica()->log();
    const node::CoreLimits& limits = place->core().node().options().limits;
    if (log.size() > 1 && (log.size() > rooms::with_slack(limits.short_log_entries) ||
                           log.bytes() > rooms::with_slack(limits.short_log_bytes))) {
      return place->name() + " keeps " + std::to_string(log.size()) +
             " entries, although no member lacks any";
    }
  }
  return {};
}

}  // namespace ram::sim
