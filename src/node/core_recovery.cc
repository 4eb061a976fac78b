// How a node goes on from what it has when the majority is lost for good, and how those that it
// leaves behind learn of it.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/entry_log.h"
#include "node/core_inside.h"
#include "node/report/text.h"

namespace ram::node {

using consensus::Server;

void NodeCore::Inside::recover(Instant now, bool others_are_dead, Recovery::Done done) {
  if (!replica_ || (!is_member() && replica_->latest().find(options_.id) == nullptr)) {
    done(Status::invalid(
        replica_ ? "this node has a copy of the state, but was no member yet when the majority "
                   "went: recover on one that was, and stop this node first if that one names it; "
                   "if none is left, the data is lost: stop all nodes, and start them anew"
                 : "this node is not part of a cluster; there is nothing to recover"));
    return;
  }
  if (replica_->latest().find(options_.id) == nullptr) {
    done(Status::invalid(
        "this node was about to be removed when the majority went: recover on one "
        "that was not, and stop this node first if that one names it; if none is left, "
        "the data is lost: stop all nodes, and start them anew"));
    return;
  }
  if (!no_quorum(now)) {
    done(
        Status::invalid("this node is not in state no-quorum: its cluster is not lost, or not for "
                        "long enough (four election timeouts) to know it"));
    return;
  }
  if (recovery_) {
    done(Status::overloaded("a recovery is under way at this node; wait for it"));
    return;
  }
  const Known known = what_is_known();
  Recovery::Self self{.id = options_.id,
                      .last_term = known.last_term,
                      .last = known.last,
                      .members = replica_->latest(),
                      .complete_until = {},
                      .since = is_member() ? std::map<Term, LogIndex>() : terms_since_change(),
                      .was_receiving = replica_->installing()};
  if (const WallMs complete = complete_until(now); complete != WallMs(0)) {
    self.complete_until = text_of(complete);
  }
  recovery_.emplace(Nonce(random_.next() >> 1), std::move(self), others_are_dead,
                    now + 2 * failover_after_, std::move(done));
  again_ = true;
  ask_survivors();
}

// Where each term begins, from the last change of the members on.
std::map<Term, LogIndex> NodeCore::Inside::terms_since_change() const {
  const consensus::EntryLog& log = replica_->log();
  std::map<Term, LogIndex> begin{{what_is_known().last_term, log.last()}};
  for (LogIndex index = log.last(); log.has(index); index = index.previous()) {
    begin[log.at(index).term] = index;
    if (log.at(index).kind == consensus::EntryKind::kChange) break;
  }
  return begin;
}

NodeCore::Inside::Known NodeCore::Inside::what_is_known() const {
  if (replica_->installing()) return {applied_term_, applied_};
  return {std::max(replica_->term_at(replica_->last()), applied_term_),
          std::max(replica_->last(), applied_)};
}

void NodeCore::Inside::ask_survivors() {
  for (const Server& server : recovery_->self().members.servers) {
    // Whoever lives there now: also one that has come back, and knows more of the cluster than we.
    if (server.id != options_.id) {
      peers_.post(peers_.address_of(server.id), NodeId(), RecoveryQuestion{recovery_->nonce()});
    }
  }
}

void NodeCore::Inside::turn_recovery(Instant now) {
  if (!recovery_) return;
  if (!no_quorum(now)) {
    // Somebody came back in time.
    std::exchange(recovery_, std::nullopt)
        ->done()(Status::invalid("a leader is there again; nothing needs recovering"));
    return;
  }
  if (now < recovery_->until()) return;
  const Recovery recovery = *std::exchange(recovery_, std::nullopt);
  if (const Status verdict = recovery.verdict(deferrals_); !verdict.ok()) {
    if (const NodeId better = recovery.better()) {
      peers_.post(recovery.address_of(better), better,
                  Deferral{recovery.self().last_term, recovery.self().last});
    }
    recovery.done()(verdict);
    return;
  }
  found_anew(now);
  const std::string report =
      "recovered: cluster " + text_of(cluster_) + " of one node goes on from " +
      text_of(machine_->parameters().ancestors.front()) + ", from revision " +
      std::to_string(machine_->revision().value) + " on; without " + recovery.missing() +
      (recovery.self().was_receiving ? ", nor the newer state that this node was receiving" : "") +
      (recovery.self().complete_until.empty()
           ? ""
           : "; complete until " + recovery.self().complete_until);
  log_.warning(report);
  recovery.done()(report);
}

// The whole log counts: what nobody acknowledged may take effect, what anyone did must. Where a
// state was on its way the log is gone: then it is the state before, which is whole.
void NodeCore::Inside::found_anew(Instant now) {
  give_up_fetching();
  (void)fetching_.take_wanted();
  source_.drop_all("this node goes on alone", to_receivers());
  // What is visible was committed. Of the rest the dead may have had others.
  others_.leave_behind(cluster_, machine_->revision(), options_.id, replica_->latest(), peers_);
  const bool less = options_.mistakes.recovers_less || replica_->installing();
  machine_->found_anew(ClusterId{random_.next(), random_.next() | 1});
  if (!less) apply_up_to(replica_->last());
  listeners_.on_recovery();
  machine_->end_of_log();
  if (!applied_) {
    // Who founded has entry 1, which names the founders and changes nothing.
    machine_->apply_barrier(LogIndex(1));
    applied_ = LogIndex(1);
    applied_term_ = Term(1);
    gate_.publish_applied(applied_);
  }
  const auto [term, last] = less ? Known{applied_term_, applied_} : what_is_known();
  // Of what this node was told that is stable it may have less: that is lost.
  stable_ = last;
  forget_above(last);
  freshness_.restart();
  RAM_CHECK(term);
  consensus::Configuration alone;
  alone.servers.push_back({options_.id, description(), consensus::Role::kVoter});
  outbox_.discard();
  remains_.add(replica_->take_log());
  become_member(machine_->parameters());
  leader_watch_.restart(now);
  replica_->resume(now, {last, term, alone, last});
  again_ = true;
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const RecoveryQuestion& question) {
  if (!replica_ || from.id == options_.id) return;
  RecoveryAnswer answer{question.nonce};
  if (heading.cluster == cluster_) {
    answer.quorum = !no_quorum(now);
    answer.recovering = recovery_ && recovery_->others_are_dead();
    const Known known = what_is_known();
    answer.last_term = known.last_term;
    answer.last = known.last;
  } else if (machine_->parameters().goes_on_from(heading.cluster)) {
    answer.recovered = true;
  } else {
    return;
  }
  // As one of its cluster: who asks knows no other.
  peers_.post_as(heading.cluster, from.address, from.id, answer);
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const RecoveryAnswer& answer) {
  if (!recovery_ || !among_members(from, heading)) return;
  RecoveryAnswer heard = answer;
  if (options_.mistakes.recovers_worse) heard.last_term = Term();
  if (options_.mistakes.recovers_twice) heard.recovered = heard.recovering = false;
  recovery_->on_answer(from.id, heard, from.address);
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const Deferral& deferral) {
  if (!among_members(from, heading)) return;
  if (deferrals_.size() >= kMembersMax) deferrals_.clear();  // they say it again when asked again
  deferrals_[from.id] = deferral;
}

// What comes from another cluster is dropped, and people are told; who says Refounded is told of
// where that is taken in.
void NodeCore::Inside::meet(Instant now, const Peer& from, const Frame& frame) {
  const ClusterId other = frame.heading.cluster;
  if (!is_member() || !other || other == cluster_) return;
  if (std::holds_alternative<Refounded>(frame.message)) return;
  if (!others_.may_tell_of(now, from.address)) return;
  if (!machine_->parameters().goes_on_from(other)) {
    log_.warning("the node at " + from.address + " is of another cluster, " + text_of(other) +
                 ", and not of this one, " + text_of(cluster_) +
                 "; either may have data that the other has not: ram status shows how much. To "
                 "give one up, stop its nodes, and start them again with --join naming a node of "
                 "the other; else correct the addresses in --join");
    // So that it says so as well. It has no other reason to call.
    peers_.post(from.address, from.id, founding_.standing(Nonce(), ""));
    return;
  }
  log_.warning("the node at " + from.address + " is of cluster " + text_of(other) +
               ", from which this one, " + text_of(cluster_) +
               ", was recovered; it joins by itself, unless a majority of that cluster lives: then "
               "there are two clusters; stop the nodes of one, and start them again with --join "
               "naming a node of the other");
  tell_refounded(now, from, other);
}

// To one that was left behind: by any member, since it may reach no other.
void NodeCore::Inside::tell_refounded(Instant now, const Peer& to, ClusterId ancestor) {
  if (!is_member() || no_quorum(now)) return;
  peers_.post(to.address, to.id, Refounded{ancestor});
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const Refounded& refounded) {
  // Also one that has the state, and that nobody can let in any more.
  if (!replica_ || heading.destination != options_.id) return;
  // Who has a quorum is the cluster, whatever somebody far away was told.
  if (refounded.ancestor != cluster_ || heading.cluster == cluster_) return;
  if (!no_quorum(now) && !options_.mistakes.heeds_heirs) {
    if (!others_.may_tell_of(now, from.address)) return;
    log_.warning("the node at " + from.address + " was recovered from this cluster, " +
                 text_of(cluster_) + ", as " + text_of(heading.cluster) +
                 ", though a majority of this one lives: there are two clusters; stop the nodes of "
                 "one, and start them again with --join naming a node of the other");
    return;
  }
  log_.warning("the cluster was recovered elsewhere, as " + text_of(heading.cluster) +
               "; this node discards its state and joins it");
  joining_.turn_to(from.address);
  departure_.expel();
}

}  // namespace ram::node
