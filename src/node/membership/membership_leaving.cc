// How a node leaves its cluster, and how it learns that it was removed.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "node/ephemeral/sweep.h"
#include "node/expiry/stamp_interval.h"
#include "node/membership/membership.h"
#include "node/peer/member_description.h"
#include "node/persistence/persistence.h"

namespace ram::node {

using consensus::Server;

namespace {

// Non-voting members keep the data when the last voter has left, but cannot serve it.
void warn_of_stranded_members(LocalNode& node, const Admission& admission, Instant now) {
  const auto is_stranded = [&](const Server& server) {
    return server.id != node.id() && !admission.silent(now, server.id);
  };
  if (std::ranges::none_of(node.replica().latest().servers, is_stranded)) return;
  node.log().warning(
      "the last voter is leaving, and only non-voting nodes remain: they keep the data, but have "
      "no quorum. To continue with that data, run `ram recover` at one of them before starting "
      "other nodes");
}

}  // namespace

// ---- leaving ----

bool Membership::may_leave(Instant now) const {
  const Server* const self = node_.replica().latest().find(node_.id());
  const bool counts =
      self != nullptr && (self->role == consensus::Role::kVoter || may_vote(self->description));
  return !counts || departure_.begun() || node_.no_quorum(now) || departure_.may_leave(now);
}

std::string Membership::decide_leave(Instant now, NodeId member) {
  set_entry_terms();
  const auto echo_of = [this](NodeId other) { return node_.leases().leader().echo(other); };
  const std::optional<std::string> why =
      admission_.permit_leave(now, member, node_.replica(), echo_of);
  if (!why || !why->empty()) return why.value_or("");
  if (member == node_.id()) {
    departure_.permit(now, node_.timeouts(), /*as_member=*/false);
    node_.wake();
  } else {
    node_.peers().post_to(member, MayGo{.as_member = false});
  }
  return {};
}

void Membership::on_message(Instant now, const Peer& from, const Heading& heading,
                            const MayGo& permission) {
  if (!node_.accepts(heading) || from.id != node_.leader()) return;
  departure_.permit(now, node_.timeouts(), permission.as_member);
}

void Membership::leave() {
  if (!departure_.begin(Departure::Kind::kLeave)) return;
  if (node_.has_replica()) node_.log().info("leaving the cluster");
  node_.wake();
}

void Membership::stop() {
  const Persistence* const disk = node_.persistence();
  const bool stays = disk != nullptr && (!restart_.is_over() || disk->is_resumable());
  if (!departure_.begin(stays ? Departure::Kind::kStopAsMember : Departure::Kind::kLeaveForNow)) {
    return;
  }
  if (!stays && node_.has_replica()) node_.log().info("leaving the cluster");
  if (stays && !node_.is_member()) {
    has_closed_disk_ = true;
    departure_.end();
  }
  node_.wake();
}

// The others receive at most Leaving::kSoon, so they neither hand over to this node nor remove it.
void Membership::turn_stopping(Instant now) {
  const bool hands_over = node_.leads() && !succession_.successors(now).empty();
  if (hands_over) {
    begin_hand_over(now, NodeId());
  } else {
    departure_.close();
  }
  if (departure_.is_announcement_due(now, node_.timeouts())) {
    announce_leaving(now, Leaving::kSoon);
    staying_.probe();
  }
  if (node_.leads()) release_stopping_voters(now);
  const Staying::Verdict verdict = staying_.turn(now);
  if (verdict == Staying::Verdict::kStays) return departure_.postpone();
  const bool is_done =
      !hands_over && node_.leader() && is_idle() && has_recent_stamp(node_) && may_stop(now);
  const bool lacks_leader = node_.silence(now) >= node_.timeouts().silence;
  const bool is_overdue =
      departure_.is_overdue(now, node_.timeouts()) || verdict == Staying::Verdict::kTimeIsUp;
  if (!is_overdue && !is_done && !lacks_leader) return;
  snapshots_.stop_sending("this node stops");
  release_lease(now);
  node_.peers().flush();
  node_.persistence()->flush();
  has_closed_disk_ = true;
  departure_.end();
}

// The leader may need this node to commit the changes that move its vote, and only the leader knows
// whether it will make them.
bool Membership::may_stop(Instant now) {
  const consensus::Replica& replica = node_.replica();
  if (!admission_.may_have_to_stay(now, replica.latest(), node_.id()) &&
      !admission_.may_have_to_stay(now, replica.committed(), node_.id())) {
    return true;
  }
  if (!node_.leads()) return departure_.may_stop(now);
  // In the pass of its election, a leader still takes all standbys for silent.
  return node_.leader_watch().leads(replica) && admission_.release(now, node_.id(), replica);
}

void Membership::release_stopping_voters(Instant now) {
  const consensus::Replica& replica = node_.replica();
  if (!node_.leader_watch().leads(replica)) return;
  for (const Server& server : replica.latest().servers) {
    if (server.id != node_.id() && admission_.stops(server.id) &&
        !admission_.silent(now, server.id) &&
        admission_.may_have_to_stay(now, replica.latest(), server.id) &&
        admission_.release(now, server.id, replica)) {
      node_.peers().post_to(server.id, MayGo{.as_member = true});
    }
  }
}

bool Membership::is_disk_settled() const {
  const Persistence* const disk = node_.persistence();
  // A node that is starting has promised nothing, and may be waiting for room.
  if (disk == nullptr || restart_.is_starting()) return true;
  return (has_closed_disk_ || !founding_.abandoned()) && disk->is_synced();
}

// Whether any member can carry on after this node, the leader, has left.
bool Membership::someone_stays(Instant now) const {
  const auto& servers = node_.replica().latest().servers;
  return std::any_of(servers.begin(), servers.end(), [&](const Server& server) {
    return server.id != node_.id() && !admission_.silent(now, server.id) &&
           !admission_.leaving(server.id) && may_vote(server.description);
  });
}

void Membership::turn_leaving(Instant now) {
  if (!departure_.under_way() || (restart_.is_starting() && !restart_.is_withheld())) return;
  if (!restart_.is_over()) {
    node_.log().warning(
        restart_.is_withheld()
            ? "this node was waiting for an operator, so it leaves no cluster; it stops, and "
              "keeps its files"
            : "this node has no member id with which to leave, and keeps its files; `ram evict` at "
              "another node removes its former member");
    departure_ = Departure();
    stop();
    return;
  }
  if (departure_.stays_member()) {
    turn_stopping(now);
    return;
  }
  if (!node_.is_member()) {
    withdraw(now);
    return;
  }
  // After a recovery the joiners must begin again, so that counts as progress too.
  const uint64_t recoveries = departure_.has_recovered() ? 1 : 0;
  const auto could_take_over = [this](NodeId id) { return last_copy_.could_take_over(id); };
  departure_.follow_copy(
      now, node_.leads() ? recoveries + snapshots_.backpressure().progress_of(could_take_over) : 0);
  if (node_.leads()) {
    if (someone_stays(now)) {
      begin_hand_over(now, NodeId());
    } else if (nobody_else_is_there(now) && !last_copy_.waits_for_joiner(now) &&
               !departure_.has_recovered() &&
               (has_recent_stamp(node_) || departure_.is_overdue(now, node_.timeouts()))) {
      warn_of_stranded_members(node_, admission_, now);
      if (node_.has_disk()) {
        node_.log().warning("this node is the last voter, so it keeps its data directory");
        node_.persistence()->flush();
        has_closed_disk_ = true;
      }
      departure_.end();
    }
  } else {
    departure_.close();
    // A voter of a pair that has asked cannot heal, so it first makes sure that its leader lives.
    const bool has_leader =
        node_.follows_log(now) && now - node_.silence(now) > departure_.began_at();
    if (has_leader || !is_pair(node_.replica().latest())) departure_.ask_for_removal();
  }
  if (departure_.is_announcement_due(now, node_.timeouts())) announce_leaving(now, how_far_gone());
}

void Membership::withdraw(Instant now) {
  if (!node_.has_replica()) departure_.end();
  departure_.ask_for_removal();
  departure_.withdraw(now, node_.timeouts());
  if (departure_.over() || !departure_.is_announcement_due(now, node_.timeouts())) return;
  for (const std::string& address : where_members_may_be()) {
    node_.peers().post(address, NodeId(), MembershipQuery{LogIndex(), Leaving::kNow});
  }
}

Leaving Membership::how_far_gone() const {
  if (!departure_.begun()) return Leaving::kNo;
  if (departure_.stays_member()) return Leaving::kSoon;
  const bool is_ready = departure_.has_asked_for_removal() && !node_.leads() && is_idle();
  return is_ready ? Leaving::kNow : Leaving::kSoon;
}

bool Membership::is_idle() const {
  return own_.waiting() + own_.in_flight() + rows_of(node_.slot().current(), node_.incarnation()) ==
         0;
}

void Membership::release_lease(Instant now) {
  node_.leases().release(now);
  // A leader that hears of the release need not wait for the lease to end.
  if (!node_.leader() || node_.leads()) return;
  node_.peers().post_to(node_.leader(), Pong{node_.replica().term(),
                                             node_.leases().member_news(now, node_.replica())});
}

// Tells the members that this node is leaving, so that none hands anything over to it. The leader
// then removes it.
void Membership::announce_leaving(Instant now, Leaving when) {
  if (!departure_.stays_member()) admission_.leave(now, node_.id(), when);
  if (when == Leaving::kNow) {
    if (!snapshots_.may_send_snapshots(now)) snapshots_.stop_sending("this node leaves");
    release_lease(now);
  }
  const consensus::Configuration members = node_.replica().latest();
  for (const Server& server : members.servers) {
    if (server.id == node_.id() || !node_.peers().needs_link(server)) continue;
    node_.peers().post_to(server.id,
                          MembershipQuery{node_.replica().committed_configuration_index(), when});
  }
}

// The last voter simply exits, once the other leaving members have been removed and notified.
bool Membership::nobody_else_is_there(Instant now) const {
  if (!departure_.is_the_last(now, node_.timeouts())) return false;
  const auto& servers = node_.replica().latest().servers;
  return node_.replica().latest().voters() == 1 &&
         std::all_of(servers.begin(), servers.end(), [&](const Server& server) {
           return server.id == node_.id() || admission_.silent(now, server.id) ||
                  (!may_vote(server.description) && !admission_.leaving(server.id));
         });
}

// ---- detecting this node's removal ----

// A member that hears no leader asks the others, because the cluster may have removed it.
void Membership::ask_if_removed(Instant now) {
  if (!node_.is_member() || node_.leads() ||
      now - node_.leader_watch().contact() < node_.timeouts().election_max)
    return;
  const uint64_t question = departure_.next_question();
  if (question == 0) return;
  const std::vector<std::string> ask = where_members_may_be();
  if (ask.empty()) return;
  node_.peers().post(
      ask[question % ask.size()], NodeId(),
      MembershipQuery{node_.replica().committed_configuration_index(), how_far_gone()});
}

void Membership::on_message(Instant now, const Peer& from, const Heading& heading,
                            const MembershipQuery& query) {
  if (!node_.has_replica() || from.id == node_.id() || heading.cluster != node_.cluster()) return;
  const bool member = node_.replica().latest().find(from.id) != nullptr;
  if (query.leaving != Leaving::kNo) {
    departure_.on_other_leaving(now);
    last_copy_.forget(from.id);
    if (member) staying_.on_announcement(now, from.id);
    admission_.leave(now, from.id, query.leaving);
    if (member) {
      removal_.hurry();
      return;
    }
  }
  if (!node_.leads()) {
    if (node_.leader() && !node_.no_quorum(now)) {
      node_.peers().post(
          from.address, from.id,
          JoinAnswer{JoinAnswer::Kind::kAsk, node_.peers().address_of(node_.leader()), ""});
      node_.peers().carry_to_leader(from.id, query);
    }
    return;
  }
  if (member) return;
  if (query.leaving != Leaving::kNo) snapshots_.backpressure().end(from.id);
  if (node_.replica().committed().find(from.id) != nullptr) return;
  // The notice is sent only after a majority has confirmed this leader, and an entry of its term is
  // committed (turn_fences).
  if (node_.replica().committed_configuration_index() > query.known) rounds_.add_notice(from.id);
}

void Membership::tell_removed(NodeId who) {
  if (node_.replica().latest().find(who) != nullptr ||
      node_.replica().committed().find(who) != nullptr)
    return;
  node_.peers().post_to(who, Removed{node_.replica().committed_configuration_index()});
}

void Membership::on_message(Instant, const Peer& from, const Heading& heading,
                            const Removed& removed) {
  if (!node_.accepts(heading)) return;
  if (!node_.is_member()) {
    if (departure_.begun()) end_as_removed();  // it will not become a member either
    return;
  }
  if (removed.index <= node_.replica().committed_configuration_index()) return;
  joining_.turn_to(from.address);
  be_removed();
}

// A removed node is never added again under the same id.
void Membership::be_removed() {
  if (departure_.begun()) {
    end_as_removed();
    return;
  }
  node_.log().warning("this incarnation was removed from the cluster; joining as a new one");
  departure_.expel();
  give_up_id(former());
}

// The remaining members have committed the removal, so they have all the data.
void Membership::end_as_removed() {
  departure_.end();
  if (departure_.kind() != Departure::Kind::kLeave) {
    give_up_id({node_.cluster(), addresses_of_members()});
  } else if (node_.persistence() != nullptr && !std::exchange(has_closed_disk_, true)) {
    node_.persistence()->remove_files();
  }
}

void Membership::give_up_id(const Former& next) {
  Persistence* const disk = node_.persistence();
  if (disk == nullptr || std::exchange(has_closed_disk_, true)) return;
  // A copy's files would tie it to the parent.
  if (node_.is_copy()) return disk->remove_files();
  // The damage to a survivor's directory may be temporary. The node must not then resume in the
  // cluster that was given up.
  if (disk->is_resumable() || restart_.is_survivor()) disk->give_up_id(next);
}

void Membership::on_refused(const std::string& why) {
  node_.log().warning("this node gives up its member id: " + why);
  give_up_id({node_.cluster(), addresses_of_members()});
  be_removed();
}

void Membership::discard_data(const std::string& why) {
  node_.log().warning(why + "; this node discards its data, and joins again");
  has_discarded_ = true;
  departure_.expel();
  if (node_.persistence() != nullptr && !std::exchange(has_closed_disk_, true)) {
    node_.persistence()->remove_files();
  }
}

void Membership::restart_empty() {
  departure_.expel();
  has_closed_disk_ = true;
  node_.persistence()->set_files_aside();
}

void Membership::load_directory_again() {
  if (spent() || departure_.begun()) return;
  node_.log().warning("the cluster has no leader, and the snapshot does not arrive; loading " +
                      node_.persistence()->found().directory +
                      " again, in case a recovery needs its data");
  is_loading_again_ = true;
  departure_.expel();
}

void Membership::rejoin_at(const std::string& address, ClusterId heir) {
  joining_.turn_to(address);
  departure_.expel();
  give_up_id({heir, addresses_of_members()});
}

}  // namespace ram::node
