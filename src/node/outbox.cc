#include "node/outbox.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace ram::node {
namespace {

// Whether both messages acknowledge entries, and `later` makes `earlier` redundant.
bool supersedes(const consensus::Message& later, const consensus::Message& earlier) {
  const auto* second = std::get_if<consensus::AppendEntriesResult>(&later);
  const auto* first = std::get_if<consensus::AppendEntriesResult>(&earlier);
  return second != nullptr && first != nullptr && !first->rejected && !second->rejected &&
         first->term == second->term && first->features == second->features &&
         first->last <= second->last;
}

}  // namespace

void Outbox::add(NodeId to, consensus::Message message) {
  if (!messages_.empty() && messages_.back().first == to &&
      supersedes(message, messages_.back().second)) {
    messages_.pop_back();
  }
  messages_.emplace_back(to, std::move(message));
}

void Outbox::keep(const consensus::Configuration& members) {
  std::erase_if(told_, [&](const auto& told) { return members.find(told.first) == nullptr; });
}

void Outbox::expedite(NodeId member) {
  if (const auto told = told_.find(member); told != told_.end()) told->second.is_waiting = true;
}

void Outbox::answer_origin(NodeId member) {
  const auto told = told_.find(member);
  if (told != told_.end()) told->second.is_waiting = told->second.is_origin = true;
}

void Outbox::on_barrier(NodeId member, LogIndex index) {
  const auto told = told_.find(member);
  if (told != told_.end()) told->second.barrier = std::max(told->second.barrier, index);
}

void Outbox::on_demand(Instant now, NodeId member) {
  const auto told = told_.find(member);
  if (told == told_.end()) return;
  told->second.is_waiting = true;
  told->second.is_waking = now < told->second.idle_ends;
  told->second.idle_ends = Instant::min();
}

void Outbox::on_idle_note(Instant now, NodeId member, LogIndex wanted) {
  const auto told = told_.find(member);
  if (told == told_.end()) return;
  told->second.idle_ends = now + kDemandLifetime;
  told->second.wanted = wanted;
}

void Outbox::demand_stable(const Context& context) {
  const consensus::Replica& replica = context.replica;
  if (!replica.leader() || (replica.term() == demanded_in_ && context.now < next_demand_)) return;
  demanded_in_ = replica.term();
  next_demand_ = context.now + kDemandInterval;
  context.peers.post_to(replica.leader(), StableDemand{});
}

void Outbox::report_idle(const Context& context, LogIndex wanted) {
  const consensus::Replica& replica = context.replica;
  const bool is_known =
      replica.term() == idle_in_ && context.now < next_idle_note_ && wanted <= wanted_;
  if (is_known || !replica.leader()) return;
  idle_in_ = replica.term();
  next_idle_note_ = context.now + kDemandInterval;
  wanted_ = wanted;
  context.peers.post_to(replica.leader(), IdleNote{wanted});
}

// The demand also fetches the index that the leader has held back.
void Outbox::revoke_idle_note(const Context& context) {
  if (std::exchange(idle_in_, Term()) != context.replica.term()) return;
  next_demand_ = Instant::min();
  demand_stable(context);
}

void Outbox::restart() {
  told_.clear();
  credits_ = stream_writes_ = 0;
}

void Outbox::note_stable(Instant now, LogIndex stable) {
  if (std::exchange(stable_, stable) != stable) stable_moved_ = std::min(stable_moved_, now);
}

void Outbox::note_write(Instant now, const News& news) {
  if (stable_moved_ == kNever) return;
  const Duration gap = now - std::exchange(stable_moved_, kNever);
  stream_writes_ = gap < kStreamGapMax * news.delay_scale ? stream_writes_ + 1 : 0;
  const bool is_close = gap < kBackToBackWriteGap * news.delay_scale;
  credits_ =
      is_close ? std::min(credits_ + 1, kCreditsMax) : credits_ - std::min(credits_, kCreditsMin);
}

void Outbox::send(const Context& context, const News& news) {
  delayed_until_ = kNever;
  note_stable(context.now, news.stable);
  send_messages(context, news);
  if (context.replica.is_leader() && !news.is_silent) tell_members(context, news);
  answer_leader(context, news);
}

LeaderNews Outbox::news_for(Instant now, NodeId member, const News& news) {
  Told& told = told_[member];
  if (std::exchange(told.stable, news.stable) < news.stable) told.advanced = now;
  told.round = news.round;
  told.is_origin = false;
  if (std::exchange(told.is_waiting, false)) {
    told.demand_ends = now + kDemandLifetime;
    if (!std::exchange(told.is_waking, false)) told.waited = now;
  }
  return {now, news.round, news.stable, news.leases.grant(member), news.floor};
}

void Outbox::send_messages(const Context& context, const News& news) {
  const Instant now = context.now;
  const consensus::Replica& replica = context.replica;
  for (auto& [to, message] : messages_) {
    RaftMessage raft;
    Peers::Via via = Peers::Via::kOwnLink;
    const Term term = std::visit([](const auto& m) { return m.term; }, message);
    const bool of_now = term == replica.term();
    if (std::holds_alternative<consensus::AppendEntries>(message) ||
        std::holds_alternative<consensus::InstallSnapshot>(message)) {
      // This node's leadership of that term ended in this pass. The message is dropped, because the
      // current news must not be sent under that term.
      if (!of_now || !replica.is_leader()) continue;
      if (const auto* install = std::get_if<consensus::InstallSnapshot>(&message)) {
        news.backpressure.on_token(now, to, install->token.index);
      } else if (!std::get<consensus::AppendEntries>(message).entries.empty()) {
        note_write(now, news);
      }
      raft.news = news_for(now, to, news);
      told_[to].asked = now;
    } else if (std::holds_alternative<consensus::AppendEntriesResult>(message)) {
      if (of_now && !replica.is_leader()) raft.news = news.leases.member_news(now, replica);
      if (to == owed_) owed_ = NodeId();
      if (of_now && to == replica.leader()) via = Peers::Via::kAnswer;
    } else if (const auto* vote = std::get_if<consensus::RequestVoteResult>(&message)) {
      if (!vote->pre_vote) raft.news = VoteNews{news.leases.quiet(now)};
    }
    raft.message = std::move(message);
    context.peers.post_to(to, std::move(raft), via);
  }
  messages_.clear();
}

Instant Outbox::stable_due(const Context& context, const Told& told, const News& news) const {
  const Instant now = context.now;
  if (told.is_waiting || told.stable < told.barrier) return now;
  if (now < told.idle_ends) {
    const bool follows_pause = now - context.timeouts.heartbeat >= told.advanced;
    return follows_pause || told.stable < told.wanted ? now : kNever;
  }
  if (now >= told.demand_ends) {
    const bool is_stream = stream_writes_ >= kStreamWritesMin;
    const bool has_waited = now - kIdleAfter < told.waited;
    const Duration interval =
        is_stream && !has_waited ? kStreamStableInterval : kIdleStableInterval;
    return told.advanced + interval * news.delay_scale;
  }
  const bool expects_write = credits_ >= kCreditsMin && stable_moved_ != kNever;
  return expects_write ? stable_moved_ + kStableDelayMax * news.delay_scale : now;
}

void Outbox::tell_members(const Context& context, const News& news) {
  const Instant now = context.now;
  const consensus::Replica& replica = context.replica;
  for (const consensus::Server& server : replica.latest().servers) {
    if (server.id == replica.id()) continue;
    Told& told = told_[server.id];
    // Only a voter's echo confirms a round. A standby gets the round with its next heartbeat.
    const bool lacks_round = told.round < news.round && server.role == consensus::Role::kVoter;
    const bool round =
        lacks_round && (told.round < news.voters.for_all() || news.voters.is_chosen(server.id));
    const bool idle = now - context.timeouts.heartbeat >= told.asked;
    if (!round && !idle && !news.leases.wants_word(now, server.id)) {
      if (told.stable >= news.stable) continue;
      if (const Instant due = stable_due(context, told, news); now < due) {
        delayed_until_ = std::min(delayed_until_, due);
        continue;
      }
    }
    const bool answer = round || idle;
    if (answer) told.asked = now;
    const Peers::Via via = route_of_ping(context, server.id, told, news, answer);
    context.peers.post_to(server.id, Ping{replica.term(), answer, news_for(now, server.id, news)},
                          via);
  }
}

Peers::Via Outbox::route_of_ping(const Context& context, NodeId member, const Told& told,
                                 const News& news, bool wants_answer) {
  if (!wants_answer) {
    const bool has_asked = told.is_origin || told.stable < told.barrier;
    return has_asked ? Peers::Via::kAnswer : Peers::Via::kOwnLink;
  }
  // A round for all voters may follow an overdue one, so it takes the control lane. And while an
  // entry is outstanding, bytes on the log lane count as its progress.
  const bool is_for_chosen = told.round >= news.voters.for_all() && told.round < news.round &&
                             news.voters.is_chosen(member);
  const bool has_log = context.replica.match(member) == context.replica.last();
  return is_for_chosen && has_log ? Peers::Via::kQuestion : Peers::Via::kOwnLink;
}

void Outbox::answer_leader(const Context& context, const News& news) {
  const consensus::Replica& replica = context.replica;
  const NodeId leader = std::exchange(owed_, NodeId());
  if (!leader || replica.is_leader() || leader != replica.leader()) return;
  context.peers.post_to(leader, Pong{replica.term(), news.leases.member_news(context.now, replica)},
                        Peers::Via::kAnswer);
}

}  // namespace ram::node
