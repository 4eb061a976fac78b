#include "node/membership/meetings.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "node/membership/askers.h"
#include "node/membership/description_changes.h"
#include "node/membership/own_list.h"
#include "node/peer/standby_rotation.h"
#include "node/persistence/persistence.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

constexpr Duration kMeetingLifetime = 3 * kQuestionInterval;
// Tells these questions from those of the bootstrap, which count up from 1.
constexpr uint64_t kMeetingQuestionBit = uint64_t{1} << 61U;

// A cluster without data directories has no backup from which it could be recovered.
bool has_no_directories(const LocalNode& node) {
  const auto has_directory = [](const consensus::Server& server) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    return !member || member->disk || member->disk_pending;
  };
  return node.has_replica() && std::ranges::none_of(node.replica().latest().servers, has_directory);
}

// Standbys leave each other to the voters. But a node that may vote could bootstrap while no voter
// can ask it, so all members watch it, unless they are too many to be linked with each other.
bool is_watched(const LocalNode& node, const consensus::Server& member) {
  return node.peers().needs_link(member) ||
         (rotating_standbys(node.replica().latest()) == 0 && may_vote(member.description));
}

}  // namespace

// ---- this node ----

ClusterId Meetings::own_cluster() const {
  const Persistence* const disk = node_.persistence();
  if (node_.has_replica() || disk == nullptr || disk->is_loading()) return node_.cluster();
  return disk->found().cluster;
}

// This and the next require own_cluster().
bool Meetings::is_ancestor(ClusterId cluster) const {
  if (node_.has_replica()) return node_.machine().parameters().goes_on_from(cluster);
  return std::ranges::count(node_.persistence()->found().ancestors, cluster) > 0;
}

bool Meetings::is_only_member() const {
  if (node_.has_replica()) return node_.leads() && node_.replica().latest().servers.size() == 1;
  const Found& found = node_.persistence()->found();
  return found.start == DiskStatus::Start::kResumed && found.members.servers.size() == 1 &&
         found.members.find(found.member) != nullptr;
}

bool Meetings::is_heir(ClusterId cluster) const {
  const auto claim = claims_.find(cluster);
  return claim != claims_.end() && claim->second.ancestor == own_cluster();
}

bool Meetings::is_sharded() const {
  return node_.has_replica() && node_.machine().served().is_shard();
}

bool Meetings::has_leader(Instant now) const {
  return node_.leader() && !node_.no_quorum(now);
}

// ---- incoming messages ----

bool Meetings::admit(Instant now, const std::string& address, Frame& frame) {
  const ClusterId cluster = frame.heading.cluster;
  if (const auto* refounded = std::get_if<Refounded>(&frame.message)) {
    return admit_claim(now, address, cluster, refounded->ancestor);
  }
  if (const auto* standing = std::get_if<Standing>(&frame.message);
      standing != nullptr && standing->answer == question()) {
    if (standing->phase != Phase::kFresh) {
      fresh_.erase(address);
    } else if (fresh_.size() < kMembersMax || fresh_.contains(address)) {
      fresh_[address] = now;
    }
    if (!is_heir(cluster) || has_leader(now)) {
      on_answer(now, address, cluster, *standing);
      return false;
    }
    claims_[cluster].unconfirmed_since = kNever;
    frame.heading.destination = node_.id();
    frame.message = Refounded{own_cluster()};
  } else if (const auto* survey = std::get_if<RecoveryQuestion>(&frame.message)) {
    if (survey->nonce && cluster == own_cluster() && surveyors_.size() < kSurvivorsMax) {
      surveyors_.insert(address);
    }
  } else if (is_member_call(frame)) {
    meet(now, address, cluster);
  }
  return true;
}

bool Meetings::admit_claim(Instant now, const std::string& address, ClusterId heir,
                           ClusterId ancestor) {
  if (!heir || !ancestor || ancestor != own_cluster() || heir == ancestor) return false;
  if (claims_.size() >= kMembersMax && !claims_.contains(heir)) claims_.clear();
  Claim& claim = claims_[heir];
  claim.ancestor = ancestor;
  if (has_leader(now)) {
    meet(now, address, heir);
    return false;
  }
  if (surveyors_.contains(address) || has_no_directories(node_)) return true;
  claim.unconfirmed_since = std::min(claim.unconfirmed_since, now);
  if (now - claim.unconfirmed_since >= node_.timeouts().no_quorum) meet(now, address, heir);
  if (now >= next_confirmation_) {
    next_confirmation_ = now + node_.timeouts().heartbeat;
    ask(known_addresses());
  }
  return false;
}

// The sender takes this node for a member of another cluster.
bool Meetings::is_member_call(const Frame& frame) const {
  const ClusterId cluster = frame.heading.cluster;
  const auto* const raft = std::get_if<RaftMessage>(&frame.message);
  if (raft == nullptr || !cluster || cluster == node_.cluster() || !node_.is_member()) return false;
  if (is_ancestor(cluster)) return std::holds_alternative<LeaderNews>(raft->news);
  // Parent and child meet in each split. Hints detect two clusters with the same slots.
  return !is_sharded();
}

bool Meetings::on_answer(Instant now, const std::string& address, ClusterId cluster,
                         const Standing& standing) {
  const CoreOptions& options = node_.options();
  if (!cluster || !own_cluster() || address == options.address) return false;
  const bool is_led = !standing.leader.empty();
  // An only member's cluster can have another leader only if one of the two runs on a copy.
  if (cluster == own_cluster() && (!is_only_member() || standing.leader != address)) return false;
  if (is_ancestor(cluster) && !is_led) return false;
  if (!options.shard.empty() || is_sharded()) {
    // The nodes of a child are in two clusters until all of them have forked.
    const bool may_be_copy = node_.has_replica() ? node_.is_copy() : !options.split_from.empty();
    const std::optional<MemberDescription> other = decode_description(standing.description);
    if (may_be_copy || !is_led || !other || other->is_copy || other->shard != options.shard) {
      return false;
    }
  }
  meet(now, address, cluster);
  return true;
}

// ---- asking ----

void Meetings::beat(Instant now, FunctionRef<bool(NodeId member)> is_reachable) {
  if (has_leader(now)) surveyors_.clear();
  // Until the raise, the answers also show old members (old_members.h).
  const bool asks_all = node_.awaits_raise();
  std::erase_if(fresh_, [&](const auto& one) { return now - one.second >= kMeetingLifetime; });
  // A joiner learns who is reachable only from a leader.
  const bool is_view_stale = !node_.is_member() && node_.no_quorum(now);
  std::set<std::string> unheard = known_addresses();
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id == node_.id()) continue;
    const std::string address = node_.peers().address_of(server.id);
    if (!is_watched(node_, server)) {
      unheard.erase(address);
    } else if (!asks_all && !is_view_stale && is_reachable(server.id)) {
      unheard.erase(address);
      if (!node_.peers().needs_link(server)) node_.peers().connect(address, Lane::kControl);
    }
  }
  // A link that an alias has shared is dialled again only when it is used.
  for (const std::string& address : unheard) node_.peers().connect(address, Lane::kControl);
  if (asks_all || now >= next_probe_) {
    next_probe_ = now + kQuestionInterval;
    unheard_.clear();
  }
  std::set<std::string> due = unheard;
  for (const std::string& asked : std::exchange(unheard_, std::move(unheard))) due.erase(asked);
  ask(due);
}

void Meetings::on_link_up(const std::string& address) {
  if (!node_.has_replica()) return;
  const auto is_left_to_voters = [&](const consensus::Server& server) {
    return !is_watched(node_, server) && node_.peers().address_of(server.id) == address;
  };
  if (std::ranges::any_of(node_.replica().latest().servers, is_left_to_voters)) return;
  if (known_addresses().contains(address)) ask({address});
}

Nonce Meetings::question() const {
  return Nonce(node_.incarnation().value | kMeetingQuestionBit);
}

std::set<std::string> Meetings::known_addresses() const {
  std::set<std::string> addresses = list_.addresses();
  const std::vector<std::string> members = node_.has_replica()
                                               ? node_.peers().addresses_of_members()
                                               : stored_addresses(node_.persistence()->found());
  addresses.insert(members.begin(), members.end());
  for (const auto& [address, answered] : fresh_) addresses.insert(address);
  addresses.erase(node_.options().address);
  return addresses;
}

// The question names no cluster, so that every node answers it with its own. An answer shows who
// is there, even if the address is a DNS name or an alias.
void Meetings::ask(const std::set<std::string>& addresses) {
  if (addresses.empty()) return;
  const Standing standing = question_of_member(node_, question());
  for (const std::string& address : addresses) node_.peers().post_as_stranger(address, standing);
}

// ---- texts for operators ----

void Meetings::meet(Instant now, const std::string& address, ClusterId cluster) {
  std::erase_if(meetings_, [&](const auto& meeting) { return now >= meeting.second.until; });
  if (!meetings_.contains(cluster)) {
    if (meetings_.size() >= kMembersMax) return;
    node_.log().warning(note(address, cluster));
  }
  meetings_[cluster] = {address, now + node_.timeouts().patience(kMeetingLifetime)};
}

std::vector<std::string> Meetings::notes(Instant now) const {
  std::vector<std::string> texts;
  for (const auto& [cluster, meeting] : meetings_) {
    if (now < meeting.until) texts.push_back(note(meeting.address, cluster));
  }
  return texts;
}

std::string Meetings::describe_any(Instant now) const {
  for (const auto& [cluster, meeting] : meetings_) {
    if (now < meeting.until) return describe(meeting.address, cluster);
  }
  return {};
}

std::string Meetings::describe(const std::string& address, ClusterId cluster) const {
  const std::string other = "the node at " + address;
  if (cluster == own_cluster()) {
    return other + " leads another cluster with the same id, because a data directory was copied";
  }
  return other + " belongs to another cluster, " + text_of(cluster) +
         (is_heir(cluster) ? ", which was recovered from this one" : "") +
         (is_ancestor(cluster) ? ", from which this one was recovered" : "");
}

std::string Meetings::note(const std::string& address, ClusterId cluster) const {
  // A recovered node keeps calling the addresses that it has left behind.
  const std::string if_harmless =
      is_heir(cluster) ? "if it only runs on a backup, stop it"
                       : "if the two are meant to be separate, remove the other's addresses from "
                         "--join, and any member at such an address with `ram evict`";
  return describe(address, cluster) + "; " + if_harmless + "; otherwise " +
         std::string(kKeepOneCluster);
}

}  // namespace ram::node
