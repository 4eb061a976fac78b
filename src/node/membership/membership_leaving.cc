// How a node goes, and how a node learns that it is a member no more.

#include <algorithm>
#include <utility>

#include "node/ephemeral/sweep.h"
#include "node/membership/membership.h"
#include "node/peer/member_description.h"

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

void Membership::leave() {
  if (!departure_.begin()) return;
  if (node_.has_replica()) node_.log().info("leaving the cluster");
  node_.wake();
}

// True if anybody is there to go on when this node, which leads, has gone.
bool Membership::someone_stays(Instant now) const {
  const auto& servers = node_.replica().latest().servers;
  return std::any_of(servers.begin(), servers.end(), [&](const Server& server) {
    return server.id != node_.id() && !admission_.silent(now, server.id) &&
           !admission_.leaving(server.id) && may_vote(server.description);
  });
}

void Membership::turn_leaving(Instant now) {
  if (!departure_.under_way()) return;
  if (!node_.is_member()) {
    withdraw(now);
    return;
  }
  if (node_.leads()) {
    if (someone_stays(now)) {
      begin_hand_over(now, NodeId());
    } else if (nobody_else_is_there(now)) {
      warn_of_stranded_members(node_, admission_, now);
      departure_.end();
    }
  } else {
    departure_.close();
  }
  if (departure_.says_so(now, node_.timeouts())) say_farewell(now, how_far_gone());
}

void Membership::withdraw(Instant now) {
  if (!node_.has_replica()) departure_.end();
  departure_.withdraw(now, node_.timeouts());
  if (departure_.over() || !departure_.says_so(now, node_.timeouts())) return;
  for (const std::string& address : where_members_may_be()) {
    node_.peers().post(address, NodeId(), MembershipQuery{LogIndex(), Leaving::kNow});
  }
}

Leaving Membership::how_far_gone() const {
  if (!departure_.begun()) return Leaving::kNo;
  const bool idle =
      own_.waiting() + own_.in_flight() + rows_of(node_.slot().current(), node_.id()) == 0;
  return departure_.closed() && !node_.leads() && idle ? Leaving::kNow : Leaving::kSoon;
}

// Tells all members, so that nobody hands anything over to this node; the leader takes it out.
void Membership::say_farewell(Instant now, Leaving when) {
  admission_.leave(now, node_.id(), when);
  if (when == Leaving::kNow) {
    if (!snapshots_.gives_out_states(now)) snapshots_.stop_sending("this node leaves");
    node_.leases().release(now);
    if (node_.leader()) {  // who hears of the release first need not wait for our lease to end
      node_.peers().post_to(node_.leader(), Pong{node_.replica().term(),
                                                 node_.leases().member_news(now, node_.replica())});
    }
  }
  const consensus::Configuration members = node_.replica().latest();
  for (const Server& server : members.servers) {
    if (server.id == node_.id()) continue;
    node_.peers().post_to(server.id,
                          MembershipQuery{node_.replica().committed_configuration_index(), when});
  }
}

// The last voter just goes, when those who leave as well have been let go, and told.
bool Membership::nobody_else_is_there(Instant now) const {
  if (!departure_.is_the_last(now, node_.timeouts())) return false;
  const auto& servers = node_.replica().latest().servers;
  return node_.replica().latest().voters() == 1 &&
         std::all_of(servers.begin(), servers.end(), [&](const Server& server) {
           return server.id == node_.id() || admission_.silent(now, server.id) ||
                  (!may_vote(server.description) && !admission_.leaving(server.id));
         });
}

// ---- am I still a member? ----

// A member that hears no leader asks around: the cluster may have gone on without it.
void Membership::seek_word(Instant now) {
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
    departure_.on_farewell(now);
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
  // Said only with a majority behind us, and an entry of our term committed (turn_fences).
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
    if (departure_.begun()) departure_.end();  // nor will it become one
    return;
  }
  if (removed.index <= node_.replica().committed_configuration_index()) return;
  joining_.turn_to(from.address);
  be_removed();
}

// Never to be added again under this id.
void Membership::be_removed() {
  if (departure_.begun()) {
    departure_.end();
    return;
  }
  node_.log().warning("this incarnation was removed from the cluster; joining as a new one");
  departure_.expel();
}

void Membership::rejoin_at(const std::string& address) {
  joining_.turn_to(address);
  departure_.expel();
}

}  // namespace ram::node
