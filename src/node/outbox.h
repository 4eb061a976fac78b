// Sends the Raft messages of a pass at its end, and piggybacks the current "news" on each. A
// leader's news is its stable index and its round; a member's news is how much of the log it has.
//
// A member that gets no Raft message gets the news in a Ping. Under load, no such extra message is
// needed (docs/internals/read-leases.md section 3).
//
// A new stable index may wait for the next write, which saves a message and a wake-up for each
// follower. How long depends on the member:
// - A member that is known to wait for the index gets it at once. A read barrier asks for it each
//   time, so it does not count as a wait below.
// - An idle member (reads/client_use.h) gets it with the next entry or heartbeat. Only a write
//   after a pause is announced at once, which costs less than the heartbeats do.
// - A member that has waited within kDemandLifetime also gets it at once, unless each write closely
//   follows the previous one. Then the index waits for at most kStableDelayMax.
// - Any other member gets it kIdleStableInterval after the previous one. Members report it
//   when their clients wait.
// - In a stream of writes, that interval is kStreamStableInterval for a member that has not waited
//   within kIdleAfter: it takes no writes, and rarely reads the keys being written. Its next read
//   of such a key pays a round trip, and its stale reads lag by up to the interval.
//
// One thread.
#pragma once

#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "consensus/message.h"
#include "node/context.h"
#include "node/reads/leases.h"
#include "node/reads/round_voters.h"
#include "node/snapshots/backpressure.h"

namespace ram::node {

class Outbox {
 public:
  // The delay spans several writes, because setting the timer for each would cost as much as a
  // message. The first five durations are multiplied by News::delay_scale.
  static constexpr Duration kStableDelayMax = std::chrono::microseconds(500);
  static constexpr Duration kIdleStableInterval = std::chrono::milliseconds(2);
  static constexpr Duration kStreamStableInterval = std::chrono::milliseconds(6);
  // A stream is at least kStreamWritesMin writes, each within kStreamGapMax of the previous one.
  static constexpr size_t kStreamWritesMin = 32;
  static constexpr Duration kStreamGapMax = std::chrono::milliseconds(25);
  // A write that comes within kBackToBackWriteGap of the stable index earns one credit, and a later
  // one costs kCreditsMin. The index waits only while there are that many. So a client that reads
  // each of its writes at a follower is delayed at most once in kCreditsMin writes.
  static constexpr Duration kBackToBackWriteGap = std::chrono::microseconds(200);
  static constexpr size_t kCreditsMin = 32;
  static constexpr size_t kCreditsMax = 3 * kCreditsMin;
  // A member repeats its demand or its idle note several times within the lifetime, so one may be
  // lost. If the demand that revokes a note is lost, the note expires.
  static constexpr Duration kDemandLifetime = std::chrono::seconds(2);
  static constexpr Duration kDemandInterval = kDemandLifetime / 4;
  static constexpr Duration kIdleAfter = std::chrono::minutes(1);  // see CoreLimits::idle_after

  struct News {
    LogIndex stable;
    Round round;
    const RoundVoters& voters;  // that are to echo it
    Leases& leases;
    Backpressure& backpressure;  // is told of each snapshot offer
    int delay_scale;
    bool is_silent = false;  // the leader sends no pings (progress/availability.h)
    LogIndex floor = {};     // snapshots/log_floor.h
  };

  void add(NodeId to, consensus::Message message);
  // This node's leader has asked for an answer.
  void owe(NodeId leader) { owed_ = leader; }

  // `member` waits for the stable index, so it gets the next one without delay.
  void expedite(NodeId member);
  // The same for a record of `member`. The index goes back on the connection that brought it.
  void answer_origin(NodeId member);
  // A read barrier of `member` has the answer `index`. The stable index goes along with it.
  void on_barrier(NodeId member, LogIndex index);
  void on_demand(Instant now, NodeId member);
  void on_idle_note(Instant now, NodeId member, LogIndex wanted);

  // Clients of this follower wait for an entry that is not yet stable.
  void demand_stable(const Context& context);
  // A follower calls one of these two in each pass. `wanted` is as in IdleNote.
  void report_idle(const Context& context, LogIndex wanted);
  void report_in_use(const Context& context) {
    if (idle_in_) revoke_idle_note(context);
  }

  // This node has become the leader. Forgets what the members were sent before.
  void restart();
  // Forgets the nodes that are not in `members`.
  void keep(const consensus::Configuration& members);
  // Drops all messages and state, because this node has moved to another cluster.
  void discard() { *this = {}; }

  void send(const Context& context, const News& news);
  // When send() must be called next.
  Instant next_deadline() const { return delayed_until_; }

 private:
  struct Told {
    LogIndex stable;
    Round round;
    Instant asked = Instant::min();     // when it was last asked for an answer
    bool is_waiting = false;            // for the stable index
    Instant advanced = Instant::min();  // when `stable` last rose
    Instant demand_ends = Instant::min();
    Instant waited = Instant::min();  // last, for an entry
    bool is_waking = false;           // `is_waiting` says only that it has revoked its idle note
    Instant idle_ends = Instant::min();
    LogIndex wanted;         // by its last idle note
    bool is_origin = false;  // of a record that `stable` does not cover
    LogIndex barrier;        // the answer to its last read barrier
  };

  LeaderNews news_for(Instant now, NodeId member, const News& news);
  // When `told` must get a new stable index, if no write carries it there first.
  Instant stable_due(const Context& context, const Told& told, const News& news) const;
  void revoke_idle_note(const Context& context);
  void note_stable(Instant now, LogIndex stable);
  void note_write(Instant now, const News& news);
  void send_messages(const Context& context, const News& news);
  void tell_members(const Context& context, const News& news);
  static Peers::Via route_of_ping(const Context& context, NodeId member, const Told& told,
                                  const News& news, bool wants_answer);
  void answer_leader(const Context& context, const News& news);

  std::vector<std::pair<NodeId, consensus::Message>> messages_;
  std::map<NodeId, Told> told_;  // what was sent to each member last
  NodeId owed_;                  // the leader that awaits an answer, if any

  LogIndex stable_;
  // When stable_ first moved after the latest write was sent; kNever: it has not.
  Instant stable_moved_ = kNever;
  size_t credits_ = 0;
  size_t stream_writes_ = 0;        // since the last gap of kStreamGapMax
  Instant delayed_until_ = kNever;  // kNever: no member's index is delayed

  Term demanded_in_;
  Instant next_demand_ = Instant::min();  // in that term

  Term idle_in_;  // the term of the last idle note; 0: it is revoked
  Instant next_idle_note_ = Instant::min();
  LogIndex wanted_;  // by that note
};

}  // namespace ram::node
