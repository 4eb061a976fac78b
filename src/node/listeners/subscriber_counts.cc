#include "node/listeners/subscriber_counts.h"

#include <utility>
#include <vector>

#include "base/limits.h"

namespace ram::node {
namespace {

// A member with subscribers says so at least once in so many heartbeats; in three times as many
// without a word they count no more.
constexpr uint64_t kQuietBeatsMax = 8;

}  // namespace

SubscriberCounts::~SubscriberCounts() {
  for (const Waiter& waiter : waiters_) waiter.done();
}

void SubscriberCounts::beat(const Context& context, bool is_understood) {
  const consensus::Configuration& members = context.replica.latest();
  const Duration silent = context.timeouts.subscriber_counts_lifetime;
  std::erase_if(heard_, [&](const auto& heard) {
    const bool counts = context.now - heard.second < silent && members.find(heard.first) != nullptr;
    if (!counts) audience_.forget(heard.first);
    return !counts;
  });
  std::erase_if(receivers_, [&](const auto& each) { return members.find(each.first) == nullptr; });
  release(context);
  const uint64_t last = audience_.last();
  if (last == 0 || !is_understood) return;
  if (last == told_ && waiters_.empty() && ++quiet_beats_ < kQuietBeatsMax) return;
  broadcast(context);
}

void SubscriberCounts::turn(const Context& context, bool is_understood) {
  if (!audience_.has_waiters()) return;
  std::vector<std::function<void()>> taken = audience_.take_waiters();
  // Members that do not understand counts have none to wait for.
  const uint64_t change = is_understood ? audience_.last() : 0;
  for (std::function<void()>& done : taken) {
    waiters_.push_back({change, context.now + context.timeouts.subscription, std::move(done)});
  }
  if (is_understood) broadcast(context);
  release(context);
}

Subscribers SubscriberCounts::news_after(uint64_t after) const {
  Subscribers message{audience_.news(after, kHeadcountBytes)};
  if (!waiters_.empty()) ++message.news.last;
  return message;
}

void SubscriberCounts::broadcast(const Context& context) {
  quiet_beats_ = 0;
  const Subscribers news = news_after(std::exchange(told_, audience_.last()));
  for (const consensus::Server& server : context.replica.latest().servers) {
    if (server.id != context.replica.id()) context.peers.post_to(server.id, news);
  }
}

void SubscriberCounts::release(const Context& context) {
  while (!waiters_.empty()) {
    for (const consensus::Server& server : context.replica.latest().servers) {
      if (server.id == context.replica.id()) continue;
      Receiver& receiver = receivers_[server.id];
      if (receiver.is_late || receiver.acknowledged >= waiters_.front().change) continue;
      if (context.now < waiters_.front().deadline) return;
      receiver.is_late = true;
    }
    const std::function<void()> done = std::move(waiters_.front().done);
    waiters_.pop_front();
    done();
  }
}

void SubscriberCounts::on_message(const Context& context, NodeId from, Subscribers&& told) {
  heard_[from] = context.now;
  const uint64_t last = told.news.last;
  const uint64_t heard = audience_.hear(from, std::move(told.news));
  if (heard < last) context.peers.post_to(from, SubscribersQuestion{heard});
}

void SubscriberCounts::on_message(const Context& context, NodeId from,
                                  const SubscribersQuestion& question) {
  receivers_[from] = {.acknowledged = question.after, .is_late = false};
  release(context);
  if (question.after < audience_.last()) context.peers.post_to(from, news_after(question.after));
}

void SubscriberCounts::forget(NodeId member) {
  audience_.forget(member);
  heard_.erase(member);
  receivers_.erase(member);
}

}  // namespace ram::node
