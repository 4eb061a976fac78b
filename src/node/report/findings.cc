// The conditions that the parts of a node find, for the verdict (verdict.h).

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/membership/fixed_options.h"
#include "node/memory/memory_limit.h"
#include "node/peer/member_description.h"
#include "node/persistence/disk_reports.h"
#include "node/persistence/persistence.h"
#include "node/report/other_history.h"
#include "node/report/reporter.h"

namespace ram::node {
namespace {

constexpr size_t kVotersForOneFailure = 3;

// `text` is "WHAT IS WRONG; WHAT TO DO", or empty if nothing is wrong.
void add_finding(std::vector<Finding>& found, HealthCode code, const std::string& text) {
  if (text.empty()) return;
  const size_t end = text.find("; ");
  found.push_back(
      {code, text.substr(0, end), end == std::string::npos ? "" : text.substr(end + 2)});
}

void find_disk_trouble(const LocalNode& node, Instant now, bool is_durable,
                       std::vector<Finding>& found) {
  bool is_wanted = false;
  for (const consensus::Server& server : node.replica().latest().servers) {
    if (server.role != consensus::Role::kVoter) continue;
    const DiskState state = disk_state_of(node, server, now);
    is_wanted = is_wanted || state != DiskState::kOff;
    if (state != DiskState::kFull) continue;
    if (const auto description = decode_description(server.description)) {
      found.push_back({HealthCode::kDiskFull, std::string(kDiskFullOn) + description->name,
                       full_disk_advice(node, server.id == node.id())});
    }
  }
  if (!is_wanted || is_durable) return;
  add_finding(found, HealthCode::kNotDurable,
              "the cluster is not durable, because no majority of the voters has its data on "
              "disk; restart each voter that has no --data-dir with one, one at a time");
}

// The disk of a node without a vote harms nobody else, but it can keep that node from joining
// or from serving.
void find_own_disk_trouble(const LocalNode& node, Instant now, bool is_joining,
                           std::vector<Finding>& found) {
  const consensus::Server* const self =
      node.has_replica() ? node.replica().latest().find(node.id()) : nullptr;
  if (self != nullptr && self->role == consensus::Role::kVoter) return;
  const std::string& name = node.options().name;
  if (is_joining && node.persistence()->is_full()) {
    found.push_back({HealthCode::kDiskFull, std::string(kDiskFullOn) + name,
                     full_disk_advice(node, /*is_own=*/true) + ", so that it can join"});
  }
  const auto slow = node.slow_until().find(node.id());
  if (slow != node.slow_until().end() && now < slow->second) {
    found.push_back({HealthCode::kDiskSlow, "the disk of " + name + " is slow",
                     "check that volume, or replace the node"});
  }
}

void find_few_voters(const LocalNode& node, const std::vector<std::string>& list,
                     std::vector<Finding>& found) {
  const consensus::Configuration& members = node.replica().latest();
  if (members.voters() >= kVotersForOneFailure ||
      node.machine().parameters().voters_max < kVotersForOneFailure) {
    return;
  }
  std::set<std::string> listed(list.begin(), list.end());
  for (const consensus::Server& server : members.servers) {
    if (may_vote(server.description)) continue;
    if (const auto description = decode_description(server.description)) {
      listed.erase(description->address);
    }
  }
  const size_t named = std::max(listed.size(), node.options().expect);
  if (named < kVotersForOneFailure) return;
  for (const std::string& address : node.peers().addresses_of_members()) listed.erase(address);
  Rejections running;
  for (const std::string& address : listed) {
    if (address != node.options().address) running.add(address, node.peers().rejection(address));
  }
  found.push_back(
      {HealthCode::kFewVoters,
       std::string(members.voters() == 1 ? "there is only one voter"
                                         : "there are only two voters") +
           " of the " + std::to_string(named) +
           " nodes that were configured, so one failure stops the cluster",
       running.empty()
           ? "start the missing nodes, or correct --join and --expect if they are gone for good"
           : running.advice()});
}

}  // namespace

std::vector<Finding> Reporter::findings(Instant now, const NodeStatus& status,
                                        bool is_called_as_shard) const {
  std::vector<Finding> found;
  for (const auto& [code, text] : membership_.identity_reasons(now)) add_finding(found, code, text);
  for (const std::string& text : slow_disk_reasons(node_, now)) {
    add_finding(found, HealthCode::kDiskSlow, text);
  }
  if (const Persistence* const disk = node_.persistence()) {
    add_finding(found, HealthCode::kDiskLow, disk->low_space());
    find_own_disk_trouble(node_, now, status.state == NodeState::kJoining, found);
  }
  if (!node_.has_replica()) return found;
  add_finding(found, HealthCode::kWrongCluster,
              other_history_reason(node_, now, node_.replica().refused().id));
  find_disk_trouble(node_, now, status.durable, found);
  find_few_voters(node_, membership_.join_list().entries(), found);
  add_finding(found, HealthCode::kOptionsIgnored, ignored_options_note(node_));
  add_finding(found, HealthCode::kOptionsDiffer, membership_.shared_options().note(now));
  if (const std::string note = membership_.shared_options().limit_note(); !note.empty()) {
    add_finding(found, HealthCode::kOptionsDiffer, note);
    if (memory_.is_limit_silent())
      found.back().advice = advice_for_silent_limit(memory_.limit().whose);
  }
  add_fleet_notes(now, status, found);
  const consensus::Configuration& members = node_.replica().latest();
  for (const consensus::Server& server : members.servers) {
    add_finding(found, HealthCode::kLimitTooLow,
                unapplied_limit_note(server, members, node_.slot().current()));
  }
  // The server finds every other state of a shard in its table, which this one has lost.
  const bool is_known_to_parent =
      !node_.options().split_from.empty() && membership_.may_bootstrap();
  if (!node_.options().shard.empty() && !node_.machine().shards().self &&
      (is_called_as_shard || is_known_to_parent)) {
    found.push_back({HealthCode::kShardUnserved, "this shard is in doubt, and serves no keys",
                     "it has lost its data, so fill it from a dump with `ram shard restore`, or "
                     "serve its slots empty with `ram shard repair --accept-loss`"});
  }
  return found;
}

}  // namespace ram::node
