#include "node/membership/description_changes.h"

#include <cstdint>
#include <set>
#include <utility>

#include "base/level.h"
#include "base/limits.h"
#include "node/memory/memory_limit.h"
#include "node/peer/peer_message.h"
#include "node/persistence/persistence.h"
#include "ram/version.h"

namespace ram::node {
namespace {

// An incarnation may add its token's hash and its disk, and a later start may change everything but
// the name. So a late request undoes nothing but a rename, which the member then asks for again.
bool is_allowed_change(const std::string& current, const std::string& wanted, Level level) {
  std::optional<MemberDescription> before = decode_description(current);
  const std::optional<MemberDescription> after = decode_description(wanted);
  if (!before || !after || before == after) return false;
  if (after->incarnation != before->incarnation) {
    return after->starts > before->starts && after->name == before->name && after->level >= level;
  }
  before->name = after->name;
  if (before->token_hash.empty()) before->token_hash = after->token_hash;
  before->disk = before->disk || after->disk;
  if (before->disk) before->disk_pending = false;
  return before == after;
}

consensus::Configuration with_description(consensus::Configuration members, NodeId member,
                                          const std::string& description) {
  for (consensus::Server& server : members.servers) {
    if (server.id == member) server.description = description;
  }
  return members;
}

bool differ_in_incarnation(const consensus::Configuration& one,
                           const consensus::Configuration& other, NodeId member) {
  return incarnation_of(*one.find(member)) != incarnation_of(*other.find(member));
}

}  // namespace

MemberDescription own_description(const LocalNode& node, NodeId member) {
  const CoreOptions& options = node.options();
  MemberDescription description{
      .name = options.name,
      .address = options.address,
      .client = options.client,
      .version = std::string(kVersion),
      .level = options.level,
      .holds = options.level < kLevelOfThis,
      .memory_bytes_max = options.memory_bytes_max == SIZE_MAX ? 0 : options.memory_bytes_max,
      .non_voting = options.non_voting,
      .disk = node.has_disk()};
  description.disk_pending = options.disk != nullptr && !description.disk;
  description.shard = options.shard;
  description.is_copy = node.is_copy();
  // Leaders take a voter that wants no lease, and lacks this mark, for one with a bad clock.
  const bool may_want_no_lease = options.no_read_lease || !node.has_own_guard();
  description.no_read_lease = may_want_no_lease && !options.non_voting;
  description.avoid_leading = options.avoid_leading && !options.non_voting;
  description.may_pair = !options.non_voting && options.disk == nullptr && options.shard.empty();
  // A bootstrap knows only member ids.
  if (node.starts() != 0 && node.has_replica()) {
    description.incarnation = node.incarnation();
    description.starts = node.starts();
  }
  // The leader makes the final choice, because this node may lag.
  if (node.has_replica()) {
    choose_limit(description, node.incarnation(), member, node.replica().latest(),
                 node.slot().current());
  }
  return description;
}

Standing question_of_member(const LocalNode& node, Nonce nonce) {
  Standing standing;
  standing.question = nonce;
  standing.phase = Phase::kMember;
  standing.description = encode_description(own_description(node, node.id()));
  return standing;
}

// ---- as a member ----

void DescriptionChanges::take_name() {
  if (!node_.may_serve() || !node_.is_member()) return;
  const std::string& name = node_.options().name;
  if (name != node_.wanted_name()) {
    node_.log().info("this node is renamed from " + name + " to " + node_.wanted_name());
    node_.set_name(node_.wanted_name());
  }
  const Persistence* const disk = node_.persistence();
  if (disk != nullptr && disk->is_logging()) node_.options().disk->set_name(name);
}

void DescriptionChanges::ask(Instant now) {
  const std::string& hash = node_.options().token_hash;
  if (!node_.has_replica() || (hash.empty() && !node_.has_disk())) return;
  take_name();
  const consensus::Replica& replica = node_.replica();
  const consensus::Server* const self = replica.latest().find(node_.id());
  const auto current = self != nullptr ? decode_description(self->description) : std::nullopt;
  MemberDescription wanted = own_description(node_, node_.id());
  wanted.token_hash = hash;
  // The log and the manifest differ if the previous process ended during a rename.
  if (current && !node_.may_serve()) wanted.name = current->name;
  if (node_.is_described()) {
    if (!current || !node_.is_member()) return;
    wanted.disk = wanted.disk || current->disk;
    if (current->token_hash == hash && current->disk == wanted.disk &&
        current->name == wanted.name) {
      return;
    }
  }
  const DescriptionRequest request{encode_description(wanted), replica.term(), replica.last()};
  if (node_.leads()) {
    on_request(node_.id(), request.description);
    return;
  }
  if (node_.leader()) node_.peers().post_to(node_.leader(), request);
  const bool lacks_leader = !node_.leader() || node_.silence(now) >= node_.timeouts().silence;
  if (lacks_leader && node_.starts() != 0) announce(request);
}

// Any address may have changed, this node's too.
void DescriptionChanges::announce(const DescriptionRequest& request) {
  std::set<std::string> addresses = list_.addresses();
  for (const auto& [member, told] : told_) addresses.insert(told.begin(), told.end());
  for (const consensus::Server& server : node_.replica().latest().servers) {
    addresses.insert(node_.peers().address_of(server.id));
  }
  addresses.erase(node_.options().address);
  addresses.erase("");
  for (const std::string& address : addresses) node_.peers().post(address, NodeId(), request);
}

void DescriptionChanges::on_addresses(NodeId member, const std::vector<std::string>& addresses) {
  if (node_.is_described()) return;
  if (told_.size() >= kMembersMax) told_.clear();
  told_[member] = addresses;
}

// ---- as the leader ----

void DescriptionChanges::on_request(NodeId member, const std::string& description) {
  if (node_.leads()) requests_[member] = description;
}

bool DescriptionChanges::may_change() {
  const consensus::Replica& replica = node_.replica();
  std::erase_if(requests_, [&](const auto& request) {
    const consensus::Server* const server = replica.latest().find(request.first);
    return server == nullptr ||
           !is_allowed_change(server->description, request.second, node_.level_in_log());
  });
  return !replica.changing() && !replica.handing_to() && replica.barrier_committed();
}

bool DescriptionChanges::replace_incarnation(Instant now) {
  if (!may_change()) return false;
  consensus::Replica& replica = node_.replica();
  lease::LeaderLease& leases = node_.leases().leader();
  // The memory limit is judged by the data.
  if (node_.applied() < replica.barrier()) return false;
  for (const auto& [member, description] : requests_) {
    std::optional<MemberDescription> described = decode_description(description);
    const NodeId before = incarnation_of(*replica.latest().find(member));
    if (!described || !described->incarnation || described->incarnation == before) continue;
    choose_limit(*described, described->incarnation, member, replica.latest(),
                 node_.slot().current());
    const consensus::Configuration next =
        with_description(replica.latest(), member, encode_description(*described));
    if (!leases.may_replace(now, member) || !replica.change(now, next)) continue;
    leases.on_replaced(member);
    node_.log().info(described->name + " at " + described->address + " has resumed from its disk");
    return true;
  }
  return false;
}

std::optional<consensus::Configuration> DescriptionChanges::next_addition() {
  if (!may_change()) return {};
  const consensus::Configuration& latest = node_.replica().latest();
  for (const auto& [member, description] : requests_) {
    consensus::Configuration next = with_description(latest, member, description);
    if (!differ_in_incarnation(latest, next, member)) return next;
  }
  if (node_.applied() < node_.replica().barrier()) return {};
  for (const consensus::Server& server : latest.servers) {
    if (const auto lowered = lower_limit(server, latest, node_.slot().current())) {
      return with_description(latest, server.id, encode_description(*lowered));
    }
  }
  return {};
}

}  // namespace ram::node
