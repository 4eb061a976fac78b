#include "node/membership/pair.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "node/membership/admission_helpers.h"

namespace ram::node {
namespace {

std::string_view ip_address_in(std::string_view endpoint) {
  return endpoint.substr(0, endpoint.rfind(':'));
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
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.role != consensus::Role::kVoter) continue;
    voter_names_[described_name(server.description)] = now;
  }
  const consensus::Server* const other = other_voter();
  if (other == nullptr) return;
  if (other->id != other_.id) other_ = {other->id, described_name(other->description)};
  std::string at = node_.peers().reached_at(node_.peers().address_of(other->id), other->id);
  if (at.empty()) return;
  other_.reached_at = std::move(at);
  other_.is_dead = false;
}

void Pair::on_new_process(const Peer& from, const MemberDescription& described) {
  const std::string& before = other_.reached_at;
  if (before.empty() || other_.is_dead || described.name != other_.name) return;
  Peers& peers = node_.peers();
  const std::string at = peers.reached_at(described.address, from.id);
  if (at.empty() || ip_address_in(at) != ip_address_in(before)) return;
  if (at != before) {
    peers.connect(before, Lane::kControl);
    if (!peers.is_refused(before) && peers.reached_at(before, from.id).empty()) return;
  }
  other_.is_dead = true;
}

bool Pair::may_heal() const {
  const consensus::Server* const other = other_voter();
  if (other == nullptr || !is_proved_dead(other->id)) return false;
  // Under the configuration before, other voters may have gone on without this one.
  if (node_.replica().changing()) return false;
  // The other voter may have removed this one, and have taken writes alone.
  if (departure_.has_asked_for_removal()) return false;
  return node_.slot().has_data() && !node_.replica().installing() && !node_.machine().shards().self;
}

}  // namespace ram::node
