// Keeps half-alive nodes from stopping or slowing the cluster (docs/internals/progress.md).
//
// The leader measures the progress and the delay of each node, about once per heartbeat. It then
// withholds messages, leases or backpressure, or hands over, so safety does not depend on this.
//
// availability.cc measures progress, availability_delay.cc delay, and availability_probe.cc what
// reaches the leader. availability_report.cc tells the other nodes and the operator.
//
// One thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/local_node.h"
#include "node/membership/membership.h"
#include "node/peer/progress_messages.h"
#include "node/progress/late_members.h"
#include "node/progress/lease_backoffs.h"
#include "node/progress/member_progress.h"
#include "node/progress/receiver_wait.h"
#include "node/progress/recent_delay.h"
#include "node/snapshots/backpressure.h"
#include "node/writes/own_records.h"

namespace ram::node {

class Availability {
 public:
  // All references outlive this object.
  Availability(LocalNode& node, Membership& membership, const Backpressure& backpressure,
               const Network& network)
      : node_(node), membership_(membership), backpressure_(backpressure), network_(network) {}

  // ---- these require a replica ----

  void on_leader_change();
  // In each pass, before the leases' turn.
  void turn(Instant now) {
    if (now - sampled_ >= node_.timeouts().progress_gap_min || now < sampled_) {
      sample(now);
    } else if (is_silent()) {
      observe_members(now, {});
    }
  }
  // In each pass, after it.
  void watch_wait(Instant now) {
    const NodeId blocker = node_.leases().leader().waiting_for();
    if (blocker || led_.wait.member) note_wait(now, blocker);
  }
  Instant next_deadline() const { return deadline_; }

  // A whole message from the leader has arrived on the log lane, and has no entries.
  void on_other_log_message(Instant now) { other_log_message_ = now; }
  // A ping has arrived, perhaps on the log lane.
  void on_ping() { ++pings_; }

  // ---- what the leader withholds ----

  // No majority makes progress, so this leader sends no heartbeats or entries.
  bool is_silent() const { return static_cast<bool>(led_.silent_after); }
  // Requires: is_silent(). True: `message` must not be sent.
  bool withholds(NodeId to, const consensus::Message& message);
  // A connection is new, so what was lost may arrive now.
  void on_link_up() { led_.may_retry = is_silent(); }
  // The receivers of snapshots for which writes are not slowed.
  const std::set<NodeId>& outpaced() const { return led_.outpaced; }

  // ---- what the leader knows of another member ----

  bool needs_snapshot(NodeId member) const;
  bool is_behind(Instant now, NodeId member) const;
  // It has lately reported further bytes on its log connection.
  bool is_receiving(Instant now, NodeId member) const;
  // The standbys that slow writes, and in a fleet such voters too (late_members.h). Empty unless
  // this node leads.
  std::vector<NodeId> late_members(Instant now) const;

  // ---- reports ----

  // With each heartbeat. Only this node can see that its records do not reach the leader.
  // `may_wait`: they are held for another reason.
  void watch_own_writes(const OwnRecords& own, bool may_wait);
  bool is_stalled(Instant now, NodeId member) const;
  // Adds the impairments to an otherwise complete status.
  void report(Instant now, NodeStatus& status) const;
  // Whether any message of `member` has arrived within `patience`.
  bool is_heard(Instant now, NodeId member, Duration patience) const;
  // For a node without a leader. Empty: no majority of the voters is connected to it.
  std::string why_no_leader(Instant now,
                            FunctionRef<bool(const consensus::Server&)> installs) const;

  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ProgressQuery& query);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ProgressAnswer& answer);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ImpairmentReport& told);
  void on_message(Instant now, const Peer& from, const Heading& heading, const DataDropped& told);

 private:
  struct Watched {
    std::string name;
    MemberProgress progress;
    RecentDelay delay;
    ReceiverWait receiver_wait;
    Instant prompt_from = Instant::min();  // it counts as keeping up from then on
    Instant slow_until = Instant::min();   // it is reported as slow until then
    Duration unleased_for{};
    LogIndex missed;  // it lacks this entry, which waited until its short grant ran out
    std::optional<LogIndex> withheld_after;  // the entries after it were withheld from this member
  };
  // A committed entry that is not stable, because a lease holder lacks it.
  struct Wait {
    NodeId member;
    LogIndex index;
    Instant since;
    std::set<NodeId> late = {};
  };
  // A test of whether large packets reach this leader.
  struct Probe {
    NodeId origin;  // the member whose writes wait; none: no test is running
    Instant reported{};
    Duration length{};
    std::set<NodeId> arrived;  // the voters whose padding has arrived
    Instant not_before = Instant::min();
  };
  // What this node knows as the leader of one term.
  struct Led {
    Term term;  // none: it does not lead
    std::map<NodeId, Watched> members;
    Wait wait;
    LateMembers late_members;
    Probe probe;
    std::map<NodeId, RecentDelay> backpressure;
    std::set<NodeId> outpaced;

    LogIndex silent_after;  // the last entry that was sent; none: the leader is not silent
    // A silent leader tries once more when a link is back.
    bool was_cut_off = false;
    bool may_retry = false;
    Instant retried = kNever;
  };

  bool leads() const { return node_.leads() && node_.replica().term() == led_.term; }
  bool has_vote(NodeId id) const;
  void sample(Instant now);
  void watch_entry_bytes(Instant now, Instant previous_sample);
  void follow_members();
  void observe_members(Instant now, Duration elapsed);
  Duration transfer_time(LogIndex match) const;
  void watch_majority(Instant now);
  void fall_silent();
  void end_silence(Instant now);
  void query_members(Instant now);

  Duration noticeable_delay() const;
  void measure_own_delay(Instant now, Duration gap);
  bool is_starved() const { return own_delay_sum_ >= node_.timeouts().leader_delay_max; }
  // Transfers leadership to a healthier voter, if there is one. `why` completes "this leader ...".
  void hand_over(Instant now, const char* why);
  // The same for a leader with --avoid-leading.
  void yield_leadership(Instant now);
  // Returns the name of the fit voter that takes over, or an empty string if there is none.
  std::string try_hand_over(Instant now, FunctionRef<bool(NodeId)> is_wanted);
  void note_wait(Instant now, NodeId blocker);
  void find_late_members(Instant now, Wait& wait) const;
  void count_wait(Instant now, const Wait& wait);
  void back_off(Instant now, NodeId id, Watched& member);
  void watch_leases(Instant now, Duration elapsed);
  void watch_backpressure(Instant now, Duration elapsed);
  // The description of a member or a joiner; empty for any other node.
  std::string description_of(NodeId id) const;
  std::string name_of(NodeId id) const;
  void watch_receivers(Instant now);
  // Whether writers wait for `receiver` beyond the limit on delay.
  bool must_catch_up(Instant now, NodeId receiver) const;
  bool restores_a_voter(Instant now, NodeId receiver) const;

  void send_padding();
  void on_writes_wait(Instant now, NodeId origin);
  void watch_probe(Instant now, Duration elapsed);

  std::vector<Impairment> find_impairments(Instant now) const;
  void publish(Instant now);

  LocalNode& node_;
  Membership& membership_;
  const Backpressure& backpressure_;
  const Network& network_;

  Instant sampled_{};
  Instant deadline_ = kNever;  // kNever: there was no sample
  Led led_;
  LeaseBackoffs backoffs_;

  Duration cpu_time_{};  // at the last sample
  RecentDelay own_delay_;
  Duration own_delay_sum_{};
  Duration hand_over_wait_{};
  Instant next_hand_over_ = Instant::min();
  Instant unfit_until_ = Instant::min();  // it lost large packets when it last led

  uint64_t leader_bytes_ = 0;  // on the leader's log connection, at the last sample
  uint64_t pings_ = 0;         // since then
  Instant other_log_message_ = Instant::min();

  Sequence own_applied_;
  bool had_own_writes_ = false;  // in flight at the last heartbeat
  Duration own_writes_waited_{};
  bool are_own_writes_stuck_ = false;

  std::vector<Impairment> impairments_;  // the leader's
  Instant impairments_until_ = Instant::min();
  Instant next_report_ = Instant::min();
};

}  // namespace ram::node
