#include "node/snapshots/snapshot_transfer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "base/slowest_link.h"
#include "consensus/entry_log.h"
#include "consensus/message_codec.h"
#include "node/membership/levels.h"
#include "node/memory/bounds.h"
#include "node/memory/memory_limit.h"
#include "node/peer/member_description.h"
#include "node/persistence/persistence.h"

namespace ram::node {

SnapshotTransfer::SnapshotTransfer(LocalNode& node, Remains& remains, Members members)
    : node_(node),
      remains_(remains),
      members_(std::move(members)),
      source_(source_rules()),
      fetch_(state_window_bytes(), node_.peers(), node_.slot(), remains, node_.log()),
      backpressure_({node_.options().limits, node_.timeouts()}) {}

void SnapshotTransfer::enter() {
  backpressure_.enter({node_.options().limits, node_.timeouts(), state_window_bytes()});
  source_ = StateSource(source_rules());
}

void SnapshotTransfer::stop() {
  source_.drop_all();
  give_up_fetching();
}

void SnapshotTransfer::abandon(const char* reason) {
  give_up_fetching();
  (void)fetch_.take_wanted();
  stop_sending(reason);
}

StateSource::Rules SnapshotTransfer::source_rules() const {
  return {.patience = node_.timeouts().snapshot_source + 4 * carried_in(state_window_bytes()),
          .kept_bytes_min = node_.options().limits.kept_bytes,
          .memory_bytes_max = node_.options().memory_bytes_max,
          .window_bytes = state_window_bytes()};
}

size_t SnapshotTransfer::state_window_bytes() const {
  return kStatePiecesWindow * node_.options().limits.state_piece_bytes;
}

StateSource::Frozen SnapshotTransfer::freeze() const {
  StateSource::Frozen frozen;
  // Applied entries are committed, although Raft may not know that yet, and may not learn it before
  // this snapshot is sent. Just after an installation, the data can be ahead of the log.
  const LogIndex index = node_.replica().term_at(node_.applied()) == node_.applied_term()
                             ? node_.applied()
                             : std::min(node_.applied(), node_.replica().commit());
  const Term term = node_.replica().term_at(index);
  const std::optional<consensus::Replica::Members> members = node_.replica().members_at(index);
  if (node_.replica().installing() || !term || !members) return frozen;
  // The receiver is told only one term, and would take the snapshot for older than it is. While
  // there is a leader, Raft's commit index catches up soon.
  if (index < node_.applied() && node_.leader()) return frozen;
  frozen.origin = {index, term, node_.applied(), members->since, members->configuration};
  frozen.state = node_.machine().freeze(node_.options().limits.state_piece_bytes);
  frozen.bytes = node_.state_bytes();
  return frozen;
}

void SnapshotTransfer::turn_fetching(Instant now) {
  if (const auto wanted = fetch_.take_wanted()) {
    if (node_.applied() >= wanted->token.index) {
      finish_install(now);
    } else {
      const std::string source = next_source(now);
      ask_for_state(now, source.empty() ? node_.peers().address_of(wanted->from) : source,
                    wanted->token.index);
    }
  }
}

void SnapshotTransfer::finish_install(Instant now) {
  RAM_CHECK(node_.slot().has_data());
  if (node_.persistence() != nullptr && node_.persistence()->is_logging()) {
    give_up_fetching();
  } else {
    node_.replica().installed(now);
  }
}

void SnapshotTransfer::ask_for_state(Instant now, const std::string& source, LogIndex at_least) {
  give_up_fetching();
  if (node_.has_replica() && node_.silence(now) >= node_.timeouts().silence)
    broadcast_stable_index(at_least);
  fetch_.begin(now, Nonce(node_.draw_random() >> 1), source, at_least);
}

// The leader that told this node to fetch a snapshot may have died before it told the others that
// the snapshot's index is stable. So this node tells them, and they treat it like a late message
// from that leader (docs/internals/read-leases.md R10).
void SnapshotTransfer::broadcast_stable_index(LogIndex wanted) {
  node_.raise_stable(wanted);
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id()) {
      node_.peers().post_to(server.id, StableOnceTold{node_.replica().term(), node_.stable()});
    }
  }
}

void SnapshotTransfer::on_message(Instant, const Peer& from, const Heading& heading,
                                  const StableOnceTold& told) {
  if (!node_.accepts(heading) || node_.leads() || told.term > node_.replica().term()) return;
  if (node_.replica().latest().find(from.id) != nullptr) node_.raise_stable(told.stable);
}

void SnapshotTransfer::give_up_fetching() {
  if (!fetch_.under_way()) return;
  alternative_.reset();
  for (const consensus::Server& server : fetch_.origin().configuration.servers) {
    if (const auto description = decode_description(server.description)) {
      members_.on_seen(description->address);
    }
  }
  fetch_.give_up();
}

// Returns a different source each time, or an empty string if there is none. Other members come
// first, then the leader, and then leaving members, which may be the only ones with the data.
// Without a leader, nodes outside the configuration come last: the only node with the data may have
// joined while this one was cut off, and is known from its vote requests.
std::string SnapshotTransfer::next_source(Instant now) {
  std::vector<std::string> sources, last, leaving;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id == node_.id() || members_.has_crashed(server.id)) continue;
    (members_.is_leaving(server.id) ? leaving
     : server.id == node_.leader()  ? last
                                    : sources)
        .push_back(node_.peers().address_of(server.id));
  }
  if (!sources.empty()) {
    const auto first = static_cast<ptrdiff_t>(node_.id().value % sources.size());
    std::rotate(sources.begin(), sources.begin() + first, sources.end());
  }
  sources.insert(sources.end(), last.begin(), last.end());
  sources.insert(sources.end(), leaving.begin(), leaving.end());
  if (node_.silence(now) >= node_.timeouts().silence) {
    const std::vector<std::string> strangers = node_.peers().addresses_of_strangers();
    sources.insert(sources.end(), strangers.begin(), strangers.end());
  } else if (node_.leader() && node_.replica().latest().find(node_.leader()) == nullptr) {
    // This node's configuration is outdated, and a deploy may have replaced all of its members.
    const std::string leader = node_.peers().address_of(node_.leader());
    for (const std::string& member : std::exchange(sources, {})) {
      sources.insert(sources.end(), {leader, member});
    }
    if (sources.empty()) sources.push_back(leader);
  }
  return fetch_.next_of(sources);
}

// A leader may remove a leaving node at any moment, and can send the snapshot itself. Without a
// leader, the leaving node is not removed and may be the only one with the data. It must then send
// snapshots, because the nodes that wait for one cannot vote until they have it.
bool SnapshotTransfer::may_send_snapshots(Instant now) const {
  return !members_.is_about_to_exit() || node_.silence(now) >= node_.timeouts().silence;
}

void SnapshotTransfer::keep_fetching(Instant now) {
  if (!fetch_.under_way()) {
    if (!node_.has_replica() || !node_.replica().installing()) return;
    if (node_.applied() >= node_.replica().log().offset()) return;  // it waits for its disk
    // An installing node never gives up: it tries every member in turn.
    if (const std::string source = next_source(now); !source.empty()) {
      ask_for_state(now, source, node_.replica().log().offset());
    }
    return;
  }
  if (!fetch_.beat(now, node_.timeouts())) {
    cancel_alternative();
    give_up_fetching();
  } else if (is_source_lost(now)) {
    ask_alternative(now);
  } else {
    cancel_alternative();
    if (fetch_.is_accepted()) served_at_ = now;
  }
}

// On a slow link a piece takes long, so silence alone does not count while there is a leader.
// A joiner hears nothing of the members, and has only the timeouts of its fetch.
bool SnapshotTransfer::is_source_lost(Instant now) const {
  if (!node_.has_replica() || !fetch_.is_accepted()) return false;
  const Duration patience = node_.timeouts().silence;
  const bool is_quiet = now - fetch_.heard() >= patience;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id == node_.id() || node_.peers().address_of(server.id) != fetch_.source()) continue;
    if (members_.has_crashed(server.id)) return true;
    const Instant heard = node_.peers().last_heard(server.id).value_or(Instant());
    return is_quiet && now - heard >= patience &&
           (node_.silence(now) >= patience || !members_.is_reachable(server.id));
  }
  return is_quiet;
}

void SnapshotTransfer::ask_alternative(Instant now) {
  if (alternative_ && now - alternative_->asked < node_.timeouts().snapshot_answer) return;
  cancel_alternative();
  std::string source = next_source(now);
  if (source == fetch_.source()) source = next_source(now);
  if (source.empty() || source == fetch_.source()) return;
  if (node_.silence(now) >= node_.timeouts().silence) broadcast_stable_index(fetch_.at_least());
  alternative_ = {Nonce(node_.draw_random() >> 1), source, now};
  node_.peers().post(source, NodeId(),
                     StateRequest{alternative_->transfer, 0, fetch_.at_least(), false});
}

void SnapshotTransfer::cancel_alternative() {
  if (const std::optional<Alternative> other = std::exchange(alternative_, std::nullopt)) {
    node_.peers().post(other->source, NodeId(),
                       StateRefusal{other->transfer, "the receiver uses another source"});
  }
}

void SnapshotTransfer::on_offer(Instant now, Nonce transfer) {
  if (!alternative_ || alternative_->transfer != transfer) return;
  if (has_arrived() || !is_source_lost(now)) return cancel_alternative();
  const Alternative other = *alternative_;
  const LogIndex at_least = fetch_.at_least();
  node_.log().info("the node at " + fetch_.source() +
                   " is unreachable; the snapshot now comes from " + other.source);
  node_.peers().post(fetch_.source(), NodeId(),
                     StateRefusal{fetch_.nonce(), "the receiver uses another source"});
  give_up_fetching();
  fetch_.begin(other.asked, transfer, other.source, at_least);
}

std::optional<SnapshotTransfer::Snapshot> SnapshotTransfer::take(bool wanted) {
  RAM_CHECK(has_arrived());
  const StateOrigin origin = fetch_.origin();
  consensus::SnapshotToken token{origin.index, origin.term, origin.configuration,
                                 origin.configuration_index};
  if (!consensus::is_valid(token)) {
    node_.log().error("the snapshot from " + fetch_.source() +
                      " is bad: it has no place in the log");
    give_up_fetching();
    return std::nullopt;
  }
  if (node_.has_replica() && node_.replica().installing()) {
    // After a rollback, the source may have another history than the leader (F21).
    const LogIndex offered = node_.replica().log().offset();
    if (consensus::exclude_each_other({origin.index, origin.term},
                                      {offered, node_.replica().term_at(offered)})) {
      node_.log().warning("the snapshot from " + fetch_.source() +
                          " has another history than the leader's; asking another node");
      give_up_fetching();
      return std::nullopt;
    }
  }
  std::unique_ptr<machine::Machine> loaded = fetch_.take_machine();
  if (!wanted || loaded->level() > node_.options().level ||
      loaded->applied() < std::max(fetch_.at_least(), origin.index)) {
    remains_.add(std::move(loaded));
    give_up_fetching();
    return std::nullopt;
  }
  cancel_alternative();
  source_.drop_all("this node is installing a snapshot", to_receivers());
  return Snapshot{std::move(token), std::move(loaded), fetch_.end()};
}

// ---- to receivers ----

void SnapshotTransfer::keep_sending(Instant now) {
  if (const auto limit = limit_set_by(node_.incarnation(), node_.slot().current())) {
    source_.set_memory_limit(*limit);
  }
  source_.set_room(old_versions_max(node_, source_.kept_bytes()));
  source_.on_time(now, node_.state_bytes(), to_receivers());
  report_transfers(now);
  backpressure_.beat(node_.context(now));
}

StateSource::Send SnapshotTransfer::to_receivers() {
  return [this](NodeId receiver, const PeerMessage& message) {
    if (const std::string address = node_.peers().address_of(receiver); !address.empty()) {
      node_.peers().post(address, receiver, message);
    }
  };
}

bool SnapshotTransfer::give_out_states() {
  return source_.turn(to_receivers());
}

// Reports the progress of this node's outgoing transfers to the leader.
void SnapshotTransfer::report_transfers(Instant now) {
  if (!node_.has_replica() || !node_.leader()) return;
  for (const StateSource::Standing& standing : source_.standings()) {
    // A member's replica continues from its token, whose index is the `at_least` of its request.
    const bool member = node_.replica().latest().find(standing.receiver) != nullptr;
    const TransferReport report{
        .transfer = standing.transfer,
        .receiver = standing.receiver,
        .index = member ? std::min(standing.index, standing.at_least) : standing.index,
        .done = standing.done,
        .room = standing.room,
        .on_way = standing.bytes_on_way};
    if (!node_.leads()) {
      node_.peers().post_to(node_.leader(), report);
    } else if (const char* reason =
                   backpressure_.reason_to_abort(node_.context(now), node_.id(), report)) {
      source_.drop(report.transfer, reason, to_receivers());
    }
  }
}

// ---- messages ----

void SnapshotTransfer::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const TransferReport& report) {
  if (!node_.accepts(heading) || !node_.leads()) return;
  if (node_.replica().latest().find(from.id) == nullptr) return;
  if (const char* reason = backpressure_.reason_to_abort(node_.context(now), from.id, report)) {
    node_.peers().post(from.address, from.id, StateRefusal{report.transfer, reason});
  }
}

void SnapshotTransfer::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const Pace& pace) {
  if (!node_.accepts(heading) || from.id != node_.leader() || node_.leads()) return;
  if (pace.term == node_.replica().term()) backpressure_.on_pace(node_.context(now), pace);
}

void SnapshotTransfer::on_message(Instant now, const Peer&, const Heading&,
                                  const StateComing& coming) {
  on_offer(now, coming.transfer);
  fetch_.on_word(now, coming.transfer);
}

void SnapshotTransfer::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const StateRequest& request) {
  if (!node_.has_replica()) {
    node_.peers().post(from.address, from.id,
                       StateRefusal{request.transfer, "this node has no data yet"});
    return;
  }
  if (heading.cluster && heading.cluster != node_.cluster()) return;
  if (!may_send_snapshots(now)) {
    node_.peers().post(from.address, from.id, StateRefusal{request.transfer, "this node leaves"});
    return;
  }
  // Receivers that have restarted would otherwise hold their places until they time out.
  if (request.from == 0 && source_.size() >= kStateTransfersMax) {
    for (const StateSource::Standing& other : source_.standings()) {
      const std::string address = node_.peers().address_of(other.receiver);
      if (other.receiver == from.id) continue;
      if (address != from.address && !node_.peers().is_refused(address)) continue;
      source_.drop(other.transfer, "its receiver is gone", to_receivers());
    }
  }
  const bool news = source_.on_request(
      now, from.id, request, [this] { return freeze(); },
      [&](NodeId to, const PeerMessage& message) {
        node_.peers().post(from.address, to, message);
      });
  // The leader must keep the log from the start of the transfer.
  if (news) report_transfers(now);
}

void SnapshotTransfer::on_message(Instant now, const Peer& from, const Heading&,
                                  const StatePiece& piece) {
  const auto save = [this, disk = node_.persistence()](const StatePiece& next) {
    ++pieces_received_;
    if (disk != nullptr) disk->snapshots().on_piece(next);
  };
  on_offer(now, piece.transfer);
  if (fetch_.on_piece(now, from, piece, save)) return;
  if (fetch_.is_too_old() && !node_.has_replica()) {
    node_.fail(too_old_to_upgrade("the snapshot from " + from.address + " is below format level " +
                                  number_of(kLevelStoredMin)));
  }
  give_up_fetching();
}

void SnapshotTransfer::on_message(Instant, const Peer& from, const Heading&,
                                  const StateRefusal& refusal) {
  if (from.id == node_.leader() || source_.gives(from.id, refusal.transfer)) {
    source_.drop(refusal.transfer, refusal.reason, to_receivers());
  }
  if (alternative_ && alternative_->transfer == refusal.transfer) alternative_.reset();
  if (!fetch_.is(refusal.transfer)) return;
  node_.log().debug("no snapshot from " + from.address + ": " + refusal.reason);
  give_up_fetching();
}

}  // namespace ram::node
