#include "cli/follow/successor_search.h"

#include <utility>

#include "base/text.h"
#include "cli/follow/source_fence.h"

namespace ram::cli {

bool has_replaced(const SourceState& other, const SourceState& source) {
  if (other.run_id == source.run_id || source.has_history(other.id)) return false;
  // It was promoted. The ids may not show that: a restart with an AOF loses them, and so does a
  // second failover.
  if (!other.is_replica && other.was_replica) return true;
  if (other.previous_id.empty()) return false;
  // A restart from an RDB file forks the replication history as a promotion does, but a promotion
  // takes precedence.
  return other.previous_id == source.id ||
         (other.previous_id == source.previous_id && !source.was_replica);
}

Status SuccessorSearch::check(const Result<SourceState>& source, const ImportPosition& position) {
  silent_.clear();
  return check_quickly(source, position);
}

Status SuccessorSearch::check_quickly(const Result<SourceState>& source,
                                      const ImportPosition& position) {
  std::set<std::string> addresses = position.seen_replicas;
  if (source.ok()) addresses.insert(source->replicas.begin(), source->replicas.end());
  if (options_.replicas) addresses.insert(options_.replicas->begin(), options_.replicas->end());
  addresses.erase(options_.source);
  servers_.clear();
  for (const std::string& address : addresses) {
    if (silent_.contains(address) || !check_may_log_in(options_, address).ok()) continue;
    servers_.emplace_back(address, options_.connect_to_source, kProbeTimeout);
  }
  SourceState last_known;
  last_known.id = position.id;
  return check_again(source.ok() ? *source : last_known);
}

Status SuccessorSearch::check_again(const SourceState& source) {
  found_.clear();
  for (SourceControl& server : std::exchange(servers_, {})) {
    const Result<SourceState> state = server.any_state();
    if (!state.ok()) {
      silent_.insert(server.address());
      continue;
    }
    // A master's own report overrides that of a replica, which may be out of date.
    if (has_replaced(*state, source) && (found_.empty() || !state->is_replica)) {
      const std::string& master = state->is_replica ? state->master : server.address();
      if (master != options_.source) found_ = printable(master);
    }
    servers_.push_back(std::move(server));
  }
  if (found_.empty()) return {};
  return Status::invalid("a failover has replaced the source, and " + found_ +
                         " is the new master (if it was detached on purpose, name only the other "
                         "replicas with --block-replicas, or none)");
}

}  // namespace ram::cli
