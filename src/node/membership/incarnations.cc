#include "node/membership/incarnations.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "machine/record.h"
#include "node/membership/levels.h"
#include "node/memory/memory_limit.h"
#include "node/peer/member_description.h"
#include "node/report/other_history.h"

namespace ram::node {
namespace {

bool is_superseded(const consensus::Server* server, NodeId incarnation, uint64_t starts) {
  return server != nullptr && starts_of(*server) >= starts &&
         incarnation_of(*server) != incarnation;
}

bool is_old_copy(const LocalNode& node, const Heading& heading) {
  return node.has_replica() && heading.cluster == node.cluster() &&
         is_superseded(node.replica().committed().find(heading.source), heading.sender(),
                       heading.source_starts);
}

template <class... Kinds>
bool is_one_of_kinds(const PeerMessage& message) {
  return (std::holds_alternative<Kinds>(message) || ...);
}

// These messages refer to a request or a counter of their receiver, and each incarnation restarts
// those. A FenceRequest vouches only for the term of its addressee (R8.3). Any other message that
// reaches a later incarnation is merely late.
bool is_for_one_incarnation(const PeerMessage& message) {
  return is_one_of_kinds<FenceRequest, FenceAnswer, ReservationGrant, SubscriberAck, AdminRefusal,
                         Standing, StatePiece, StateRefusal, StateComing, SurvivorReport,
                         RecoveryRequest, RecoveryResult, MayGo>(message);
}

LeaderNews* leader_news_in(PeerMessage& message) {
  if (auto* const ping = std::get_if<Ping>(&message)) return &ping->news;
  auto* const raft = std::get_if<RaftMessage>(&message);
  return raft == nullptr ? nullptr : std::get_if<LeaderNews>(&raft->news);
}

}  // namespace

bool Incarnations::admit(Instant now, const std::string& address, Frame& frame) {
  const Heading& heading = frame.heading;
  // It may come from this node's own member id, and is never answered.
  if (std::holds_alternative<IncarnationRefused>(frame.message)) return true;
  if (!listens_to(now, address, heading)) {
    // An old copy that leads has a majority that was rolled back.
    if (leader_news_in(frame.message) != nullptr && is_old_copy(node_, heading)) {
      node_.leader_watch().on_refused_leader(now);
      if (hears_other_history(node_, now) && !std::exchange(has_logged_old_leader_, true)) {
        node_.log().error(other_history_reason(node_, now, heading.source));
      }
    }
    return false;
  }
  if (!fits_this_incarnation(frame)) return false;
  if (!node_.is_described() && is_above_own_level(frame)) {
    give_up(Reason::kOutdated);
    return false;
  }
  const auto* const request = std::get_if<DescriptionRequest>(&frame.message);
  return request == nullptr || !is_refused(heading, *request);
}

// ---- the sender ----

bool Incarnations::listens_to(Instant now, const std::string& address, const Heading& heading) {
  const NodeId member = heading.source;
  const NodeId sender = heading.sender();
  if (sender == node_.incarnation()) return true;
  HeardIncarnations& heard = node_.peers().incarnations();
  if (sender == member && member != node_.id() && heard.find(member) == nullptr) return true;
  const NodeId current = heard.incarnation_of(member);
  Rivals& rivals = membership_.rivals();
  if (sender != current || member == node_.id() || rivals.is_copy(now, sender)) {
    const bool is_ours = node_.has_replica() && heading.cluster == node_.cluster();
    const consensus::Server* const server =
        is_ours ? node_.replica().latest().find(member) : nullptr;
    const bool is_rival = server != nullptr && incarnation_of(*server) != sender;
    if (is_rival) rivals.on_claim(now, *server, sender, address);
    const auto refuse = [&](Reason reason) {
      if (!address.empty()) node_.peers().reply(address, heading, IncarnationRefused{reason});
    };
    if (is_old_copy(node_, heading)) {
      refuse(Reason::kSuperseded);
      return false;
    }
    if (is_rival && rivals.is_copy(now, sender)) {
      refuse(Reason::kClone);
      return false;
    }
    if (is_taken(now, heading)) return false;
  }
  HeardIncarnations::Entry& entry = heard.entry_for(member);
  entry.heard = now;
  if (sender != current || !address.empty()) entry.address = address;
  if (sender == current) return true;
  entry.incarnation = sender;
  entry.starts = heading.source_starts;
  if (History* const history = history_of(member)) {
    if (const LogIndex match = node_.replica().match(member); match > history->acknowledged) {
      history->acknowledged = match;
      history->acknowledged_by = current;
    }
  }
  if (!node_.has_replica()) return true;
  on_switch_(now, member);
  // R8.3: this incarnation may still lead an earlier term, so read barriers must not go to it.
  node_.replica().forget_leader(member);
  return true;
}

// Whether another incarnation than the sender has the better claim to its member id.
bool Incarnations::is_taken(Instant now, const Heading& heading) const {
  const NodeId member = heading.source;
  if (member == node_.id()) return true;
  if (!node_.has_replica()) return false;
  const consensus::Server* const server = node_.replica().latest().find(member);
  if (server == nullptr || incarnation_of(*server) == heading.sender()) return false;
  const HeardIncarnations& heard = node_.peers().incarnations();
  if (crashes_.has_crashed(heard.incarnation_of(member))) return false;
  const HeardIncarnations::Entry* const entry = heard.find(member);
  const std::optional<Instant> last =
      entry != nullptr ? entry->heard : node_.peers().last_heard(member);
  return last && now - *last < node_.timeouts().silence;
}

// The request may be a late one of a dead incarnation, so a refusal removes nobody.
bool Incarnations::is_refused(const Heading& heading, const DescriptionRequest& request) {
  if (heading.source_starts == 0 || heading.cluster != node_.cluster()) return false;
  const History* const history = history_of(heading.source);
  if (history == nullptr) return false;
  // A later leader may have truncated what was acknowledged to this one.
  if (request.term > node_.replica().term()) return true;
  std::optional<Reason> reason;
  if (level_of(request.description) < node_.level_in_log()) {
    reason = Reason::kOutdated;
  } else if (request.last < history->acknowledged && history->acknowledged_by != heading.sender()) {
    reason = Reason::kLostEntries;
  }
  if (reason) node_.peers().post_to(heading.source, IncarnationRefused{*reason});
  return reason.has_value();
}

Incarnations::History* Incarnations::history_of(NodeId member) {
  if (!node_.leads()) return nullptr;
  const consensus::Replica& replica = node_.replica();
  std::erase_if(histories_, [&](const auto& one) {
    return one.second.term != replica.term() || replica.latest().find(one.first) == nullptr;
  });
  if (replica.latest().find(member) == nullptr) return nullptr;
  History& history = histories_[member];
  history.term = replica.term();
  return &history;
}

// ---- this node ----

bool Incarnations::fits_this_incarnation(Frame& frame) const {
  if (frame.heading.destination != node_.id() || frame.heading.addressee() == node_.incarnation()) {
    return true;
  }
  // R12.2: the grant counts from a time of another process, and perhaps of another boot.
  LeaderNews* const news = leader_news_in(frame.message);
  if (news != nullptr) news->grant.reset();
  return !is_for_one_incarnation(frame.message);
}

// Once this node is described, the level cannot rise above its own.
bool Incarnations::is_above_own_level(const Frame& frame) const {
  const auto* const raft = std::get_if<RaftMessage>(&frame.message);
  if (raft == nullptr || !node_.accepts(frame.heading)) return false;
  const auto* const append = std::get_if<consensus::AppendEntries>(&raft->message);
  if (append == nullptr || append->term < node_.replica().term()) return false;
  return std::ranges::any_of(append->entries, [&](const consensus::LogEntry& entry) {
    if (entry.kind != consensus::EntryKind::kRecord) return false;
    const machine::RecordHeader record = machine::RecordReader(entry.payload.view()).header();
    const bool is_readable = static_cast<bool>(record.origin);
    return !is_readable || record.level > node_.options().level;
  });
}

void Incarnations::check_own(Instant now) {
  const consensus::Replica& replica = node_.replica();
  const consensus::Server* const self = replica.committed().find(node_.id());
  if (is_superseded(self, node_.incarnation(), node_.starts())) {
    give_up(Reason::kSuperseded);
    return;
  }
  if (node_.is_described() || self == nullptr || incarnation_of(*self) != node_.incarnation() ||
      node_.applied() < replica.committed_configuration_index()) {
    return;
  }
  const std::string no_room =
      why_no_room(*self, node_.options().fitting_bytes, replica.latest(), node_.slot().current());
  if (!no_room.empty()) {
    if (!std::exchange(has_warned_of_room_, true)) node_.log().warning("waiting: " + no_room);
    return;
  }
  node_.set_described();
  membership_.on_described();
  node_.leases().on_described(now);
  node_.log().info(std::string("the cluster has registered this node's restart") +
                   (node_.may_serve() ? "; it serves clients again" : ""));
  for (const auto& [code, text] : membership_.identity_reasons(now)) {
    if (code == HealthCode::kNoJoin) node_.log().warning(text);
  }
  node_.wake();
}

void Incarnations::on_message(Instant now, const Peer& /*from*/, const Heading& heading,
                              const IncarnationRefused& refusal) {
  if (!node_.accepts(heading) || !node_.has_disk()) return;
  if (heading.addressee() != node_.incarnation()) return;
  // A deposed leader may not know of this node's description.
  if (node_.is_described() && refusal.reason != Reason::kSuperseded) return;
  // After a rollback of the majority, one node with the lost history must not stop the cluster.
  if (node_.is_described() && node_.leader() && !node_.no_quorum(now)) return;
  give_up(refusal.reason);
}

void Incarnations::give_up(Reason reason) {
  switch (reason) {
    case Reason::kSuperseded:
      membership_.on_refused(
          "another process has since used its member id, so its data directory is an old copy");
      break;
    case Reason::kLostEntries:
      membership_.on_refused(
          "its data directory lacks entries that it had acknowledged, as after a rollback");
      break;
    case Reason::kClone:
      membership_.on_refused("its data directory is a copy of that of a running node");
      break;
    case Reason::kOutdated:
      node_.set_outdated();
      break;
  }
  node_.wake();
}

}  // namespace ram::node
