#include "cli/client/shard_walk.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace ram::cli {
namespace {

class ShardWalk {
 public:
  ShardWalk(const ShardClient& client, const std::vector<ShardReport>& known)
      : client_(client), typed_(known.front().own.name) {
    add_members(known.front().own);
    members_[typed_].push_back({.client = client.typed()});
    for (const ShardReport& report : known) {
      add_members(report.own);
      learn(report);
    }
  }

  // Asks each shard that is new, or that has not answered and has new addresses. Returns false if
  // there is none.
  bool ask_more(const std::string& only) {
    std::vector<ShardRow> rows;
    for (const std::string& name : names_) {
      if (!only.empty() && name != only) continue;
      ShardRow row = row_of(name);
      const std::vector<std::string> addresses = client_addresses(row);
      const size_t tried = tried_[name].size();
      tried_[name].insert(addresses.begin(), addresses.end());
      const auto last = reports_.find(name);
      if (last == reports_.end() || (!last->second.ok() && tried_[name].size() > tried)) {
        rows.push_back(std::move(row));
      }
    }
    std::vector<Result<ShardReport>> reports(rows.size(), Status::unavailable("not asked"));
    ask_in_parallel(rows.size(), [&](size_t i) { reports[i] = client_.ask_leader(rows[i]); });
    for (size_t i = 0; i < rows.size(); ++i) {
      if (reports[i].ok() && !learn(*reports[i])) {
        reports[i] = Status::unavailable("its address leads to another deployment");
      }
      reports_.insert_or_assign(rows[i].name, std::move(reports[i]));
    }
    return !rows.empty();
  }

  std::vector<FoundShard> shards() const {
    std::vector<FoundShard> found;
    for (const auto& [name, report] : reports_) {
      const ShardRow* const row = find_shard(map_, name);
      if (row == nullptr && !report.ok() && name != typed_) continue;  // a caller that has gone
      const uint16_t first = row != nullptr ? row->first : uint16_t{0};
      const auto after = std::ranges::upper_bound(map_, first, {}, &ShardRow::first);
      SlotRange range{first, after == map_.end() ? kSlotCount : after->first};
      if (report.ok() && report->table.self) range = report->table.self->range;
      found.push_back({name, range, report});
    }
    std::ranges::stable_sort(found, {}, [](const FoundShard& shard) { return shard.range.first; });
    return found;
  }

 private:
  bool is_foreign(ClusterId deployment) const {
    return deployment_ && deployment && deployment != deployment_;
  }

  // Returns false if the report is from another deployment.
  bool learn(const ShardReport& report) {
    if (const std::optional<ShardSelf>& self = report.table.self) {
      if (is_foreign(self->deployment)) return false;
      deployment_ = self->deployment;
      merge_row(map_, report.own);
    }
    names_.insert(report.own.name);
    for (const ShardRow& row : report.table.map) merge_row(map_, row);
    for (const ShardCaller& caller : report.callers) {
      if (!caller.is_waiting && !is_foreign(caller.deployment)) merge_row(map_, caller.row);
    }
    for (const ShardRow& row : map_) names_.insert(row.name);
    // A call from another shard proves nothing about slots, so it only adds addresses.
    for (const ShardCall& call : report.calls) {
      if (is_foreign(call.deployment)) continue;
      add_members(call.row);
      if (call.deployment && call.state != ShardState::kWaiting) names_.insert(call.row.name);
    }
    return true;
  }

  void add_members(const ShardRow& row) {
    std::vector<ShardMember>& members = members_[row.name];
    members.insert(members.end(), row.members.begin(), row.members.end());
  }

  ShardRow row_of(const std::string& name) {
    const ShardRow* const listed = find_shard(map_, name);
    ShardRow row = listed != nullptr ? *listed : ShardRow{.name = name};
    // The user means the shard of the node on the command line, even if a map lists another shard
    // of that name.
    const std::vector<ShardMember>& others = members_[name];
    if (name == typed_) row.leader = {};
    row.members.insert(name == typed_ ? row.members.begin() : row.members.end(), others.begin(),
                       others.end());
    return row;
  }

  const ShardClient& client_;
  const std::string typed_;
  ClusterId deployment_;
  ShardMap map_;
  std::set<std::string> names_;
  std::map<std::string, std::vector<ShardMember>> members_;  // besides those in map_
  std::map<std::string, std::set<std::string>> tried_;       // client addresses
  std::map<std::string, Result<ShardReport>> reports_;
};

}  // namespace

ServedSlots FoundShard::served() const {
  if (!report.ok() || !report->table.self) return {.range = {}, .state = ShardState::kDoubt};
  return report->table.self->served(report->cluster);
}

Result<ShardReport> ask_typed_shard(const ShardClient& client) {
  Result<ShardReport> report = client.ask_node(client.typed());
  if (!report.ok() || (report->cluster && !report->own.name.empty())) return report;
  if (report->cluster) {
    return Status::invalid("this cluster is not sharded; ram shard init makes it the first shard");
  }
  return Status::unavailable("this node is in no cluster yet; see ram status " + client.typed());
}

std::vector<FoundShard> walk_shards(const ShardClient& client,
                                    const std::vector<ShardReport>& known,
                                    const std::string& only) {
  ShardWalk walk(client, known);
  while (walk.ask_more(only)) {
  }
  return walk.shards();
}

std::string slot_coverage_fault(const std::vector<FoundShard>& shards) {
  SlotRange gap = kAllSlots;
  for (const FoundShard& shard : shards) {
    const SlotRange served = shard.served().range;
    if (served.empty()) continue;
    if (served.first < gap.first) {
      return "the slots of " + shard.name + " overlap another shard's; ask again after any split";
    }
    if (served.first > gap.first) {
      gap.end = served.first;
      break;
    }
    gap.first = served.end;
  }
  if (gap.empty()) return "";
  const bool is_unknown = std::ranges::any_of(shards, [gap](const FoundShard& shard) {
    return !shard.report.ok() && shard.range.contains(gap.first);
  });
  return "slots " + slot_range_text(gap) +
         (is_unknown ? " could not be checked: their shard is unreachable" : " are not served");
}

}  // namespace ram::cli
