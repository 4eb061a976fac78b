// The node's history of changes, for a reader on the loop thread.
//
// Nothing is queued between the threads. A watch of all tables only wakes the loop, which then
// reads as much of the history as it wants.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "ram/change.h"
#include "ram/node.h"
#include "ram/status.h"

namespace ram::resp {

class ChangeFeed {
 public:
  // `wake` is called from any thread at the first change after each poll(). `node` outlives this.
  ChangeFeed(Node& node, std::function<void()> wake) : node_(node), wake_(std::move(wake)) {}

  // Does nothing if it is open. Errors: as Node::watch().
  Status open();
  void close();
  bool is_open() const { return watch_.has_value(); }

  // Call before reading. Not OK: the history has ended, and the feed is closed.
  Status poll();
  // The position in the history after the latest change.
  Place end() const { return node_.place(); }
  // As Watch::replay(), with deferred values (api/detail.h). Requires: is_open().
  Result<Place> read(const Place& after, const std::function<bool(const Change&)>& each) const {
    return watch_->replay(after, each);
  }
  // Whether reading can start at `after`. Requires: is_open().
  Status check(const Place& after) const {
    return read(after, [](const Change&) { return false; }).status();
  }

 private:
  Node& node_;
  const std::function<void()> wake_;
  std::atomic<bool> has_news_{false};
  std::mutex mutex_;
  Status ended_;                // under mutex_
  std::optional<Watch> watch_;  // last, because its listener uses the other members
};

}  // namespace ram::resp
