// What the members of a cluster may say to each other, and when that becomes more (base/level.h).
//
// The level rises by an entry of the log. Members that apply it begin to use it; whoever may have
// to read the entry has to understand it before. So the leader proposes it only while all members
// do, with no change of them under way, and lets nobody in who is below what its log has: an entry
// that is not committed yet may be, by another leader, when this one has long let somebody in.

#include <algorithm>

#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/core_inside.h"
#include "node/membership/levels.h"
#include "value/transaction_codec.h"

namespace ram::node {

using consensus::EntryKind;
using consensus::LogEntry;

// Requires: a state, and the log after it.
Level NodeCore::Inside::level_in_log() const {
  Level level = machine_->level();
  const consensus::EntryLog& log = replica_->log();
  for (LogIndex index = applied_.next(); level < kLevelOfThis && index <= log.last(); ++index) {
    const LogEntry& entry = log.at(index);
    if (entry.kind != EntryKind::kRecord) continue;
    level = std::max(level, machine::RecordReader(entry.payload.view()).header().level);
  }
  return level;
}

// Why the cluster does not understand the transaction yet; empty: it does.
std::string NodeCore::Inside::why_too_new(std::string_view transaction) const {
  const Level needed = value::level_of(transaction);
  if (needed <= machine_->level()) return {};
  const std::string who = who_is_below(needed, replica_->latest());
  return "needs " + first_version_of(needed) + " on all nodes; " +
         (who.empty() ? "all members run it by now: `ram raise` lets them use it" : who);
}

// Who keeps the cluster from using what this version can do, for people; empty: nobody.
std::string NodeCore::Inside::what_level_waits_for() const {
  if (machine_->level() >= kLevelOfThis) return {};
  const std::string who = who_is_below(kLevelOfThis, replica_->latest());
  return who.empty() ? "all nodes understand more: `ram raise`, or --evict-after" : who;
}

void NodeCore::Inside::watch_level(Instant now) {
  if (machine_->level() >= kLevelOfThis || replica_->latest().servers.empty()) return;
  Level common = common_level(replica_->latest());
  if (!leader_watch_.leads(*replica_)) return level_watch_.look(now, common);
  for (const Admission::Candidate& candidate : admission_.candidates(*replica_)) {
    common = std::min(common, level_of(candidate.description));
  }
  level_watch_.look(now, common);
  raise_to(now, level_watch_.settled(now));
}

// Nothing happens if it cannot now. Requires: all members understand it.
void NodeCore::Inside::raise_to(Instant now, Level level) {
  if (!leader_watch_.leads(*replica_) || hand_over_.under_way()) return;
  if (!replica_->barrier_committed() || replica_->changing() || level <= level_in_log()) return;
  log_.info("all nodes understand " + first_version_of(level) +
            ": from now on the cluster uses what it brought, and no older one can join");
  SharedBytes record(machine::encode_raise(options_.id, level, slot_.current().hash_seed()));
  submit_record(now, record);
}

// ---- the order of keys: the cluster's, at who has started since it had one ----

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const OwnOrder& told) {
  if (among_members(from, heading)) own_orders_.hear(context(now), from.id, told);
}

// Of others the leader knows.
bool NodeCore::Inside::has_own_order(NodeId member) const {
  if (member != options_.id) return own_orders_.has_own(member);
  return machine_->level() != kLevelZero && !machine_->has_order();
}

// An operator wants it at once. Requires: we lead. Why it will not be; empty: it is under way.
std::string NodeCore::Inside::raise(Instant now) {
  const Level level = common_level(replica_->latest());
  if (level <= machine_->level()) return what_level_waits_for();
  for (const Admission::Candidate& candidate : admission_.candidates(*replica_)) {
    if (level_of(candidate.description) < level) {
      return "not before all nodes can follow; " + what_runs(candidate.description) +
             ", and is about to join";
    }
  }
  raise_to(now, level);
  return {};
}

}  // namespace ram::node
