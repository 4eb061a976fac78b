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
  if (!replica_) {
    done(
        Status::invalid("this node is not part of a cluster; there is nothing to recover. Run "
                        "`ram recover` on a node that survived"));
  } else if (!no_quorum(now)) {
    done(
        Status::invalid("this node is not in state no-quorum: its cluster is not lost, or not for "
                        "long enough (four election timeouts) to know it"));
  } else if (recovery_) {
    done(Status::overloaded("a recovery is under way at this node; wait for it"));
  } else {
    begin_recovery(now, {others_are_dead, NodeId(), Nonce(), std::move(done)});
  }
}

void NodeCore::Inside::begin_recovery(Instant now, Recovery::Request request) {
  const uint64_t wants_report = options_.legacy_recovery ? 0 : RecoveryQuestion::kWantsReport;
  recovery_.emplace(Nonce(random_.next() >> 1 | wants_report), std::move(request), now,
                    failover_after_);
  recovery_->add_addresses(options_.join);
  again_ = true;
  ask_survivors();
}

void NodeCore::Inside::end_recovery(Result<std::string> result) {
  std::exchange(recovery_, std::nullopt)->request().done(std::move(result));
}

NodeCore::Inside::Known NodeCore::Inside::what_is_known() const {
  if (replica_->installing()) return {applied_term_, applied_};
  return {std::max(replica_->term_at(replica_->last()), applied_term_),
          std::max(replica_->last(), applied_)};
}

Recovery::Self NodeCore::Inside::as_survivor(Instant now) const {
  const Known known = what_is_known();
  const WallMs complete = complete_until(now);
  return {.id = options_.id,
          .name = options_.name,
          .last_term = known.last_term,
          .last = known.last,
          .members = replica_->latest(),
          .complete_until = complete == WallMs(0) ? "" : text_of(complete),
          .was_receiving = replica_->installing(),
          .leaving = departure_.begun()};
}

// The members, and the other nodes that this one has heard: they may have joined without its
// knowledge, or be about to.
std::vector<std::string> NodeCore::Inside::known_addresses() const {
  std::vector<std::string> addresses;
  for (const Server& server : replica_->latest().servers) {
    addresses.push_back(peers_.address_of(server.id));
  }
  for (std::string& address : peers_.addresses_of_strangers()) {
    const bool is_new = std::find(addresses.begin(), addresses.end(), address) == addresses.end();
    if (is_new && addresses.size() < kSurvivorsMax) addresses.push_back(std::move(address));
  }
  return addresses;
}

void NodeCore::Inside::beat_recovery(Instant now) {
  if (recovery_) {
    ask_survivors();
  } else if (no_quorum(now) && now >= next_greeting_) {
    // A question that belongs to no survey. A member that does not know this node will now ask it.
    next_greeting_ = now + failover_after_ / 2;
    for (const Server& server : replica_->latest().servers) {
      if (server.id == options_.id) continue;
      peers_.post(peers_.address_of(server.id), NodeId(), RecoveryQuestion{});
    }
  }
  others_.beat(replica_->latest(), peers_,
               [&](const Peer& node, ClusterId ancestor) { tell_refounded(now, node, ancestor); });
}

void NodeCore::Inside::ask_survivors() {
  if (const NodeId delegate = recovery_->delegate()) {
    peers_.post(recovery_->survivors().at(delegate).address, delegate,
                RecoveryRequest{recovery_->nonce(), recovery_->request().others_are_dead});
    return;
  }
  recovery_->add_addresses(known_addresses());
  for (const std::string& address : recovery_->addresses()) {
    // Whoever lives there now: also one that has come back, and knows more of the cluster than we.
    if (address != options_.address) {
      peers_.post(address, NodeId(), RecoveryQuestion{recovery_->nonce()});
    }
  }
}

void NodeCore::Inside::turn_recovery(Instant now) {
  if (!recovery_) return;
  if (!no_quorum(now)) {
    end_recovery(Status::invalid("a leader is there again; nothing needs recovering"));
    return;
  }
  if (recovery_->delegate()) {
    if (const Status status = recovery_->check_delegate(now); !status.ok()) end_recovery(status);
    return;
  }
  if (recovery_->surveying(now)) return;
  using Kind = Recovery::Verdict::Kind;
  const Recovery::Self self = as_survivor(now);
  const Recovery::Verdict verdict = recovery_->decide(now, self);
  switch (verdict.kind) {
    case Kind::kWait:
      return;
    case Kind::kRefuse:
      if (verdict.best) {
        peers_.post(recovery_->survivors().at(verdict.best).address, verdict.best,
                    Deferral{self.last_term, self.last});
      }
      return end_recovery(verdict.refusal);
    case Kind::kDelegate:
      recovery_->delegate(verdict.best, self);
      return ask_survivors();
    case Kind::kContinue:
      if (options_.mistakes.recovers_members_only && !is_member()) {
        return end_recovery(Status::invalid("recover on a member"));
      }
      return continue_alone(now, self);
  }
}

void NodeCore::Inside::continue_alone(Instant now, const Recovery::Self& self) {
  std::vector<Peer> survivors;
  for (const auto& [id, survivor] : recovery_->survivors()) {
    survivors.push_back({id, survivor.address});
  }
  // What is visible was committed. Of the rest the dead may have had others.
  others_.leave_behind(cluster_, machine_->revision(), options_.id, self.members, peers_,
                       survivors);
  found_anew(now);
  const std::string report =
      "recovered: cluster " + text_of(cluster_) + " of one node goes on from " +
      text_of(machine_->parameters().ancestors.front()) + ", from revision " +
      std::to_string(machine_->revision().value) + " on; without " + recovery_->missing(self) +
      (self.was_receiving ? ", nor the newer state that " + self.name + " was receiving" : "") +
      (self.complete_until.empty() ? "" : "; complete until " + self.complete_until);
  log_.warning(report);
  end_recovery(report);
}

// The whole log counts: what nobody acknowledged may take effect, what anyone did must. Where a
// state was on its way the log is gone: then it is the state before, which is whole.
void NodeCore::Inside::found_anew(Instant now) {
  give_up_fetching();
  (void)fetching_.take_wanted();
  source_.drop_all("this node goes on alone", to_receivers());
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
  if (!replica_ || from.id == options_.id || !question.nonce) return;
  RecoveryAnswer answer{question.nonce};
  if (heading.cluster == cluster_) {
    answer.quorum = !no_quorum(now);
    answer.recovering = recovery_ && recovery_->request().others_are_dead &&
                        !recovery_->delegate() && !departure_.begun();
    const Known known = what_is_known();
    answer.last_term = known.last_term;
    answer.last = known.last;
  } else if (machine_->parameters().goes_on_from(heading.cluster)) {
    answer.recovered = true;
  } else {
    return;
  }
  // As one of its cluster: who asks knows no other.
  if ((question.nonce.value & RecoveryQuestion::kWantsReport) == 0 || options_.legacy_recovery) {
    peers_.post_as(heading.cluster, from.address, from.id, answer);
    return;
  }
  const Nonce delegation = recovery_ && recovery_->delegate() ? recovery_->nonce() : Nonce();
  peers_.post_as(
      heading.cluster, from.address, from.id,
      SurvivorReport{answer, options_.name, departure_.begun(), delegation, known_addresses()});
}

void NodeCore::Inside::hear_survivor(const Peer& from, Recovery::Survivor survivor) {
  if (!recovery_ || from.id == options_.id) return;
  RecoveryAnswer& answer = survivor.report.answer;
  if (options_.mistakes.recovers_worse) answer.last_term = Term();
  if (options_.mistakes.recovers_twice) answer.recovered = answer.recovering = false;
  recovery_->on_answer(from.id, std::move(survivor));
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const RecoveryAnswer& answer) {
  if (!among_members(from, heading)) return;
  hear_survivor(from, {from.address, {answer, "", false, Nonce(), {}}, /*legacy=*/true});
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const SurvivorReport& report) {
  if (among_members(from, heading)) hear_survivor(from, {from.address, report});
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const RecoveryRequest& request) {
  if (!request.nonce) return;
  const auto reply = [this, from, cluster = heading.cluster] {
    peers_.post_as(cluster, from.address, from.id, last_result_);
  };
  if (request.nonce == last_result_.nonce) return reply();
  // The sender repeats its request, and learns of a recovery like any other survivor.
  if (!among_members(from, heading) || recovery_) return;
  const auto done = [this, reply, nonce = request.nonce](const Result<std::string>& result) {
    const std::string& text = result.ok() ? *result : result.status().message();
    last_result_ = {nonce, result.ok(), text.substr(0, RecoveryResult::kTextBytesMax)};
    reply();
  };
  begin_recovery(now, {request.others_are_dead, from.id, request.nonce, done});
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const RecoveryResult& result) {
  if (!among_members(from, heading) || !recovery_) return;
  if (from.id != recovery_->delegate() || result.nonce != recovery_->nonce()) return;
  end_recovery(recovery_->relay(result.ok, result.text));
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
  if (recovery_) {
    const std::string where = "the node at " + from.address;
    // The delegate's result may have been lost, or it may have delegated in turn.
    const bool as_asked = recovery_->delegate() && recovery_->request().others_are_dead;
    end_recovery(
        as_asked ? recovery_->relay(true, "recovered: cluster " + text_of(heading.cluster) +
                                              " goes on from " + text_of(cluster_))
                 : Status::invalid(where + " was recovered already; this node joins it by itself"));
  }
  joining_.turn_to(from.address);
  departure_.expel();
}

}  // namespace ram::node
