// Reservations at a NodeCore: as their holder (writes/own_reservations.h), and as the leader that
// grants them (writes/reservation_grants.h).

#include <algorithm>
#include <optional>
#include <utility>

#include "machine/record.h"
#include "node/node_core.h"
#include "node/peer/member_description.h"

namespace ram::node {

// ---- as the holder ----

void NodeCore::reserve(Instant now, ReserveCall call) {
  if (const Status status = refusal(now); !status.ok()) {
    call.done(status);
  } else if (membership_.departure().closed()) {
    call.done(Status::unavailable("this node is leaving the cluster"));
  } else {
    node_.wake();
    own_reservations_.add(now, std::move(call), node_.timeouts());
  }
}

void NodeCore::release(Nonce reservation) {
  node_.wake();
  own_reservations_.release(reservation);
}

// This must follow send_own_records(), for two reasons. Paused writes then go ahead of the release,
// so they do not wait for the next reservation as well. And a reserved attempt starts only when no
// eviction is due.
void NodeCore::turn_own_reservations(Instant now) {
  if (node_.no_quorum(now)) own_reservations_.fail_all(no_majority());
  if (!node_.leader()) return;
  const auto renewal = own_reservations_.take_renewal(now, node_.timeouts().heartbeat_gap_min);
  if (renewal) {
    if (node_.leads()) {
      renew_grant(now, node_.id(), *renewal);
    } else {
      node_.peers().post_to(node_.leader(), ReservationRenewal{*renewal});
    }
  }
  if (own_.has_reserved_writes()) return;
  if (const std::optional<Nonce> ended = own_reservations_.take_release(now)) send_release(*ended);
  if (node_.replica().installing() || !node_.is_member()) return;
  const Duration heartbeat = node_.timeouts().heartbeat;
  if (const auto request = own_reservations_.take_request(now, heartbeat)) {
    if (node_.leads()) {
      leadership_.grants.on_request(now, node_.id(), request->id, request->length);
    } else {
      node_.peers().post_to(node_.leader(), *request);
    }
  }
  if (may_start_reservation()) own_reservations_.start();
}

bool NodeCore::may_start_reservation() const {
  return own_reservations_.has_caught_up(node_.applied()) && own_.in_flight() == 0 &&
         !own_.has_reserved_writes() && node_.is_member() && !node_.replica().installing();
}

void NodeCore::take_grant(Instant now, const ReservationGrant& grant) {
  if (!own_reservations_.on_grant(now, grant)) send_release(grant.id);
  node_.wake();
}

void NodeCore::send_release(Nonce reservation) {
  if (node_.leads()) {
    leadership_.grants.on_release(node_.id(), reservation, own_.last_sent());
  } else {
    node_.peers().post_to(node_.leader(), ReservationRelease{reservation, own_.last_sent()});
  }
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const ReservationGrant& grant) {
  if (node_.accepts(heading) && from.id == node_.leader()) take_grant(now, grant);
}

// ---- as the leader ----

void NodeCore::submit_writes(Instant now, NodeId member, SharedBytes& record) {
  if (!leadership_.grants.hold(member, record)) submit_record(now, record);
}

void NodeCore::turn_grants(Instant now) {
  if (!node_.leads()) return;

  const auto logged_of = [this](NodeId member) {
    const consensus::Server* const server = node_.replica().latest().find(member);
    return logged(server == nullptr ? member : incarnation_of(*server));
  };
  for (auto& [member, record] : leadership_.grants.end_if_over(now, logged_of)) {
    // The session of a node that was removed or has resumed meanwhile may be over.
    const NodeId origin = machine::RecordReader(record.view()).header().origin;
    const bool is_member = find_incarnation(node_.replica().latest(), origin) != nullptr;
    if (is_member || member == node_.id()) submit_record(now, record);
  }
  if (membership_.is_handing_over()) return;
  // Records that wait for the disk would enter the log during the reservation.
  if (waits_for_disk()) return;
  // A node repeats its request about once a heartbeat.
  const Instant asked_since = now - node_.timeouts().reservation_request_lifetime;
  const auto next = leadership_.grants.next_grant(now, node_.replica().last(), asked_since);
  if (!next) return;
  const ReservationGrant grant{next->id, next->index};
  if (next->holder == node_.id()) {
    take_grant(now, grant);
  } else {
    node_.peers().post_to(next->holder, grant);
  }
}

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const ReservationRequest& request) {
  if (!node_.accepts_from_member(from, heading) || !node_.leads()) return;
  const Duration longest = node_.timeouts().reservation;
  leadership_.grants.on_request(now, from.id, request.id, std::min(request.length, longest));
  outbox_.expedite(from.id);  // no write will carry the stable index that it needs
}

void NodeCore::on_message(Instant, const Peer& from, const Heading& heading,
                          const ReservationRelease& release) {
  if (node_.accepts(heading)) leadership_.grants.on_release(from.id, release.id, release.last);
}

void NodeCore::renew_grant(Instant now, NodeId holder, Nonce reservation) {
  if (!leadership_.grants.on_renewal(now, holder, reservation, node_.timeouts().reservation))
    return;
  last_renewal_ = now;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id()) node_.peers().post_to(server.id, ReservationRenewal{reservation});
  }
}

// ---- as any member ----

void NodeCore::on_message(Instant now, const Peer& from, const Heading& heading,
                          const ReservationRenewal& renewal) {
  if (!node_.accepts(heading)) return;
  if (node_.leads()) {
    renew_grant(now, from.id, renewal.id);
  } else if (from.id == node_.leader()) {
    last_renewal_ = now;
  }
}

}  // namespace ram::node
