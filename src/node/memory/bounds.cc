#include "node/memory/bounds.h"

#include <algorithm>

#include "node/local_node.h"

namespace ram::node {
namespace {

void lower_bound_to(size_t& bound, size_t most) {
  bound = std::min(bound, std::max<size_t>(most, 1));
}

}  // namespace

CoreLimits limits_within(CoreLimits usual, const MemoryShares& shares) {
  if (shares.log == MemoryShares::kAny) return usual;
  lower_bound_to(usual.log_entries, log_entries_in(shares.log));
  lower_bound_to(usual.log_bytes, log_bytes_in(shares.log));
  lower_bound_to(usual.log_forgotten_entries, log_entries_in(shares.log) / 6);
  lower_bound_to(usual.log_forgotten_bytes, log_bytes_in(shares.log) / 6);
  lower_bound_to(usual.transfer_log_entries, log_entries_in(shares.transfer_log));
  if (log_bytes_in(shares.transfer_log) < usual.transfer_log_bytes) {
    lower_bound_to(usual.transfer_log_bytes, log_bytes_in(shares.transfer_log));
    // Trickled writes must take a long time to fill the last eighth of that log (log_claims.h).
    lower_bound_to(usual.trickle_bytes, usual.transfer_log_bytes / 1024);
  }
  if (!shares.is_tight()) return usual;
  lower_bound_to(usual.bytes_in_flight, shares.write_payloads());
  lower_bound_to(usual.held_bytes, shares.writes + shares.log);
  lower_bound_to(usual.replication_bytes, shares.peer_queue);
  return usual;
}

size_t old_versions_max(const LocalNode& node, size_t kept) {
  const size_t usual = std::max(node.options().limits.kept_bytes, node.state_bytes() / 4);
  const MemoryShares& shares = node.shares();
  if (!shares.is_tight()) return usual;
  const size_t most = shares.store() + kept;
  const size_t left = most - std::min(most, node.slot().held_bytes());
  // Fragmentation may use up the store's share for a while, and then no view could make progress.
  return std::min(usual, std::max(left, shares.old_versions / 2));
}

}  // namespace ram::node
