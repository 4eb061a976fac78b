#include "cli/backup/load_shards.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/text.h"
#include "cli/backup/shard_addresses.h"
#include "resp/protocol/shard_messages.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"

namespace ram::cli {
namespace {

constexpr std::chrono::seconds kShardSearchTimeout{10};

struct ShardAtNode {
  ShardSelf self;
  ShardMap map;  // with its own row
  bool in_doubt = false;
};

Result<ShardAtNode> shard_at_node(RespClient& node) {
  const Result<RespValue> reply = node.call({"RAM.SHARD", "REPORT"});
  if (!reply.ok()) return reply.status();
  const ShardReport report = resp::decode_shard_report(reply->text).value_or(ShardReport());
  const std::optional<ShardSelf>& self = report.table.self;
  if (!self) return Status::unavailable("the node belongs to no shard; see ram shard status");
  ShardAtNode found{*self, report.table.map, report.in_doubt};
  merge_row(found.map, report.own);
  return found;
}

// The name of the node's shard, or an empty one. Nothing: the node does not say. Unlike RAM.SHARD
// REPORT, this does not wait for a quorum.
std::optional<std::string> shard_name_at(RespClient& node, const RespValue& hello) {
  if (std::ranges::count(hello.items, std::string_view("cluster"), &RespValue::text) == 0)
    return "";
  const Result<RespValue> status = node.call({"RAM.STATUS"});
  for (size_t i = 0; status.ok() && i + 1 < status->items.size(); i += 2) {
    if (status->items[i].text == "shard") return status->items[i + 1].text;
  }
  return std::nullopt;
}

Result<ShardAtNode> shard_at_address(const std::string& address, const Credentials& credentials) {
  Result<RespClient> node = RespClient::connect(address, kShardSearchTimeout, credentials);
  if (!node.ok()) return node.status();
  return shard_at_node(*node);
}

// Asks the shard of `row` for its range, and adds its map to that of `known`.
Result<LoadShard> reach_load_shard(const ShardRow& row, ShardAtNode& known,
                                   const std::string& typed, const Credentials& credentials) {
  LoadShard shard{known.self.deployment, row.name, {}, {}};
  const Result<std::vector<std::string>> listed = addresses_for_backup(row, typed, credentials);
  if (listed.ok()) shard.addresses = *listed;
  if (row.name == known.self.name) shard.addresses.insert(shard.addresses.begin(), typed);
  Status why = listed.status();
  for (auto address = shard.addresses.begin(); address != shard.addresses.end(); ++address) {
    const Result<ShardAtNode> found = shard_at_address(*address, credentials);
    if (!found.ok()) {
      if (why.ok() || !listed.ok()) why = found.status();
    } else if (found->in_doubt) {
      why = Status::unavailable("it is in doubt; run ram shard repair");
    } else if (found->self.deployment != shard.deployment || found->self.name != shard.name) {
      why = Status::unavailable(*address + " belongs to another shard; see ram shard status");
    } else {
      shard.range = found->self.range;
      std::rotate(shard.addresses.begin(), address, shard.addresses.end());
      for (const ShardRow& other : found->map) merge_row(known.map, other);
      return shard;
    }
  }
  return about_shard(shard.name, why);
}

Status prepare_for_load(RespClient& node, const LoadShard& shard) {
  const Result<ShardAtNode> found = shard_at_node(node);
  if (!found.ok()) return found.status();
  if (found->self.deployment != shard.deployment || found->self.range != shard.range) {
    return Status::invalid(
        "its slots have changed during the load; the new shard can resume only a load from a file, "
        "without --shard");
  }
  return node.call({"RAM.SHARD", "CROSSSLOT"}).status();
}

}  // namespace

// A node may have died long before the pass of its shard begins.
Result<RespClient> LoadShard::connect(std::chrono::milliseconds timeout,
                                      const Credentials& credentials) {
  Status why;
  for (size_t left = addresses.size(); left > 0 && why.code() != Code::kInvalid; --left) {
    std::rotate(addresses.begin(), addresses.begin() + 1, addresses.end());
    Result<RespClient> node = RespClient::connect(addresses.back(), timeout, credentials);
    why = node.ok() ? prepare_for_load(*node, *this) : node.status();
    if (why.ok()) return node;
  }
  return about_shard(name, why);
}

Result<std::vector<LoadShard>> find_load_shards(const std::string& address,
                                                const Credentials& credentials,
                                                const std::string& only,
                                                std::unique_ptr<RespClient>& spare) {
  std::vector<LoadShard> shards;
  Result<RespClient> node = RespClient::connect(address, kShardSearchTimeout, credentials);
  // HELLO needs no right, so the ACL LOG of an unsharded cluster gets no entry.
  const Result<RespValue> hello =
      node.ok() ? node->call({"HELLO"}) : Result<RespValue>(node.status());
  if (!hello.ok() && only.empty()) return shards;
  if (!hello.ok()) return hello.status();
  const std::optional<std::string> name = shard_name_at(*node, *hello);
  if (name && name->empty()) {
    if (!only.empty()) return Status::invalid(address + " runs without --shard");
    spare = std::make_unique<RespClient>(std::move(*node));
    return shards;
  }
  Result<ShardAtNode> known = shard_at_node(*node);
  if (!known.ok() && !name && only.empty()) return shards;
  if (!known.ok()) return known.status();
  if (!only.empty()) {
    const ShardRow* const row = find_shard(known->map, only);
    if (row == nullptr)
      return Status::invalid("there is no shard " + printable(only) + "; see ram shard status");
    Result<LoadShard> shard = reach_load_shard(ShardRow(*row), *known, address, credentials);
    if (!shard.ok()) return shard.status();
    return std::vector{std::move(*shard)};
  }
  for (uint16_t slot = 0; slot < kSlotCount; slot = shards.back().range.end) {
    const auto gap = [slot] {
      return Status::unavailable("no shard begins at slot " + std::to_string(slot) +
                                 "; see ram shard status");
    };
    const ShardRow* const row = shard_at(known->map, slot);
    if (row == nullptr) return gap();
    Result<LoadShard> shard = reach_load_shard(ShardRow(*row), *known, address, credentials);
    if (!shard.ok()) return shard.status();
    if (shard->range.first != slot) return gap();
    shards.push_back(std::move(*shard));
  }
  return shards;
}

std::string hash_tag_of(uint16_t slot) {
  uint32_t number = 0;
  while (slot_of(std::to_string(number)) != slot) ++number;
  return "{" + std::to_string(number) + "}";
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
