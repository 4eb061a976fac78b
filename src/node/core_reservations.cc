// Reservations at a NodeCore: as their holder (writes/own_reservations.h), and as the leader that
// grants them (writes/reservation_grants.h).

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "machine/record.h"
#include "node/core_inside.h"
#include "node/membership/levels.h"
#include "node/peer/member_description.h"
#include "node/persistence/persistence.h"

namespace ram::node {

// ---- as the holder ----

void NodeCore::Inside::reserve(Instant now, Reserve call) {
  if (const Status status = refusal(now); !status.ok()) {
    call.done(status);
  } else if (membership_.departure().closed()) {
    call.done(Status::unavailable("this node is leaving the cluster"));
  } else if (node_.machine().level() < kLevelTwo) {
    call.done(Status::unavailable("a reservation needs " + first_version_of(kLevelTwo) +
                                  " on all nodes"));
  } else {
    node_.wake();
    own_reservations_.add(now, std::move(call), node_.timeouts(),
                          /*may_be_long=*/node_.machine().level() >= kLevelThree);
  }
}

void NodeCore::Inside::release(Nonce reservation) {
  node_.wake();
  own_reservations_.release(reservation);
}

// Follows the sending of own records. So the writes that were paused go ahead of the release, and
// do not wait for the next reservation, too; and a caller runs only when no eviction is due.
void NodeCore::Inside::turn_own_reservations(Instant now) {
  if (node_.no_quorum(now)) own_reservations_.fail_all(no_majority());
  if (!node_.leader()) return;
  const auto renewal = own_reservations_.take_renewal(now, node_.timeouts().heartbeat_gap_min);
  if (renewal && !node_.options().mistakes.skips_renewals) {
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
      grants_.on_request(now, node_.id(), request->id, request->length);
    } else {
      node_.peers().post_to(node_.leader(), *request);
    }
  }
  if (may_start_reservation()) own_reservations_.start();
}

bool NodeCore::Inside::may_start_reservation() const {
  return own_reservations_.has_caught_up(node_.applied()) && own_.in_flight() == 0 &&
         !own_.has_reserved_writes() && node_.is_member() && !node_.replica().installing();
}

void NodeCore::Inside::take_grant(Instant now, const ReservationGrant& grant) {
  if (!own_reservations_.on_grant(now, grant)) send_release(grant.id);
  node_.wake();
}

void NodeCore::Inside::send_release(Nonce reservation) {
  if (node_.leads()) {
    grants_.on_release(node_.id(), reservation, own_.last_sent());
  } else {
    node_.peers().post_to(node_.leader(), ReservationRelease{reservation, own_.last_sent()});
  }
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const ReservationGrant& grant) {
  if (node_.accepts(heading) && from.id == node_.leader()) take_grant(now, grant);
}

// ---- as the leader ----

void NodeCore::Inside::submit_writes(Instant now, NodeId member, SharedBytes& record) {
  const bool is_exempt =
      node_.options().mistakes.leader_ignores_reservation && member == node_.id();
  if (is_exempt || !grants_.hold(member, record)) submit_record(now, record);
}

void NodeCore::Inside::turn_grants(Instant now) {
  if (!node_.leads()) return;
  const Mistakes& mistakes = node_.options().mistakes;
  const auto logged_of = [this](NodeId member) {
    const consensus::Server* const server = node_.replica().latest().find(member);
    return logged(server == nullptr ? member : incarnation_of(*server));
  };
  std::vector<ReservationGrants::Held> held =
      grants_.end_if_over(mistakes.reservations_last ? grants_.since() : now, logged_of);
  if (mistakes.reorders_held_records) std::ranges::reverse(held);
  for (auto& [member, record] : held) {
    // The session of a node that was removed or has resumed meanwhile may be over.
    const NodeId origin = machine::RecordReader(record.view()).header().origin;
    const bool is_member = find_incarnation(node_.replica().latest(), origin) != nullptr;
    if (is_member || member == node_.id()) submit_record(now, record);
  }
  if (membership_.is_handing_over()) return;
  // Records that wait for the disk would enter the log during the reservation.
  if (persistence_ && persistence_->leader().is_holding()) return;
  // A node repeats its request about once a heartbeat.
  const Instant asked_since = now - node_.timeouts().reservation_request_lifetime;
  const auto next = grants_.next_grant(now, node_.replica().last(), asked_since);
  if (!next) return;
  const ReservationGrant grant{next->id, next->index};
  if (next->holder == node_.id()) {
    take_grant(now, grant);
  } else {
    node_.peers().post_to(next->holder, grant);
  }
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const ReservationRequest& request) {
  if (!node_.accepts_from_member(from, heading) || !node_.leads()) return;
  const Duration longest = node_.timeouts().reservation;
  grants_.on_request(now, from.id, request.id, std::min(request.length, longest));
  outbox_.expedite(from.id);  // no write will carry the stable index that it needs
}

void NodeCore::Inside::on_message(Instant, const Peer& from, const Heading& heading,
                                  const ReservationRelease& release) {
  if (node_.accepts(heading)) grants_.on_release(from.id, release.id, release.last);
}

void NodeCore::Inside::renew_grant(Instant now, NodeId holder, Nonce reservation) {
  if (!grants_.on_renewal(now, holder, reservation, node_.timeouts().reservation)) return;
  last_renewal_ = now;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id()) node_.peers().post_to(server.id, ReservationRenewal{reservation});
  }
}

// ---- as any member ----

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const ReservationRenewal& renewal) {
  if (!node_.accepts(heading)) return;
  if (node_.leads()) {
    renew_grant(now, from.id, renewal.id);
  } else if (from.id == node_.leader()) {
    last_renewal_ = now;
  }
}

Instant NodeCore::Inside::writes_wait_until() const {
  if (node_.options().mistakes.held_writes_time_out) return Instant::min();
  return last_renewal_ + node_.timeouts().reservation_grace;
}

NodeCore::HeldRecords NodeCore::Inside::held_records() const {
  HeldRecords held{.since = grants_.since(),
                   .renewed = grants_.renewed(),
                   .is_handing_over = membership_.is_handing_over()};
  for (const auto& [member, record] : grants_.held()) {
    const machine::RecordHeader header = machine::RecordReader(record.view()).header();
    held.records.emplace_back(header.origin, header.first);
  }
  return held;
}

}  // namespace ram::node
