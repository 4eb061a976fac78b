// The reservations that this node's callers wait for or hold (docs/internals/architecture.md,
// "Reservations").
//
// Callers queue here, and the leader is asked only for the first of them. From the grant on, this
// node's other writes are paused. The caller may run once this node has caught up: it has applied
// the leader's log as of the grant, and all its own writes in flight.
//
// A transaction that runs longer than Timeouts::reserved_run gets a long reservation, which this
// node renews at the leader. After two long reservations in a row were wasted, transactions of a
// similar length get none for a while.
//
// One thread. Callbacks may call add() and release().
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/clock.h"
#include "base/ids.h"
#include "base/timeouts.h"
#include "node/core_options.h"
#include "node/peer/peer_message.h"
#include "ram/status.h"

namespace ram::node {

class OwnReservations {
 public:
  // Queues `call`, or refuses it at once.
  void add(Instant now, ReserveCall call, const Timeouts& timeouts);
  void release(Nonce id);

  // Returns the request to send, if it is new or was last sent `repeat_after` ago.
  std::optional<ReservationRequest> take_request(Instant now, Duration repeat_after);
  // Returns false if no caller wants this grant. It should then be released.
  bool on_grant(Instant now, const ReservationGrant& grant);
  // Whether a caller waits only for this node's own writes in flight, given the applied index.
  bool has_caught_up(LogIndex applied) const {
    return is_in(Stage::kCatchingUp) && applied >= held_->grant.index;
  }
  // Tells that caller to run. Requires: has_caught_up().
  void start();
  // Returns the reservation that has ended here, once. The leader should be told.
  std::optional<Nonce> take_release(Instant now);
  // Returns the long reservation, if it is new or was last renewed `interval` ago.
  std::optional<Nonce> take_renewal(Instant now, Duration interval);
  // Returns the callback to use instead of `done` for the commit of reservation `id`. A long one is
  // renewed until that is called, because a large record may reach the leader after the release.
  WriteDone follow_commit(Instant now, Nonce id, WriteDone done);

  // Whether this node's writes wait, except those of the holder.
  bool pauses_writes() const { return is_in(Stage::kCatchingUp) || is_running(); }
  bool is_running() const { return is_in(Stage::kRunning); }
  bool is_running(Nonce id) const { return is_running() && held_->grant.id == id; }

  // Ends the reservation and the calls whose time is over.
  void expire(Instant now);
  Instant next_deadline() const;
  // The reservation is lost. A caller that has not been told to run keeps its place.
  void on_leader_change();
  void fail_all(const Status& status);

 private:
  enum class Stage : uint8_t { kCatchingUp, kRunning, kEnded };
  struct Waiter {
    Nonce id;
    Duration length;
    Duration renewed_length;  // zero unless it is a long one
    Duration run_time;
    Instant deadline;
    FenceDone done;
    std::optional<Instant> asked = {};  // when the leader was last asked
  };
  struct Held {
    ReservationGrant grant;
    Instant until;  // a little later than at the leader
    Stage stage = Stage::kCatchingUp;
  };

  struct Long {
    Nonce id;
    Duration run_time;
    Instant since;
    Instant until;
    std::optional<Instant> renewed = {};
    bool is_committing = false;
  };
  // The long reservations in a row that ran out of time, or whose commit failed.
  struct Wasted {
    uint32_t count = 0;
    Duration run_time{};  // the run time that the last one was requested for
    Instant refuse_until{};
  };

  Status admit_long(Instant now, const ReserveCall& call) const;
  void note_wasted(Instant now, const Long& reservation);
  bool is_in(Stage stage) const { return held_ && held_->stage == stage; }

  std::deque<Waiter> queue_;
  std::optional<Held> held_;  // of the first in queue_ while it catches up
  std::optional<Long> long_;
  Wasted wasted_;
  Instant next_deadline_ = kNever;  // no deadline in queue_ is earlier
};

}  // namespace ram::node
