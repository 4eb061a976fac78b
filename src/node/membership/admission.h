// The leader's side of membership: who is let in, replaced, promoted, let go, given up; one change
// at a time.
//
// A node that wants in, or out, asks again and again. From the names in the configuration, what was
// heard of whom, and what each has of the log, Admission says what to answer and which change to
// make next. It keeps nothing that a new leader could not learn anew.
//
// admission.cc tracks who was heard, and orders the changes. admission_joining.cc,
// admission_leaving.cc and admission_votes.cc have the rules for each kind.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "base/level.h"
#include "base/timeouts.h"
#include "consensus/configuration.h"
#include "consensus/replica.h"
#include "node/membership/obstacle.h"
#include "node/membership/voter_rules.h"
#include "node/peer/member_description.h"
#include "node/peer/peer_message.h"

namespace ram::node {

// Whether `server`, once it is dead, gives up its place to a joiner. A node with a data directory
// is expected back, and a copy is about to found a shard.
bool may_be_displaced(const consensus::Server& server);

class Admission {
 public:
  struct Rules {
    size_t voters_max = 5;
    Timeouts timeouts;
    Duration evict_after = std::chrono::minutes(5);  // a member that is silent this long is removed
    Duration
        owner_timeout{};  // for so long its owners may have keys, wherever it is (node/ephemeral)
    Duration demote_after =
        Duration::max();  // a voter that is silent for so long may lose its vote
    size_t disk_voters_kept = kDiskVotersMin;  // --keep-voters
    ObstacleOf obstacle_of = [](Instant, const consensus::Server&) { return Obstacle::kNone; };
    // Network::rejection()
    std::function<std::string(const std::string& address)> rejection_at = [](const std::string&) {
      return std::string();
    };
    // SilenceMarks::since()
    std::function<Instant(const consensus::Server&)> marked_since = [](const consensus::Server&) {
      return kNever;
    };
    // Called once for each joiner that is refused.
    std::function<void(const std::string& line)> log_refusal = [](const std::string&) {};
    // As in Pair.
    std::function<bool(NodeId voter)> is_proved_dead = [](NodeId) { return false; };
    std::function<bool(const std::string& name)> has_voted = [](const std::string&) {
      return false;
    };
  };

  explicit Admission(Rules rules) : rules_(std::move(rules)) {}

  // We lead, since `now`: everyone counts as heard then.
  void restart(Instant now);
  // Who is let in from now on understands this level, which our log has, and allows the data so
  // much memory.
  void expect(Level level, size_t memory_bytes) {
    level_ = level;
    memory_bytes_ = memory_bytes;
  }
  bool has_crashed(NodeId member) const { return crashed_.contains(member); }
  // Something came from `member`.
  void heard(Instant now, NodeId member) { heard_[member] = now; }
  // Also of who was one, for as long as its owners may have keys.
  Instant last_heard(NodeId member) const;
  // The same by incarnation, for the owner timeout: a successor keeps no ephemeral key alive.
  void heard(Instant now, NodeId member, NodeId incarnation) {
    if (incarnation != member || !incarnations_heard_.empty())
      heard_incarnation(now, member, incarnation);
    heard(now, member);
  }
  Instant last_heard_from(NodeId incarnation) const;
  // `member` has a new incarnation, which has not crashed and is not leaving.
  void on_restart(NodeId member) {
    crashed_.erase(member);
    leaving_.erase(member);
  }
  // Since this node leads.
  bool was_heard(NodeId member) const { return heard_.contains(member); }
  bool silent(Instant now, NodeId member) const {
    return now - last_heard(member) >= rules_.timeouts.silence || crashed_.contains(member);
  }
  // One of `members` has crashed, and counts as silent in every term. last_heard() stays as it is.
  void on_crash(NodeId member, const consensus::Configuration& members) {
    std::erase_if(crashed_, [&](NodeId earlier) { return members.find(earlier) == nullptr; });
    crashed_.insert(member);
  }
  // For how long `member` has made no progress (progress/member_progress.h). Silence counts too.
  void set_stalled_for(NodeId member, Duration time) { stalled_for_[member] = time; }
  Duration stalled_for(Instant now, NodeId member) const;
  bool stalled(Instant now, NodeId member) const {
    return silent(now, member) || stalled_for(now, member) >= rules_.timeouts.silence;
  }

  // It needs a snapshot, or is far behind in the log.
  bool is_catching_up(Instant now, const consensus::Server& member) const {
    const Obstacle obstacle = rules_.obstacle_of(now, member);
    return obstacle == Obstacle::kSnapshot || obstacle == Obstacle::kBehind;
  }

  // `node` wants to go, and says so again until it has gone; or it wants in no more. It is not let
  // in any more, whatever it asked for before. Of use to whoever leads next, too.
  void leave(Instant now, NodeId node, Leaving when);
  bool leaving(NodeId node) const { return leaving_.contains(node); }

  // A voter of `members` waits for its removal.
  bool has_leaving_voter(const consensus::Configuration& members) const;

  enum class Going : uint8_t { kEvicted, kLeaves, kStops };
  using IsUp = FunctionRef<bool(const consensus::Server&)>;
  // The rule for a member that is to go: why it must stay in `members`, in one line; empty: it may
  // go. The others must keep a quorum without it, and a voter that stops must first pass on its
  // vote if that is possible. `is_up` says which members to count on.
  std::string why_must_stay(Instant now, const consensus::Configuration& members, NodeId member,
                            Going how, IsUp is_up) const;
  // Whether `voter`, which stops, has a vote that a leader might move. It then waits for release().
  bool may_have_to_stay(Instant now, const consensus::Configuration& members, NodeId voter) const;
  // Whether `voter`, which stops, may exit. No later promotion then counts on it. Requires:
  // `replica` leads.
  bool release(Instant now, NodeId voter, const consensus::Replica& replica);
  bool stops(NodeId node) const {
    const auto leaver = leaving_.find(node);
    return leaver != leaving_.end() && leaver->second.when == Leaving::kSoon;
  }
  // Why `member` must not begin to leave; empty: it may. Nothing: it has to ask again.
  // `echo_of`: the latest of a leader's own times that a member has sent back. Requires: this node
  // leads.
  std::optional<std::string> permit_leave(Instant now, NodeId member,
                                          const consensus::Replica& replica,
                                          FunctionRef<Instant(NodeId)> echo_of);
  // An operator gives `member` up. Why it will not go, one line; empty: it will. Requires:
  // `replica` leads.
  std::string evict(Instant now, NodeId member, const consensus::Replica& replica);
  // `member` has been silent for --evict-after, counting the terms of earlier leaders.
  void on_long_silence(NodeId member) { long_silent_.insert(member); }

  // `member` is removed even if it answers.
  void dismiss(NodeId member) { dismissed_.insert(member); }
  // Whether `member` follows the log at the speed of writing.
  bool keeps_up(NodeId member, const consensus::Replica& replica) const {
    return last_before_ && replica.match(member) >= last_before_;
  }

  // What to answer a node that wants in. It asks with each heartbeat, so this must not decode the
  // descriptions of other nodes. Requires: `replica` leads.
  JoinAnswer on_request(Instant now, NodeId joiner, const JoinRequest& request,
                        const consensus::Replica& replica);
  // Whether `joiner` has recently had an answer.
  bool has_asked(NodeId joiner) const {
    return joiners_.contains(joiner) || refused_.contains(joiner);
  }
  // The dead standby whose place a joiner needs, if any. Requires: `replica` leads.
  NodeId standby_to_displace(Instant now, const consensus::Replica& replica) const;

  // Who has asked to be let in, and is no member yet.
  struct Candidate {
    NodeId id;
    std::string description;
    Instant since;            // it asks
    std::string waiting_for;  // one line
  };
  std::vector<Candidate> candidates(const consensus::Replica& replica) const;

  // Call once per heartbeat. Requires: `replica` leads.
  void beat(Instant now, const consensus::Replica& replica);
  // The change to make now, if any. Requires: `replica` leads.
  std::optional<consensus::Configuration> next_change(Instant now,
                                                      const consensus::Replica& replica) const;
  // The voter to demote because there are more than --max-voters, if any. If that is the leader, it
  // has to hand over first. Requires: `replica` leads.
  NodeId surplus_voter(Instant now, const consensus::Replica& replica) const;

 private:
  struct Joiner {
    std::string description;
    std::string name;
    LogIndex have;
    Instant first;
    Instant asked;
    uint64_t times = 0;  // that it was told where to fetch the state
  };

  struct Refused {
    Instant asked;
    bool lacks_only_a_place = false;
  };

  // Look-ups in the latest configuration.
  struct MemberIndex {
    // The term, the last committed change, and whether another is pending.
    std::optional<std::tuple<Term, LogIndex, bool>> version;
    std::map<std::string, NodeId> by_name;
    std::set<NodeId> ids;
  };

  struct LeaveQuestion {
    Instant since;
    LogIndex commit;  // at that time
  };

  struct Leaver {
    Instant first;
    Instant asked;
    Leaving when = Leaving::kSoon;
    bool may_leave = false;  // by permit_leave()
    bool is_released = false;
  };

  const MemberIndex& index_of(const consensus::Replica& replica) const;
  // The member of that name, or none.
  NodeId member_named(const std::string& name, const consensus::Replica& replica) const;
  // Why `joiner` cannot have its name; empty: it can.
  std::string why_name_is_taken(Instant now, NodeId joiner, const MemberDescription& described,
                                const consensus::Replica& replica) const;
  // The members, and the accepted joiners that replace none of them.
  size_t places_taken(const consensus::Replica& replica) const;
  bool keeps_place_for_voter(const consensus::Replica& replica) const;
  JoinAnswer refuse(Instant now, NodeId joiner, const MemberDescription& described,
                    std::string reason, bool lacks_only_a_place = false);
  Duration silence_before_displacement() const;
  void heard_incarnation(Instant now, NodeId member, NodeId incarnation);
  std::optional<consensus::Configuration> remove_replaced(Instant now,
                                                          const consensus::Replica& replica) const;
  std::optional<consensus::Configuration> let_go(Instant now,
                                                 const consensus::Replica& replica) const;
  std::optional<consensus::Configuration> give_up(Instant now,
                                                  const consensus::Replica& replica) const;
  bool is_given_up(Instant now, const consensus::Server& server,
                   const consensus::Replica& replica) const;
  // `replica`'s configuration without `member`, if a majority of what remains is there.
  std::optional<consensus::Configuration> without(Instant now, NodeId member,
                                                  const consensus::Replica& replica) const;
  // Whether `member` is a voter of a pair that could later heal, unaware of its removal (pair.h).
  bool could_heal_alone(const consensus::Configuration& members, NodeId member) const;
  bool answers(Instant now, NodeId member) const;
  bool is_being_removed(Instant now, const consensus::Server& server) const;
  bool has_live_majority(Instant now, const consensus::Configuration& members, NodeId leader) const;
  bool could_vote(Instant now, const consensus::Server& server) const;
  // Standbys that follow at the speed of writing, stay, and may vote. Those with disks are first.
  std::vector<NodeId> current_standbys(Instant now, const consensus::Replica& replica) const;
  // The first of them that may get a vote in `members` (voter_rules.h); none if there is none.
  NodeId next_voter(Instant now, const consensus::Replica& replica,
                    const consensus::Configuration& members, bool replaces_last_voter) const;
  bool may_lose_vote_unasked(Instant now, const consensus::Server& server,
                             const consensus::Replica& replica) const;
  std::optional<consensus::Configuration> add_joiner(const consensus::Replica& replica) const;
  std::optional<consensus::Configuration> promote(Instant now,
                                                  const consensus::Replica& replica) const;
  std::optional<consensus::Configuration> demote(Instant now,
                                                 const consensus::Replica& replica) const;
  bool can_spare_vote(const consensus::Configuration& members, NodeId voter) const;
  bool can_succeed(const consensus::Configuration& members, const consensus::Server& standby,
                   NodeId voter) const;
  std::optional<consensus::Configuration> pass_on_vote(Instant now,
                                                       const consensus::Replica& replica) const;
  std::string source_for(Instant now, NodeId id, Joiner& joiner,
                         const consensus::Replica& replica) const;

  Rules rules_;
  Level level_ = kLevelServedMin;
  size_t memory_bytes_ = 0;
  Instant since_{};
  std::map<NodeId, Instant> heard_;
  std::map<NodeId, Instant> incarnations_heard_;  // only of members that have resumed
  std::map<NodeId, Duration> stalled_for_;
  std::map<NodeId, Joiner> joiners_;            // accepted, so each has a place
  std::map<std::string, NodeId> joiner_names_;  // the last joiner that was accepted with each
  std::map<NodeId, Refused> refused_;
  bool is_full_ = false;  // found to be so since the last heartbeat
  mutable MemberIndex index_;
  std::map<NodeId, Leaver> leaving_;
  std::map<NodeId, LeaveQuestion> asks_to_leave_;  // without an answer so far
  std::set<NodeId> crashed_;
  std::set<NodeId> long_silent_;
  std::set<NodeId> dismissed_;  // until the next heartbeat
  std::set<NodeId> newcomers_;  // members that joined under this leader, and were never current
  std::map<NodeId, Instant> evicted_;  // by operators; when that was last asked for
  // Our last index at the previous two heartbeats: a standby that has reached the older one follows
  // at the speed of writing.
  LogIndex last_before_;
  LogIndex last_now_;
};

}  // namespace ram::node
