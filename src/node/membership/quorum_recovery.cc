#include "node/membership/quorum_recovery.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/revision_floor.h"
#include "node/peer/member_description.h"
#include "node/peer/standby_rotation.h"
#include "node/persistence/persistence.h"
#include "node/report/text.h"

namespace ram::node {

using consensus::Server;

namespace {

// A survivor without its id has waited for a leader before it started its replica.
bool is_cluster_lost(const LocalNode& node, const Membership& membership, Instant now) {
  return node.no_quorum(now) || membership.restart().is_survivor();
}

// Such a node is no survivor yet: it is about to get its data from a peer or from its directory.
bool has_data_only_on_disk(const LocalNode& node) {
  return !node.slot().has_data() && node.has_disk();
}

// A survivor that joined after this node's last entry is known only once it has contacted a node
// that answers the survey. In a fleet it may first spend a turn on each silent standby.
Status check_time_for_unknown_survivors(const LocalNode& node, const Recovery& recovery,
                                        Instant now) {
  const consensus::Configuration& members = node.replica().latest();
  const auto silent = std::ranges::count_if(members.servers, [&](const Server& server) {
    return server.role != consensus::Role::kVoter && server.id != node.id() &&
           !recovery.survivors().contains(server.id);
  });
  const Duration left =
      rotation_time(node.timeouts(), static_cast<size_t>(silent)) -
      node.leader_watch().observed_silence(now, node.replica(), node.timeouts().own_pause);
  if (rotating_standbys(members) == 0 || left <= Duration::zero()) return {};
  return Status::invalid(
      "the standbys are still contacting each other, and may find a survivor with more data; run "
      "`ram recover` again in " +
      std::to_string(std::chrono::ceil<std::chrono::seconds>(left).count()) + " s");
}

// For the report of a recovery.
std::string warning_of_second_cluster(const Rejections& running) {
  if (running.empty()) return {};
  return "; still running, and left out: " + running.names() +
         ". Two clusters may take writes now, so stop the nodes of one, and start them with empty "
         "data directories; the writes that only they have are then lost";
}

}  // namespace

void QuorumRecovery::recover(Instant now, bool others_are_dead, Recovery::Done done) {
  const std::string awaited = membership_.restart().waiting_for(now);
  if (membership_.restart().may_recover_alone() && !membership_.spent() && !recovery_) {
    recover_clone(now, {others_are_dead, NodeId(), Nonce(), std::move(done)});
  } else if (!node_.has_replica() && membership_.restart().lacks_quorum(now) &&
             !membership_.spent()) {
    recover_without_data(now, {others_are_dead, NodeId(), Nonce(), std::move(done)});
  } else if (!node_.has_replica() && !awaited.empty()) {
    const Rejections running = membership_.restart().rejections(now);
    done(Status::invalid("this node cannot recover now; it waits for " + awaited +
                         (running.empty() ? "" : "; " + running.advice())));
  } else if (!node_.has_replica()) {
    done(
        Status::invalid("this node is not part of a cluster; there is nothing to recover. Run "
                        "`ram recover` on a node that survived"));
  } else if (!is_cluster_lost(node_, membership_, now)) {
    done(
        Status::invalid("this node is not in state no-quorum: its cluster is not lost, or not for "
                        "long enough (four election timeouts) to know it"));
  } else if (has_data_only_on_disk(node_)) {
    done(
        Status::invalid("this node has dropped its old data from memory, and is about to load it "
                        "again; run `ram recover` again when it has started"));
  } else if (recovery_) {
    done(Status::overloaded("a recovery is under way at this node; wait for it"));
  } else {
    begin_recovery(now, {others_are_dead, NodeId(), Nonce(), std::move(done)});
  }
}

// The node is then like one with a wiped directory, which bootstraps only among empty nodes.
void QuorumRecovery::recover_without_data(Instant now, Recovery::Request request) {
  const std::vector<std::string> others = membership_.founding().members_seen(now);
  if (!others.empty()) {
    return request.done(
        Status::invalid("this node cannot load its data, but the node with the cluster address " +
                        others.front() + " may have a copy; run `ram recover` on that node"));
  }
  if (!request.others_are_dead) {
    return request.done(
        Status::invalid("this node waits for " + membership_.restart().waiting_for(now)));
  }
  recovery_.emplace(Nonce(), std::move(request), now, node_.timeouts());
  report_ = "recovered without data: this node restarts empty, and its files are kept as " +
            node_.persistence()->found().directory +
            "/*.damaged; restore a backup with `ram load`" +
            warning_of_second_cluster(membership_.restart().rejections(now));
  membership_.restart_empty();
}

// A clone makes no survey. The answers would go to its original, and members without a quorum would
// join the cluster of a node that has surveyed them.
void QuorumRecovery::recover_clone(Instant now, Recovery::Request request) {
  if (!request.others_are_dead) {
    return request.done(Status::invalid(membership_.restart().why_withheld().second));
  }
  if (!node_.persistence()->found().has_state) return recover_without_data(now, std::move(request));
  recovery_.emplace(Nonce(), std::move(request), now, node_.timeouts());
  is_of_clone_ = true;
  membership_.restart().release_for_recovery();
  node_.wake();
}

void QuorumRecovery::stop() {
  if (!recovery_) return;
  end_recovery(report_.empty()
                   ? Status::unavailable("the node stopped")
                   : Status::unknown_outcome("the node stopped while it saved the recovery"));
}

void QuorumRecovery::begin_heal(Instant now) {
  const auto done = [this](const Result<std::string>& result) {
    const std::string why =
        result.status().code() == Code::kInvalid ? result.status().message() : "";
    if (std::exchange(heal_refusal_, why) == why || why.empty()) return;
    node_.log().info("this node will try again to continue alone; its survey was refused: " + why);
  };
  begin_recovery(now, {.others_are_dead = true,
                       .delegated_by = {},
                       .delegation = {},
                       .done = done,
                       .is_heal = true});
}

void QuorumRecovery::begin_recovery(Instant now, Recovery::Request request) {
  recovery_.emplace(Nonce(node_.draw_random() >> 1 | RecoveryQuestion::kWantsReport),
                    std::move(request), now, node_.timeouts());
  recovery_->add_addresses(node_.options().join);
  node_.wake();
  ask_survivors();
}

void QuorumRecovery::end_recovery(Result<std::string> result) {
  is_of_clone_ = false;
  std::exchange(recovery_, std::nullopt)->request().done(std::move(result));
}

Recovery::Self QuorumRecovery::as_survivor(Instant now) const {
  const LocalNode::LogEnd known = node_.log_end();
  const WallMs complete = node_.complete_until(now);
  return {.id = node_.id(),
          .name = node_.options().name,
          .last_term = known.last_term,
          .last = known.last,
          .members = node_.replica().latest(),
          .complete_until = complete == WallMs(0) ? "" : text_of(complete),
          .was_receiving = node_.replica().installing(),
          .leaving = membership_.departure().begun(),
          .has_data = node_.slot().has_data(),
          .running = rejections()};
}

// Among the addresses that have not answered the survey. Requires: a recovery is under way.
Rejections QuorumRecovery::rejections() const {
  std::map<std::string, std::string> silent;  // their names, by address
  for (const std::string& address : recovery_->addresses()) silent[address] = address;
  for (const Server& server : node_.replica().latest().servers) {
    if (const auto member = decode_description(server.description)) {
      silent[member->address] = member->name;
    }
  }
  silent.erase(node_.options().address);
  for (const auto& [id, survivor] : recovery_->survivors()) silent.erase(survivor.address);
  Rejections found;
  for (const auto& [address, name] : silent) found.add(name, node_.peers().rejection(address));
  return found;
}

// The members, and the other nodes that this one has heard: they may have joined without its
// knowledge, or be about to.
std::vector<std::string> QuorumRecovery::known_addresses() const {
  std::vector<std::string> addresses;
  for (const Server& server : node_.replica().latest().servers) {
    addresses.push_back(node_.peers().address_of(server.id));
  }
  std::erase(addresses, "");
  for (std::string& address : node_.peers().addresses_of_strangers()) {
    const bool is_new = std::find(addresses.begin(), addresses.end(), address) == addresses.end();
    if (is_new && addresses.size() < kSurvivorsMax) addresses.push_back(std::move(address));
  }
  return addresses;
}

void QuorumRecovery::beat(Instant now) {
  if (recovery_) {
    ask_survivors();
  } else if (node_.no_quorum(now) && membership_.pair().may_heal()) {
    // By now the leases of non-voting members have ended.
    begin_heal(now);
  } else if (is_cluster_lost(node_, membership_, now) && now >= next_greeting_) {
    // A question that belongs to no survey. A member that does not know this node will now ask it.
    next_greeting_ = now + node_.timeouts().recovery_greeting_interval;
    const bool is_survivor = membership_.restart().is_survivor();
    for (const Server& server : node_.replica().latest().servers) {
      // A joiner that waits for its turn hears no leader either.
      if (server.id == node_.id() || (!is_survivor && !node_.peers().needs_link(server))) continue;
      node_.peers().post(node_.peers().address_of(server.id), NodeId(), RecoveryQuestion{});
    }
  }
  others_.beat(node_.replica().latest(), node_.peers(),
               [&](const Peer& node, ClusterId ancestor) { tell_refounded(now, node, ancestor); });
}

void QuorumRecovery::ask_survivors() {
  if (const NodeId delegate = recovery_->delegate()) {
    node_.peers().post(recovery_->survivors().at(delegate).address, delegate,
                       RecoveryRequest{recovery_->nonce(), recovery_->request().others_are_dead});
    return;
  }
  recovery_->add_addresses(known_addresses());
  for (const std::string& address : recovery_->addresses()) {
    // The question goes to whichever node has that address now. It may be a restarted node that
    // knows more about the cluster than this one.
    if (address != node_.options().address) {
      node_.peers().post(address, NodeId(), RecoveryQuestion{recovery_->nonce()});
    }
  }
}

void QuorumRecovery::turn(Instant now) {
  if (!recovery_) return;
  if (!report_.empty()) return report_recovery();
  if (is_of_clone_) {
    if (node_.has_replica()) continue_alone(now, as_survivor(now));
    return;
  }
  if (!is_cluster_lost(node_, membership_, now)) {
    end_recovery(Status::invalid("a leader is there again; nothing needs recovering"));
    return;
  }
  const bool is_heal = recovery_->request().is_heal;
  if (is_heal && !membership_.pair().may_heal()) {
    return end_recovery(Status::invalid("the other voter is no longer proved dead"));
  }
  if (has_data_only_on_disk(node_)) {
    return end_recovery(Status::invalid(
        "this node is receiving a snapshot from another survivor; run `ram recover` again"));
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
      return end_recovery(verdict.refusal);
    case Kind::kDelegate:
      recovery_->delegate(verdict.best, self);
      return ask_survivors();
    case Kind::kContinue:
      if (is_heal) return continue_alone(now, self);
      if (Status early = check_time_for_unknown_survivors(node_, *recovery_, now); !early.ok()) {
        return end_recovery(std::move(early));
      }
      return continue_alone(now, self);
  }
}

void QuorumRecovery::continue_alone(Instant now, const Recovery::Self& self) {
  RAM_CHECK(recovery_->request().others_are_dead);
  std::vector<Peer> survivors;
  for (const auto& [id, survivor] : recovery_->survivors()) {
    survivors.push_back({id, survivor.address});
  }
  // The visible revisions were committed. Beyond them, the dead members may have had different
  // entries.
  others_.leave_behind(node_.cluster(), node_.machine().revision(), node_.id(),
                       is_of_clone_ ? consensus::Configuration() : self.members, node_.peers(),
                       survivors);
  const bool is_heal = recovery_->request().is_heal;
  found_anew_(now, /*has_every_write=*/is_heal);
  // A controller may have ordered the stop already, and send its signal a moment later.
  const bool is_controlled = node_.options().stay_max > Duration::zero() && !node_.has_disk();
  if (self.leaving || is_controlled) membership_.on_recovery();
  if (is_heal) {
    report_ =
        "the other voter has restarted empty; this node has every acknowledged write, and "
        "continues as cluster " +
        text_of(node_.cluster()) + " at revision " +
        std::to_string(node_.machine().revision().value);
    return report_recovery();
  }
  const std::string missing = recovery_->missing(self);
  report_ = "recovered: cluster " + text_of(node_.cluster()) + " of one node goes on from " +
            text_of(node_.machine().parameters().ancestors.front()) + ", from revision " +
            std::to_string(node_.machine().revision().value) + " on" +
            (missing.empty() ? "" : "; without " + missing) +
            (self.was_receiving ? ", nor the snapshot that " + self.name + " was receiving" : "") +
            (self.complete_until.empty() ? "" : "; complete until " + self.complete_until);
  if (node_.machine().shards().self) report_ += "; this shard serves after `ram shard repair`";
  if (is_of_clone_ && node_.persistence()->found().address != node_.options().address) {
    report_ += "; this copy has asked no other node";
  } else if (is_of_clone_) {
    report_ +=
        "; this copy has asked no other node, but its options still name the original. "
        "Restart it with its own --advertise and --advertise-client, and without the original's "
        "--join, before clients or nodes use it";
  } else if (const std::string with_disks = recovery_->missing(self, /*only_with_disk=*/true);
             !with_disks.empty()) {
    report_ += "; a missing node (" + with_disks +
               ") that is not running now needs an empty data directory before it starts";
  }
  if (self.leaving && !node_.has_disk()) {
    report_ += "; " + self.name +
               " is leaving, and stays until another node has the data, or until --leave-timeout: "
               "start the other nodes now, if they do not run";
  }
  if (node_.options().revisions_from_clock && node_.persistence() == nullptr) {
    const std::string warning =
        warning_of_falling_tokens(node_.machine().revision(), node_.clock().wall());
    if (!warning.empty()) report_ += "; " + warning;
  }
  report_ += warning_of_second_cluster(self.running);
  report_recovery();
}

void QuorumRecovery::report_recovery() {
  if (node_.persistence() != nullptr && !node_.persistence()->is_synced()) return;
  node_.log().warning(report_);
  end_recovery(std::exchange(report_, {}));
}

void QuorumRecovery::on_message(Instant now, const Peer& from, const Heading& heading,
                                const RecoveryQuestion& question) {
  if (!node_.has_replica() || from.id == node_.id() || !question.nonce) return;
  if (heading.cluster == node_.cluster() && has_data_only_on_disk(node_) &&
      is_cluster_lost(node_, membership_, now)) {
    return membership_.restart().answer(from.address, heading, question.nonce);
  }
  RecoveryAnswer answer{question.nonce};
  if (heading.cluster == node_.cluster()) {
    answer.quorum = !is_cluster_lost(node_, membership_, now);
    // A leaving node yields to a survivor that stays, so that one must not wait for it.
    const auto stays = [](const auto& survivor) { return survivor.second.stays_with_data(); };
    answer.recovering =
        recovery_ && recovery_->request().others_are_dead && !recovery_->delegate() &&
        !(membership_.departure().begun() && std::ranges::any_of(recovery_->survivors(), stays));
    const LocalNode::LogEnd known = node_.log_end();
    answer.last_term = known.last_term;
    answer.last = known.last;
  } else if (node_.machine().parameters().goes_on_from(heading.cluster)) {
    answer.recovered = true;
  } else {
    return;
  }
  // The answer names the sender's cluster, because the sender knows no other.
  const Nonce delegation = recovery_ && recovery_->delegate() ? recovery_->nonce() : Nonce();
  node_.peers().post_as(
      heading.cluster, from.address, from.id,
      SurvivorReport{answer, node_.options().name, membership_.departure().begun(), delegation,
                     known_addresses()});
}

void QuorumRecovery::on_message(Instant, const Peer& from, const Heading& heading,
                                const SurvivorReport& report) {
  if (!node_.accepts(heading) || !recovery_ || from.id == node_.id()) return;
  recovery_->on_answer(from.id, {from.address, report});
}

void QuorumRecovery::on_message(Instant now, const Peer& from, const Heading& heading,
                                const RecoveryRequest& request) {
  if (!request.nonce) return;
  const auto reply = [this, from, cluster = heading.cluster] {
    node_.peers().post_as(cluster, from.address, from.id, last_result_);
  };
  if (request.nonce == last_result_.nonce) return reply();
  // The sender repeats its request, and learns of a recovery like any other survivor.
  if (!node_.accepts(heading) || recovery_) return;
  const auto done = [this, reply, nonce = request.nonce](const Result<std::string>& result) {
    const std::string& text = result.ok() ? *result : result.status().message();
    last_result_ = {nonce, result.ok(), text.substr(0, RecoveryResult::kTextBytesMax)};
    reply();
  };
  begin_recovery(now, {request.others_are_dead, from.id, request.nonce, done});
}

void QuorumRecovery::on_message(Instant, const Peer& from, const Heading& heading,
                                const RecoveryResult& result) {
  if (!node_.accepts(heading) || !recovery_) return;
  if (from.id != recovery_->delegate() || result.nonce != recovery_->nonce()) return;
  end_recovery(recovery_->relay(result.ok, result.text));
}

void QuorumRecovery::on_standing(const Peer& from, const Standing& standing) {
  if (recovery_ && standing.answer == recovery_->nonce()) recovery_->on_starting(from.address);
}

void QuorumRecovery::on_link_up(Instant now, const std::string& address) {
  others_.on_link_up(
      address, [&](const Peer& node, ClusterId ancestor) { tell_refounded(now, node, ancestor); });
}

void QuorumRecovery::answer_if_left_behind(Instant now, const Peer& from, ClusterId cluster) {
  if (!node_.has_replica() || from.id == node_.id() || cluster == node_.cluster()) return;
  if (node_.machine().parameters().goes_on_from(cluster)) tell_refounded(now, from, cluster);
}

// Any member notifies a node that was left behind, because that node may reach no other member.
void QuorumRecovery::tell_refounded(Instant now, const Peer& to, ClusterId ancestor) {
  if (!node_.is_member() || node_.no_quorum(now)) return;
  node_.peers().post(to.address, to.id, Refounded{ancestor});
}

// Requires: Meetings has admitted it.
void QuorumRecovery::on_message(Instant now, const Peer& from, const Heading& heading,
                                const Refounded& refounded) {
  // This includes a joiner that has its snapshot, and that no leader is left to admit.
  if (!node_.has_replica() || heading.destination != node_.id()) return;
  // A node whose cluster has a quorum stays in it, even if a recovery was ordered elsewhere.
  if (refounded.ancestor != node_.cluster() || heading.cluster == node_.cluster()) return;
  if (!is_cluster_lost(node_, membership_, now)) return;
  node_.log().warning("the cluster was recovered elsewhere, as " + text_of(heading.cluster) +
                      "; this node discards its data and joins it");
  if (recovery_) {
    const std::string where = "the node at " + from.address;
    // The delegate's result may have been lost, or it may have delegated in turn.
    const bool as_asked = recovery_->delegate() && recovery_->request().others_are_dead;
    end_recovery(
        as_asked ? recovery_->relay(true, "recovered: cluster " + text_of(heading.cluster) +
                                              " goes on from " + text_of(node_.cluster()))
                 : Status::invalid(where + " was recovered already; this node joins it by itself"));
  }
  membership_.rejoin_at(from.address, heading.cluster);
}

}  // namespace ram::node
