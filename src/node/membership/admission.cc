#include "node/membership/admission.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "base/hex.h"
#include "base/limits.h"
#include "base/random.h"
#include "node/membership/levels.h"
#include "node/membership/voter_rules.h"
#include "node/peer/member_description.h"
#include "node/report/rejections.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

using consensus::Configuration;
using consensus::Replica;
using consensus::Role;
using consensus::Server;

std::string described_name(const std::string& description) {
  const auto decoded = decode_description(description);
  return decoded ? decoded->name : std::string();
}

// That it allows the data.
size_t memory_of(const std::string& description) {
  const auto decoded = decode_description(description);
  return decoded && decoded->memory_bytes_max != 0 ? decoded->memory_bytes_max : SIZE_MAX;
}

std::string described_address(const std::string& description) {
  const auto decoded = decode_description(description);
  return decoded ? decoded->address : std::string();
}

const Server* find_name(const Configuration& configuration, const std::string& name) {
  for (const Server& server : configuration.servers) {
    if (described_name(server.description) == name) return &server;
  }
  return nullptr;
}

std::string milliseconds_text(Duration duration) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count()) +
         "ms";
}

Configuration with_role(const Configuration& configuration, NodeId id, Role role) {
  Configuration next = configuration;
  for (Server& server : next.servers) {
    if (server.id == id) server.role = role;
  }
  return next;
}

// The configuration after all standbys have registered their pending disks.
Configuration with_pending_disks(Configuration members) {
  for (Server& server : members.servers) {
    auto described = decode_description(server.description);
    if (server.role != Role::kStandby || !described || !described->disk_pending) continue;
    described->disk = true;
    server.description = encode_description(*described);
  }
  return members;
}

// Completes "because ...". A voter without a known obstacle has not answered lately.
std::string cause_and_cure(Obstacle obstacle, bool is_blocked, const std::string& name,
                           const std::string& rejection, bool may_evict) {
  const std::string or_evict = may_evict ? ", or remove it with `ram evict " + name + "`" : "";
  switch (obstacle) {
    case Obstacle::kSnapshot:
      return "voter " + name + " is receiving a snapshot; wait until `ram status` shows it as up";
    case Obstacle::kBehind:
      if (is_blocked) {
        return "voter " + name +
               " is behind, and makes no progress now; if that lasts, check its links" + or_evict;
      }
      return "voter " + name + " is catching up; wait until `ram status` shows it as up";
    case Obstacle::kDiskFull:
      return "the disk of voter " + name + " is full; free some space there";
    case Obstacle::kDiskSlow:
      return "the disk of voter " + name + " is slow; check that volume";
    case Obstacle::kNone:
    case Obstacle::kUnreachable:
      break;
  }
  return "voter " + name + " is unreachable; " +
         advice_for_silent_node(name, rejection, "start that node" + or_evict);
}

}  // namespace

void Admission::restart(Instant now) {
  since_ = now;
  heard_.clear();
  incarnations_heard_.clear();
  stalled_for_.clear();
  joiners_.clear();
  evicted_.clear();
  long_silent_.clear();
  newcomers_.clear();
  last_before_ = last_now_ = LogIndex();
}

Instant Admission::last_heard(NodeId member) const {
  const auto found = heard_.find(member);
  return found == heard_.end() ? since_ : std::max(since_, found->second);
}

// The first incarnation has the member's id, and needs an entry only once it has a successor.
void Admission::heard_incarnation(Instant now, NodeId member, NodeId incarnation) {
  if (incarnation != member) incarnations_heard_.try_emplace(member, last_heard(member));
  if (incarnations_heard_.contains(member)) incarnations_heard_[incarnation] = now;
}

Instant Admission::last_heard_from(NodeId incarnation) const {
  const auto found = incarnations_heard_.find(incarnation);
  return found == incarnations_heard_.end() ? last_heard(incarnation) : found->second;
}

Duration Admission::stalled_for(Instant now, NodeId member) const {
  const auto found = stalled_for_.find(member);
  return std::max(now - last_heard(member),
                  found == stalled_for_.end() ? Duration() : found->second);
}

void Admission::leave(Instant now, NodeId node, Leaving when) {
  joiners_.erase(node);
  std::erase_if(leaving_, [&](const auto& known) {
    return now - known.second.asked > rules_.timeouts.membership_request_lifetime;
  });
  if (leaving_.size() >= kPeerLinksMax && !leaving_.contains(node)) return;  // it says so again
  Leaver& leaver = leaving_.try_emplace(node, Leaver{now, now, when}).first->second;
  leaver.asked = now;
  leaver.when = std::max(leaver.when, when);
}

// ---- whether a member may go ----

bool Admission::is_being_removed(Instant now, const Server& server) const {
  const auto found = leaving_.find(server.id);
  if (found == leaving_.end()) return false;
  const Leaver& leaver = found->second;
  // A follower does not forget old requests with each heartbeat.
  return now - leaver.asked <= rules_.timeouts.membership_request_lifetime &&
         (leaver.may_leave || leaver.when == Leaving::kNow || !has_disk(server.description));
}

std::string Admission::why_must_stay(Instant now, const Configuration& members, NodeId member,
                                     Going how, IsUp is_up) const {
  if (how == Going::kStops) {
    // A new node can see that its disk is registered, and report `ok`, before this node sees it.
    const Configuration soon = with_pending_disks(members);
    const auto is_successor = [&](const Server& server) {
      return can_succeed(soon, server, member) && is_up(server);
    };
    const bool vote_can_move =
        can_spare_vote(members, member) || std::ranges::any_of(soon.servers, is_successor);
    return vote_can_move ? "its vote can move" : "";
  }
  Configuration rest = members;
  std::erase_if(rest.servers, [&](const Server& server) {
    return server.id == member || (how == Going::kLeaves && is_being_removed(now, server));
  });
  const auto is_down = [&](const Server& server) {
    return server.role == Role::kVoter && !is_up(server);
  };
  const auto missing = std::ranges::find_if(rest.servers, is_down);
  if (missing == rest.servers.end()) return {};
  // Only a leader knows this. At any other node, all members are silent.
  const auto is_blocked = [&](const Server& s) { return stalled(now, s.id) && !silent(now, s.id); };
  size_t up = count_voters(rest, is_up);
  size_t down = rest.voters() - up;
  if (how == Going::kLeaves) {
    // While it waits for its removal, let_go() promotes a successor, and demote() takes votes away.
    const auto successors = std::ranges::count_if(rest.servers, [&](const Server& server) {
      return server.role == Role::kStandby && is_up(server) && may_vote(server.description) &&
             disks_allow_promotion(members, server, level_);
    });
    up += std::min(static_cast<size_t>(successors), members.voters() - rest.voters());
    const auto is_dead = [&](const Server& server) {
      const Obstacle obstacle = rules_.obstacle_of(now, server);
      return is_down(server) &&
             (obstacle == Obstacle::kNone || obstacle == Obstacle::kUnreachable ||
              (obstacle == Obstacle::kBehind && is_blocked(server)));
    };
    const auto can_lose_vote = [&](const Server& server) {
      return is_dead(server) && disks_allow_demotion(members, server, /*has_successor=*/false,
                                                     rules_.disk_voters_kept);
    };
    if (level_ >= kLevelTwo && count_voters(rest, is_dead) >= 2 &&
        std::ranges::any_of(rest.servers, can_lose_vote)) {
      --down;
    }
  }
  if (up > down) return {};
  return "the cluster would lose its quorum, because " +
         cause_and_cure(rules_.obstacle_of(now, *missing), is_blocked(*missing),
                        described_name(missing->description),
                        rules_.rejection_at(described_address(missing->description)),
                        /*may_evict=*/how == Going::kLeaves) +
         ", and try again";
}

bool Admission::may_have_to_stay(Instant now, const Configuration& members, NodeId voter) const {
  const auto may_be_up = [](const Server& /*standby*/) { return true; };
  return !why_must_stay(now, members, voter, Going::kStops, may_be_up).empty();
}

bool Admission::release(Instant now, NodeId voter, const Replica& replica) {
  const auto is_up = [&](const Server& standby) { return could_vote(now, standby); };
  if (replica.changing()) return false;
  if (!why_must_stay(now, replica.latest(), voter, Going::kStops, is_up).empty()) return false;
  if (const auto leaver = leaving_.find(voter); leaver != leaving_.end()) {
    leaver->second.is_released = true;
  }
  return true;
}

// It is refused for a voter that is known to have an obstacle, and permitted for those that were up
// after the question. So a voter that has just died counts for neither.
std::optional<std::string> Admission::permit_leave(Instant now, NodeId member,
                                                   const Replica& replica,
                                                   FunctionRef<Instant(NodeId)> echo_of) {
  const Timeouts& timeouts = rules_.timeouts;
  std::erase_if(asks_to_leave_, [&](const auto& asks) {
    return now - asks.second > timeouts.membership_request_lifetime;
  });
  const Instant asked = asks_to_leave_.try_emplace(member, now).first->second;
  const Configuration& members = replica.latest();
  // Nodes whose disks are equally bad could not be replaced if those counted against each other.
  const Server* const going = members.find(member);
  const Obstacle own = going != nullptr ? rules_.obstacle_of(now, *going) : Obstacle::kNone;
  const bool has_bad_disk = own == Obstacle::kDiskFull || own == Obstacle::kDiskSlow;
  const auto may_be_up = [&](const Server& server) {
    const Obstacle obstacle = rules_.obstacle_of(now, server);
    if (obstacle == Obstacle::kNone) return true;
    // A disk that has stopped altogether does count.
    const bool is_current = !replica.is_leader() || server.id == replica.id() ||
                            replica.match(server.id) >= replica.commit() ||
                            keeps_up(server.id, replica);
    return has_bad_disk && obstacle == own && is_current;
  };
  const auto has_answered = [&](const Server& server) {
    if (rules_.obstacle_of(now, server) == Obstacle::kUnreachable) return false;
    if (!replica.is_leader()) return now - asked >= timeouts.silence + timeouts.missed_heartbeats;
    return server.id == replica.id() ||
           (was_heard(server.id) && last_heard(server.id) - asked > timeouts.heartbeat);
  };
  const auto is_up = [&](const Server& server) {
    if (!has_answered(server) || !may_be_up(server)) return false;
    if (!replica.is_leader()) return true;
    if (leaving(server.id)) return false;
    // A message can arrive long after its sender has died. Only an echo shows when it was sent.
    if (server.id != replica.id() && echo_of(server.id) < asked) return false;
    if (server.role != Role::kVoter) return keeps_up(server.id, replica);
    // A new leader has not yet measured a voter that lacks its first entry.
    return server.id == replica.id() || replica.match(server.id) >= replica.barrier();
  };
  // If this lasts, the member notices that there is no quorum, and then needs no permission.
  if (count_voters(members, has_answered) < members.majority()) return std::nullopt;
  std::string why = why_must_stay(now, members, member, Going::kLeaves, may_be_up);
  if (why.empty()) {
    if (!why_must_stay(now, members, member, Going::kLeaves, is_up).empty()) return std::nullopt;
    leave(now, member, Leaving::kSoon);
    if (const auto leaver = leaving_.find(member); leaver != leaving_.end()) {
      leaver->second.may_leave = true;
    }
  }
  asks_to_leave_.erase(member);
  return why;
}

std::string Admission::evict(Instant now, NodeId member, const Replica& replica) {
  RAM_CHECK(replica.is_leader());
  const Server* server = replica.latest().find(member);
  if (server == nullptr) return {};  // it is gone
  const std::string name = described_name(server->description);
  if (member == replica.id()) {
    return name + " leads the cluster; `ram leave` at that node removes it";
  }
  if (!stalled(now, member)) {
    // Who leads since a moment ago does not know yet; it is asked again.
    if (!heard_.contains(member)) return {};
    evicted_.erase(member);
    return name + " is alive, heard " + milliseconds_text(now - last_heard(member)) +
           " ago; `ram leave` at that node removes it";
  }
  // An accepted eviction goes on when the majority is back, so its repeats must not be refused.
  const auto is_up = [&](const Server& s) {
    return s.id == replica.id() || (answers(now, s.id) && !is_catching_up(now, s));
  };
  std::string why = why_must_stay(now, replica.latest(), member, Going::kEvicted, is_up);
  if (!evicted_.contains(member) && !why.empty()) return why;
  evicted_[member] = now;
  return {};
}

// ---- joiners, and the next change ----

JoinAnswer Admission::on_request(Instant now, NodeId joiner, const JoinRequest& request,
                                 const Replica& replica) {
  RAM_CHECK(replica.is_leader());
  heard(now, joiner);  // so that it is not silent as soon as it is let in
  const Configuration& members = replica.latest();
  if (members.find(joiner) != nullptr) {
    if (joiners_.erase(joiner) != 0) newcomers_.insert(joiner);
    return {JoinAnswer::Kind::kWait, "", ""};
  }
  // What it asked for before it wanted to go came late.
  if (leaving(joiner)) return {JoinAnswer::Kind::kWait, "", ""};
  if (level_of(request.description) < level_) {
    const auto described = decode_description(request.description);
    return {JoinAnswer::Kind::kRefused, "",
            "the cluster needs " + first_version_of(level_) + " on all nodes; " +
                what_runs(request.description) +
                (described && described->holds ? "; start it without --hold-level" : "")};
  }
  if (const size_t allowed = memory_of(request.description); allowed < memory_bytes_) {
    return {JoinAnswer::Kind::kRefused, "",
            "the data takes " + std::to_string(memory_bytes_ >> 20) +
                " MiB, more than --max-memory of this node allows (" +
                std::to_string(allowed >> 20) +
                " MiB): start it with as much as the others, or lower their limit with `CONFIG SET "
                "maxmemory`"};
  }
  const std::string name = described_name(request.description);
  if (const Server* old = find_name(members, name);
      old != nullptr && (old->id == replica.id() || !silent(now, old->id))) {
    // Nobody else can listen where the joiner does: it was killed, and is back sooner than missed.
    if (old->id != replica.id() &&
        described_address(old->description) == described_address(request.description)) {
      return {JoinAnswer::Kind::kRefused, "",
              "the former incarnation of " + name + ", " + hex_of(old->id.value) +
                  ", has to be removed first, after " + milliseconds_text(rules_.timeouts.silence) +
                  " of silence"};
    }
    return {JoinAnswer::Kind::kRefused, "",
            "name " + name + " is in use by incarnation " + hex_of(old->id.value) + " at " +
                described_address(old->description)};
  }
  for (const auto& [id, other] : joiners_) {
    if (id != joiner && described_name(other.description) == name &&
        now - other.asked < rules_.timeouts.silence) {
      return {JoinAnswer::Kind::kRefused, "",
              "name " + name + " is in use by a node that joins at " +
                  described_address(other.description)};
    }
  }
  // Who takes the place of one of its name is not one more.
  const auto is_one_more = [&](const std::string& one) {
    return find_name(members, one) == nullptr;
  };
  const auto to_come = std::count_if(joiners_.begin(), joiners_.end(), [&](const auto& known) {
    return is_one_more(described_name(known.second.description));
  });
  if (is_one_more(name) && !joiners_.contains(joiner) &&
      members.servers.size() + static_cast<size_t>(to_come) >= kMembersMax) {
    return {JoinAnswer::Kind::kRefused, "",
            "the cluster has the maximum number of members, " + std::to_string(kMembersMax)};
  }
  Joiner& known = joiners_.try_emplace(joiner, Joiner{.first = now}).first->second;
  known.description = request.description;
  known.have = request.have;
  known.asked = now;
  if (request.have || request.fetching) return {JoinAnswer::Kind::kWait, "", ""};
  return {JoinAnswer::Kind::kFetch, source_for(now, joiner, known, replica), ""};
}

std::vector<Admission::Candidate> Admission::candidates(const Replica& replica) const {
  std::vector<Candidate> candidates;
  for (const auto& [id, joiner] : joiners_) {
    if (replica.latest().find(id) != nullptr) continue;
    const std::string name = described_name(joiner.description);
    candidates.push_back({id, joiner.description, joiner.first,
                          find_name(replica.latest(), name) != nullptr
                              ? "the former incarnation of " + name + " to be removed"
                          : joiner.have ? "its turn: members change one at a time"
                                        : "a snapshot, from another member"});
  }
  return candidates;
}

std::string Admission::source_for(Instant now, NodeId id, Joiner& joiner,
                                  const Replica& replica) const {
  // Not the leader if another will do, and another each time, in case one cannot.
  std::vector<std::string> sources;
  for (const Server& server : replica.committed().servers) {
    if (server.id == replica.id() || stalled(now, server.id) || leaving(server.id)) continue;
    if (replica.match(server.id) < replica.barrier()) continue;
    if (describes_copy(server.description)) continue;  // it may have the data of a child by now
    sources.push_back(described_address(server.description));
  }
  // Nor do all who join at once begin with the same.
  if (!sources.empty()) {
    const auto first = static_cast<ptrdiff_t>(id.value % sources.size());
    std::rotate(sources.begin(), sources.begin() + first, sources.end());
  }
  if (const Server* self = replica.latest().find(replica.id())) {
    sources.push_back(described_address(self->description));
  }
  if (sources.empty()) return "";
  // Each in turn, then by chance: who asks twice for each try would get the same again and again.
  const uint64_t times = joiner.times++;
  return sources[(times < sources.size() ? times : mix64(id.value + times)) % sources.size()];
}

void Admission::beat(Instant now, const Replica& replica) {
  RAM_CHECK(replica.is_leader());
  last_before_ = last_now_;
  last_now_ = replica.last();
  dismissed_.clear();
  const auto stale = [&](Instant asked) {
    return now - asked > rules_.timeouts.membership_request_lifetime;
  };
  const auto gone = [&](NodeId id) { return replica.latest().find(id) == nullptr; };
  // Whoever is not known here counts as silent since this node leads: one that was removed must
  // not, while its owners may have keys; and somewhat longer, by when a leader knows that it was
  // deposed.
  const auto is_forgotten = [&](const auto& sender) {
    return gone(sender.first) && stale(sender.second + rules_.owner_timeout);
  };
  std::erase_if(heard_, is_forgotten);
  std::erase_if(incarnations_heard_, is_forgotten);
  for (const auto& [id, joiner] : joiners_) {
    if (!gone(id)) newcomers_.insert(id);
  }
  std::erase_if(newcomers_,
                [&](NodeId id) { return gone(id) || replica.match(id) >= replica.barrier(); });
  std::erase_if(joiners_, [&](const auto& joiner) {
    return stale(joiner.second.asked) || !gone(joiner.first);
  });
  std::erase_if(stalled_for_, [&](const auto& member) { return gone(member.first); });
  std::erase_if(leaving_, [&](const auto& leaver) { return stale(leaver.second.asked); });
  std::erase_if(evicted_, [&](const auto& evicted) {
    return stale(evicted.second) || gone(evicted.first) || !stalled(now, evicted.first);
  });
}

std::optional<Configuration> Admission::next_change(Instant now, const Replica& replica) const {
  if (replica.changing() || replica.handing_to()) return {};
  if (!replica.barrier_committed()) return {};
  if (auto next = remove_replaced(now, replica)) return next;
  if (auto next = let_go(now, replica)) return next;
  if (auto next = add_joiner(replica)) return next;
  if (auto next = promote(now, replica)) return next;
  if (auto next = pass_on_vote(now, replica)) return next;
  if (auto next = give_up(now, replica)) return next;
  if (auto next = demote(now, replica)) return next;
  const NodeId surplus = surplus_voter(now, replica);
  if (!surplus || surplus == replica.id()) return {};
  return with_role(replica.latest(), surplus, Role::kStandby);
}

// A leaving voter got a successor, and then crashed and resumed as an ordinary member.
NodeId Admission::surplus_voter(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  if (level_ < kLevelThree || members.voters() <= rules_.voters_max) return {};
  const bool all_stay = std::ranges::all_of(members.servers, [&](const Server& server) {
    if (server.role != Role::kVoter) return true;
    return !leaving(server.id) && may_vote(server.description) &&
           (server.id == replica.id() || (was_heard(server.id) && !stalled(now, server.id)));
  });
  if (!all_stay) return {};
  // Voters without a disk go first. Among equals the newest does, and the leader last.
  for (const bool with_disk : {false, true}) {
    NodeId found;
    for (const Server& server : members.servers) {
      if (server.role != Role::kVoter || has_disk(server.description) != with_disk) continue;
      if (avoids_leading(server.description)) return server.id;  // it is probably far away
      if (!found || server.id != replica.id()) found = server.id;
    }
    if (found) return found;
  }
  return {};
}

// The change is committed by those that remain: a majority of them must be there, heard within
// three heartbeats, and since this node leads. Were one of them dead, and not yet missed, the
// cluster would be lost with a voter that only wanted to go.
std::optional<Configuration> Admission::without(Instant now, NodeId member,
                                                const Replica& replica) const {
  if (member == replica.id()) return {};
  Configuration next = replica.latest();
  std::erase_if(next.servers, [member](const Server& server) { return server.id == member; });
  if (!has_live_majority(now, next, replica.id())) return {};
  return next;
}

bool Admission::answers(Instant now, NodeId member) const {
  return was_heard(member) && stalled_for(now, member) <= rules_.timeouts.missed_heartbeats;
}

bool Admission::has_live_majority(Instant now, const Configuration& members, NodeId leader) const {
  const auto is_up = [&](const Server& server) {
    // A full or slow disk still takes a change, which may be the one that replaces it.
    return server.id == leader || (answers(now, server.id) && !is_catching_up(now, server));
  };
  return count_voters(members, is_up) >= members.majority();
}

// A standby that gets a vote when one is free and it has caught up.
bool Admission::could_vote(Instant now, const Server& server) const {
  return server.role == Role::kStandby && !stalled(now, server.id) && !leaving(server.id) &&
         may_vote(server.description);
}

std::vector<NodeId> Admission::current_standbys(Instant now, const Replica& replica) const {
  std::vector<NodeId> current;
  for (const Server& server : replica.latest().servers) {
    if (!could_vote(now, server)) continue;
    if (keeps_up(server.id, replica)) current.push_back(server.id);
  }
  std::stable_partition(current.begin(), current.end(), [&](NodeId id) {
    return !avoids_leading(replica.latest().find(id)->description);
  });
  std::stable_partition(current.begin(), current.end(), [&](NodeId id) {
    return has_disk(replica.latest().find(id)->description);
  });
  return current;
}

NodeId Admission::next_voter(Instant now, const Replica& replica, const Configuration& members,
                             bool replaces_last_voter) const {
  for (const NodeId id : current_standbys(now, replica)) {
    const Server& server = *members.find(id);
    if (server.role == Role::kVoter) continue;
    if (disks_allow_promotion(members, server, level_, replaces_last_voter)) return id;
  }
  return {};
}

bool Admission::may_lose_vote_unasked(Instant now, const Server& server,
                                      const Replica& replica) const {
  const Configuration& members = replica.latest();
  const std::vector<NodeId> standbys = current_standbys(now, replica);
  const bool has_successor = !standbys.empty() && members.voters() <= rules_.voters_max &&
                             has_disk(members.find(standbys.front())->description);
  return disks_allow_demotion(members, server, has_successor, rules_.disk_voters_kept);
}

// A voter is let go when another has taken its place, if one can. (A leader that leaves is never
// let go by itself, but where it alone has a vote it needs somebody to hand over to.)
std::optional<Configuration> Admission::let_go(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  const auto staying =
      std::count_if(members.servers.begin(), members.servers.end(),
                    [&](const Server& s) { return s.role == Role::kVoter && !leaving(s.id); });
  for (const auto& [id, leaver] : leaving_) {
    const Server* server = members.find(id);
    if (server == nullptr) continue;
    if (leaver.when != Leaving::kNow && (id != replica.id() || staying > 0)) continue;
    if (server->role == Role::kVoter && static_cast<size_t>(staying) < rules_.voters_max) {
      const NodeId successor = next_voter(now, replica, members, staying == 0);
      if (successor) return with_role(members, successor, Role::kVoter);
      // One that is alive may become current yet; but nobody is held up for it for long.
      const bool coming =
          std::ranges::any_of(members.servers, [&](const Server& s) { return could_vote(now, s); });
      if (coming && now - leaver.first < rules_.timeouts.successor) continue;
    }
    if (auto next = without(now, id, replica)) return next;
  }
  return {};
}

bool Admission::is_given_up(Instant now, const Server& server, const Replica& replica) const {
  if (dismissed_.contains(server.id)) return true;
  if (server.id == replica.id() || !stalled(now, server.id)) return false;
  if (evicted_.contains(server.id)) return true;
  const Duration silence = stalled_for(now, server.id);
  const bool is_overdue =
      silence >= rules_.evict_after ||
      (long_silent_.contains(server.id) && !was_heard(server.id)) ||
      (newcomers_.contains(server.id) && silence >= rules_.timeouts.lost_joiner);
  return is_overdue && may_lose_vote_unasked(now, server, replica);
}

std::optional<Configuration> Admission::give_up(Instant now, const Replica& replica) const {
  for (const Server& server : replica.latest().servers) {
    if (!is_given_up(now, server, replica)) continue;
    if (auto next = without(now, server.id, replica)) return next;
  }
  return {};
}

std::optional<Configuration> Admission::remove_replaced(Instant now, const Replica& replica) const {
  for (const auto& [id, joiner] : joiners_) {
    const Server* old = find_name(replica.latest(), described_name(joiner.description));
    if (old == nullptr || !silent(now, old->id)) continue;
    if (auto next = without(now, old->id, replica)) return next;
  }
  return {};
}

std::optional<Configuration> Admission::add_joiner(const Replica& replica) const {
  for (const auto& [id, joiner] : joiners_) {
    if (!joiner.have || level_of(joiner.description) < level_) continue;
    if (find_name(replica.latest(), described_name(joiner.description)) != nullptr) continue;
    Configuration next = replica.latest();
    next.servers.push_back({id, joiner.description, Role::kStandby});
    return next;
  }
  return {};
}

std::optional<Configuration> Admission::promote(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  // A non-voting node that has recovered the cluster leads only until it can hand over.
  const Server* self = members.find(replica.id());
  const bool needs_successor =
      members.voters() == 1 && self != nullptr && !may_vote(self->description);
  if (members.voters() >= rules_.voters_max && !needs_successor) return {};
  const NodeId standby = next_voter(now, replica, members, needs_successor);
  if (!standby) return {};
  Configuration next = with_role(members, standby, Role::kVoter);
  // With two voters the loss of either stops the cluster: from one, go on to three.
  if (members.voters() == 1 && !needs_successor &&
      !next_voter(now, replica, next, /*replaces_last_voter=*/false))
    return {};
  // With an even number it takes one more to decide, and nothing is won: not while one of them is
  // away, or receives a state, and cannot.
  const bool takes_one_more = members.voters() % 2 == 1;
  const bool all_can = std::ranges::all_of(members.servers, [&](const Server& server) {
    return server.role != Role::kVoter || server.id == replica.id() || keeps_up(server.id, replica);
  });
  if (takes_one_more && !all_can) return {};
  return next;
}

// ---- the vote of a voter with a disk that stops ----

// Whether the others tolerate as many failures without that vote, or have a successor for it.
bool Admission::can_spare_vote(const Configuration& members, NodeId voter) const {
  const Server* server = members.find(voter);
  if (server == nullptr || server->role != Role::kVoter || !has_disk(server->description)) {
    return false;
  }
  const size_t voters = members.voters();
  return voters > kDiskVotersMin && (voters % 2 == 0 || voters > rules_.voters_max) &&
         disks_allow_demotion(members, *server, /*has_successor=*/false, rules_.disk_voters_kept);
}

bool Admission::can_succeed(const Configuration& members, const Server& standby,
                            NodeId voter) const {
  return standby.id != voter && standby.role == Role::kStandby && may_vote(standby.description) &&
         has_disk(standby.description) && members.voters() <= rules_.voters_max &&
         can_spare_vote(with_role(members, standby.id, Role::kVoter), voter);
}

// The voter still answers, so its successor is promoted first. In the other order, a successor that
// is stopped a moment later would leave the cluster with too few voters.
std::optional<Configuration> Admission::pass_on_vote(Instant now, const Replica& replica) const {
  if (level_ < kLevelFour) return {};
  const Configuration& members = replica.latest();
  for (const auto& [id, leaver] : leaving_) {
    if (id == replica.id() || leaver.when != Leaving::kSoon) continue;
    if (can_spare_vote(members, id)) {
      Configuration next = with_role(members, id, Role::kStandby);
      if (has_live_majority(now, next, replica.id())) return next;
    } else if (answers(now, id) && !leaver.is_released) {
      for (const NodeId standby : current_standbys(now, replica)) {
        if (answers(now, standby) && can_succeed(members, *members.find(standby), id)) {
          return with_role(members, standby, Role::kVoter);
        }
      }
    }
  }
  return {};
}

// An unreachable voter loses its vote before a standby gets it. In this order no step needs an
// answer from more of the reachable nodes than before: three voters and then two both need two,
// whereas four would need three. Without a standby, an odd number of voters gains only if two of
// them lose their votes: five with two dead tolerate no failure, and three tolerate one.
std::optional<Configuration> Admission::demote(Instant now, const Replica& replica) const {
  if (level_ < kLevelTwo) return {};
  const Configuration& members = replica.latest();
  // A voter that is leaving may have to wait for this, and has little time.
  const bool is_urgent = std::ranges::any_of(leaving_, [&](const auto& leaver) {
    const Server* server = members.find(leaver.first);
    return leaver.second.when == Leaving::kNow && server != nullptr && server->role == Role::kVoter;
  });
  const auto is_dead_voter = [&](const Server& server) {
    return server.role == Role::kVoter && server.id != replica.id() &&
           (stalled_for(now, server.id) >= rules_.demote_after ||
            (is_urgent && stalled(now, server.id)));
  };
  const auto gains_without = [&](const Server& server) {
    return members.voters() % 2 == 0 ||
           std::ranges::count_if(members.servers, is_dead_voter) >= 2 ||
           next_voter(now, replica, with_role(members, server.id, Role::kStandby),
                      /*replaces_last_voter=*/false);
  };
  for (const Server& server : members.servers) {
    if (server.role != Role::kVoter || server.id == replica.id()) continue;
    if (may_vote(server.description)) {
      if (!is_dead_voter(server) || members.voters() < 3 || !gains_without(server)) continue;
      if (!may_lose_vote_unasked(now, server, replica)) continue;
    }
    Configuration next = with_role(members, server.id, Role::kStandby);
    if (has_live_majority(now, next, replica.id())) return next;
  }
  return {};
}

}  // namespace ram::node
