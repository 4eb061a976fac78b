// The leader's side of reservations (docs/internals/architecture.md, "Reservations").
//
// The leader grants one reservation at a time, in the order of the requests. Each node has at most
// one place in the queue, so nodes take turns. Until a reservation ends, the records of all other
// nodes are held here.
//
// Nothing is remembered of a reservation that has ended. A late request is granted again, and its
// node releases it at once.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "node/writes/recent_reservations.h"

namespace ram::node {

class ReservationGrants {
 public:
  struct Held {
    NodeId origin;
    SharedBytes record;
  };
  struct Grant {
    NodeId holder;
    Nonce id;
    LogIndex index;  // the leader's last index when the reservation began
  };

  struct Totals {
    uint64_t granted = 0;
    uint64_t expired = 0;
    Duration length{};  // of those that have ended under this leader
  };

  // One object serves one term. `totals` are those of this node's earlier terms.
  ReservationGrants(size_t held_bytes_max, Totals totals)
      : held_bytes_max_(held_bytes_max), totals_(totals) {}

  // A node that is in the queue keeps its place, also for another `id`.
  void on_request(Instant now, NodeId node, Nonce id, Duration length);
  // Extends the reservation to `length` from now. Returns false if it is not the current one.
  bool on_renewal(Instant now, NodeId node, Nonce id, Duration length);
  // The reservation ends once the log has the holder's writes up to number `last`.
  void on_release(NodeId node, Nonce id, Sequence last);
  // Releases the reservation of `node`, and drops its request.
  void on_crash(NodeId node);

  // Returns false if `record` may be submitted now. Otherwise it keeps a copy.
  bool hold(NodeId origin, const SharedBytes& record);

  // Ends the reservation if it was released, its time is over, or too much is held. Returns the
  // records to submit, in order of arrival. `logged` gives a node's last write in the log.
  std::vector<Held> end_if_over(Instant now, FunctionRef<Sequence(NodeId)> logged);
  // Returns a grant to send: a new one, or one whose holder has asked again. Requests that were
  // last repeated before `asked_since` are dropped, as their node may be dead.
  std::optional<Grant> next_grant(Instant now, LogIndex last, Instant asked_since);

  Instant next_deadline() const { return current_ ? current_->until : kNever; }
  // When the current reservation began; kNever: there is none.
  Instant since() const { return current_ ? current_->since : kNever; }
  // When it was last renewed; kNever: not at all.
  Instant renewed() const { return current_ ? current_->renewed : kNever; }
  const std::vector<Held>& held() const { return held_; }
  const Totals& totals() const { return totals_; }
  // In the last minute of this term, including the current reservation.
  Duration recently_held_by(Instant now, NodeId node) const;

 private:
  struct Request {
    NodeId node;
    Nonce id;
    Duration length;
    Instant asked;
  };
  struct Current {
    Grant grant;
    Instant since;
    Instant until;
    Instant renewed = kNever;
    bool is_sent = false;
    std::optional<Sequence> released_at = {};
  };

  bool is_current(NodeId node, Nonce id) const {
    return current_ && current_->grant.holder == node && current_->grant.id == id;
  }

  size_t held_bytes_max_;
  std::deque<Request> queue_;
  std::optional<Current> current_;
  std::vector<Held> held_;  // empty without current_
  size_t held_bytes_ = 0;
  Totals totals_;
  RecentReservations recent_;
};

}  // namespace ram::node
