#include "node/shards/publish_forwarding.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "machine/record.h"
#include "node/peer/member_description.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

std::vector<std::string> leader_addresses(const ShardTable& table) {
  std::vector<std::string> addresses;
  for (const ShardRow& row : table.map) {
    for (const ShardMember& member : row.members) {
      if (member.id == row.leader) addresses.push_back(member.address);
    }
  }
  // A granted child may serve before it is in the map. Its first founder usually leads.
  if (!table.self || table.self->state != ShardState::kGranted) return addresses;
  const std::optional<ShardSplit>& split = table.self->split;
  if (!split || split->founders.empty()) return addresses;
  if (const auto founder = decode_description(split->founders.front().description)) {
    addresses.push_back(founder->address);
  }
  return addresses;
}

}  // namespace

void PublishForwarding::on_published(std::string_view record, const value::Operation& message) {
  const std::optional<ShardSelf>& self = node_.machine().shards().self;
  if (!self || message.kind != value::OperationKind::kPublish) return;
  if (machine::RecordReader(record).header().origin != node_.incarnation()) return;
  // Only a write's reply distinguishes a forwarded message from one that a client of this node
  // published, and a recovery has no such replies.
  if (node_.machine().parameters().cluster != node_.cluster()) return;
  // The session counts a write once it is applied.
  const Sequence write = node_.machine().sessions().find(node_.incarnation())->last().next();
  published_.emplace(write, ShardPublish{self->deployment, ++last_number_, std::string(message.key),
                                         std::string(message.value)});
}

void PublishForwarding::send() {
  const std::vector<std::string> addresses = leader_addresses(node_.machine().shards());
  for (auto& published : std::exchange(published_, {})) {
    const PeerMessage message = std::move(published.second);
    for (const std::string& address : addresses) node_.peers().post(address, NodeId(), message);
  }
}

void PublishForwarding::on_message(Instant, const Peer& from, const Heading& heading,
                                   const ShardPublish& publish) {
  if (!node_.is_member() || node_.is_copy() || heading.cluster == node_.cluster()) return;
  const std::optional<ShardSelf>& self = node_.machine().shards().self;
  if (!self || self->deployment != publish.deployment) return;
  if (received_.size() > kShardsMax * kMembersMax) received_.erase(received_.begin());
  uint64_t& last = received_[from.id];
  if (publish.number <= last) return;
  last = publish.number;

  std::string section;
  const Level level =
      value::encode(section, value::Operation{.kind = value::OperationKind::kPublish,
                                              .key = publish.channel,
                                              .value = publish.message});
  std::string transaction = value::encode_transaction(0, {}, 1, section, level);
  if (!value::check_transaction(transaction).ok()) return;
  own_.add(std::move(transaction), kNever, [this](const Status&, const value::Reply* reply) {
    if (reply != nullptr) published_.erase(own_.floor());  // so it is not forwarded again
  });
}

}  // namespace ram::node
