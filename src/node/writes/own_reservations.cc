#include "node/writes/own_reservations.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "ram/reservation.h"
#include "value/answer.h"

namespace ram::node {
namespace {

// A long reservation lasts at most this many times the last run, in case its holder hangs.
constexpr int kRunsPerLongReservation = 10;
// One wasted long reservation may be chance. After more, similar ones are refused for
// kRestPerWastedTime times its length, so that other writers can run.
constexpr uint32_t kWastedAllowed = 1;
constexpr int kRestPerWastedTime = 10;

// Reservations are served one at a time, while optimistic attempts on different keys commit in
// parallel. So a long queue admits only callers that have conflicted often. Any caller is admitted
// after a few more conflicts.
size_t queue_length_allowed(uint32_t conflicts) {
  constexpr uint32_t kDoublingsMax = 30;
  return std::min(size_t{1} << std::min(conflicts, kDoublingsMax), kMailboxCallsMax);
}

// A holder that freezes delays all writes this long, so the first reservation is a short one.
Duration reservation_length(const ReserveCall& call, const Timeouts& timeouts) {
  const Duration longest = timeouts.reservation;
  if (call.conflicts > kConflictsBeforeReservation) return longest;
  const Duration round_trips = longest - timeouts.reserved_run;
  return std::min(2 * std::max(call.run_time, Duration::zero()) + round_trips, longest);
}

Status refuse_run(Duration run_time, const std::string& why) {
  const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(run_time);
  return Status::invalid("it ran for " + std::to_string(rounded.count()) + " ms, and " + why);
}

}  // namespace

Status OwnReservations::admit_long(Instant now, const ReserveCall& call) const {
  if (call.run_time > call.deadline - now) {
    return refuse_run(call.run_time, "has too little time left to run again: raise its timeout");
  }
  if (wasted_.count > kWastedAllowed && now < wasted_.refuse_until &&
      call.run_time > wasted_.run_time / 2) {
    return refuse_run(
        call.run_time,
        "long transactions have just held up other writes without committing: try again later");
  }
  return {};
}

void OwnReservations::note_wasted(Instant now, const Long& reservation) {
  wasted_ = {.count = wasted_.count + 1,
             .run_time = reservation.run_time,
             .refuse_until = now + kRestPerWastedTime * (now - reservation.since)};
}

void OwnReservations::add(Instant now, ReserveCall call, const Timeouts& timeouts) {
  const bool is_long = call.run_time > timeouts.reserved_run;
  Duration renewed_length{};
  if (is_long) {
    const Status admitted = admit_long(now, call);
    if (!admitted.ok()) return call.done(admitted);
    const Duration run_time = std::min<Duration>(call.run_time, std::chrono::hours(24));
    renewed_length = std::min(kRunsPerLongReservation * run_time, call.deadline - now);
  }
  // For a long transaction, another optimistic run costs more than the wait.
  if (queue_.size() >= (is_long ? kMailboxCallsMax : queue_length_allowed(call.conflicts))) {
    call.done(Status::overloaded("many other transactions wait for a reservation: try again"));
    return;
  }
  const Duration length = is_long ? timeouts.reservation : reservation_length(call, timeouts);
  next_deadline_ = std::min(next_deadline_, call.deadline);
  queue_.push_back({.id = call.id,
                    .length = length,
                    .renewed_length = renewed_length,
                    .run_time = call.run_time,
                    .deadline = call.deadline,
                    .done = std::move(call.done)});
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
  held_ = {.grant = grant, .until = now + std::max(first.length, first.renewed_length)};
  if (first.renewed_length > Duration::zero()) {
    long_ = Long{.id = grant.id, .run_time = first.run_time, .since = now, .until = held_->until};
  }
  return true;
}

void OwnReservations::start() {
  RAM_CHECK(is_in(Stage::kCatchingUp));
  held_->stage = Stage::kRunning;
  const FenceDone done = std::move(queue_.front().done);
  queue_.pop_front();
  done(Status());
}

std::optional<Nonce> OwnReservations::take_release(Instant now) {
  if (!is_in(Stage::kEnded)) return std::nullopt;
  if (long_ && !long_->is_committing) {
    // A holder that stops well before its limit has merely found nothing to write.
    if (long_->until - now < (long_->until - long_->since) / 4) note_wasted(now, *long_);
    long_.reset();
  }
  return std::exchange(held_, std::nullopt)->grant.id;
}

std::optional<Nonce> OwnReservations::take_renewal(Instant now, Duration interval) {
  if (!long_ || now >= long_->until) return std::nullopt;
  if (long_->renewed && now - *long_->renewed < interval) return std::nullopt;
  long_->renewed = now;
  return long_->id;
}

WriteDone OwnReservations::follow_commit(Instant now, Nonce id, WriteDone done) {
  if (!long_ || long_->id != id || !is_running(id)) return done;
  long_->is_committing = true;
  return [this, now, ended = *long_, then = std::move(done)](const Status& status,
                                                             const value::Reply* reply) {
    if (long_ && long_->id == ended.id) long_.reset();
    if (status.ok() && reply->outcome == value::Outcome::kApplied) {
      wasted_ = {};
    } else {
      note_wasted(now, ended);
    }
    then(status, reply);
  };
}

void OwnReservations::expire(Instant now) {
  if (is_running() && now >= held_->until) held_->stage = Stage::kEnded;
  if (is_in(Stage::kCatchingUp) && now >= std::min(held_->until, queue_.front().deadline)) {
    held_->stage = Stage::kEnded;
    const FenceDone done = std::move(queue_.front().done);
    queue_.pop_front();
    done(Status::overloaded("this node did not catch up with the leader in time: try again"));
  }
  if (now < next_deadline_) return;
  next_deadline_ = kNever;
  std::vector<FenceDone> late;
  for (Waiter& waiter : std::exchange(queue_, {})) {
    if (waiter.deadline <= now) {
      late.push_back(std::move(waiter.done));
    } else {
      next_deadline_ = std::min(next_deadline_, waiter.deadline);
      queue_.push_back(std::move(waiter));
    }
  }
  for (const FenceDone& done : late) {
    done(Status::overloaded("it timed out while waiting for a reservation: try again"));
  }
}

Instant OwnReservations::next_deadline() const {
  return pauses_writes() ? std::min(next_deadline_, held_->until) : next_deadline_;
}

void OwnReservations::on_leader_change() {
  held_.reset();
  long_.reset();
  if (!queue_.empty()) queue_.front().asked.reset();
}

void OwnReservations::fail_all(const Status& status) {
  held_.reset();
  long_.reset();
  for (const Waiter& waiter : std::exchange(queue_, {})) waiter.done(status);
}

}  // namespace ram::node
