// Reading changes by request and reply: what one reply holds, and how a request waits for a change.
// The Redis server and the simulator share this; changes/page.h fills a page.
//
// Not thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "ram/change.h"
#include "ram/status.h"

namespace ram {

// The changes of one reply. It may end inside a transaction.
struct ChangePage {
  bool is_full() const { return count >= count_max || bytes >= bytes_max; }

  std::string table;
  std::string key;
  bool is_prefix = false;
  size_t count_max = 0;
  size_t bytes_max = 0;  // the last change may exceed it

  Place place = {};  // the page has all its changes up to here, and no later one
  size_t count = 0;
  size_t bytes = 0;  // of keys and values
};

// Waits for the first change that a watch covers. Meanwhile only the node's index of watches sees
// other changes, and they need not be read again afterwards.
class ChangeWait {
 public:
  // The listener for the watch. It calls `wake` once, on the thread that calls listeners.
  std::function<void(Result<Change>)> listener(std::function<void()> wake) {
    return [this, wake = std::move(wake)](const Result<Change>& change) {
      if (is_woken()) return;
      if (change.ok()) {
        before_first_ = change->place;
        ++before_first_->left;
      }
      is_woken_.store(true);
      wake();
    };
  }
  void start(Watch watch) { watch_ = std::move(watch); }

  // Whether there is a change, or the watch has ended.
  bool is_woken() const { return is_woken_.load(); }
  // Ends the watch, and returns the latest position that precedes its first change.
  Place stop() {
    const Place reached = watch_.place();
    watch_ = Watch();  // waits for the listener, if `reached` includes a change
    return before_first_.value_or(reached);
  }

 private:
  std::atomic<bool> is_woken_{false};
  std::optional<Place> before_first_;
  Watch watch_;  // last, because its listener uses the other members
};

}  // namespace ram
