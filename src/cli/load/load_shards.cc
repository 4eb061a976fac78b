#include "cli/load/load_shards.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/text.h"
#include "cli/client/shard_walk.h"
#include "cli/load/load_target.h"
#include "resp/protocol/dump_format.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"

namespace ram::cli {
namespace {

Result<LoadShard> as_load_shard(const Result<ShardReport>& report) {
  if (!report.ok()) return Status::unavailable(report.status().message());
  const std::optional<ShardSelf>& self = report->table.self;
  if (!self) return Status::unavailable("it has no data; run ram shard restore");
  if (report->in_doubt) return Status::unavailable("it is in doubt; run ram shard repair");
  if (self->served(report->cluster).range != self->range) {
    return Status::unavailable("a split has not finished; see ram shard status");
  }
  return LoadShard{*self, report->own};
}

}  // namespace

Result<RespClient> LoadShard::connect(const ShardClient& client) const {
  const Result<LoadShard> now = as_load_shard(client.ask_leader(row));
  if (!now.ok()) return now.status();
  if (now->self.deployment != self.deployment) {
    return Status::unavailable("its address leads to another deployment; see ram shard status");
  }
  if (now->self.range != self.range)
    return Status::invalid("its slots have changed during the load");
  Result<RespClient> node = client.connect(leader_address(now->row));
  if (!node.ok()) return node;
  if (const auto reply = node->call({"RAM.SHARD", "CROSSSLOT"}); !reply.ok()) return reply.status();
  return node;
}

Result<bool> is_in_cluster_mode(RespClient& node) {
  const Result<RespValue> hello = node.call({"HELLO"});
  if (!hello.ok()) return hello.status();
  return hello->field("mode").text == "cluster";
}

Result<bool> runs_as_shard(RespClient& node) {
  if (Result<bool> may_be = is_in_cluster_mode(node); !may_be.ok() || !*may_be) return may_be;
  if (const Result<RespValue> status = node.call({"RAM.STATUS"}); status.ok()) {
    return !status->field("shard").text.empty();
  }
  // For a user without that right: only a shard refuses keys of two slots. This needs a quorum.
  std::string requests;
  resp::append_command(requests, {"SELECT", kPositions});
  resp::append_command(requests, {"WATCH", "0", "1"});
  resp::append_command(requests, {"MULTI"});
  resp::append_command(requests, {"EXEC"});  // ends the watch
  const Result<std::vector<RespValue>> replies = node.call_all(requests, 4);
  if (!replies.ok()) return replies.status();
  const RespValue& watched = (*replies)[1];
  if (watched.reason != Reason::kWatchDenied) return watched.reason == Reason::kCrossSlot;
  return with_reason(watched.reason, Status::unavailable(watched.text));
}

Result<std::vector<LoadShard>> find_load_shards(const ShardClient& client,
                                                const std::string& only) {
  Result<ShardReport> known = client.ask_node(client.typed());
  if (!known.ok()) return Status::unavailable(known.status().message());
  if (!known->table.self) {
    return Status::unavailable(
        "the node's cluster has no slots; run ram shard restore if it has lost its data, or "
        "ram shard init if it is new");
  }
  const std::vector<FoundShard> found = walk_shards(client, {*known}, only);
  if (found.empty()) {
    return Status::invalid("there is no shard " + printable(only) + "; see ram shard status");
  }
  // A shard in doubt may claim slots that another serves.
  const bool is_complete = slot_coverage_fault(found).empty();
  std::vector<LoadShard> shards;
  for (const FoundShard& each : found) {
    if (is_complete && each.served().range.empty()) continue;
    Result<LoadShard> shard = as_load_shard(each.report);
    if (!shard.ok()) return about_shard(each.name, shard.status());
    shards.push_back(std::move(*shard));
  }
  if (is_complete || !only.empty()) return shards;
  return Status::unavailable(slot_coverage_fault(found) + "; see ram shard status");
}

Share share_of(SlotRange range, resp::Words& words, std::vector<std::string_view>& storage) {
  std::optional<bool> has_first;
  bool is_mixed = false;
  resp::for_each_named_key(*resp::find_command(words), words, [&](std::string_view key, auto) {
    const bool has = range.has_key(key);
    is_mixed |= has != has_first.value_or(has);
    has_first = has_first.value_or(has);
  });
  if (!is_mixed) return has_first.value_or(true) ? Share::kOwn : Share::kOther;

  const bool has_values = is_word(words[0], "MSET") && words.size() % 2 == 1;
  if (!has_values && !is_word(words[0], "DEL") && !is_word(words[0], "UNLINK")) {
    return has_first.value_or(true) ? Share::kAcrossShards : Share::kOther;  // one shard reports it
  }
  storage = {words[0]};
  for (size_t i = 1; i < words.size(); i += has_values ? 2 : 1) {
    if (!range.has_key(words[i])) continue;
    storage.push_back(words[i]);
    if (has_values) storage.push_back(words[i + 1]);
  }
  words = storage;
  return Share::kOwn;
}

}  // namespace ram::cli
