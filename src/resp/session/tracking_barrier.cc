#include "resp/session/tracking_barrier.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "resp/push/tracking.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {

TrackingBarrier::~TrackingBarrier() {
  if (stage_ == Stage::kFence) front_.calls().leave_fence(fence_);
}

bool TrackingBarrier::admits(uint64_t end, uint64_t received) {
  if (stage_ == Stage::kIdle) {
    if (end <= admitted_ && reads_ == connection_.client().reads) return true;
    begin(received);
  }
  if (stage_ == Stage::kFence) await_fence();
  if (stage_ == Stage::kHistory) read_history();
  if (stage_ != Stage::kPassed) return false;
  stage_ = Stage::kIdle;
  admitted_ = received_;
  if (fence_ != 0 && status_.ok()) connection_.login().on_barrier(received_);
  // An earlier request may have begun this barrier before the caller's had arrived.
  return end <= admitted_ || admits(end, received);
}

void TrackingBarrier::begin(uint64_t received) {
  received_ = received;
  reads_ = connection_.client().reads;
  status_ = {};
  fence_ = 0;
  stage_ = Stage::kHistory;
  covers_all_keys_ = reads_ == Reads::kStale ||
                     front_.node().may_read_all({.reads = reads_, .timeout = std::nullopt});
  const bool is_current =
      covers_all_keys_ || (!front_.tracking().awaits_write(connection_.client().id, reads_) &&
                           !connection_.pipeline().may_cache_pending_key());
  if (!is_current) stage_ = Stage::kNeedsFence;
}

void TrackingBarrier::cancel() {
  stage_ = Stage::kIdle;
  admitted_ = 0;  // begin() has replaced the mode and the status that it was admitted with
}

void TrackingBarrier::join_fence() {
  stage_ = Stage::kFence;
  covers_all_keys_ = true;
  fence_ = front_.calls().join_fence(connection_.caller(), reads_);
}

void TrackingBarrier::await_fence() {
  const Status* const fenced = front_.calls().fence_status(fence_);
  if (fenced == nullptr) return;
  status_ = *fenced;
  front_.calls().leave_fence(fence_);
  stage_ = Stage::kHistory;
}

void TrackingBarrier::read_history() {
  Tracking& tracking = front_.tracking();
  const uint64_t revision = front_.node().moment().revision();
  if (!tracking.catch_up(revision)) return front_.again(connection_);
  const Client& client = connection_.client();
  if (!status_.ok() || (client.tracked != nullptr && !tracking.has_history())) {
    tracking.drop_cache(connection_);
  }
  stage_ = Stage::kPassed;
  if (client.redirect_sources == 0) return;
  tracking.flush_redirected(client.id);
  if (front_.server().front_count() > 1) ask_other_threads();
}

// The answer comes through the inbox, behind the invalidations that the others have posted. If a
// source on another thread awaits a write, they are asked again after a read barrier.
void TrackingBarrier::ask_other_threads() {
  stage_ = Stage::kOtherThreads;
  const uint64_t client = connection_.client().id;
  // A barrier lives as long as its connection, and the id of a client is never reused.
  const auto pass = [this, client](Front& here, bool must_wait) {
    Connection* const connection = here.find(client);
    if (connection == nullptr) return;
    if (must_wait) return join_fence();
    stage_ = Stage::kPassed;
    here.mark(*connection);
  };
  front_.server().fronts()->ask<bool>(
      &front_,
      [client, reads = reads_, is_covered = covers_all_keys_](Front& other) {
        Tracking& tracking = other.tracking();
        const bool must_wait =
            !is_covered && (tracking.awaits_write(client, reads) ||
                            !tracking.catch_up(other.node().moment().revision()));
        other.flush_redirected(client);
        return must_wait;
      },
      [fronts = front_.server().fronts(), here = &front_, pass](const std::vector<bool>& answers) {
        const bool must_wait = std::ranges::count(answers, true) > 0;
        fronts->for_each(nullptr, [&](FrontInbox& inbox) {
          if (!inbox.belongs_to(here)) return;
          inbox.post([pass, must_wait](Front& front) { pass(front, must_wait); });
        });
      });
}

}  // namespace ram::resp
