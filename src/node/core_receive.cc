// What messages do to a NodeCore. Nothing here trusts its input: what does not make sense, or is
// not for us, is dropped.

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "machine/record.h"
#include "node/node_core.h"
#include "node/peer/member_description.h"
#include "node/report/other_history.h"

namespace ram::node {
namespace {

using consensus::AppendEntries;
using consensus::AppendEntriesResult;
using consensus::InstallSnapshot;
using consensus::RequestVoteResult;

Term term_of(const consensus::Message& message) {
  return std::visit([](const auto& m) { return m.term; }, message);
}

// What the leader submits, all must be able to apply.
bool may_submit(std::string_view record, NodeId origin) {
  const machine::RecordHeader header = machine::RecordReader(record).header();
  return header.kind == machine::RecordKind::kTransactions && header.origin == origin &&
         machine::check_record(record).ok();
}

// The sender has resumed, and no committed configuration here names its incarnation yet.
bool is_undescribed(const LocalNode& node, const Heading& heading) {
  const consensus::Server* const server = node.replica().committed().find(heading.source);
  return heading.source_starts != 0 &&
         (server == nullptr || incarnation_of(*server) != heading.sender());
}

// A resumed node may run on another machine than the lease holders assume, until its description
// is stable. Its clock then says nothing about theirs (R12.5).
bool may_have_moved(const LocalNode& node, const Heading& heading) {
  if (heading.source_starts == 0) return false;
  return is_undescribed(node, heading) ||
         node.applied() < node.replica().committed_configuration_index();
}

bool has_silent_member_at(const LocalNode& node, Instant now, const std::string& address) {
  return std::ranges::any_of(node.replica().latest().servers, [&](const consensus::Server& server) {
    if (server.id == node.id() || node.peers().address_of(server.id) != address) return false;
    const std::optional<Instant> heard = node.peers().last_heard(server.id);
    return !heard || now - *heard >= node.timeouts().silence;
  });
}

template <class Part, class Message>
concept Handles = requires(Part part, Peer from, Heading heading, Message message) {
  part.on_message(Instant(), from, heading, message);
};

template <class Message>
constexpr bool kIsRetired = std::is_same_v<Message, Retired<Message::kKind>>;

}  // namespace

// Each kind of message belongs to the one part that has an overload of on_message() for it.
template <class Message>
void NodeCore::route(Instant now, const Peer& from, const Heading& heading, Message&& message) {
  if constexpr (std::is_same_v<Message, MembershipQuery> || std::is_same_v<Message, JoinRequest>) {
    recovery_.answer_if_left_behind(now, from, heading.cluster);
  } else if constexpr (std::is_same_v<Message, node::Standing>) {
    recovery_.on_standing(from, message);
    // Only a node that restarts from its disk names the cluster when it asks. Its answers need not
    // wait for DNS, unless the member is still heard: a clone would then divert that member's
    // links.
    if (message.question && node_.has_replica() && heading.cluster == node_.cluster() &&
        has_silent_member_at(node_, now, from.address)) {
      node_.peers().locate(from.address);
    }
  }
  if constexpr (Handles<Membership, Message>) {
    membership_.on_message(now, from, heading, message);
  } else if constexpr (Handles<SnapshotTransfer, Message>) {
    snapshots_.on_message(now, from, heading, message);
  } else if constexpr (Handles<CrashNotices, Message>) {
    crashes_.on_message(now, from, heading, message);
  } else if constexpr (Handles<Incarnations, Message>) {
    incarnations_.on_message(now, from, heading, message);
  } else if constexpr (Handles<DiskReports, Message>) {
    disk_reports_.on_message(now, from, heading, message);
  } else if constexpr (Handles<UsageSharing, Message>) {
    usage_sharing_.on_message(now, from, heading, message);
  } else if constexpr (Handles<SubscriberCounts, Message>) {
    subscriber_counts_.on_message(now, from, heading, message);
  } else if constexpr (Handles<Administration, Message>) {
    admin_.on_message(now, from, heading, message);
  } else if constexpr (Handles<QuorumRecovery, Message>) {
    recovery_.on_message(now, from, heading, message);
  } else if constexpr (Handles<Availability, Message>) {
    availability_.on_message(now, from, heading, message);
  } else if constexpr (Handles<ShardHints, Message>) {
    are_shards_due_ = true;
    hints_.on_message(now, from, heading, message);
    contacts_.on_hint(now, message);
  } else if constexpr (Handles<ShardContacts, Message>) {
    contacts_.on_message(now, from, heading, message);
    membership_.parent_search().on_call(now, message.call);
  } else if constexpr (Handles<Split, Message>) {
    are_shards_due_ = true;
    split_.on_message(now, from, heading, message);
  } else if constexpr (Handles<ParentSearch, Message>) {
    membership_.parent_search().on_message(now, from, heading, message);
  } else if constexpr (Handles<PublishForwarding, Message>) {
    if (!membership_.departure().closed()) forwarding_.on_message(now, from, heading, message);
  } else if constexpr (Handles<Reporter, Message>) {
    reporter_.on_message(now, from, heading, message);
  } else if constexpr (!kIsRetired<Message>) {
    on_message(now, from, heading, std::forward<Message>(message));
  }
}

void NodeCore::receive(Instant now, const Peer& from, SharedBytes bytes) {
  if (membership_.spent()) return;
  std::optional<Frame> frame = decode_frame(bytes);
  bytes = {};  // what the message has of them it has alone then
  if (!frame || frame->heading.sender() != from.id || crashes_.has_crashed(from.id)) return;
  if (membership_.consume(now, from.address, *frame) || is_frozen()) return;
  if (is_between_clusters(frame->message)) return take(now, from, std::move(*frame));
  // A link knows the incarnation. From here on a peer goes by its member id.
  std::optional<Peer> resumed;
  if (incarnations_.concerns(frame->heading)) {
    if (!incarnations_.admit(now, from.address, *frame)) return;
    resumed = Peer{frame->heading.source, from.address, from.on_own_link};
  }
  const Peer& member = resumed ? *resumed : from;
  if (frame->heading.destination && frame->heading.destination != node_.id()) return;
  node_.peers().on_message(now, member, frame->message);
  if (!std::holds_alternative<RaftMessage>(frame->message) && node_.has_replica() &&
      member.id == node_.leader() && lane_of(frame->message) == Lane::kLog) {
    availability_.on_other_log_message(now);
  }
  take(now, member, std::move(*frame));
}

void NodeCore::switch_incarnation(Instant now, NodeId member) {
  node_.leases().leader().on_switch(member);
  leadership_.rounds.forget(member);
  leadership_.grants.on_crash(member);
  subscriber_counts_.forget(member);
  membership_.on_restart(member);
  resend_to(now, member);
}

void NodeCore::take(Instant now, const Peer& from, Frame&& frame) {
  if (node_.leads() && node_.replica().latest().find(from.id) != nullptr &&
      answers_leader(frame.message)) {
    membership_.heard(now, from.id, frame.heading.sender());
  }
  if (node_.has_replica() && frame.heading.cluster == node_.cluster()) {
    reporter_.on_contact(now, from.id, frame.message);
    if (from.id == node_.replica().refused().id) [[unlikely]] {
      node_.leader_watch().on_refused_leader(now);
      // The replica judges its own messages. Discovery and a recovery must see that it runs.
      if (!std::holds_alternative<RaftMessage>(frame.message) &&
          !std::holds_alternative<SurvivorReport>(frame.message) &&
          !std::holds_alternative<node::Standing>(frame.message)) {
        return;
      }
    }
  }
  if (!node_.has_replica()) membership_.look_for_cluster(from, frame);
  std::visit(
      [&](auto&& message) {
        route(now, from, frame.heading, std::forward<decltype(message)>(message));
      },
      std::move(frame.message));
  node_.wake();
}

void NodeCore::link_up(Instant now, const std::string& address, Lane lane) {
  if (is_frozen()) return;
  // A large entry can break the control link, and still arrive on the log link. Relayed entries
  // and records take either.
  const auto resend_if_affected = [&](NodeId member) {
    const bool is_direct = node_.peers().address_of(member) == address;
    if ((is_direct && lane == Lane::kLog) || node_.peers().is_relayed_via(member, address)) {
      resend_to(now, member);
    } else if (is_direct && !node_.leads()) {
      reads_.asker().ask_again(kNever);
      node_.wake();
    }
  };
  if (node_.leads()) {
    const consensus::Configuration members = node_.replica().latest();
    for (const consensus::Server& server : members.servers) resend_if_affected(server.id);
  }
  recovery_.on_link_up(now, address);
  if (!membership_.spent()) membership_.meetings().on_link_up(address);
  availability_.on_link_up();
  if (node_.has_replica()) node_.peers().report_relay_losses(address);
  if (node_.has_replica() && !node_.leads() && node_.leader()) resend_if_affected(node_.leader());
}

void NodeCore::resend_to(Instant now, NodeId member) {
  if (node_.leads()) {
    node_.replica().lost(now, member);
  } else if (member == node_.leader()) {
    reads_.asker().ask_again(kNever);
    own_.doubt();
  }
  node_.wake();
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading, Relay&& relay) {
  std::optional<Frame> frame = decode_frame(relay.frame.front());
  if (!frame || std::holds_alternative<Relay>(frame->message)) return;
  const Heading& inner = frame->heading;
  if (inner.destination == node_.id() && is_said_to_strangers(frame->message)) {
    // Believed of whoever says it straight, too. Who carried it can be reached.
    if (!node_.leads()) take(now, {inner.source, from.address}, std::move(*frame));
    return;
  }
  if (!node_.accepts(heading)) return;
  const std::optional<Peer> source = node_.peers().on_carried(now, from, *frame, std::move(relay));
  if (!source || crashes_.has_crashed(inner.sender())) return;
  if (incarnations_.concerns(inner) && !incarnations_.admit(now, "", *frame)) return;
  take(now, *source, std::move(*frame));
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const RelayLoss& loss) {
  if (!node_.accepts_from_member(from, heading)) return;
  if (node_.peers().is_relayed_via(loss.destination, node_.peers().address_of(from.id))) {
    resend_to(now, loss.destination);
  }
}

void NodeCore::hear_leader(Instant now, NodeId from, Term term, const LeaderNews& news) {
  // What a leader counts itself it need not be told.
  if (node_.leads() || (from != node_.leader() && node_.replica().latest().find(from) == nullptr))
    return;
  // R6.3: not before the engine is in that term.
  if (term > node_.replica().term()) return;
  node_.raise_stable(news.stable);
  if (term < node_.replica().term()) return;
  floor_.hear(news.floor);
  has_served_ = has_served_ || node_.may_serve();
  if (may_have_missed_downtime()) {
    node_.leases().on_leader_news(now, term, {news.sent, news.round, news.stable, std::nullopt});
    return;
  }
  node_.leases().on_leader_news(now, term, news);
}

// A follower notes its leader's times too, so that it can name that leader once it has replaced it.
void NodeCore::hear_clock(Instant now, const Heading& heading, Instant theirs, Instant echo) {
  if (theirs > now || theirs < echo) node_.leases().on_other_clock(now, heading.sender());
  const lease::Times& times = node_.leases().times();
  const std::optional<Duration> missed =
      peer_clocks_.hear(times, heading.sender(), theirs, now, echo);
  if (!missed || !times.on || !node_.clock_trusted()) return;
  const consensus::Server* const server = node_.replica().latest().find(heading.source);
  const auto member = server != nullptr ? decode_description(server->description) : std::nullopt;
  if (member) clock_report_.say_stalled(now, member->name, *missed, node_.log());
}

void NodeCore::hear_member(Instant now, const Heading& heading, Term term, const MemberNews& news) {
  if (!node_.leads() || term != node_.replica().term()) return;
  const NodeId from = heading.source;
  const consensus::Server* const server = node_.replica().latest().find(from);
  if (server == nullptr) return;
  hear_clock(now, heading, news.lease.time, news.lease.echo);
  node_.leases().leader().on_clock(from, heading.sender(), news.lease.time);
  if (incarnation_of(*server) == heading.sender()) {
    node_.leases().on_member_news(now, node_.replica(), from, news.lease);
  } else {
    node_.leases().leader().on_echo(now, from, news.lease.echo);
  }
  leadership_.rounds.on_echo(from, news.round);
  membership_.on_echo();
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          RaftMessage&& message) {
  if (!node_.accepts(heading)) return;
  const Term term = term_of(message.message);
  const bool from_leader = std::holds_alternative<AppendEntries>(message.message) ||
                           std::holds_alternative<InstallSnapshot>(message.message);
  const bool result = std::holds_alternative<AppendEntriesResult>(message.message);
  const auto* append = std::get_if<AppendEntries>(&message.message);
  const LogIndex commit = append != nullptr ? append->commit : LogIndex();
  const bool long_silent = node_.silence(now) >= node_.timeouts().silence;
  const auto* leader_news = std::get_if<LeaderNews>(&message.news);
  const auto* member_news = std::get_if<MemberNews>(&message.news);
  if (const auto* vote = std::get_if<RequestVoteResult>(&message.message)) {
    // Before the engine counts it, if it may: it may elect us.
    const auto* news = std::get_if<VoteNews>(&message.news);
    const bool of_now = vote->term == node_.replica().term() || vote->pre_vote;
    const consensus::Server* const voter = node_.replica().latest().find(from.id);
    if (of_now && voter != nullptr) {
      const bool counts_quiet = news != nullptr && !may_have_moved(node_, heading);
      node_.leases().on_vote(now, from.id, *vote, counts_quiet ? news->quiet : Duration(),
                             incarnation_of(*voter) == heading.sender());
    }
    // A directory that was rolled back looks like any other that has just been loaded.
    if (vote->pre_vote && vote->granted &&
        (!node_.is_described() || is_undescribed(node_, heading))) {
      node_.replica().skip_terms(node_.draw_random());
    }
  }
  if (std::holds_alternative<consensus::TimeoutNow>(message.message)) {
    membership_.succession().on_asked_to_lead(now, from.id);
  }
  const Term refused_before = node_.replica().refused().term;
  node_.replica().receive(now, from.id, std::move(message.message));
  node_.leases().follow(now, node_.replica());
  if (from.id == node_.replica().refused().id) [[unlikely]] {
    if (node_.replica().refused().term == refused_before) return;
    // The stable index may have come from that leader, before its log was compared.
    node_.set_stable(node_.applied());
    node_.leader_watch().on_refused_leader(now);
    return node_.log().error(other_history_reason(node_, now, from.id));
  }
  // Who has all of it in its log is as good as current.
  if (long_silent && term == node_.replica().term() &&
      std::max({node_.applied(), node_.replica().commit(), node_.replica().verified()}) < commit) {
    node_.leader_watch().on_missed(commit);
  }
  if (from.id == node_.leader() && term == node_.replica().term())
    node_.leader_watch().on_commit(commit);
  if (from_leader && leader_news != nullptr) {
    hear_clock(now, heading, leader_news->sent, Instant::min());
    hear_leader(now, from.id, term, *leader_news);
  }
  if (result && member_news != nullptr) hear_member(now, heading, term, *member_news);
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading, const Ping& ping) {
  if (!node_.accepts(heading)) return;
  availability_.on_ping();
  hear_clock(now, heading, ping.news.sent, Instant::min());
  hear_leader(now, from.id, ping.term, ping.news);
  if (ping.answer && ping.term == node_.replica().term() && !node_.leads()) outbox_.owe(from.id);
}

void NodeCore::on_message(Instant now, const Peer& /*from*/, const Heading& heading,
                          const Pong& pong) {
  if (node_.accepts(heading)) hear_member(now, heading, pong.term, pong.news);
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          RecordForward&& forward) {
  if (!node_.accepts(heading) || !node_.leads()) return;
  // The session of an incarnation that has left the configuration may be over.
  const NodeId origin = heading.sender();
  const consensus::Server* const server = node_.replica().latest().find(from.id);
  if (server == nullptr || incarnation_of(*server) != origin) return;
  if (!may_submit(forward.record.view(), origin)) return;
  const machine::RecordHeader header = machine::RecordReader(forward.record.view()).header();
  // A node that can send but not receive repeats its records for ever.
  if (is_copy(origin, header.last())) return;
  // A new owner counts on its write being heard (ephemeral/owner_lease.h).
  membership_.heard(now, from.id, origin);
  // Who packed it had applied what says so, which is in our log then.
  if (header.level > node_.machine().level() && header.level > node_.level_in_log()) return;
  // It came again, and would go to everybody again. Where it is short, that costs less than to
  // look.
  const bool is_long = forward.record.size() > kBytesBeforeHeartbeatMax;
  if (is_long && header.last() <= logged(origin)) return;
  submit_writes(now, from.id, forward.record);
}

bool NodeCore::is_copy(NodeId origin, Sequence last) {
  const auto [known, is_first] = leadership_.forwarded.try_emplace(origin);
  if (is_first) known->second = logged(origin);
  if (last <= known->second) return last <= logged(origin);
  known->second = last;
  return false;
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const FenceRequest& request) {
  if (!node_.accepts(heading) || !node_.leads()) return;
  // It counts on being heard, member or not (ephemeral/owner_lease.h).
  membership_.heard(now, from.id, heading.sender());
  leadership_.rounds.add({from.id, request.nonce, request.quorum});
}

void NodeCore::on_message(Instant, const Peer& /*from*/, const Heading& heading,
                          const FenceAnswer& answer) {
  if (node_.accepts(heading)) take_answer(answer.nonce, answer.index);
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const StableDemand& /*demand*/) {
  if (node_.accepts(heading) && node_.leads()) outbox_.on_demand(now, from.id);
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const IdleNote& note) {
  if (node_.accepts(heading) && node_.leads()) outbox_.on_idle_note(now, from.id, note.wanted);
}

void NodeCore::on_message(Instant, const Peer& from, const Heading& heading,
                          const CopiesRequest& request) {
  if (!node_.accepts(heading) || !node_.leads()) return;
  const uint64_t copies = copies_elsewhere(node_.replica(), request.index, from.id);
  node_.peers().post_to(from.id, CopiesAnswer{request.index, copies});
}

void NodeCore::on_message(Instant, const Peer& /*from*/, const Heading& heading,
                          const CopiesAnswer& answer) {
  if (node_.accepts(heading)) replication_waits_.on_answer(answer);
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const SlowLink& link) {
  if (!node_.accepts(heading) || from.id != node_.leader()) return;
  node_.round_trips().on_report(node_.context(now), link);
}

}  // namespace ram::node
