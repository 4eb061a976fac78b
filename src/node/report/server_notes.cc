// The notes for the warnings of `ram status` and monitoring/alerts.yml. A node without a server has
// neither, and reports none of them.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/memory/eviction_rules.h"
#include "node/memory/growth.h"
#include "node/peer/member_description.h"
#include "node/persistence/disk_reports.h"
#include "node/report/reporter.h"
#include "value/tables/import_mode.h"

namespace ram::node {
namespace {
namespace server_notes {

// As in the alerts RamFilesDamaged and RamMemoryNearlyFull.
constexpr Duration kDamageLasts = std::chrono::hours(1);
constexpr size_t kMemoryLowPercent = 90;
// A reported figure must not overflow a Duration.
constexpr uint64_t kDelayMsMax = Duration::max() / std::chrono::milliseconds(1);

// The data that no eviction removes.
size_t lasting_bytes(const store::Store& store, WhenFull policy) {
  const size_t all = data_bytes(store);
  if (policy == WhenFull::kRefuse || table_bytes(store, value::kImportsTable) > 0) return all;
  return evicts_only_expiring(policy) ? all - std::min(all, store.ending_bytes()) : 0;
}

void find_low_memory(const store::Store& store, WhenFull policy, const NodeStatus& status,
                     std::vector<Finding>& found) {
  const uint64_t percent = status.memory_bytes_max / 100;
  const size_t lasting = lasting_bytes(store, policy);
  if (status.memory_full || percent == 0 || lasting <= kMemoryLowPercent * percent) return;
  found.push_back({HealthCode::kMemoryLow,
                   "data that is never evicted takes " + std::to_string(lasting / percent) +
                       " % of the memory limit, at which writes are refused",
                   "delete keys, or raise the limit with `CONFIG SET maxmemory` at each node"});
}

void find_missing_voter(const consensus::Configuration& members, std::vector<Finding>& found) {
  const auto is_no_copy = [](const consensus::Server& server) {
    const auto described = decode_description(server.description);
    return described && !described->is_copy;
  };
  if (members.voters() > 2 || std::ranges::count_if(members.servers, is_no_copy) < 2 ||
      std::ranges::count(found, HealthCode::kFewVoters, &Finding::code) > 0) {
    return;
  }
  found.push_back({HealthCode::kNoSpareVoter, "the loss of one voter stops the cluster",
                   "run three nodes that may vote"});
}

}  // namespace server_notes
}  // namespace

void Reporter::look_for_server_notes(Instant now) {
  const consensus::Configuration& members = node_.replica().latest();
  const consensus::Server* const self = members.find(node_.id());
  elections_.look(now,
                  {.term = node_.replica().term(),
                   .leader = node_.leader(),
                   .is_voter = self != nullptr && self->role == consensus::Role::kVoter,
                   .has_crashed = membership_.admission().has_crashed(elections_.last_leader())});
  write_delays_.look(now, node_.leader(), members, [&](NodeId member) -> std::optional<Duration> {
    if (node_.leads()) return node_.leases().leader().delayed_by(member);
    const MemberStatus* const reported = view_.leaders_status_of(now, member);
    if (reported == nullptr) return std::nullopt;
    return std::chrono::milliseconds(std::min(reported->delayed_ms, server_notes::kDelayMsMax));
  });
  if (!node_.has_disk()) return;
  const uint64_t damaged = disk_status_of(node_, now).damaged_files;
  if (damaged > damaged_files_) damage_noted_until_ = now + server_notes::kDamageLasts;
  damaged_files_ = damaged;
}

void Reporter::add_server_notes(Instant now, const NodeStatus& status,
                                std::vector<Finding>& found) const {
  if (now < damage_noted_until_) {
    found.push_back({HealthCode::kFilesDamaged,
                     "files of the data directory were deleted or damaged in the last hour",
                     "this node saves its data again, and its log names them; find the cause"});
  }
  if (elections_.are_many(now)) {
    found.push_back({HealthCode::kManyElections,
                     "more than " + std::to_string(ElectionCount::kUsualMax) +
                         " leaders were lost in a quarter of an hour",
                     "look for crashes in the logs, and check the CPUs and the network"});
  }
  if (!status.level_waits_for.empty()) {
    found.push_back(
        {HealthCode::kUpgradePending, "the upgrade is not finalized", status.level_waits_for});
  }
  server_notes::find_low_memory(node_.slot().current(), memory_.policy(), status, found);

  // What a node that does not serve knows about the others may be outdated.
  if (status.state != NodeState::kOk) return;
  const consensus::Configuration& members = node_.replica().latest();
  server_notes::find_missing_voter(members, found);
  if (const std::string link =
          node_.round_trips().advice(now, node_.replica(), node_.leases().times());
      !link.empty()) {
    found.push_back({HealthCode::kSlowNetwork, "the cluster needs " + link, ""});
  }
}

}  // namespace ram::node
