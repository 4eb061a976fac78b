#include "node/membership/recovery.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "node/peer/member_description.h"

namespace ram::node {

using consensus::Role;
using consensus::Server;

namespace {

Recovery::Verdict refuse_recovery(std::string why) {
  return {Recovery::Verdict::Kind::kRefuse, Status::invalid(std::move(why)), NodeId()};
}

Recovery::Verdict already_recovering(const std::string& name) {
  return refuse_recovery(name + " is being recovered; this node joins it then");
}

}  // namespace

Recovery::Recovery(Nonce nonce, Request request, Instant now, const Timeouts& timeouts)
    : nonce_(nonce),
      request_(std::move(request)),
      survey_end_(now + timeouts.recovery_survey),
      deadline_(now + timeouts.recovery) {}

// ---- the survey ----

void Recovery::add_addresses(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    if (!address.empty() && addresses_.size() < 2 * kSurvivorsMax) addresses_.insert(address);
  }
}

void Recovery::on_answer(NodeId from, Survivor survivor) {
  if (survivor.report.answer.nonce != nonce_) return;
  const auto known = survivors_.find(from);
  if (known == survivors_.end() && survivors_.size() >= kSurvivorsMax) return;
  // A recovery is final, so any other answer is an older one that arrived late.
  if (known != survivors_.end() && known->second.report.answer.recovered) return;
  add_addresses(survivor.report.addresses);
  survivors_[from] = std::move(survivor);
}

std::string Recovery::name_of(NodeId id, const Self& self) const {
  if (const Server* server = self.members.find(id)) {
    if (const auto description = decode_description(server->description)) return description->name;
  }
  const auto known = survivors_.find(id);
  return known == survivors_.end() ? "a member" : known->second.report.name;
}

std::string Recovery::missing(const Self& self, bool only_with_disk) const {
  std::string names;
  for (const Server& server : self.members.servers) {
    if (server.id == self.id || survivors_.contains(server.id)) continue;
    const std::string name = name_of(server.id, self);
    if (self.running.contains(name)) continue;
    // A node with a damaged directory answers under another id.
    const bool has_new_id =
        name == self.name || std::ranges::any_of(survivors_, [&](const auto& one) {
          return one.second.report.name == name;
        });
    if (has_disk(server.description) ? has_new_id : only_with_disk) continue;
    names += (names.empty() ? "" : ", ") + name;
  }
  return names;
}

// ---- the decision ----

// Logs compare as in a Raft election. Among equal logs, a node that is not about to exit wins, then
// this node, then the lowest id.
NodeId Recovery::best(const Self& self) const {
  NodeId best = self.id;
  auto best_rank = std::tuple(self.last_term, self.last, !self.leaving);
  for (const auto& [id, survivor] : survivors_) {
    const SurvivorReport& report = survivor.report;
    const auto rank = std::tuple(report.answer.last_term, report.answer.last, !report.leaving);
    if (rank <= best_rank) continue;
    best_rank = rank;
    best = id;
  }
  return best;
}

std::string Recovery::has_more(NodeId id, const Self& self) const {
  const RecoveryAnswer& theirs = survivors_.at(id).report.answer;
  if (theirs.last_term == self.last_term && theirs.last == self.last) {
    return name_of(id, self) + " has the same log as " + self.name + ", which is leaving";
  }
  return name_of(id, self) + " has more of the log (" + std::to_string(theirs.last.value) +
         " entries up to term " + std::to_string(theirs.last_term.value) + "; " + self.name +
         " has " + std::to_string(self.last.value) + " up to term " +
         std::to_string(self.last_term.value) + ")";
}

std::optional<std::string> Recovery::why_not_lost(const Self& self) const {
  for (const auto& [id, survivor] : survivors_) {
    if (survivor.report.answer.recovered) {
      // It may be a copy at an address that this node does not trust (Meetings).
      return name_of(id, self) + " was recovered already, at " + survivor.address +
             ". If it only runs on a backup, stop it and recover again. Otherwise this node joins "
             "it by itself, provided that --join lists that address";
    }
    // A joiner assumes a leader for a while after its snapshot. A pair has none without this node.
    if (request_.is_heal && self.members.find(id) == nullptr) continue;
    if (survivor.report.answer.quorum) {
      return name_of(id, self) + " has a leader: the cluster is not lost";
    }
  }
  return std::nullopt;
}

Recovery::Verdict Recovery::decide(Instant now, const Self& self) const {
  RAM_CHECK(!delegate_);
  if (surveying(now)) return {};
  if (auto why = why_not_lost(self)) return refuse_recovery(std::move(*why));
  if (!starting_.empty()) {
    return refuse_recovery("the node at " + starting_ +
                           " is starting from its data directory, and may have more data; run "
                           "`ram recover` again when it has started");
  }
  if (request_.is_heal) {
    // A heal never delegates, because the further entries of another node were never acknowledged.
    for (const auto& [id, survivor] : survivors_) {
      if (survivor.report.answer.recovering) return already_recovering(name_of(id, self));
    }
    return decide_as_best(self);
  }
  if (request_.delegated_by) {
    // A request that was delayed in the network may be about an earlier outage.
    const auto asker = survivors_.find(request_.delegated_by);
    if (asker == survivors_.end() || asker->second.report.delegation != request_.delegation) {
      return refuse_recovery(self.name + " got no confirmation from the asked node; try again");
    }
  }
  const NodeId id = best(self);
  if (id == self.id && !self.has_data) {
    return refuse_recovery(
        self.name +
        " has dropped its old data to make room for a snapshot, which did not arrive, and no other "
        "survivor has data. Start a node that has data; otherwise restart all nodes, which then "
        "start empty, and restore a backup");
  }
  // A survivor that stays would discard its data, and the only copy could then exit too soon.
  const bool does_any_stay =
      (!self.leaving && self.has_data) ||
      std::ranges::any_of(survivors_, [](const auto& one) { return one.second.stays_with_data(); });
  if (does_any_stay && (id == self.id ? self.leaving : survivors_.at(id).report.leaving)) {
    return refuse_recovery((id == self.id ? self.name : name_of(id, self)) +
                           " has the most data, but it is leaving and about to exit; save its data "
                           "with `ram dump --stale`, and recover after it has exited");
  }
  return id == self.id ? decide_as_best(self) : defer_to(id, self);
}

Recovery::Verdict Recovery::defer_to(NodeId id, const Self& self) const {
  if (survivors_.at(id).report.answer.recovering) return already_recovering(name_of(id, self));
  return {Verdict::Kind::kDelegate, Status(), id};
}

Recovery::Verdict Recovery::decide_as_best(const Self& self) const {
  for (const auto& [id, survivor] : survivors_) {
    const RecoveryAnswer& answer = survivor.report.answer;
    if (!answer.recovering) continue;
    if (answer.last_term == self.last_term && answer.last == self.last && id < self.id) {
      return already_recovering(name_of(id, self));
    }
  }
  size_t voters = 0;
  for (const Server& server : self.members.servers) {
    const bool answered = server.id == self.id || survivors_.contains(server.id);
    if (answered && server.role == Role::kVoter) ++voters;
  }
  if (voters >= self.members.majority()) {
    return refuse_recovery(
        std::to_string(voters) + " of " + std::to_string(self.members.voters()) +
        " voters are reachable, which is a majority: they elect a leader by themselves");
  }
  if (!request_.others_are_dead) return refuse_recovery(what_is_at_stake(self));
  return {Verdict::Kind::kContinue, Status(), NodeId()};
}

std::string Recovery::what_is_at_stake(const Self& self) const {
  const std::string absent = missing(self);
  std::string text = "missing: " + (absent.empty() ? "none" : absent) + "; survivors: " + self.name;
  for (const auto& [id, survivor] : survivors_) text += ", " + name_of(id, self);
  const std::string subject = request_.delegated_by ? self.name : "this node";
  text += self.complete_until.empty()
              ? "; when " + subject + " last had every acknowledged write is not known"
              : "; " + subject + " has every write that was acknowledged until " +
                    self.complete_until + ", and perhaps later ones";
  if (self.was_receiving) text += "; it was receiving a snapshot, and has only its earlier data";
  if (!self.running.empty()) {
    return text + ". " + self.running.advice() +
           ". A recovery with --others-are-dead would leave out " + self.running.names() +
           ": two clusters could then take writes, and you could keep the writes of only one";
  }
  if (absent.empty()) {
    return text +
           ". Too few voters have an intact data directory. To continue with the readable data, "
           "run ram recover --others-are-dead (RAM.RECOVER OTHERS-ARE-DEAD); later writes are lost";
  }
  if (const std::string with_disks = missing(self, /*only_with_disk=*/true); !with_disks.empty()) {
    text += ". If you can, start " + with_disks +
            " instead: nodes with an intact data directory resume, and lose nothing. Otherwise "
            "empty those "
            "directories, or the old cluster may form again";
  }
  return text +
         ". If the missing nodes are dead, and not just unreachable, run ram recover "
         "--others-are-dead (RAM.RECOVER OTHERS-ARE-DEAD); writes that only they had are lost";
}

// ---- delegation ----

void Recovery::delegate(NodeId to, const Self& self) {
  RAM_CHECK(to == best(self));
  delegate_ = to;
  why_delegated_ = has_more(to, self);
}

Result<std::string> Recovery::relay(bool ok, const std::string& text) const {
  if (!ok) return Status::invalid(why_delegated_ + ", and answers: " + text);
  return text + "; " + why_delegated_ + ", so the cluster continues there and this node joins it";
}

Status Recovery::check_delegate(Instant now) const {
  if (now < deadline_) return {};
  const std::string why = why_delegated_ + ", but did not answer; run `ram recover` again";
  return request_.others_are_dead ? Status::unknown_outcome(why) : Status::unavailable(why);
}

}  // namespace ram::node
