#include "cli/follow/any_member.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "cli/client/client_address.h"
#include "cli/common/cluster_nodes.h"
#include "cli/load/load_shards.h"
#include "resp/protocol/dump_format.h"

namespace ram::cli {
namespace {

// The value of `name` in a map, which RESP2 sends as an array. Null if it is missing.
RespValue member_field(const RespValue& map, std::string_view name) {
  for (size_t i = 0; i + 1 < map.items.size(); i += 2) {
    if (map.items[i].text == name) return map.items[i + 1];
  }
  return {};
}

Result<SlotRange> ask_shard_slots(RespClient& node) {
  const Result<RespValue> listed = node.call({"CLUSTER", "NODES"});
  if (!listed.ok()) return listed.status();
  const std::vector<ClusterNode> nodes = parse_cluster_nodes(listed->text);
  const ClusterNode* const master = own_master(nodes);
  if (master != nullptr && master->slots.size() == 1) return master->slots.front();
  return Status::unavailable(node.address() + " does not list its own slots; try another node");
}

}  // namespace

Result<RespClient> AnyMember::connect(std::chrono::milliseconds timeout) {
  std::rotate(addresses_.begin(), addresses_.begin() + 1, addresses_.end());
  Result<RespClient> node = RespClient::connect(addresses_.back(), timeout, credentials_);
  if (!node.ok()) return node;
  std::string requests;
  for (const std::string_view name : {"RAM.MEMBERS", "MULTI", "EXEC", "RAM.STATUS"}) {
    resp::append_command(requests, {name});
  }
  const auto members = node->call_all(requests, 4);
  if (!members.ok()) return members.status();
  // Without MULTI, the commands of a batch would run one by one.
  if (const RespValue& multi = (*members)[1]; multi.reason == Reason::kNoPermission) {
    return with_reason(multi.reason, Status::invalid(printable(multi.text)));
  }
  if (Status entered = enter_shard(*node, members->back()); !entered.ok()) return entered;
  for (const RespValue& member : members->front().items) learn(member_field(member, "client").text);
  return node;
}

Status AnyMember::enter_shard(RespClient& node, const RespValue& status) {
  const Result<bool> is_denied =
      status.reason == Reason::kNoPermission ? runs_as_shard(node) : Result<bool>(false);
  if (is_denied.ok() && *is_denied) {
    return with_reason(status.reason, Status::invalid(printable(status.text)));
  }
  const std::string shard = printable(member_field(status, "shard").text);
  if (shard.empty() && shard_.empty()) return {};
  // The members include the copies that wait for a split.
  const int64_t served = member_field(status, "shard_slots").integer;
  if (served == 0) {
    return Status::unavailable(node.address() + " serves no slots; see ram shard status");
  }
  if (!slots_) {
    const Result<SlotRange> slots = served == kSlotCount ? kAllSlots : ask_shard_slots(node);
    if (!slots.ok()) return slots.status();
    shard_ = shard;
    slots_ = *slots;
  }
  if (shard != shard_) return Status::unavailable(node.address() + " has left shard " + shard_);
  // A shard keeps its first slot, so the number tells whether the range is the same.
  if (served != slots_->size()) {
    return Status::invalid("the slots of shard " + shard + " have changed; see ram shard status");
  }
  return node.call({"RAM.SHARD", "CROSSSLOT"}).status();
}

void AnyMember::learn(const std::string& address) {
  if (exposes_password(credentials_, typed_, address)) return;
  if (check_client_address(address).ok() && std::ranges::count(addresses_, address) == 0) {
    addresses_.push_front(address);
  }
}

}  // namespace ram::cli
