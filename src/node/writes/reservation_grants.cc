#include "node/writes/reservation_grants.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace ram::node {

void ReservationGrants::on_request(Instant now, NodeId node, Nonce id, Duration length) {
  if (is_current(node, id)) {
    current_->is_sent = false;
    return;
  }
  const Request request{.node = node, .id = id, .length = length, .asked = now};
  const auto queued = std::ranges::find(queue_, node, &Request::node);
  if (queued == queue_.end()) {
    queue_.push_back(request);
  } else {
    *queued = request;
  }
}

bool ReservationGrants::on_renewal(Instant now, NodeId node, Nonce id, Duration length) {
  if (!is_current(node, id)) return false;
  current_->renewed = now;
  current_->until = now + length;
  return true;
}

void ReservationGrants::on_release(NodeId node, Nonce id, Sequence last) {
  if (is_current(node, id) && !current_->released_at) current_->released_at = last;
}

void ReservationGrants::on_crash(NodeId node) {
  std::erase_if(queue_, [node](const Request& request) { return request.node == node; });
  if (current_ && current_->grant.holder == node) current_->released_at = Sequence();
}

bool ReservationGrants::hold(NodeId origin, const SharedBytes& record) {
  if (!current_ || current_->grant.holder == origin) return false;
  held_bytes_ += record.size();
  held_.push_back({origin, record});
  return true;
}

std::vector<ReservationGrants::Held> ReservationGrants::end_if_over(
    Instant now, FunctionRef<Sequence(NodeId)> logged) {
  if (!current_) return {};
  // A release travels on another link than records, and may overtake them.
  const bool is_released =
      current_->released_at && logged(current_->grant.holder) >= *current_->released_at;
  // During a long reservation, several origins can fill their windows of records in flight.
  constexpr size_t kWindows = 4;
  const size_t bytes_max =
      current_->renewed == kNever ? held_bytes_max_ : kWindows * held_bytes_max_;
  if (!is_released && now < current_->until && held_bytes_ < bytes_max) return {};
  if (!is_released && now >= current_->until) ++totals_.expired;
  totals_.length += now - current_->since;
  recent_.add(now, current_->grant.holder, now - current_->since);
  current_.reset();
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

Duration ReservationGrants::recently_held_by(Instant now, NodeId node) const {
  const bool holds = current_ && current_->grant.holder == node;
  return recent_.held_by(now, node) + (holds ? now - current_->since : Duration::zero());
}

std::optional<ReservationGrants::Grant> ReservationGrants::next_grant(Instant now, LogIndex last,
                                                                      Instant asked_since) {
  for (; !current_ && !queue_.empty(); queue_.pop_front()) {
    const Request& request = queue_.front();
    if (request.asked < asked_since) continue;
    RAM_CHECK(held_.empty());  // or they would be overtaken
    current_ = {.grant = {.holder = request.node, .id = request.id, .index = last},
                .since = now,
                .until = now + request.length};
    ++totals_.granted;
  }
  if (!current_ || std::exchange(current_->is_sent, true)) return std::nullopt;
  return current_->grant;
}

}  // namespace ram::node
