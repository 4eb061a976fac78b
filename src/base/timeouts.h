// Every duration that follows from `--failover-after`. No other file does arithmetic on it
// (scripts/tidy.py), so failure detection can be tuned without shortening the time that work gets.
//
// An immutable value.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/clock.h"

namespace ram {

// The times that decide how long a failover takes. A cluster uses one of the two sets in Timeouts.
struct FailoverPace {
  Duration heartbeat;  // h: between a leader's heartbeats and lease renewals
  Duration lease;      // D: the longest read lease
  // A voter grants pre-votes after this much silence of its leader.
  Duration pre_vote_silence;
  // The first-ranked candidate asks for pre-votes after this much silence, and each further
  // candidate one step later.
  Duration first_turn;
  Duration turn_step = 2 * heartbeat;
  // The least time between two heartbeats, so that jitter skips none.
  Duration heartbeat_gap_min = heartbeat / 2;
  // A longer gap between two passes of a node's loop is its own pause, not another's silence.
  Duration own_pause = 2 * heartbeat;
};

struct Timeouts {
  constexpr explicit Timeouts(Duration setting = {}) : failover_after(setting) {}

  Duration failover_after;  // first, because all other fields are initialised from it

  // The rule for a wait for another node that does not shrink with a short `--failover-after`: it
  // lasts `least`, or as long as a link may take to come up, whichever is longer.
  constexpr Duration patience(Duration least) const { return std::max(least, 4 * failover_after); }

  // ---- Failure detection ----

  // The pace of every new cluster.
  FailoverPace short_pace{.heartbeat = failover_after / 20,
                          .lease = failover_after * 2 / 5,
                          .pre_vote_silence = failover_after * 7 / 20,
                          .first_turn = failover_after * 9 / 20};
  // The pace of a cluster that began with ram 0.3 or older on slow links, and keeps it.
  FailoverPace long_pace{.heartbeat = failover_after / 10,
                         .lease = failover_after * 3 / 5,
                         .pre_vote_silence = failover_after,
                         .first_turn = failover_after * 6 / 5};
  // A node does its periodic work this often. No leader's heartbeats are further apart.
  Duration heartbeat = failover_after / 10;
  // The least time between two periodic messages or samples, so that jitter skips none.
  Duration heartbeat_gap_min = heartbeat / 2;
  // A follower starts an election after a random silence between these two.
  Duration election = failover_after;
  Duration election_max = 2 * election;
  // A node or link that has been silent for this long counts as down.
  Duration silence = failover_after;
  // Only answers on the control link show that a peer is reached directly, so several take that
  // link within `silence`.
  Duration control_probe_interval = silence / 4;
  // An election can end a little before this node's own timeout, so a replaced leader is reported
  // as unreachable sooner.
  Duration replaced_leader_silence = failover_after * 2 / 5;
  // Without a leader, a live voter is heard only when it asks for votes.
  Duration leaderless_silence = 3 * failover_after;
  // A member that has missed a few heartbeats is not relied on for a majority.
  Duration missed_heartbeats = 3 * heartbeat;
  // Without a leader for this long, a node fails calls at once. It allows for a split vote.
  Duration no_quorum = 4 * failover_after;
  // A longer gap between two passes of a node's loop is its own pause, not another's silence.
  Duration own_pause = 2 * heartbeat;
  // A link counts as slow if no round trip was fast for this long.
  Duration round_trip_window = 8 * failover_after;
  // A lease holder that takes longer for an entry lags, and loses its lease.
  Duration lag = failover_after * 3 / 10;
  // It must keep up for this long to get another. The back-off doubles with each lag, and halves
  // for each period without one.
  Duration lag_backoff_min = 2 * failover_after;
  Duration lag_backoff_max = 60 * failover_after;
  Duration lag_backoff_halving = 20 * failover_after;
  // Progress and delay are sampled about once per short heartbeat, in a pass that happens anyway.
  Duration progress_gap_min = short_pace.heartbeat * 3 / 4;
  Duration progress_gap_max = short_pace.heartbeat * 5 / 4;
  // A shorter wait is no delay. A busy scheduler causes such waits whatever the setting is.
  Duration delay_min = std::max<Duration>(short_pace.own_pause, std::chrono::milliseconds(50));
  // Delays are summed over this window. A member may cause a tenth of it, and the leader half.
  Duration delay_window = 80 * delay_min;
  Duration member_delay_max = delay_window / 10;
  Duration leader_delay_max = delay_window / 2;
  // A disk is delayed once a write has waited for the first duration, and the leadership is then
  // not moved to its node because of another disk. After the second duration it is slow, which the
  // health report shows.
  Duration disk_delay = failover_after / 2;
  Duration disk_slow = std::max<Duration>(2 * failover_after, std::chrono::seconds(5));
  // How far a node may extrapolate cluster time beyond the last value from the leader.
  Duration time_extrapolation = 2 * heartbeat;
  // Ephemeral keys must outlast an election.
  Duration owner_timeout_min = 2 * failover_after;
  // An owner learns of its loss this long before its keys may be removed.
  Duration owner_notice = 2 * heartbeat;
  // Between status reports, and between probes of members.
  Duration report_interval = 4 * heartbeat;
  // Unchanged subscriber counts are repeated every 8 heartbeats. They expire after three repeats.
  Duration subscriber_counts_lifetime = 24 * heartbeat;
  // A bootstrap counts an address as dead after this long, and a restart goes on without it.
  Duration dead_address = patience(std::chrono::seconds(5));
  // Another shard counts as silent after this long without its hint, which allows for its election.
  Duration shard_silence = patience(std::chrono::seconds(5));
  // A standby that never caught up, and is silent for this long, will not return under its id.
  Duration lost_joiner = 60 * failover_after;
  // A voter loses its vote after `elections` election timeouts of silence. The cap moves a vote
  // within ten seconds of a leader's crash, even with a long timeout.
  constexpr Duration demotion(int elections) const {
    return std::max(election, std::min<Duration>(elections * election, std::chrono::seconds(4)));
  }

  // ---- Links ----

  // An accepted connection must finish its handshake within this time.
  Duration link_hello = patience(std::chrono::seconds(2));
  // A node that dials allows this long for each step: to resolve, to connect, and for the
  // handshake.
  Duration link_step = link_hello / 2;
  // A snapshot or a long entry may wait longer for a busy reader than a heartbeat may. The timeout
  // must allow for that, because TCP treats a peer that does not read as dead.
  Duration link_stall = patience(std::chrono::seconds(10));

  // ---- Patience for work ----

  // An unanswered read barrier or log entry is sent again.
  Duration resend_message = failover_after * 2 / 5;
  // An origin sends its unapplied records again. Their transfer time is added.
  Duration resend_records = failover_after;
  // The default timeout of a Redis command outlasts a failover.
  Duration client_request = 3 * failover_after;
  // A subscription is confirmed without a member that has not answered within the first duration,
  // or has not caught up within the second.
  Duration subscription = failover_after;
  Duration subscription_max = 60 * failover_after;
  // A reservation that is not renewed ends. This is well below resend_records, because the leader
  // holds records.
  Duration reservation = failover_after / 2;
  // The longest transaction that fits into a reservation. The rest of the time is for round trips.
  Duration reserved_run = failover_after / 3;
  // No write times out for this long after a renewal: enough for a large commit, or a failover.
  Duration reservation_grace = 4 * failover_after;
  // The leader forgets a request for a reservation that is not repeated.
  Duration reservation_request_lifetime = failover_after * 2 / 5;
  // A leadership transfer accepts a less current successor, gives up, and is tried again.
  Duration handover_hurry = failover_after / 4;
  Duration handover = failover_after / 2;
  Duration handover_retry = failover_after;
  // A transfer that may be undone at once is not repeated for this long.
  Duration handover_memory = std::chrono::minutes(10);
  // Between a new node's questions to the addresses that it joins.
  Duration bootstrap_interval = failover_after / 5;
  // Between log lines that say what a joining node waits for.
  Duration waiting_log_interval = 10 * failover_after;
  // A request to join or leave, or its refusal, is forgotten unless it is repeated.
  Duration membership_request_lifetime = 4 * failover_after;
  // A leaving voter waits this long for a standby that can take its vote.
  Duration successor = 2 * failover_after;
  // A node that stops while joining tells the cluster so for this long.
  Duration withdrawal = std::min<Duration>(2 * failover_after, std::chrono::seconds(1));
  // The remaining members must confirm a removal within this time, or they are asked again.
  Duration removal = 4 * failover_after;
  // A recovery collects answers for this long. Its deadline allows for two delegates' surveys.
  Duration recovery_survey = 2 * failover_after;
  Duration recovery = 8 * failover_after;
  // The `ram` command waits this long for the result of an operation, which may be a recovery.
  Duration operation_reply = std::max<Duration>(recovery + no_quorum, std::chrono::minutes(1));
  // Between the messages by which a node without a quorum makes itself known.
  Duration recovery_greeting_interval = failover_after / 2;
  // The leader offers a snapshot again.
  Duration snapshot_offer = 2 * failover_after;
  // A snapshot's receiver waits this long for an answer before it asks again, or asks another.
  Duration snapshot_answer = failover_after;
  // It waits for a stalled transfer as long as the transfer has taken, within these bounds.
  Duration snapshot_stall_min = 4 * failover_after;
  Duration snapshot_stall_max = 16 * failover_after;
  // The source waits longer than any receiver.
  Duration snapshot_source = 20 * failover_after;
  // A receiver must get what the slowest link carries in one step, within the second time.
  // Otherwise writes are not slowed down for it.
  Duration snapshot_step = failover_after;
  Duration snapshot_stuck = 2 * failover_after;
  // The log is kept for a receiver, and writes are slowed, this long after the last request.
  Duration log_claim_lifetime = 4 * failover_after;
  Duration backpressure_lifetime = failover_after * 2 / 5;
  // Under full backpressure a node still sends a record this often, depending on its size.
  Duration trickle_gap_min = failover_after / 2;
  Duration trickle_gap_max = 2 * failover_after;
  // A receiver waits this long for readers to let go of the data that it has dropped.
  Duration dropped_data_wait = 10 * failover_after;
};

}  // namespace ram
