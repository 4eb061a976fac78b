#include "node/snapshots/log_floor.h"

#include <algorithm>

#include "node/snapshots/log_claims.h"

namespace ram::node {
namespace {

// How much of a log of size `full` remains after `forgotten` is discarded: at least half.
size_t kept_of(size_t full, size_t forgotten) {
  return full > 2 * forgotten ? full - forgotten : full / 2;
}

}  // namespace

void LogFloor::measure(const consensus::Replica& replica, LogIndex claimed) {
  LogIndex lowest = std::min(claimed, replica.last());
  for (const consensus::Server& server : replica.latest().servers) {
    if (server.id == replica.id()) continue;
    // A member that has not answered this leader has at least what the last floor says.
    const LogIndex match = replica.match(server.id);
    lowest = std::min(lowest, match ? match : index_);
  }
  index_ = lowest;
}

LogIndex LogFloor::kept_after(const consensus::Replica& replica, const CoreLimits& limits,
                              LogIndex claimed) const {
  const consensus::EntryLog& log = replica.log();
  LogIndex start = log.offset();
  if (is_full(log, limits)) {
    start = log.start_of_newest(kept_of(limits.log_entries, limits.log_forgotten_entries),
                                kept_of(limits.log_bytes, limits.log_forgotten_bytes));
  }
  if (index_) {
    const LogIndex tail =
        log.start_of_newest(limits.short_log_entries / 2, limits.short_log_bytes / 2);
    // The entry at the floor stays, because the next one is sent with its term.
    start = std::max(start, std::min(tail, index_.previous()));
  }
  // A node that cannot afford a claimed log forgets it.
  start = std::max(std::min(start, claimed.previous()),
                   log.start_of_newest(limits.log_entries + limits.transfer_log_entries,
                                       LogClaims::claimed_bytes_max(limits, replica)));
  if (start <= log.offset()) return log.offset();
  const size_t gone_bytes = log.bytes() - log.bytes_after(start);
  const bool is_little = start - log.offset() < log.size() / 16 && gone_bytes < log.bytes() / 16;
  return is_little ? log.offset() : start;
}

}  // namespace ram::node
