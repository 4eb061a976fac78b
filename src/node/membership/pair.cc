#include "node/membership/pair.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "consensus/entry_log.h"
#include "node/membership/admission_helpers.h"

namespace ram::node {
namespace {

std::string_view ip_address_in(std::string_view endpoint) {
  return endpoint.substr(0, endpoint.rfind(':'));
}

// Whether the latest configuration may be an uncommitted change from more than two voters. Those
// may have gone on without this one. After any other change, no leader is elected and no later
// entry is committed without both voters of the pair.
bool may_have_third_voter(const consensus::Replica& replica) {
  if (!replica.changing()) return false;
  const consensus::EntryLog& log = replica.log();
  const LogIndex committed = std::max(replica.commit(), log.offset());
  size_t changes = 0;
  for (LogIndex index = committed.next(); index <= log.last(); ++index) {
    if (log.at(index).kind == consensus::EntryKind::kChange) ++changes;
  }
  // With two, the committed configuration is not the one before the latest.
  return changes > 1 || replica.committed().voters() > 2;
}

void forget_strangers_if_many(const LocalNode& node, std::map<NodeId, std::string>& by_node) {
  if (by_node.size() < kPeerLinksMax) return;
  std::erase_if(by_node, [&node](const auto& entry) {
    return !node.has_replica() || node.replica().latest().find(entry.first) == nullptr;
  });
}

}  // namespace

bool is_pair(const consensus::Configuration& members) {
  const auto fits = [](const consensus::Server& server) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    if (!member) return false;
    if (server.role == consensus::Role::kVoter) return member->may_pair;
    return member->non_voting && !member->disk && !member->disk_pending;
  };
  return members.voters() == 2 && std::ranges::all_of(members.servers, fits);
}

const consensus::Server* Pair::other_voter() const {
  const consensus::Configuration& members = node_.replica().latest();
  const consensus::Server* const self = members.find(node_.id());
  if (self == nullptr || self->role != consensus::Role::kVoter || !is_pair(members)) return nullptr;
  return &*std::ranges::find_if(members.servers, [self](const consensus::Server& server) {
    return server.role == consensus::Role::kVoter && &server != self;
  });
}

void Pair::beat(Instant now) {
  std::erase_if(voter_names_, [&](const auto& entry) {
    return now - entry.second > node_.options().evict_after;
  });
  forget_strangers_if_many(node_, reached_at_);
  const consensus::Configuration& members = node_.replica().latest();
  for (const consensus::Server& server : members.servers) {
    if (server.role == consensus::Role::kVoter) {
      voter_names_[described_name(server.description)] = now;
    } else if (members.voters() > 2) {
      continue;  // it is at least two changes away from being in a pair
    }
    std::string at = node_.peers().reached_at(node_.peers().address_of(server.id), server.id);
    if (at.empty()) continue;
    reached_at_[server.id] = std::move(at);
    if (server.id == proved_dead_) proved_dead_ = {};
  }
  // The proof may need to know whether the old port refuses connections.
  const consensus::Server* const other = node_.no_quorum(now) ? other_voter() : nullptr;
  if (other != nullptr && reached_at_.contains(other->id)) {
    node_.peers().connect(reached_at_.at(other->id), Lane::kControl);
  }
}

void Pair::on_new_process(const Peer& from, const MemberDescription& described) {
  Peers& peers = node_.peers();
  const std::string at = peers.reached_at(described.address, from.id);
  // It may become the other voter, and crash before the next heartbeat.
  forget_strangers_if_many(node_, reached_at_);
  if (!at.empty()) reached_at_[from.id] = at;
  if (!node_.has_replica()) return;
  const consensus::Server* const other = other_voter();
  if (other == nullptr || is_proved_dead(other->id) || !reached_at_.contains(other->id)) return;
  if (described.name != described_name(other->description)) return;
  const std::string& before = reached_at_.at(other->id);
  if (at.empty() || ip_address_in(at) != ip_address_in(before)) return;
  if (at != before) {
    peers.connect(before, Lane::kControl);
    if (!peers.is_refused(before) && peers.reached_at(before, from.id).empty()) return;
  }
  proved_dead_ = other->id;
}

bool Pair::may_heal() const {
  const consensus::Server* const other = other_voter();
  if (other == nullptr || !is_proved_dead(other->id)) return false;
  if (may_have_third_voter(node_.replica())) return false;
  // The other voter may have removed this one, and have taken writes alone.
  if (departure_.has_asked_for_removal()) return false;
  return node_.slot().has_data() && !node_.replica().installing() && !node_.machine().shards().self;
}

}  // namespace ram::node
