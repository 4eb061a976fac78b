#include "node/membership/succession.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "node/peer/member_description.h"
#include "node/report/rejections.h"

namespace ram::node {
namespace {

bool is_predecessor(const std::map<NodeId, Instant>& predecessors, Instant now,
                    const consensus::Server& server) {
  const auto found = predecessors.find(incarnation_of(server));
  return found != predecessors.end() && now < found->second;
}

}  // namespace

// That leader had a reason, such as its clock or a slow disk, which this node may not see. If it
// got the leadership back, the two would swap for ever.
void Succession::on_asked_to_lead(Instant now, NodeId from) {
  std::erase_if(predecessors_, [now](const auto& entry) { return entry.second <= now; });
  if (const consensus::Server* const server = node_.replica().latest().find(from)) {
    predecessors_[incarnation_of(*server)] = now + node_.timeouts().handover_memory;
  }
  if (node_.clock_trusted()) return;
  // A second request means that the leadership goes round among nodes with bad clocks.
  const Duration memory = node_.timeouts().handover_memory;
  if (std::exchange(last_asked_, now) > now - memory) next_unproven_ = now + memory;
}

// A leader that distrusts its clock needs a successor that trusts its own, or the successor would
// have to hand over again. A request for a lease proves that. A leader that is leaving accepts any.
bool Succession::needs_proof_of_clock(NodeId member) const {
  return !departure_.begun() && !node_.clock_trusted() &&
         !node_.leases().leader().wants_lease(member);
}

// Completes a sentence that begins with the member's name. Null: it may lead.
const char* Succession::hindrance(Instant now, const consensus::Server& server) const {
  if (server.id == node_.id()) return "already leads";
  if (!may_vote(server.description)) return "is non-voting, and cannot lead";
  if (server.role != consensus::Role::kVoter) {
    return "has no vote, and cannot lead; `ram status` lists the voters";
  }
  if (admission_.silent(now, server.id)) {
    return "is unreachable: it has not answered for an election timeout";
  }
  if (admission_.stalled(now, server.id)) return "receives no log entries";
  if (admission_.is_catching_up(now, server)) {
    return "is catching up; try again when `ram status` shows it as up";
  }
  if (admission_.leaving(server.id)) return "is leaving";
  if (!needs_proof_of_clock(server.id)) return nullptr;
  if (!takes_no_lease(server.description)) {
    return "has a clock that misbehaved, as the leader's did";
  }
  // A voter that takes no lease never gives the proof. It is still the last resort, because a
  // leader with a bad clock waits for a dead lease holder for ever.
  if (now >= next_unproven_) return nullptr;
  return "takes no read lease, so its clock cannot be judged, and the leader's clock misbehaved; "
         "restart the leader";
}

// Under a distant leader every write is slower, which local reads do not make up for.
bool Succession::is_near_and_guarded(NodeId member) const {
  constexpr Duration kNear = std::chrono::milliseconds(2);
  if (!node_.leases().leader().wants_lease(member)) return false;
  const Duration round_trip = node_.round_trips().lowest_of(member);
  if (round_trip == Duration::max()) return false;
  const auto is_much_nearer = [&](const consensus::Server& other) {
    return other.role == consensus::Role::kVoter && other.id != node_.id() &&
           node_.round_trips().lowest_of(other.id) <= round_trip / 2;
  };
  return round_trip < kNear ||
         std::ranges::none_of(node_.replica().latest().servers, is_much_nearer);
}

std::vector<Successor> Succession::successors(Instant now) const {
  std::vector<Successor> found;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (!may_lead(now, server)) continue;
    int rank = is_near_and_guarded(server.id) ? 0 : 1;
    if (avoids_leading(server.description)) rank += 2;
    // Among clocks that cannot be judged, that of a node that has handed over is the least trusted.
    if (needs_proof_of_clock(server.id)) rank += is_predecessor(predecessors_, now, server) ? 8 : 4;
    const Duration round_trip = node_.round_trips().lowest_of(server.id);
    found.push_back({server.id, rank, round_trip == Duration::max() ? Duration() : round_trip});
  }
  std::ranges::stable_sort(found, {}, &Successor::rank);
  return found;
}

std::string Succession::why_not(Instant now, NodeId member) const {
  const consensus::Server* const server = node_.replica().latest().find(member);
  if (server == nullptr) return "the node is no longer a member";
  const char* const why = hindrance(now, *server);
  if (why == nullptr) return {};
  const std::optional<MemberDescription> described = decode_description(server->description);
  if (!described) return std::string("the node ") + why;
  std::string cause = described->name + " " + why;
  if (!admission_.silent(now, member)) return cause;
  const std::string advice =
      advice_for_silent_node(described->name, node_.peers().rejection(described->address), "");
  return advice.empty() ? cause : cause + "; " + advice;
}

std::string Succession::why_not_by_request(Instant now, NodeId member) const {
  if (std::string why = why_not(now, member); !why.empty()) return why;
  const consensus::Configuration& members = node_.replica().latest();
  const std::optional<MemberDescription> described =
      decode_description(members.find(member)->description);
  if (!described || !described->avoid_leading) return {};
  const std::string refusal = described->name + " has --avoid-leading, and ";
  for (const consensus::Server& server : members.servers) {
    const std::optional<MemberDescription> other = decode_description(server.description);
    if (!other || other->avoid_leading || !may_lead(now, server)) continue;
    return refusal + other->name + " can lead instead; choose that node";
  }
  if (node_.options().avoid_leading || departure_.begun()) return {};
  return refusal + node_.options().name +
         " can go on leading; to move the leadership anyway, leave out --to";
}

bool Succession::should_yield_to(Instant now, NodeId member) const {
  const consensus::Server* const server = node_.replica().latest().find(member);
  if (server == nullptr) return false;
  // A voter whose only guard is one kernel is about to lose it, as this leader has.
  const bool restores_leases = !node_.leases().is_guarded() && is_near_and_guarded(member) &&
                               !takes_no_lease(server->description);
  if (!node_.options().avoid_leading && !restores_leases) return false;
  if (!may_lead(now, *server) || avoids_leading(server->description) ||
      node_.full_until().contains(member) || node_.slow_until().contains(member)) {
    return false;
  }
  // A voter that could take a lease and wants none has a bad clock, and would hand over again.
  if (node_.leases().times().on && !node_.leases().leader().wants_lease(member) &&
      !takes_no_lease(server->description)) {
    return false;
  }
  return !is_predecessor(predecessors_, now, *server);
}

}  // namespace ram::node
