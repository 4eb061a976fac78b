// `ram shard status`: all shards and their nodes, and what is wrong with them.

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/json_writer.h"
#include "base/text.h"
#include "cli/admin/shard_commands.h"
#include "cli/admin/shard_definitions.h"
#include "cli/admin/status_report.h"
#include "cli/admin/table_sizes.h"
#include "cli/client/shard_walk.h"
#include "cli/common/output.h"
#include "options/units.h"

namespace ram::cli {
namespace {

// A frozen follower must not delay the answer for long.
constexpr std::chrono::seconds kFollowerTimeout{2};

struct NodeSummary {
  std::string name;
  std::string address;
  std::string role;
  std::string version;
  std::string health = "unreachable";
};

struct ShardSummary {
  std::string name;
  SlotRange range;
  std::string state = "unreachable";
  bool is_empty = false;  // its state is "doubt", although no other shard knows of it
  uint64_t keys = 0;
  uint64_t memory_bytes = 0;
  std::string leader;
  std::string address;
  std::vector<NodeSummary> nodes;
  std::vector<ShardCopy> copies;
  std::vector<std::string> warnings;
  std::map<DefinitionKind, ShardDefinitions> definitions;  // those that the user may read
};

// Skips whatever the user has no right to see.
void add_shard_figures(RespClient& leader, bool serves, ShardSummary& shard) {
  if (const Result<RespValue> status = leader.call({"RAM.STATUS"}); status.ok()) {
    shard.leader = status->field("name").text;
    shard.memory_bytes = static_cast<uint64_t>(status->field("memory_bytes").integer);
    const std::string& reason = status->field("health_reason").text;
    if (serves && !reason.empty()) shard.warnings.push_back(reason);
    for (const StatusReport::Advice& advice : StatusReport(*status, {}).advice()) {
      if (find_health_code(advice.code) != HealthCode::kShardSilent) continue;
      shard.warnings.push_back(advice.code + ": " + advice.text);
    }
  }
  if (const Result<RespValue> info = leader.call({"INFO", "keyspace"}); info.ok()) {
    shard.keys = TableSizes(info->text).keys();
  }
  if (const Result<RespValue> members = leader.call({"RAM.MEMBERS"}); members.ok()) {
    for (const RespValue& member : members->items) {
      if (member.field("client").text.empty()) continue;  // a copy, or part of a program
      shard.nodes.push_back(
          {member.field("name").text, member.field("client").text,
           member.field("leader").integer != 0 ? "leader" : member.field("role").text,
           member.field("version").text});
      if (member.field("leader").integer != 0) shard.nodes.back().address = shard.address;
    }
    std::ranges::sort(shard.nodes, {}, &NodeSummary::name);
  }
  for (const DefinitionKind kind : kDefinitionKinds) {
    if (!serves) break;
    ShardDefinitions found;
    // ACL LIST is enough to compare users, even without the right to the stored rules of `default`.
    if (read_definitions(leader, kind, found).ok() || !found.listed.empty()) {
      shard.definitions[kind] = found;
    }
  }
}

void add_node_health(const ShardClient& client, NodeSummary& node) {
  Result<RespClient> asked = client.connect(node.address);
  const Result<RespValue> status = asked.ok() ? asked->call({"RAM.STATUS"}) : asked.status();
  // Another node may have the address by now.
  if (!status.ok() || status->field("name").text != node.name) return;
  node.health = StatusReport(*status, {}).health_line();
}

// What the shard waits for, if anything.
std::string shard_advice(const ShardReport& report) {
  const std::string repair = "run ram shard repair " + leader_address(report.own);
  const std::optional<ShardSelf>& self = report.table.self;
  if (!self) {
    return "it has no data; run ram shard restore FILE " + leader_address(report.own) +
           ", or to serve it empty, " + repair + " --accept-loss" +
           (report.callers.empty() ? ". If the deployment is new, run ram shard init; the nodes of "
                                     "a further shard need --split-from"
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

ShardSummary summarize_shard(const ShardClient& client, const FoundShard& found) {
  ShardSummary shard{.name = found.name, .range = found.range};
  if (!found.report.ok()) {
    std::string why = found.report.status().message();
    if (reason_of(found.report.status()) == Reason::kNobodyListens) {
      why += ". If they run at new addresses, run ram shard repair " + client.typed() +
             " --also ADDRESS";
    }
    shard.warnings.push_back(std::move(why));
    return shard;
  }
  shard.state = shard_state_name(found.served().state);
  shard.is_empty =
      !found.report->table.self && found.report->callers.empty() && found.report->calls.empty();
  shard.address = leader_address(found.report->own);
  shard.copies = found.report->copies;
  if (std::string advice = shard_advice(*found.report); !advice.empty()) {
    shard.warnings.push_back(std::move(advice));
  }
  if (Result<RespClient> leader = client.connect(shard.address); leader.ok()) {
    add_shard_figures(*leader, !found.served().range.empty(), shard);
  }
  ask_in_parallel(shard.nodes.size(), [&](size_t i) {
    NodeSummary& node = shard.nodes[i];
    add_node_health(node.role == "leader" ? client : client.within(kFollowerTimeout), node);
  });
  return shard;
}

// Each as in "app (missing)". Rules and sources are not shown.
std::vector<std::string> describe_differences(const ShardDefinitions& first,
                                              const ShardDefinitions& other) {
  // A user may have the right to ACL LIST, but not to the stored rules of `default`.
  const bool has_stored = !first.stored_default.empty() && !other.stored_default.empty();
  const Definitions expected = has_stored ? first.stored() : first.listed;
  const Definitions found = has_stored ? other.stored() : other.listed;
  std::vector<std::string> names;
  for (const auto& [name, text] : changes_between(expected, found)) {
    std::string how = !text ? "missing" : expected.contains(name) ? "changed" : "extra";
    if (text && name.kind == DefinitionKind::kSetting && expected.contains(name)) {
      how = "'" + *text + "', not '" + expected.at(name) + "'";
    }
    names.push_back(name.name + " (" + how + ")");
  }
  return names;
}

// Compares each shard with the first that has answered.
void compare_definitions(const ShardClient& client, std::vector<ShardSummary>& shards) {
  std::map<DefinitionKind, const ShardSummary*> first_with;
  for (ShardSummary& shard : shards) {
    for (const auto& [kind, own] : shard.definitions) {
      const ShardSummary& first = *first_with.try_emplace(kind, &shard).first->second;
      if (own.has_other_password_file(first.definitions.at(kind))) {
        shard.warnings.push_back("its --password-file differs from that of shard " + first.name);
      }
      const std::vector<std::string> names = describe_differences(first.definitions.at(kind), own);
      if (names.empty()) continue;
      const std::string what =
          kind == DefinitionKind::kLibrary ? "function" : std::string(definition_kind_name(kind));
      shard.warnings.push_back("its " + what + "s differ from those of shard " + first.name + ": " +
                               comma_list(names) + "; to keep those of one shard, run ram shard " +
                               "sync NAME " + client.typed());
    }
  }
}

// Adds a warning to each shard that has a rival. Returns the first, if any.
std::string warn_of_rivals(const std::vector<FoundShard>& found,
                           std::vector<ShardSummary>& shards) {
  std::string first;
  for (size_t i = 0; i < found.size(); ++i) {
    if (!found[i].report.ok()) continue;
    for (const ShardCall& call : found[i].report->calls) {
      if (!call.is_rival) continue;
      shards[i].warnings.push_back(
          "shard " + call.row.name + " at " + leader_address(call.row) +
          " belongs to another deployment that has a shard " + found[i].name +
          " too, so two shards may serve the same keys; stop the wrong side. If that is this one, "
          "dump it, restart it empty, and repair it");
      if (first.empty()) first = shards[i].warnings.back();
    }
  }
  return first;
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
  json.key("nodes").array([&] {
    for (const NodeSummary& node : shard.nodes) {
      json.object([&] {
        json.key("name").value(node.name).key("address").value(node.address);
        json.key("role").value(node.role).key("version").value(node.version);
        json.key("health").value(node.health);
      });
    }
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
  std::vector<std::vector<std::string>> nodes = {
      {"NODE", "SHARD", "ADDRESS", "ROLE", "VERSION", "HEALTH"}};
  std::string notes;
  for (const ShardSummary& shard : shards) {
    rows.push_back({shard.name, slot_range_text(shard.range),
                    shard.is_empty ? "empty" : shard.state, std::to_string(shard.keys),
                    format_size(shard.memory_bytes), shard.leader, shard.address});
    if (shard.address.empty()) rows.back().resize(3);
    for (const NodeSummary& node : shard.nodes) {
      nodes.push_back({node.name, shard.name, node.address, node.role, node.version, node.health});
    }
    for (const ShardCopy& copy : shard.copies) {
      notes += printable(shard.name + ": copy " + copy.name + " for shard " + copy.shard + ": " +
                         (copy.waits_for.empty() ? "ready" : "waits for " + copy.waits_for));
      notes += '\n';
    }
    for (const std::string& warning : shard.warnings) {
      notes += printable(shard.name + ": " + warning) + '\n';
    }
  }
  const std::string node_table = nodes.size() > 1 ? "\n" + aligned(std::move(nodes)) : "";
  return aligned(std::move(rows)) + node_table + (notes.empty() ? "" : "\n") + notes;
}

}  // namespace

int run_shard_status(const ShardClient& client, const ShardArguments& arguments) {
  constexpr const char* kVerb = "shard status";
  const Result<ShardReport> typed = ask_typed_shard(client);
  if (!typed.ok()) return fail(kFailed, kVerb, typed.status().message());
  const std::vector<FoundShard> found = walk_shards(client, {*typed});
  std::vector<ShardSummary> shards(found.size());
  ask_in_parallel(found.size(), [&](size_t i) { shards[i] = summarize_shard(client, found[i]); });
  compare_definitions(client, shards);
  const std::string rival = warn_of_rivals(found, shards);
  const int code = finish(kVerb, arguments.json ? shards_as_json(shards) : shards_as_table(shards));
  const std::string fault = rival.empty() ? slot_coverage_fault(found) : rival;
  return fault.empty() ? code : fail(kFailed, kVerb, fault);
}

}  // namespace ram::cli
