// States on their way from a NodeCore and to it (state_transfer.h): for one that joins, and for a
// member that fell behind the log.

#include <algorithm>
#include <utility>

#include "base/slowest_link.h"
#include "consensus/entry_log.h"
#include "consensus/message_codec.h"
#include "node/core_inside.h"

namespace ram::node {

StateSource::Rules NodeCore::Inside::source_rules() const {
  return {.patience = 20 * failover_after_ + 4 * carried_in(state_window_bytes()),
          .kept_bytes_min = options_.limits.kept_bytes,
          .memory_bytes_max = options_.memory_bytes_max,
          .window_bytes = state_window_bytes()};
}

size_t NodeCore::Inside::state_window_bytes() const {
  return kStatePiecesWindow * options_.limits.state_piece_bytes;
}

// No entry above `after`, up to `last`, changes the members; all of them are in the log.
bool NodeCore::Inside::is_free_of_changes(LogIndex after, LogIndex last) const {
  const consensus::EntryLog& log = replica_->log();
  for (LogIndex index = after; index < last;) {
    index = index.next();
    if (!log.has(index) || log.at(index).kind == consensus::EntryKind::kChange) return false;
  }
  return true;
}

StateSource::Frozen NodeCore::Inside::freeze() const {
  StateSource::Frozen frozen;
  // What is applied is committed, though the engine may not have heard of it, and not be told again
  // before this state is given out. Of changes of the members it has to be told.
  const LogIndex commit = replica_->commit();
  const LogIndex index =
      is_free_of_changes(commit, applied_) ? applied_ : std::min(applied_, commit);
  const Term term = replica_->term_at(index);
  const std::optional<consensus::Replica::Members> members = replica_->members_at(index);
  if (replica_->installing() || !term || !members) return frozen;
  // Who takes it in is told one term, and would think the state older than it is. The engine hears
  // more soon, while there is a leader.
  if (index < applied_ && replica_->term_at(applied_) != term && leader()) return frozen;
  frozen.origin = {index, term, applied_, members->since, members->configuration};
  frozen.state = machine_->freeze(options_.limits.state_piece_bytes);
  frozen.bytes = state_bytes();
  return frozen;
}

void NodeCore::Inside::ask_for_state(Instant now, const std::string& source, LogIndex at_least) {
  give_up_fetching();
  if (replica_ && silence(now) >= failover_after_) tell_what_is_stable(at_least);
  using Order = machine::StateLoader::Order;
  fetching_.begin(now, Nonce(random_.next() >> 1), source, at_least,
                  replica_ ? Order::kStores : Order::kClusters);
}

// The leader that sent this node for a state may have died before it told the others that they have
// all of that state already. They take the word as if it were late (docs/internals/read-leases.md
// R10).
void NodeCore::Inside::tell_what_is_stable(LogIndex wanted) {
  stable_ = std::max(stable_, wanted);
  for (const consensus::Server& server : replica_->latest().servers) {
    if (server.id != options_.id) {
      peers_.post_to(server.id, StableOnceTold{replica_->term(), stable_});
    }
  }
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const StableOnceTold& told) {
  if (!among_members(from, heading) || leads() || told.term > replica_->term()) return;
  if (replica_->latest().find(from.id) != nullptr) stable_ = std::max(stable_, told.stable);
}

void NodeCore::Inside::give_up_fetching() {
  if (!fetching_.under_way()) return;
  for (const consensus::Server& server : fetching_.origin().configuration.servers) {
    if (const auto description = decode_description(server.description)) {
      joining_.get_acquainted(description->address);
    }
  }
  fetching_.give_up();
}

// Another each time, the leader after all others, and who leaves after that: nobody else may have a
// state. Without a leader it may be that only one has it who joined when we did not hear of it any
// more: it asks us for our vote. Empty: there is nobody else.
std::string NodeCore::Inside::next_source(Instant now) {
  std::vector<std::string> sources, last, leaving;
  for (const consensus::Server& server : replica_->latest().servers) {
    if (server.id == options_.id) continue;
    (admission_.leaving(server.id) ? leaving
     : server.id == leader()       ? last
                                   : sources)
        .push_back(peers_.address_of(server.id));
  }
  if (!sources.empty()) {
    const auto first = static_cast<ptrdiff_t>(options_.id.value % sources.size());
    std::rotate(sources.begin(), sources.begin() + first, sources.end());
  }
  sources.insert(sources.end(), last.begin(), last.end());
  sources.insert(sources.end(), leaving.begin(), leaving.end());
  if (silence(now) >= failover_after_) {
    const std::vector<std::string> strangers = peers_.addresses_of_strangers();
    sources.insert(sources.end(), strangers.begin(), strangers.end());
  }
  return fetching_.next_of(sources);
}

// Who leaves is let go at any moment by a leader, which has the state, too. Without a leader nobody
// lets it go, and it may be the only one that has a state: those who wait for one cannot vote
// before they have it.
bool NodeCore::Inside::gives_out_states(Instant now) const {
  return how_far_gone() != Leaving::kNow || silence(now) >= failover_after_;
}

void NodeCore::Inside::keep_fetching(Instant now) {
  if (!fetching_.under_way()) {
    if (!replica_ || !replica_->installing()) return;
    // An installing node never gives up: it tries every member in turn.
    if (const std::string source = next_source(now); !source.empty()) {
      ask_for_state(now, source, replica_->log().offset());
    }
    return;
  }
  if (!fetching_.beat(now, failover_after_)) give_up_fetching();
}

void NodeCore::Inside::finish_fetching(Instant now) {
  const StateOrigin origin = fetching_.origin();
  // It may be too old for what it was to replace, no longer needed, or we are a founder after all.
  const bool wanted =
      replica_ ? replica_->installing()
               : founding_.phase() == Phase::kFresh && founding_.two_clusters(now).empty();
  const consensus::SnapshotToken token{origin.index, origin.term, origin.configuration,
                                       origin.configuration_index};
  if (!consensus::is_valid(token)) {
    log_.error("the state from " + fetching_.source() + " is bad: it has no place in the log");
    give_up_fetching();
    return;
  }
  std::unique_ptr<machine::Machine> loaded = fetching_.take_machine();
  if (!wanted || loaded->level() > options_.level ||
      loaded->applied() < std::max(fetching_.at_least(), origin.index)) {
    remains_.add(std::move(loaded));
    give_up_fetching();
    return;
  }
  source_.drop_all("this node's state is replaced", to_receivers());
  const Revision revision_before = machine_ ? machine_->revision() : Revision();
  remains_.add(std::exchange(machine_, std::move(loaded)));
  slot_.set_time(time_known());  // its ends count from there
  slot_.set_wall(machine_->time(), machine_->elapsed());
  slot_.replace(fetching_.end());
  if (replica_) {
    owned_.losses().on_snapshot(slot_, revision_before);
    if (machine_->level() >= kLevelTwo) silence_marks_.on_snapshot(options_.id, now);
  }
  applied_ = machine_->applied();
  applied_term_ = token.term;  // all that it has beyond the token is of the same: freeze()
  stable_ = std::max(stable_, applied_);
  gate_.publish_applied(applied_);
  reads_.on_applied(applied_);
  if (replica_) {
    replica_->installed(now);
    leases_->follow(now, *replica_);
    answer_from_sessions();
    listeners_.on_state(cluster_, machine_->revision());
    log_.info("caught up with a state as of log index " + std::to_string(applied_.value));
    return;
  }
  become_member(machine_->parameters());
  founding_.joined();
  forget_above(applied_);  // of a life before this one
  leader_watch_.restart(now);
  replica_->resume(now, token);
  log_.info("received the cluster's state as of log index " + std::to_string(applied_.value));
  if (const size_t bytes = state_bytes(); bytes > options_.memory_bytes_max) {
    log_.warning("the state takes " + std::to_string(bytes >> 20) +
                 " MiB, more than --max-memory lets this node have (" +
                 std::to_string(options_.memory_bytes_max >> 20) +
                 " MiB): writes that need more are refused; give all nodes the same");
  }
}

// Our writes whose entries arrived inside the state.
void NodeCore::Inside::answer_from_sessions() {
  const machine::Session* session = machine_->sessions().find(options_.id);
  if (session == nullptr) return;
  while (own_.floor() < session->last()) {
    const Sequence next = own_.floor().next();
    if (const value::Reply* reply = session->reply(next)) {
      on_reply(next, *reply);
    } else {
      own_.on_reply_lost();
    }
  }
}

// ---- to receivers ----

size_t NodeCore::Inside::state_bytes() const {
  const store::Store& store = slot_.current();
  return store.memory_bytes() - store.limbo_bytes();
}

StateSource::Send NodeCore::Inside::to_receivers() {
  return [this](NodeId receiver, const PeerMessage& message) {
    if (const std::string address = peers_.address_of(receiver); !address.empty()) {
      peers_.post(address, receiver, message);
    }
  };
}

bool NodeCore::Inside::give_out_states() {
  return source_.turn(to_receivers());
}

// Tells the leader how the states get on that go out from here.
void NodeCore::Inside::report_transfers(Instant now) {
  if (!replica_ || !leader()) return;
  for (const StateSource::Standing& standing : source_.standings()) {
    // The engine of a member goes on from its token, which is what it asked for at least.
    const bool member = replica_->latest().find(standing.receiver) != nullptr;
    const TransferReport report{
        .transfer = standing.transfer,
        .receiver = standing.receiver,
        .index = member ? std::min(standing.index, standing.at_least) : standing.index,
        .done = standing.done,
        .room = standing.room,
        .on_way = standing.bytes_on_way};
    if (!leads()) {
      peers_.post_to(leader(), report);
    } else if (const char* reason = pacing_.why_in_vain(context(now), options_.id, report)) {
      source_.drop(report.transfer, reason, to_receivers());
    }
  }
}

// ---- messages ----

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const TransferReport& report) {
  if (!among_members(from, heading) || !leads()) return;
  if (replica_->latest().find(from.id) == nullptr) return;
  if (const char* reason = pacing_.why_in_vain(context(now), from.id, report)) {
    peers_.post(from.address, from.id, StateRefusal{report.transfer, reason});
  }
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const Pace& pace) {
  if (!among_members(from, heading) || from.id != leader() || leads()) return;
  if (pace.term == replica_->term()) pacing_.on_pace(context(now), pace);
}

void NodeCore::Inside::on_message(Instant now, const Peer&, const Heading&,
                                  const StateComing& coming) {
  fetching_.on_word(now, coming.transfer);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const StateRequest& request) {
  if (!replica_) {
    peers_.post(from.address, from.id,
                StateRefusal{request.transfer, "this node has no state yet"});
    return;
  }
  if (heading.cluster && heading.cluster != cluster_) return;
  if (!gives_out_states(now)) {
    peers_.post(from.address, from.id, StateRefusal{request.transfer, "this node leaves"});
    return;
  }
  const bool news = source_.on_request(
      now, from.id, request, [this] { return freeze(); },
      [&](NodeId to, const PeerMessage& message) { peers_.post(from.address, to, message); });
  // The log is to be kept from its beginning.
  if (news) report_transfers(now);
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading&,
                                  const StatePiece& piece) {
  if (!fetching_.on_piece(now, from, piece)) give_up_fetching();
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading&,
                                  const StateRefusal& refusal) {
  if (from.id == leader() || source_.gives(from.id, refusal.transfer)) {
    source_.drop(refusal.transfer, refusal.reason, to_receivers());
  }
  if (!fetching_.is(refusal.transfer)) return;
  log_.debug("no state from " + from.address + ": " + refusal.reason);
  give_up_fetching();
}

}  // namespace ram::node
