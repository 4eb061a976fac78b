// What this node knows about the other members: which are unreachable, and what they last reported.
// Events, health and refusals derive from it; no decision of consensus does.
//
// A verdict changes only on evidence, so "not known" never shows as lost or found. A member becomes
// unreachable when a node that expects to hear from it does not:
//
//   - the leader expects answers from every member, and reports its verdicts to them;
//   - a follower expects to hear from its leader;
//   - a node without a leader probes the members (Peers::needs_link), and expects answers once it
//     has no quorum.
//
// It stays unreachable, also across elections, until it is heard or the leader reports it as up.
// Time during which this node did not run counts against nobody. The log warns once of each such
// absence, unless the member has said that it stops. Standbys leave each other to the voters.
//
// One thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "node/context.h"
#include "node/peer/peer_message.h"

namespace ram::node {

// True if `message` shows that its sender hears its leader. A leader counts only such messages as
// signs of life, so a member that can send but not receive is unreachable.
bool answers_leader(const PeerMessage& message);

class ClusterView {
 public:
  // Any message of this cluster from `from`, direct or relayed.
  void on_contact(const Context& context, NodeId from, const PeerMessage& message);
  // After its crash notice, `member` is unreachable until it has a new incarnation.
  void on_crash(Instant now, NodeId member);
  void on_no_crash(NodeId member);
  // Requires: `from` is a member. `own` is sent back unless `report` is an answer.
  void on_report(const Context& context, NodeId from, const StatusReport& report,
                 const MemberStatus& own);

  // Updates the verdicts. With each heartbeat, and when the leader or the quorum changes.
  // `silence`: for how long this node has heard no leader.
  void update(const Context& context, Duration silence, bool no_quorum);
  // At the leader: sends `members()` to all, if a report is due or `states_changed`.
  void report(const Context& context, bool states_changed,
              const std::function<std::vector<MemberStatus>()>& members);
  // At a node without a leader: asks the members for a sign of life, if that is due.
  void probe(const Context& context, const MemberStatus& own);

  // Nothing: `member` is reachable, as far as this node knows.
  std::optional<Instant> unreachable_since(NodeId member) const;
  // The last report about `member`; null if there was none.
  const MemberStatus* status_of(NodeId member) const;
  // The same, but only if it is the current leader's.
  const MemberStatus* leaders_status_of(Instant now, NodeId member) const;
  // By a recent report of the leader, or of `member` itself. It may be this node.
  bool is_catching_up(Instant now, NodeId member) const;

 private:
  struct Known {
    Instant quiet_since{};
    bool heard = false;        // since this node last became the leader
    bool from_leader = false;  // `status` was in the leader's last report
    std::optional<Instant> unreachable_since;
    std::optional<MemberStatus> status;
    bool has_crashed = false;
    bool is_absence_noted = false;
    NodeId stopped_as{};  // the incarnation that has said that it stops or leaves
  };

  void follow_members(const Context& context);
  void discount_pause(const Context& context);
  void watch_leader(const Context& context, Duration silence);
  void expect_answers(const Context& context, bool no_quorum);
  void warn_of_absences(const Context& context);
  // Marks `known` as unreachable if it has been quiet for `patience`.
  static void expect(Instant now, Duration patience, Known& known);
  void send_to_all(const Context& context, const StatusReport& report) const;

  std::map<NodeId, Known> members_;  // all but this node
  std::map<NodeId, Instant> catching_up_until_;
  NodeId watched_leader_;           // that this node expects to hear from
  Term led_in_;                     // the last term in which this node led
  Instant leaders_report_until_{};  // before this, the leader's verdicts override our own
  Instant updated_ = kNever;
  Instant next_report_{};
  Instant next_probe_{};
};

}  // namespace ram::node
