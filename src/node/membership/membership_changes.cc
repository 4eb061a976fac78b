// What Membership does while this node leads: membership changes and leadership transfer.

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/check.h"
#include "machine/record.h"
#include "node/ephemeral/sweep.h"
#include "node/membership/membership.h"
#include "node/peer/member_description.h"
#include "node/shards/copies.h"

namespace ram::node {

using consensus::Role;
using consensus::Server;

namespace {

bool waits_for_room(const LocalNode& node) {
  if (node.is_described()) return false;
  const consensus::Configuration& members = node.replica().committed();
  const Server* const self = find_incarnation(members, node.incarnation());
  return self != nullptr &&
         !why_no_room(*self, node.options().fitting_bytes, members, node.slot().current()).empty();
}

// Leases that rest on one kernel need a majority of the voters there (R7, R12.5). So their holders
// learn of a new member before it can vote, and a leader that may have moved changes nothing.
bool leases_allow(Instant now, const LocalNode& node, const consensus::Configuration& next) {
  const consensus::Replica& replica = node.replica();
  const bool promotes = next.voters() > replica.latest().voters();
  if (promotes && node.stable() < replica.committed_configuration_index()) return false;
  return node.leases().leader().may_replace(now, node.id());
}

}  // namespace

void Membership::on_leader_change(Instant now, bool begins) {
  if (begins) admission_.restart(now);
  if (!node_.leads()) hand_over_.end();
  descriptions_.on_leader_change();
  removal_.drop();
}

void Membership::beat_changes(Instant now, Submit submit) {
  if (!node_.clock_trusted() || node_.options().non_voting || node_.is_copy() ||
      admission_.surplus_voter(now, node_.replica()) == node_.id()) {
    begin_hand_over(now, NodeId());
  }
  admission_.beat(now, node_.replica());
  for (const Server& server : node_.replica().latest().servers) {
    if (belongs_elsewhere(node_.machine().shards(), server)) admission_.dismiss(server.id);
  }
  mark_silent_nodes(now, submit);
  evict_marked_members(now);
  manage(now);
  // A leader that waits for room removes no expired or ephemeral keys, so it hands over. Its
  // successor may have to wait too, so it is chosen at random, and a membership change that could
  // end the wait comes first.
  if (!waits_for_room(node_)) return;
  const std::vector<Server>& servers = node_.replica().latest().servers;
  constexpr uint64_t kAvoidingOneIn = 16;  // such a voter may be the only one with room
  const uint64_t dice = node_.draw_random();
  const Server& drawn = servers[dice % servers.size()];
  if (avoids_leading(drawn.description) && dice / servers.size() % kAvoidingOneIn != 0) return;
  begin_hand_over(now, drawn.id);
}

std::string Membership::evict(Instant now, NodeId member) {
  std::string refused = admission_.evict(now, member, node_.replica());
  if (refused.empty()) removal_.hurry();
  return refused;
}

void Membership::on_message(Instant, const Peer& from, const Heading& heading,
                            const DescriptionRequest& request) {
  if (!node_.has_replica() || heading.cluster != node_.cluster() || from.id == node_.id()) return;
  if (!heading.destination)
    node_.peers().post_to(from.id, MemberAddresses{node_.peers().addresses_of_members()});
  const consensus::Server wanted{from.id, request.description, Role::kStandby};
  if (node_.replica().latest().find(from.id) != nullptr &&
      incarnation_of(wanted) == heading.sender()) {
    descriptions_.on_request(from.id, request.description);
  }
}

void Membership::on_message(Instant /*now*/, const Peer& from, const Heading& heading,
                            const MemberAddresses& told) {
  if (node_.accepts(heading)) descriptions_.on_addresses(from.id, told.addresses);
}

// Sets the conditions that a node must meet to join.
void Membership::set_entry_terms() {
  admission_.expect(std::max(node_.level_in_log(), kLevelServedMin),
                    least_acceptable_limit(node_.replica().latest(), node_.slot().current()));
}

// Makes the next membership change, if one is due and allowed. Requires: this node is the leader,
// and LeaderWatch has recorded that.
void Membership::manage(Instant now) {
  if (!node_.leader_watch().leads(node_.replica()) || hand_over_.under_way() ||
      descriptions_.replace_incarnation(now)) {
    removal_.drop();
    return;
  }
  set_entry_terms();
  release_stopping_voters(now);
  auto next = admission_.next_change(now, node_.replica());
  if (!next) next = descriptions_.next_addition();
  NodeId removed;
  NodeId demoted;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (!next) break;
    const consensus::Server* then = next->find(server.id);
    if (then == nullptr) {
      removed = server.id;
    } else if (server.role == Role::kVoter && then->role == Role::kStandby) {
      demoted = server.id;
    }
  }
  // The member to be removed may still serve reads under a lease from this leader
  // (docs/internals/read-leases.md R7).
  if (!node_.leases().may_remove(now, removed)) next.reset();
  if (next && !leases_allow(now, node_, *next)) next.reset();
  const NodeId losing = removed ? removed : demoted;
  RAM_CHECK(losing != node_.id());  // a leader hands over first
  // In a pair, a change that cannot be committed may prevent the heal. And no pair is made with a
  // standby that has just died.
  const bool needs_answers =
      losing || (next && (is_pair(node_.replica().latest()) || is_pair(*next)));
  if (!next || !needs_answers) removal_.drop();
  if (!next) return;
  if (needs_answers && !removal_.has_remaining_quorum(node_.context(now), losing, *next, rounds_))
    return;
  node_.log().info("changing the members: " + what_changes(now, *next) + "; " +
                   std::to_string(next->servers.size()) + " members after the change, " +
                   std::to_string(next->voters()) + " of them voting");
  if (demoted && admission_.stalled(now, demoted) && next->voters() == 2 &&
      admission_.has_leaving_voter(*next)) {
    node_.log().warning(
        "the cluster shrinks to one voter, because one is unreachable and another leaves; writes "
        "may have only one copy until other nodes join");
  }
  if (!node_.replica().change(now, *next)) node_.log().debug("the change has to wait");
}

// Describes the change for the log. `next` differs from the current configuration in one member.
std::string Membership::what_changes(Instant now, const consensus::Configuration& next) const {
  const auto who = [](const consensus::Server& server) {
    const auto description = decode_description(server.description);
    return description ? description->name + " at " + description->address : std::string("one");
  };
  for (const consensus::Server& server : node_.replica().latest().servers) {
    const consensus::Server* then = next.find(server.id);
    if (then != nullptr && then->role != server.role) {
      if (then->role == Role::kVoter) return who(server) + " gets a vote";
      if (admission_.leaving(server.id))
        return who(server) + " becomes a standby, because it stops";
      if (may_vote(server.description) && !admission_.stalled(now, server.id)) {
        return who(server) + " becomes a standby, because of --max-voters";
      }
      return who(server) + " becomes a standby, because it is " +
             (may_vote(server.description) ? "unreachable" : "non-voting");
    }
    if (then != nullptr && then->description != server.description) {
      const auto before = decode_description(server.description);
      const auto after = decode_description(then->description);
      if (before && after && before->name != after->name) {
        return who(server) + " is renamed to " + after->name;
      }
      if (before && after && before->memory_bytes_max != after->memory_bytes_max) {
        return who(server) + " applies its own --max-memory";
      }
      const bool adds_disk = has_disk(then->description) && !has_disk(server.description);
      return who(server) + (adds_disk ? " registers its disk" : " registers its watchdog");
    }
    if (then != nullptr) continue;
    if (admission_.leaving(server.id)) return who(server) + " leaves";
    if (belongs_elsewhere(node_.machine().shards(), server))
      return who(server) + " belongs to another shard";
    return who(server) + " is removed, unreachable for " +
           std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(
                              now - std::min(admission_.last_heard(server.id),
                                             silence_marks_.since(incarnation_of(server))))
                              .count()) +
           " ms" +
           (admission_.standby_to_displace(now, node_.replica()) == server.id
                ? ", because a joiner needs its place"
                : "");
  }
  for (const consensus::Server& server : next.servers) {
    if (node_.replica().latest().find(server.id) == nullptr) return who(server) + " joins";
  }
  return "none";
}

// Lets later leaders go on counting a node's silence (membership/silence_marks.h).
void Membership::mark_silent_nodes(Instant now, Submit submit) {
  if (!node_.replica().barrier_committed() || hand_over_.under_way()) return;
  const auto mark = [&](NodeId node) {
    if (node == node_.incarnation() || !silence_marks_.begin_marking(node, node_.replica().term()))
      return;
    SharedBytes record(machine::encode_silence(node));
    submit(record);
  };
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id() && admission_.stalled(now, server.id)) mark(incarnation_of(server));
  }
  // A node with ephemeral keys is marked sooner, as this wait adds to the owner timeout.
  const Duration patience = node_.timeouts().missed_heartbeats;
  for (const auto& [origin, session] : node_.machine().sessions().all()) {
    if (now - admission_.last_heard_from(origin) >= patience &&
        rows_of(node_.slot().current(), origin) > 0) {
      mark(origin);
    }
  }
}

// Admission counts --evict-after within one term. These members were silent under earlier leaders.
void Membership::evict_marked_members(Instant now) {
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (silence_marks_.since(incarnation_of(server)) > now - node_.options().evict_after) continue;
    admission_.on_long_silence(server.id);
  }
}

// ---- leadership transfer ----

std::string Membership::transfer_to(Instant now, NodeId member) {
  if (member == node_.id()) return {};
  if (member) {
    if (std::string why = succession_.why_not(now, member); !why.empty()) return why;
  } else if (node_.replica().latest().voters() == 1) {
    return "there is no other voter that could lead";
  }
  begin_hand_over(now, member);
  return {};
}

void Membership::begin_hand_over(Instant now, NodeId to) {
  node_.wake_if(hand_over_.begin(node_.context(now), to, succession_.successors(now)));
}

void Membership::turn_hand_over(Instant now, Submit submit) {
  if (!hand_over_.under_way()) return;
  for (SharedBytes& record : hand_over_.turn(node_.context(now), succession_.successors(now))) {
    submit(record);
  }
  node_.wake_if(!hand_over_.under_way());
}

}  // namespace ram::node
