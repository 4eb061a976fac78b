#include "http/event_log.h"

#include "net/clock_boot.h"

namespace ram::http {

std::shared_ptr<EventLog> EventLog::of(Node& node) {
  auto events = std::make_shared<EventLog>();
  // If the node is too busy to add the listener, the page works without events.
  (void)node.on_event(
      [events](const Event& event) { events->add(net::BootClock().wall(), event); });
  return events;
}

void EventLog::add(WallMs at, const Event& event) {
  const std::lock_guard lock(mutex_);
  events_.push_front({at, event});
  if (events_.size() > kEvents) events_.pop_back();
}

std::vector<PastEvent> EventLog::latest() const {
  const std::lock_guard lock(mutex_);
  return {events_.begin(), events_.end()};
}

}  // namespace ram::http
