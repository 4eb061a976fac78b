// The cluster level, which limits the formats that members may use, and how it rises
// (base/level.h).
//
// A log entry raises the level. Members start to use the new level when they apply that entry, so
// every node that may read the entry must already support the level. The leader therefore proposes
// it only while all members support it and no membership change is in progress. It also admits no
// node below the level in its log, even if that entry is uncommitted: another leader could commit
// the entry long after the admission.
//
// The raise of stored data to kLevelServedMin is the exception: it needs only a majority of the
// voters. Nothing is served before it, so a wait for a dead member would be an outage.

#include "node/membership/cluster_level.h"

#include <algorithm>

#include "machine/record.h"
#include "node/membership/levels.h"
#include "value/transaction_codec.h"

namespace ram::node {

// Why the cluster's level is too low for `transaction`; empty if it is high enough.
std::string ClusterLevel::why_too_new(std::string_view transaction) const {
  const Level needed = value::level_of(transaction);
  if (needed <= node_.machine().level()) return {};
  const std::string who = who_is_below(needed, node_.replica().latest());
  return "needs " + first_version_of(needed) + " on all nodes; " +
         (who.empty() ? "all members now run it: `ram raise` finalizes the upgrade" : who);
}

// Tells the operator which nodes keep the cluster below this version's level; empty if none does.
std::string ClusterLevel::what_level_waits_for() const {
  if (node_.machine().level() >= kLevelOfThis) return {};
  const std::string who = who_is_below(kLevelOfThis, node_.replica().latest());
  return who.empty() ? "all nodes are upgraded: run `ram raise`, or wait for --evict-after" : who;
}

std::string ClusterLevel::what_raise_waits_for() const {
  const consensus::Configuration& members = node_.replica().latest();
  const std::string raise = "raise the format level from " + number_of(node_.machine().level()) +
                            " to " + number_of(kLevelServedMin);
  if (has_majority_at(kLevelServedMin, members)) {
    return "the leader to " + raise + "; if the leader runs ram 0.9.0, run `ram raise`";
  }
  return "a majority of the voters to start with this version, and to " + raise + "; " +
         who_is_below(kLevelServedMin, members);
}

// A leader of this version raises the level within moments, so only a longer wait is logged.
void ClusterLevel::log_wait_for_raise(Instant now) {
  if (!node_.leader() || next_wait_log_ == kNever) {
    next_wait_log_ = now + node_.timeouts().no_quorum;
  } else if (now >= next_wait_log_) {
    next_wait_log_ = now + node_.timeouts().waiting_log_interval;
    node_.log().warning("this node answers LOADING, and waits for " + what_raise_waits_for());
  }
}

void ClusterLevel::watch_level(Instant now) {
  if (node_.machine().level() >= kLevelOfThis || node_.replica().latest().servers.empty()) return;
  if (node_.awaits_raise()) {
    if (has_majority_at(kLevelServedMin, node_.replica().latest())) raise_to(now, kLevelServedMin);
    log_wait_for_raise(now);
    return;
  }
  Level common = common_level(node_.replica().latest());
  if (!node_.leader_watch().leads(node_.replica())) return level_watch_.look(now, common);
  for (const Admission::Candidate& candidate :
       membership_.admission().candidates(node_.replica())) {
    common = std::min(common, level_of(candidate.description));
  }
  level_watch_.look(now, common);
  raise_to(now, level_watch_.settled(now));
}

// Does nothing if the level cannot be raised now.
void ClusterLevel::raise_to(Instant now, Level level) {
  if (!node_.leader_watch().leads(node_.replica()) || membership_.is_handing_over()) return;
  if (!node_.replica().barrier_committed() || node_.replica().changing() ||
      level <= node_.level_in_log())
    return;
  node_.log().info("raising the format level from " + number_of(node_.machine().level()) + " to " +
                   number_of(level) + ": the upgrade is finalized");
  SharedBytes record(machine::encode_raise(node_.id(), level, node_.machine().parameters().order));
  submit_(now, record);
}

// Raises the level at once, at an operator's request. Returns the reason for a refusal, or an empty
// string if the work has begun. Requires: this node is the leader.
std::string ClusterLevel::raise(Instant now) {
  if (node_.awaits_raise()) {
    // The next heartbeat makes this raise unasked.
    if (has_majority_at(kLevelServedMin, node_.replica().latest())) return {};
    return "the cluster waits for " + what_raise_waits_for();
  }
  const Level level = common_level(node_.replica().latest());
  if (level <= node_.machine().level()) return what_level_waits_for();
  for (const Admission::Candidate& candidate :
       membership_.admission().candidates(node_.replica())) {
    if (level_of(candidate.description) < level) {
      return "not all nodes are upgraded; " + what_runs(candidate.description) +
             ", and is about to join";
    }
  }
  raise_to(now, level);
  return {};
}

}  // namespace ram::node
