// `ram shard status`: asks the leader of every shard that another one knows.

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/json_writer.h"
#include "base/text.h"
#include "cli/admin/shard_commands.h"
#include "cli/admin/status_report.h"
#include "cli/admin/table_sizes.h"
#include "cli/common/output.h"
#include "options/units.h"

namespace ram::cli {
namespace {

struct ShardSummary {
  std::string name;
  SlotRange range;  // empty until it is known
  SlotRange served;
  std::string state = "unreachable";
  uint64_t keys = 0;
  uint64_t memory_bytes = 0;
  std::string leader;
  std::string address;
  std::vector<ShardCopy> copies;
  std::vector<std::string> warnings;
  std::map<std::string, std::vector<std::string>> definitions;  // of users and of functions, sorted
};

void collect_reply_texts(const RespValue& value, std::vector<std::string>& texts) {
  texts.push_back(value.text);
  for (const RespValue& item : value.items) collect_reply_texts(item, texts);
}

// Skips whatever the user has no right to see.
void add_shard_figures(RespClient& leader, ShardSummary& shard) {
  if (const Result<RespValue> status = leader.call({"RAM.STATUS"}); status.ok()) {
    for (size_t i = 1; i < status->items.size(); i += 2) {
      const std::string& field = status->items[i - 1].text;
      const RespValue& value = status->items[i];
      if (field == "name") shard.leader = value.text;
      if (field == "memory_bytes") shard.memory_bytes = static_cast<uint64_t>(value.integer);
      if (field == "health_reason" && !value.text.empty() && !shard.served.empty()) {
        shard.warnings.push_back(value.text);
      }
    }
  }
  if (const Result<RespValue> info = leader.call({"INFO", "keyspace"}); info.ok()) {
    shard.keys = TableSizes(info->text).keys();
  }
  const auto define = [&shard](const char* what, const Result<RespValue>& list) {
    if (!list.ok() || shard.served.empty()) return;
    collect_reply_texts(*list, shard.definitions[what]);
    std::ranges::sort(shard.definitions[what]);
  };
  define("users", leader.call({"ACL", "LIST"}));
  define("functions", leader.call({"FUNCTION", "LIST", "WITHCODE"}));
}

// What the shard waits for, if anything.
std::string shard_advice(const ShardReport& report) {
  const std::string repair = "run ram shard repair " + leader_address(report.own);
  const std::optional<ShardSelf>& self = report.table.self;
  if (!self) {
    return "it has no data; " + repair +
           (report.callers.empty() ? ", or ram shard init if the deployment is new; the nodes of a "
                                     "further shard need --split-from"
                                   : "");
  }
  if (report.in_doubt) return "it may have missed a split, and serves no key; " + repair;
  if (self->state == ShardState::kWaiting) return "it waits for its slots from " + self->parent;
  if (self->state == ShardState::kStopped) {
    return "writes wait until " + self->split->name + " has a leader, or the split is cancelled";
  }
  if (self->state == ShardState::kGranted) {
    return "slots " + slot_range_text({self->split->first, self->range.end}) + " wait until " +
           self->split->name + " has started; if it is gone for good, " + repair + " --without " +
           self->split->name;
  }
  if (self->unswept) return "it is deleting the keys of other shards";
  return report.why_cancelled.empty() ? "" : "a split was cancelled: " + report.why_cancelled;
}

// `report` gets the answer of the shard's leader, if there is one.
ShardSummary summarize_shard(const ShardClient& client, const ShardRow& row, ShardReport& report) {
  const Result<ShardReport> asked = client.ask_leader(row);
  if (!asked.ok()) return {.name = row.name, .warnings = {asked.status().message()}};
  report = *asked;
  ShardSummary shard{.name = report.own.name,
                     .state = "doubt",
                     .address = leader_address(report.own),
                     .copies = report.copies};
  if (const std::optional<ShardSelf>& self = report.table.self) {
    const ServedSlots served = self->served(report.cluster);
    shard.range = self->range;
    shard.served = served.range;
    shard.state = shard_state_name(served.state);
  }
  if (std::string advice = shard_advice(report); !advice.empty()) {
    shard.warnings.push_back(std::move(advice));
  }
  if (Result<RespClient> leader = client.connect(shard.address); leader.ok()) {
    add_shard_figures(*leader, shard);
  }
  return shard;
}

// Sorted by slot.
std::vector<ShardSummary> survey_shards(const ShardClient& client, const ShardReport& first) {
  ShardMap map;
  const auto learn = [&map](const ShardReport& report) {
    const std::optional<ShardSelf>& self = report.table.self;
    if (self) merge_row(map, report.own);
    for (const ShardRow& row : report.table.map) merge_row(map, row);
    for (const ShardCaller& caller : report.callers) {
      if (self && self->deployment != caller.deployment) continue;
      if (!caller.is_waiting) merge_row(map, caller.row);
    }
  };
  learn(first);
  std::vector<ShardRow> rows = {first.own};
  rows.front().members.push_back({.client = client.typed()});
  std::vector<ShardSummary> shards;
  while (shards.size() < rows.size()) {
    const size_t done = shards.size();
    shards.resize(rows.size());
    std::vector<ShardReport> reports(rows.size() - done);
    ask_in_parallel(reports.size(), [&](size_t i) {
      shards[done + i] = summarize_shard(client, rows[done + i], reports[i]);
    });
    std::ranges::for_each(reports, learn);
    std::ranges::copy_if(map, std::back_inserter(rows), [&rows](const ShardRow& row) {
      return find_shard(rows, row.name) == nullptr;
    });
  }
  for (ShardSummary& shard : shards) {
    if (!shard.range.empty()) continue;
    const ShardRow* const row = find_shard(map, shard.name);
    shard.range.first = row != nullptr ? row->first : uint16_t{0};
    const auto after = std::ranges::upper_bound(map, shard.range.first, {}, &ShardRow::first);
    shard.range.end = after == map.end() ? kSlotCount : after->first;
  }
  std::ranges::sort(shards, {}, [](const ShardSummary& shard) { return shard.range.first; });
  return shards;
}

void warn_of_differences(std::vector<ShardSummary>& shards) {
  std::map<std::string, const ShardSummary*> first_with;
  for (ShardSummary& shard : shards) {
    for (const auto& [what, texts] : shard.definitions) {
      const ShardSummary& first = *first_with.try_emplace(what, &shard).first->second;
      if (texts == first.definitions.at(what)) continue;
      shard.warnings.push_back("its " + what + " differ from those of shard " + first.name);
    }
  }
}

// Empty if exactly one shard serves each slot.
std::string slot_coverage_fault(const std::vector<ShardSummary>& shards) {
  SlotRange gap = kAllSlots;
  for (const ShardSummary& shard : shards) {
    if (shard.served.empty()) continue;
    if (shard.served.first < gap.first) {
      return "the slots of " + shard.name + " overlap another shard's; ask again after any split";
    }
    if (shard.served.first > gap.first) {
      gap.end = shard.served.first;
      break;
    }
    gap.first = shard.served.end;
  }
  if (gap.empty()) return "";
  const bool is_unknown = std::ranges::any_of(shards, [gap](const ShardSummary& shard) {
    return shard.address.empty() && shard.range.contains(gap.first);
  });
  return "slots " + slot_range_text(gap) +
         (is_unknown ? " could not be checked: their shard is unreachable" : " are not served");
}

void write_shard_summary(JsonWriter& json, const ShardSummary& shard) {
  json.key("name").value(shard.name).key("first").value(uint64_t{shard.range.first});
  json.key("last").value(uint64_t{shard.range.end} - 1).key("state").value(shard.state);
  json.key("keys").value(shard.keys).key("memory_bytes").value(shard.memory_bytes);
  json.key("leader").value(shard.leader).key("copies").array([&] {
    for (const ShardCopy& copy : shard.copies) {
      json.object([&] {
        json.key("name").value(copy.name).key("shard").value(copy.shard);
        json.key("waiting_for").value(copy.waits_for);
      });
    }
  });
  json.key("warnings").array([&] {
    for (const std::string& warning : shard.warnings) json.value(warning);
  });
}

std::string shards_as_json(const std::vector<ShardSummary>& shards) {
  JsonWriter json;
  const auto each = [&] {
    for (const ShardSummary& shard : shards) json.object([&] { write_shard_summary(json, shard); });
  };
  return json.object([&] { json.key("shards").array(each); }).take() + "\n";
}

std::string shards_as_table(const std::vector<ShardSummary>& shards) {
  std::vector<std::vector<std::string>> rows = {
      {"SHARD", "SLOTS", "STATE", "KEYS", "MEMORY", "LEADER", "ADDRESS"}};
  std::string notes;
  for (const ShardSummary& shard : shards) {
    rows.push_back({shard.name, slot_range_text(shard.range), shard.state,
                    std::to_string(shard.keys), format_size(shard.memory_bytes), shard.leader,
                    shard.address});
    if (shard.address.empty()) rows.back().resize(3);
    for (const ShardCopy& copy : shard.copies) {
      notes += printable(shard.name + ": copy " + copy.name + " for shard " + copy.shard + ": " +
                         (copy.waits_for.empty() ? "ready" : "waits for " + copy.waits_for));
      notes += '\n';
    }
    for (const std::string& warning : shard.warnings) {
      notes += printable(shard.name + ": " + warning) + '\n';
    }
  }
  return aligned(std::move(rows)) + (notes.empty() ? "" : "\n") + notes;
}

}  // namespace

int run_shard_status(const ShardClient& client, const ShardArguments& arguments) {
  constexpr const char* kVerb = "shard status";
  const Result<ShardReport> first = client.ask_node(client.typed());
  if (!first.ok()) return fail(kFailed, kVerb, first.status().message());
  if (!first->cluster || first->own.name.empty()) {
    return fail(kFailed, kVerb,
                first->cluster
                    ? "this cluster is not sharded; ram shard init makes it the first shard"
                    : "this node is in no cluster yet; see ram status " + client.typed());
  }
  std::vector<ShardSummary> shards = survey_shards(client, *first);
  warn_of_differences(shards);
  const int code = finish(kVerb, arguments.json ? shards_as_json(shards) : shards_as_table(shards));
  const std::string fault = slot_coverage_fault(shards);
  return fault.empty() ? code : fail(kFailed, kVerb, fault);
}

}  // namespace ram::cli
