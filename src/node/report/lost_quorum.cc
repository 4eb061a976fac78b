// What a node without a quorum tells its operator: which members are missing, whether waiting can
// help, and whether its own copy of the data is the last.

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "node/peer/member_description.h"
#include "node/peer/standby_rotation.h"
#include "node/report/other_history.h"
#include "node/report/reporter.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

// Only voters can bring the quorum back, so the standbys of a fleet are counted and not named.
class AbsentMembers {
 public:
  void add(const std::string& name, bool votes) { (votes ? voters_ : standbys_).push_back(name); }

  // "a, b, c", or "a, b and 60 standbys"
  std::string line() const {
    std::string names;
    const auto append = [&names](const std::vector<std::string>& some) {
      for (const std::string& name : some) names.append(names.empty() ? "" : ", ").append(name);
    };
    append(voters_);
    if (standbys_.size() <= kStandbysNamedMax) {
      append(standbys_);
      return names;
    }
    return names + (names.empty() ? "" : " and ") + std::to_string(standbys_.size()) + " standbys";
  }

 private:
  static constexpr size_t kStandbysNamedMax = 3;

  std::vector<std::string> voters_;
  std::vector<std::string> standbys_;
};

// Whether this node contacts the other standbys in turns (standby_rotation.h).
bool takes_turns(const LocalNode& node) {
  const consensus::Server* const self = node.replica().latest().find(node.id());
  return rotating_standbys(node.replica().latest()) > 0 &&
         (self == nullptr || self->role != consensus::Role::kVoter);
}

bool has_untried_standbys(const LocalNode& node, Instant now) {
  return takes_turns(node) &&
         node.leader_watch().observed_silence(now, node.replica(), node.timeouts().own_pause) <
             rotation_time(node.timeouts(), rotating_standbys(node.replica().latest()));
}

}  // namespace

Reporter::Absences Reporter::absences(Instant now) const {
  const consensus::Configuration& members = node_.replica().latest();
  Absences found;
  AbsentMembers silent;
  AbsentMembers empty;
  size_t living_voters = members.voters();
  size_t possible_voters = members.voters();
  const bool is_in_turns = takes_turns(node_);
  const bool has_untried = has_untried_standbys(node_, now);
  for (const consensus::Server& server : members.servers) {
    const auto description = decode_description(server.description);
    if (server.id == node_.id() || !description) continue;
    const bool is_empty = membership_.has_restarted_empty(server.id);
    // A live member sends or answers a vote request at least once in two election timeouts.
    bool answers = now - last_heard(server.id) < node_.timeouts().leaderless_silence;
    if (is_in_turns && server.role != consensus::Role::kVoter) {
      answers = has_untried || !view_.unreachable_since(server.id);
    }
    if (!is_empty && (answers || found.running.add(description->name, node_.peers().rejection(
                                                                          description->address)))) {
      found.has_other_copy = true;
      continue;
    }
    const bool votes = server.role == consensus::Role::kVoter;
    (is_empty ? empty : silent).add(description->name, votes);
    if (!votes) continue;
    --living_voters;
    if (is_empty) --possible_voters;
  }
  found.silent = silent.line();
  found.empty = empty.line();
  found.is_majority_running = living_voters >= members.majority();
  // Only the remaining voter of a pair knows whether it will heal.
  const consensus::Server* const self = members.find(node_.id());
  const bool is_voter = self != nullptr && self->role == consensus::Role::kVoter;
  const bool may_heal =
      is_voter ? membership_.pair().may_heal() : is_pair(members) && living_voters == 1;
  found.is_majority_gone = possible_voters < members.majority() && !may_heal;
  return found;
}

// Empty if a restart of this node would not put the data at risk.
std::string Reporter::warning_of_last_copy(const Absences& absent) const {
  if (node_.has_disk() || !node_.slot().has_data()) return {};
  if (absent.has_other_copy && !absent.is_majority_gone) return {};
  const std::string copy = absent.has_other_copy
                               ? "this node has one of the last copies of the data"
                           : absent.silent.empty() ? "this node has the only copy of the data"
                                                   : "this node may have the only copy of the data";
  return copy + (membership_.departure().begun()
                     ? ", and loses it at --leave-timeout: save it now with `ram dump --stale`"
                     : ", so do not restart it: save the data with `ram dump --stale`");
}

std::string Reporter::why_no_quorum(Instant now) const {
  const auto installs = [&](const consensus::Server& server) {
    return obstacle_of(now, server) == Obstacle::kSnapshot;
  };
  if (hears_other_history(node_, now)) {
    return "the cluster's leader has another history than this node (docs/operating/recover.md)";
  }
  if (membership_.pair().may_heal()) {
    return "the other voter has restarted empty; this node has every acknowledged write, and is "
           "about to continue by itself";
  }
  const Absences absent = absences(now);
  if (std::string why = availability_.why_no_leader(now, installs); !why.empty()) {
    // This node's list of voters may be outdated, so a rejected node can still be the cause.
    if (!absent.running.empty()) return why + "; " + absent.running.advice() + "; do that first";
    if (absent.silent.empty() && absent.empty.empty()) return why;
    return why + (absent.silent.empty() ? "" : "; no answer from " + absent.silent) +
           (absent.empty.empty() ? "" : "; " + absent.empty + " restarted empty") +
           "; this node's list of voters may be outdated, so also run `ram status` at the others";
  }
  const size_t voters = node_.replica().latest().voters();
  std::string line =
      voters == 1 ? "the only voter cannot be reached"
                  : "no majority of the " + std::to_string(voters) + " voters can be reached";
  if (!absent.silent.empty()) line += ", no answer from " + absent.silent;
  if (!absent.empty.empty()) {
    line += "; " + absent.empty + " restarted empty" +
            (absent.is_majority_gone ? ", so waiting cannot help" : "");
    if (is_pair(node_.replica().latest())) {
      line +=
          " (a pair heals itself only if a voter restarts under its name and IP address, and "
          "no third voter was being removed)";
    }
  }
  if (const std::string other = membership_.meetings().describe_any(now); !other.empty()) {
    line += "; " + other;
  }
  if (!absent.running.empty()) {
    line += "; " + absent.running.advice() +
            "; do that first, because a recovery beside a running node can make two clusters";
    if (absent.is_majority_running) return line;
  }
  if (node_.replica().installing() && node_.slot().has_data()) {
    line += "; this node was receiving a snapshot, and has only its older data";
  }
  if (const WallMs complete = node_.complete_until(now); complete != WallMs(0)) {
    line += "; this node has every write that was acknowledged until " + text_of(complete);
  }
  if (const std::string warning = warning_of_last_copy(absent); !warning.empty()) {
    line += "; " + warning;
  }
  if (has_untried_standbys(node_, now)) {
    return line + "; this node is still contacting the other standbys, one at a time";
  }
  if (node_.has_disk()) {
    if (!absent.has_other_copy && absent.silent.empty() && node_.slot().has_data()) {
      line += "; this node has the only copy of the data that is in use, so keep its directory";
    }
    line += "; start the missing nodes on their data directories, if those are intact";
  } else if (absent.is_majority_gone) {
    return line + "; then run `ram recover` at a survivor";
  }
  if (is_pair(node_.replica().latest())) {
    return line +
           "; restart a crashed voter under its name and IP address, and the other continues by "
           "itself. If it is gone for good, run `ram recover` at a survivor";
  }
  return line + "; if they do not come back, run `ram recover` at a survivor";
}

// For the reason voter-unreachable. Empty: the usual advice holds.
std::string Reporter::advice_for_empty_voters(Instant now) const {
  // The usual advice names `ram evict`. Of three voters that leaves two, which need each other.
  if (!membership_.staying().waiting_for().empty() && node_.replica().latest().voters() <= 3) {
    return "start the missing voters again, or repair the network, before this node's "
           "--leave-timeout; otherwise the cluster stops until a voter is back";
  }
  if (!node_.has_replica() || !node_.no_quorum(now)) return {};
  if (membership_.pair().may_heal()) return "wait, because this node is about to continue alone";
  const Absences absent = absences(now);
  if (!absent.is_majority_gone && absent.running.empty() && is_pair(node_.replica().latest())) {
    return "restart it under its name and IP address, or repair the network";
  }
  if (!absent.is_majority_gone || node_.has_disk()) return {};
  return absent.empty + " restarted empty, so waiting cannot help; " +
         (membership_.departure().begun() ? "before this node exits,"
                                          : "do not restart this node, and") +
         " see docs/operating/recover.md";
}

// The loss of the quorum is logged once, but a restart of the others or a stop comes later.
void Reporter::log_last_copy(Instant now) {
  std::string state;
  if (node_.is_member() && node_.no_quorum(now) && !membership_.pair().may_heal()) {
    const Absences absent = absences(now);
    if (absent.is_majority_gone || membership_.departure().begun()) {
      state = absent.empty + warning_of_last_copy(absent);
    }
  }
  if (std::exchange(logged_last_copy_, state) == state || state.empty()) return;
  node_.log().error("there is no quorum: " + why_no_quorum(now));
}

}  // namespace ram::node
