#include "channels/subscriber_count.h"

#include <iterator>
#include <string>

namespace ram::channels {
namespace {

// The approximate size of a topic and its count in an update.
size_t update_bytes(std::string_view name) {
  return name.size() + 8;
}

}  // namespace

// ---- this node's counts ----

void SubscriberCount::add(TopicView topic, uint64_t more) {
  if (more == 0) return;
  add_to(totals_[static_cast<size_t>(topic.kind)], topic, more);
  const size_t topics_before = own_.size();
  add_to(own_, topic, more);
  own_bytes_ += (own_.size() - topics_before) * update_bytes(topic.name);  // wraps for a removal

  ++last_;
  log_.push_back({topic.kind, std::string(topic.name)});
  log_bytes_ += update_bytes(topic.name);
  for (; log_bytes_ > own_bytes_; log_.pop_front()) log_bytes_ -= update_bytes(log_.front().name);
}

CountUpdate SubscriberCount::update(const CountPosition& from, size_t bytes_max) const {
  CountUpdate update{.from = from, .to = {from.change}};
  uint64_t& change = update.to.change;
  const uint64_t dropped = last_ - log_.size();
  if (change == 0 || change < dropped || change > last_) {
    update.begins_transfer = true;
    change = last_;
  }
  for (size_t bytes = 0; change < last_ && bytes < bytes_max; ++change) {
    const Topic& topic = log_[change - dropped];
    update.counts.emplace(topic, count_in(own_, view_of(topic)));
    bytes += update_bytes(topic.name);
  }
  if (!update.begins_transfer && !from.next) return update;

  auto at = update.begins_transfer ? own_.begin() : own_.lower_bound(*from.next);
  for (size_t bytes = 0; at != own_.end() && bytes < bytes_max; ++at) {
    update.counts.insert(*at);
    bytes += update_bytes(at->first.name);
  }
  if (at != own_.end()) update.to.next = at->first;
  return update;
}

// ---- another member's counts ----

void SubscriberCount::set(Member& member, TopicView topic, uint64_t count) {
  const uint64_t more = count - count_in(member.counts, topic);
  if (more == 0) return;
  add_to(totals_[static_cast<size_t>(topic.kind)], topic, more);
  add_to(member.counts, topic, more);
}

void SubscriberCount::apply(NodeId member, const CountUpdate& update) {
  Member& theirs = members_[member];
  if (update.from != theirs.position) return;
  theirs.position = update.to;
  for (const auto& [topic, count] : update.counts) set(theirs, view_of(topic), count);
  if (!update.begins_transfer && !update.from.next) return;

  // The update has all topics of its range, so the others there are gone.
  Counts& counts = theirs.counts;
  auto at = update.begins_transfer ? counts.begin() : counts.lower_bound(*update.from.next);
  for (size_t removed = 0; at != counts.end();) {
    const Topic& topic = (at++)->first;
    if (update.to.next && !TopicOrder()(topic, *update.to.next)) return;
    if (update.counts.contains(topic)) continue;
    if (removed++ == kRemovalsPerStep) {
      theirs.position.next = topic;
      return;
    }
    set(theirs, view_of(topic), 0);
  }
}

CountPosition SubscriberCount::position(NodeId member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? CountPosition() : found->second.position;
}

void SubscriberCount::forget(NodeId member) {
  members_[member].position = {};
}

bool SubscriberCount::remove_forgotten() {
  size_t left = kRemovalsPerStep;
  for (auto at = members_.begin(); at != members_.end();) {
    Member& theirs = at->second;
    const bool is_forgotten = theirs.position.change == 0;
    for (; is_forgotten && left > 0 && !theirs.counts.empty(); --left) {
      set(theirs, view_of(theirs.counts.begin()->first), 0);
    }
    at = is_forgotten && theirs.counts.empty() ? members_.erase(at) : std::next(at);
  }
  return left == 0;
}

}  // namespace ram::channels
