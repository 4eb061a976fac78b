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

// Unlike RAM.SHARD REPORT, this does not wait for a quorum.
bool reports_no_shard(RespClient& node) {
  const Result<RespValue> status = node.call({"RAM.STATUS"});
  for (size_t i = 0; status.ok() && i + 1 < status->items.size(); i += 2) {
    if (status->items[i].text == "shard") return status->items[i + 1].text.empty();
  }
  return false;
}

Result<ShardAtNode> shard_at_address(const std::string& address, const Credentials& credentials,
                                     std::unique_ptr<RespClient>* spare = nullptr) {
  Result<RespClient> node = RespClient::connect(address, kShardSearchTimeout, credentials);
  if (!node.ok()) return node.status();
  // HELLO needs no right, so the ACL LOG of an unsharded cluster gets no entry.
  const Result<RespValue> hello = node->call({"HELLO"});
  if (!hello.ok()) return hello.status();
  if (std::ranges::none_of(hello->items,
                           [](const RespValue& item) { return item.text == "cluster"; }) ||
      reports_no_shard(*node)) {
    if (spare != nullptr) *spare = std::make_unique<RespClient>(std::move(*node));
    return Status::invalid(address + " runs without --shard");
  }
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
      why = found.status();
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

}  // namespace

Result<RespClient> LoadShard::connect(std::chrono::milliseconds timeout,
                                      const Credentials& credentials) {
  std::rotate(addresses.begin(), addresses.begin() + 1, addresses.end());
  Result<RespClient> node = RespClient::connect(addresses.back(), timeout, credentials);
  const Result<ShardAtNode> found =
      node.ok() ? shard_at_node(*node) : Result<ShardAtNode>(node.status());
  if (!found.ok()) return about_shard(name, found.status());
  if (found->self.deployment != deployment || found->self.range != range) {
    return Status::invalid("the slots of shard " + name +
                           " have changed during the load; a new shard starts the file over, so "
                           "flush all shards first unless it is a dump or an RDB file");
  }
  const Result<RespValue> allowed = node->call({"RAM.SHARD", "CROSSSLOT"});
  if (!allowed.ok()) return about_shard(name, allowed.status());
  return node;
}

Result<std::vector<LoadShard>> find_load_shards(const std::string& address,
                                                const Credentials& credentials,
                                                const std::string& only,
                                                std::unique_ptr<RespClient>& spare) {
  std::vector<LoadShard> shards;
  Result<ShardAtNode> known = shard_at_address(address, credentials, &spare);
  if (!known.ok() && only.empty()) return shards;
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
