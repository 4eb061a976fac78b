#include "node/writes/own_reservations.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "ram/reservation.h"

namespace ram::node {
namespace {

// Reservations are served one at a time, while optimistic attempts on different keys commit in
// parallel. So a long queue admits only callers that have conflicted often. Any caller is admitted
// after a few more conflicts.
size_t queue_length_allowed(uint32_t conflicts) {
  constexpr uint32_t kDoublingsMax = 30;
  return std::min(size_t{1} << std::min(conflicts, kDoublingsMax), kMailboxCallsMax);
}

// A holder that freezes delays all writes this long, so the first reservation is a short one.
Duration reservation_length(const NodeCore::Reserve& call, const Timeouts& timeouts) {
  const Duration longest = timeouts.reservation;
  if (call.conflicts > kConflictsBeforeReservation) return longest;
  const Duration round_trips = longest - timeouts.reserved_run;
  return std::min(2 * std::max(call.run_time, Duration::zero()) + round_trips, longest);
}

Status too_long_to_reserve(Duration run_time, Duration longest) {
  using std::chrono::milliseconds;
  return Status::invalid("it ran for " +
                         std::to_string(std::chrono::ceil<milliseconds>(run_time).count()) +
                         " ms, and other writes wait only for one that takes at most " +
                         std::to_string(std::chrono::floor<milliseconds>(longest).count()) +
                         " ms (a third of --failover-after): split it into shorter ones");
}

}  // namespace

void OwnReservations::add(NodeCore::Reserve call, const Timeouts& timeouts) {
  if (const Duration longest = timeouts.reserved_run; call.run_time > longest) {
    call.done(too_long_to_reserve(call.run_time, longest));
    return;
  }
  if (queue_.size() >= queue_length_allowed(call.conflicts)) {
    call.done(Status::overloaded("many other transactions wait for a reservation: try again"));
    return;
  }
  const Duration length = reservation_length(call, timeouts);
  next_deadline_ = std::min(next_deadline_, call.deadline);
  queue_.push_back(
      {.id = call.id, .length = length, .deadline = call.deadline, .done = std::move(call.done)});
}

void OwnReservations::release(Nonce id) {
  if (is_running(id)) held_->stage = Stage::kEnded;
}

std::optional<ReservationRequest> OwnReservations::take_request(Instant now,
                                                                Duration repeat_after) {
  if (held_ || queue_.empty()) return std::nullopt;
  Waiter& first = queue_.front();
  if (first.asked && now - *first.asked < repeat_after) return std::nullopt;
  first.asked = now;
  return ReservationRequest{.id = first.id, .length = first.length};
}

bool OwnReservations::on_grant(Instant now, const ReservationGrant& grant) {
  if (held_) return held_->grant.id == grant.id;
  if (queue_.empty()) return false;
  Waiter& first = queue_.front();
  first.asked.reset();  // this node has lost its place in the leader's queue
  if (first.id != grant.id) return false;
  held_ = {.grant = grant, .until = now + first.length};
  return true;
}

void OwnReservations::start() {
  RAM_CHECK(is_in(Stage::kCatchingUp));
  held_->stage = Stage::kRunning;
  const NodeCore::FenceDone done = std::move(queue_.front().done);
  queue_.pop_front();
  done(Status());
}

std::optional<Nonce> OwnReservations::take_release() {
  if (!is_in(Stage::kEnded)) return std::nullopt;
  return std::exchange(held_, std::nullopt)->grant.id;
}

void OwnReservations::expire(Instant now) {
  if (is_running() && now >= held_->until) held_->stage = Stage::kEnded;
  if (is_in(Stage::kCatchingUp) && now >= std::min(held_->until, queue_.front().deadline)) {
    held_->stage = Stage::kEnded;
    const NodeCore::FenceDone done = std::move(queue_.front().done);
    queue_.pop_front();
    done(Status::overloaded("this node did not catch up with the leader in time: try again"));
  }
  if (now < next_deadline_) return;
  next_deadline_ = kNever;
  std::vector<NodeCore::FenceDone> late;
  for (Waiter& waiter : std::exchange(queue_, {})) {
    if (waiter.deadline <= now) {
      late.push_back(std::move(waiter.done));
    } else {
      next_deadline_ = std::min(next_deadline_, waiter.deadline);
      queue_.push_back(std::move(waiter));
    }
  }
  for (const NodeCore::FenceDone& done : late) {
    done(Status::overloaded("it timed out while waiting for a reservation: try again"));
  }
}

Instant OwnReservations::next_deadline() const {
  return pauses_writes() ? std::min(next_deadline_, held_->until) : next_deadline_;
}

void OwnReservations::on_leader_change() {
  held_.reset();
  if (!queue_.empty()) queue_.front().asked.reset();
}

void OwnReservations::fail_all(const Status& status) {
  held_.reset();
  for (const Waiter& waiter : std::exchange(queue_, {})) waiter.done(status);
}

}  // namespace ram::node
