// The latest cluster events that this node has seen, kept for the web page.
//
// Thread-safe.
#pragma once

#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "base/clock.h"
#include "ram/node.h"

namespace ram::http {

struct PastEvent {
  WallMs at{};
  Event event;
};

class EventLog {
 public:
  static constexpr size_t kEvents = 100;

  // Returns a log that records the node's current state and all later events. It is shared with the
  // node, which keeps a listener of on_event() for as long as it exists.
  static std::shared_ptr<EventLog> of(Node& node);

  void add(WallMs at, const Event& event);
  // The latest first.
  std::vector<PastEvent> latest() const;

 private:
  mutable std::mutex mutex_;
  std::deque<PastEvent> events_;
};

}  // namespace ram::http
