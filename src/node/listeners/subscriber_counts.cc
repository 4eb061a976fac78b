#include "node/listeners/subscriber_counts.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"

namespace ram::node {
namespace {

// Without changes, a member sends an empty update once in this many heartbeats. See
// Timeouts::subscriber_counts_lifetime.
constexpr uint64_t kQuietBeatsMax = 8;

}  // namespace

SubscriberCounts::~SubscriberCounts() {
  for (const Waiters& waiters : waiters_) {
    for (const auto& done : waiters.done) done();
  }
}

void SubscriberCounts::beat(Instant now) {
  const consensus::Configuration& members = node_.replica().latest();
  const Duration lifetime = node_.timeouts().subscriber_counts_lifetime;
  std::erase_if(heard_, [&](const auto& heard) {
    const bool counts = now - heard.second < lifetime && members.find(heard.first) != nullptr;
    if (!counts) stop_counting(heard.first);
    return !counts;
  });
  std::erase_if(receivers_, [&](const auto& each) { return members.find(each.first) == nullptr; });
  release(now);
  send(now, /*even_if_unchanged=*/++beats_ % kQuietBeatsMax == 0);
}

void SubscriberCounts::turn(Instant now) {
  if (has_forgotten_) {
    has_forgotten_ = audience_.counts()->remove_forgotten();
    node_.wake_if(has_forgotten_);
  }
  if (!audience_.has_waiters()) return;
  std::vector<std::function<void()>> done = audience_.take_waiters();
  waiters_.push_back({audience_.counts()->last(), now, std::move(done)});
  send(now, /*even_if_unchanged=*/false);
  release(now);
}

void SubscriberCounts::forget(NodeId member) {
  stop_counting(member);
  heard_.erase(member);
  receivers_.erase(member);
}

void SubscriberCounts::stop_counting(NodeId member) {
  audience_.counts()->forget(member);
  has_forgotten_ = true;
}

// ---- sending ----

void SubscriberCounts::send(Instant now, bool even_if_unchanged) {
  if (audience_.counts()->last() == 0) return;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id()) send_update(now, server.id, even_if_unchanged);
  }
}

void SubscriberCounts::send_update(Instant now, NodeId member, bool even_if_unchanged) {
  Receiver& receiver = receivers_[member];
  SubscriberUpdate message;
  if (receiver.question) {
    // Repeat only the request for an acknowledgement, so that a slow or dead member gets little
    // data.
    if (now - receiver.asked < node_.timeouts().heartbeat_gap_min) return;
  } else {
    const auto counts = audience_.counts();
    if (receiver.position.has(counts->last()) && !even_if_unchanged) return;
    message.update = counts->update(receiver.position, kHeadcountBytes);
    receiver.question = Nonce(++questions_);
  }
  receiver.asked = now;
  message.question = receiver.question;
  node_.peers().post_to(member, std::move(message));
}

void SubscriberCounts::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const SubscriberAck& m) {
  if (!node_.accepts_from_member(from, heading)) return;
  Receiver& receiver = receivers_[from.id];
  if (!receiver.question || m.question != receiver.question) return;
  receiver = {.position = m.position, .answered = now};
  send_update(now, from.id, /*even_if_unchanged=*/false);
  release(now);
}

// A member is waited for as long as it answers, since a burst or a transfer takes many round trips.
void SubscriberCounts::release(Instant now) {
  const Timeouts& timeouts = node_.timeouts();
  while (!waiters_.empty()) {
    const Waiters& oldest = waiters_.front();
    for (const consensus::Server& server : node_.replica().latest().servers) {
      if (server.id == node_.id()) continue;
      Receiver& receiver = receivers_[server.id];
      if (receiver.is_late || receiver.position.has(oldest.change)) continue;
      const bool answers = now - std::max(oldest.since, receiver.answered) < timeouts.subscription;
      if (answers && now - oldest.since < timeouts.subscription_max) return;
      receiver.is_late = true;
    }
    const std::vector<std::function<void()>> released = std::move(waiters_.front().done);
    waiters_.pop_front();
    for (const auto& done : released) done();
  }
}

// ---- receiving ----

void SubscriberCounts::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const SubscriberUpdate& m) {
  if (!node_.accepts_from_member(from, heading)) return;
  if (m.update) {
    heard_[from.id] = now;
    audience_.counts()->apply(from.id, *m.update);
  }
  const SubscriberAck ack{m.question, audience_.counts()->position(from.id)};
  node_.peers().post_to(from.id, ack);
}

}  // namespace ram::node
