#include "node/membership/recovery.h"

#include <tuple>
#include <utility>

#include "base/limits.h"
#include "node/peer/member_description.h"

namespace ram::node {

using consensus::Role;
using consensus::Server;

Recovery::Recovery(Nonce nonce, Self self, bool others_are_dead, Instant until, Done done)
    : nonce_(nonce),
      self_(std::move(self)),
      others_are_dead_(others_are_dead),
      until_(until),
      done_(std::move(done)) {}

void Recovery::on_answer(NodeId from, const RecoveryAnswer& answer, const std::string& address) {
  if (answer.nonce != nonce_ || from == self_.id) return;
  if (answers_.size() >= 2 * kMembersMax && !answers_.contains(from)) return;
  answers_[from] = answer;
  addresses_[from] = address;
}

std::string Recovery::name_of(NodeId id) const {
  const Server* server = self_.members.find(id);
  const auto description =
      server == nullptr ? std::nullopt : decode_description(server->description);
  if (description) return description->name;
  const auto known = addresses_.find(id);
  return known == addresses_.end() || known->second.empty() ? "a member"
                                                            : "the node at " + known->second;
}

std::string Recovery::missing() const {
  std::string names;
  for (const Server& server : self_.members.servers) {
    if (server.id == self_.id || answers_.contains(server.id)) continue;
    names += (names.empty() ? "" : ", ") + name_of(server.id);
  }
  return names;
}

NodeId Recovery::better() const {
  NodeId best;
  auto most = std::pair(self_.last_term, self_.last);
  for (const auto& [id, answer] : answers_) {
    if (answer.recovered || answer.quorum) return {};
    if (std::pair(answer.last_term, answer.last) <= most) continue;
    most = {answer.last_term, answer.last};
    best = id;
  }
  return best;
}

Status Recovery::verdict(const Deferrals& deferrals) const {
  size_t voters = 0;
  for (const Server& server : self_.members.servers) {
    const bool there = server.id == self_.id || answers_.contains(server.id);
    voters += there && server.role == Role::kVoter;
  }
  for (const auto& [id, answer] : answers_) {
    const std::string name = name_of(id);
    if (answer.recovered) {
      return Status::invalid(name + " was recovered already; this node joins it by itself");
    }
    if (answer.quorum) return Status::invalid(name + " has a leader: the cluster is not lost");
  }
  if (const NodeId best = better()) {
    return Status::invalid(name_of(best) + " has more of the log (" +
                           std::to_string(answers_.at(best).last.value) + " entries, this node " +
                           std::to_string(self_.last.value) + "); recover there");
  }
  for (const auto& [id, answer] : answers_) {
    const std::string name = name_of(id);
    const auto theirs = std::tie(answer.last_term, answer.last);
    const auto ours = std::tie(self_.last_term, self_.last);
    if (theirs == ours && answer.recovering && id < self_.id) {
      return Status::invalid(name +
                             " has as much, and is being recovered; this node joins it then");
    }
    // Who does not know this node might go on as well, or leave it to another: unless it has said
    // otherwise, and has the same log still.
    const auto said = deferrals.find(id);
    if (said != deferrals.end() && said->second == Deferral{answer.last_term, answer.last})
      continue;
    // Who has an entry of the same index and term has all before it, too.
    const auto shared = self_.since.find(answer.last_term);
    if (!self_.since.empty() && (shared == self_.since.end() || answer.last < shared->second)) {
      return Status::invalid(name + " was a member before this node was; recover there");
    }
  }
  if (voters >= self_.members.majority()) {
    return Status::invalid(std::to_string(voters) + " of " +
                           std::to_string(self_.members.voters()) +
                           " voters are there, which is a majority: they elect a leader by "
                           "themselves");
  }
  if (!others_are_dead_) {
    const std::string complete = self_.complete_until.empty()
                                     ? "when this node last had all of them is not known"
                                     : "this node has every write that was acknowledged until " +
                                           self_.complete_until + ", and perhaps later ones";
    const std::string newer =
        self_.was_receiving
            ? "; it was receiving a newer state when the majority went, and has but the one before"
            : "";
    return Status::invalid(
        "missing: " + missing() + "; " + complete + newer +
        ". If they are dead, and not merely out of reach, say so: ram recover --others-are-dead "
        "(RAM.RECOVER OTHERS-ARE-DEAD); what only they had is lost then");
  }
  return Status();
}

}  // namespace ram::node
