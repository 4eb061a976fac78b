// What messages do to a NodeCore. Nothing here trusts its input: what does not make sense, or is
// not for us, is dropped.

#include <algorithm>
#include <utility>
#include <variant>

#include "machine/record.h"
#include "node/core_inside.h"
#include "node/report/text.h"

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

}  // namespace

void NodeCore::Inside::receive(Instant now, const Peer& from, SharedBytes bytes) {
  if (spent()) return;
  std::optional<Frame> frame = decode_frame(bytes);
  bytes = {};  // what the message has of them it has alone then
  if (!frame || frame->heading.source != from.id) return;
  meet(now, from, *frame);  // also what is for somebody who lived here before
  if (frame->heading.destination && frame->heading.destination != options_.id) return;
  peers_.on_message(now, from, frame->message);
  take(now, from, std::move(*frame));
}

void NodeCore::Inside::take(Instant now, const Peer& from, Frame frame) {
  if (leads() && replica_->latest().find(from.id) != nullptr && !is_status_probe(frame.message)) {
    admission_.heard(now, from.id);
  }
  if (replica_ && frame.heading.cluster == cluster_) {
    view_.on_contact(context(now), from.id, frame.message);
  }
  std::visit(
      [&](auto&& message) {
        on_message(now, from, frame.heading, std::forward<decltype(message)>(message));
      },
      std::move(frame.message));
  again_ = true;
}

void NodeCore::Inside::link_up(Instant now, const std::string& address) {
  if (leads()) {
    const consensus::Configuration members = replica_->latest();
    for (const consensus::Server& server : members.servers) {
      if (peers_.address_of(server.id) == address) replica_->lost(now, server.id);
    }
    again_ = true;
  }
  others_.on_link_up(
      address, [&](const Peer& node, ClusterId ancestor) { tell_refounded(now, node, ancestor); });
  if (!replica_ || leads() || !leader() || peers_.address_of(leader()) != address) return;
  reads_.asker().ask_again(kNever);
  own_.doubt();
  again_ = true;
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  Relay&& relay) {
  std::optional<Frame> frame = decode_frame(relay.frame.front());
  if (!frame || std::holds_alternative<Relay>(frame->message)) return;
  const Heading& inner = frame->heading;
  if (inner.destination == options_.id && is_said_to_strangers(frame->message)) {
    // Believed of whoever says it straight, too. Who carried it can be reached.
    if (!leads()) take(now, {inner.source, from.address}, std::move(*frame));
    return;
  }
  if (!among_members(from, heading)) return;
  const bool had_way = peers_.has_way_round(inner.source);
  const std::optional<Peer> source = peers_.on_carried(now, from, *frame, std::move(relay));
  if (!source) return;
  // As when a link comes up: what was sent before never arrives.
  if (leads() && !had_way && peers_.has_way_round(source->id)) replica_->lost(now, source->id);
  take(now, *source, std::move(*frame));
}

bool NodeCore::Inside::among_members(const Peer& from, const Heading& heading) {
  if (!heading.cluster || heading.destination != options_.id) return false;
  if (!replica_) {
    // The proposal that we accepted runs: join in with the next pass. What came is sent again.
    if (founding_.phase() != Phase::kFresh && !founding_.started() &&
        founding_.proposal().members.find(from.id) != nullptr) {
      founding_.on_cluster_seen(heading.cluster);
    }
    return false;
  }
  return heading.cluster == cluster_;
}

bool NodeCore::Inside::between_members(const Peer& from, const Heading& heading) {
  return among_members(from, heading) && replica_->latest().find(from.id) != nullptr;
}

void NodeCore::Inside::hear_leader(Instant now, NodeId from, Term term, const LeaderNews& news) {
  // What a leader counts itself it need not be told.
  if (leads() || (from != leader() && replica_->latest().find(from) == nullptr)) return;
  // R6.3: not before the engine is in that term.
  if (term > replica_->term() && !options_.mistakes.lease.futuresigma) return;
  stable_ = std::max(stable_, news.stable);
  const bool old = term < replica_->term() && !options_.mistakes.lease.grantold;
  if (old || term > replica_->term()) return;
  leases_->on_leader_news(now, term, news);
}

void NodeCore::Inside::hear_member(Instant now, NodeId from, Term term, const MemberNews& news) {
  if (!leads() || term != replica_->term() || replica_->latest().find(from) == nullptr) return;
  leases_->on_member_news(now, *replica_, from, news.lease);
  rounds_.on_echo(from, news.round);
  removal_.on_answer();
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  RaftMessage&& message) {
  if (!among_members(from, heading)) return;
  const Term term = term_of(message.message);
  const bool from_leader = std::holds_alternative<AppendEntries>(message.message) ||
                           std::holds_alternative<InstallSnapshot>(message.message);
  const bool result = std::holds_alternative<AppendEntriesResult>(message.message);
  const auto* append = std::get_if<AppendEntries>(&message.message);
  const LogIndex commit = append != nullptr ? append->commit : LogIndex();
  const bool long_silent = silence(now) >= failover_after_;
  const auto* leader_news = std::get_if<LeaderNews>(&message.news);
  const auto* member_news = std::get_if<MemberNews>(&message.news);
  if (const auto* vote = std::get_if<RequestVoteResult>(&message.message)) {
    // Before the engine counts it, if it may: it may elect us.
    const auto* news = std::get_if<VoteNews>(&message.news);
    const bool of_now = vote->term == replica_->term() || vote->pre_vote;
    if (of_now && replica_->latest().find(from.id) != nullptr) {
      leases_->on_vote(now, from.id, *vote, news != nullptr ? news->quiet : Duration());
    }
  }
  if (append != nullptr && options_.mistakes.lease.wirekeys) {
    LogIndex index = append->previous;
    for (const consensus::LogEntry& entry : append->entries) {
      touched_.note(++index, entry, slot_.current());
    }
  }
  replica_->receive(now, from.id, std::move(message.message));
  leases_->follow(now, *replica_);
  // Who has all of it in its log is as good as current.
  if (long_silent && term == replica_->term() &&
      std::max({applied_, replica_->commit(), replica_->verified()}) < commit) {
    leader_watch_.on_missed(commit);
  }
  if (from.id == leader() && term == replica_->term()) leader_watch_.on_commit(commit);
  if (from_leader && leader_news != nullptr) hear_leader(now, from.id, term, *leader_news);
  if (result && member_news != nullptr) hear_member(now, from.id, term, *member_news);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const Ping& ping) {
  if (!among_members(from, heading)) return;
  hear_leader(now, from.id, ping.term, ping.news);
  if (ping.answer && ping.term == replica_->term() && !leads()) outbox_.owe(from.id);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const Pong& pong) {
  if (among_members(from, heading)) hear_member(now, from.id, pong.term, pong.news);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  RecordForward&& forward) {
  if (!among_members(from, heading) || !leads()) return;
  if (replica_->latest().find(from.id) == nullptr) return;  // its session may be over
  if (!may_submit(forward.record.view(), from.id)) return;
  const machine::RecordHeader header = machine::RecordReader(forward.record.view()).header();
  // Who packed it had applied what says so, which is in our log then.
  if (header.level > machine_->level() && header.level > level_in_log()) return;
  // It came again, and would go to everybody again. Where it is short, that costs less than to
  // look.
  const bool is_long = forward.record.size() > kBytesBeforeHeartbeatMax;
  if (is_long && header.last() <= logged(from.id)) return;
  submit_record(now, forward.record);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const FenceRequest& request) {
  if (!among_members(from, heading) || !leads()) return;
  admission_.heard(now, from.id);  // it counts on that, member or not (owned/tenure.h)
  rounds_.add({from.id, request.nonce, request.quorum});
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const FenceAnswer& answer) {
  if (among_members(from, heading)) reads_.asker().on_answer(answer.nonce, answer.index);
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const CopiesRequest& request) {
  if (!among_members(from, heading) || !leads()) return;
  const uint64_t copies = copies_elsewhere(*replica_, request.index, from.id);
  peers_.post_to(from.id, CopiesAnswer{request.index, copies});
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const CopiesAnswer& answer) {
  if (among_members(from, heading)) copies_.on_answer(answer);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  Subscribers&& told) {
  if (!between_members(from, heading)) return;
  headcounts_.on_message(context(now), from.id, std::move(told));
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const SubscribersQuestion& question) {
  if (between_members(from, heading)) headcounts_.on_message(context(now), from.id, question);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const Standing& standing) {
  if (standing.question) {
    const std::string leader_address =
        replica_ && leader() && !no_quorum(now) ? peers_.address_of(leader()) : "";
    peers_.post(from.address, from.id, founding_.standing(standing.question, leader_address));
  }
  if (standing.answer && heading.destination == options_.id) {
    founding_.on_standing(now, from.id, heading.cluster, standing);
    // Where others lived another cluster may be by now; one that our list leads to is meant.
    if (standing.phase == Phase::kMember && !standing.leader.empty() &&
        founding_.is_listed(from.address)) {
      joining_.on_leader(heading.cluster, standing.leader);
    }
  }
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading&,
                                  const FoundingNote& note) {
  founding_.on_note(now, from.id, note);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const JoinRequest& request) {
  if (!replica_) return;
  JoinAnswer answer;
  if (const ClusterId meant = heading.cluster;
      meant && meant != cluster_ && (request.have || !machine_->parameters().goes_on_from(meant))) {
    answer = {JoinAnswer::Kind::kRefused, "",
              "the node at " + options_.address + " is of cluster " + text_of(cluster_) +
                  ", not of " + text_of(meant) + ", nor of one that was recovered from it"};
  } else if (leads()) {
    set_entry_terms();
    answer = admission_.on_request(now, from.id, request, *replica_);
    pacing_.on_joiner(context(now), from.id, request, answer);
  } else {
    answer.kind = JoinAnswer::Kind::kAsk;
    if (leader() && !no_quorum(now)) answer.address = peers_.address_of(leader());
    peers_.carry_to_leader(from.id, request);
  }
  peers_.post_to(from.id, answer);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const JoinAnswer& answer) {
  if (heading.destination != options_.id || !heading.cluster) return;
  if (replica_ && heading.cluster != cluster_) return;
  joining_.on_answer(now, heading.cluster, from.address, answer, log_);
  if (answer.kind != JoinAnswer::Kind::kFetch || answer.address.empty()) return;
  if (replica_ || fetching_.under_way() || founding_.phase() != Phase::kFresh) return;
  if (!founding_.two_clusters(now).empty()) return;  // the other was not heard when we asked
  // Nor may this process show less than its last incarnation did.
  ask_for_state(now, answer.address, std::max(answer.at_least, gate_.applied_of(heading.cluster)));
}

}  // namespace ram::node
