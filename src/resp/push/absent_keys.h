// The keys that did not exist when clients named them in WATCH, and when each was last written.
//
// The store keeps no trace of an absent key, only change stamps that many names share. This follows
// the exact names in the history, so that EXEC can tell a conflict from a shared stamp.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "ram/change.h"
#include "ram/node.h"
#include "resp/push/change_feed.h"

namespace ram::resp {

class AbsentKeys {
 public:
  // As ChangeFeed.
  AbsentKeys(Node& node, std::function<void()> wake) : feed_(node, std::move(wake)) {}

  // Follows a key that is absent at `revision`, for as long as the caller keeps the result. The
  // result holds the last revision that may have written the key. Null: the node keeps no history.
  std::shared_ptr<const uint64_t> follow(std::string_view table, std::string_view key,
                                         uint64_t revision);
  // Whether catch_up() may have work.
  bool is_active() const { return feed_.is_open(); }
  // Reads the latest changes, and returns the revision up to which all keys have been followed.
  uint64_t catch_up();
  // Call it about once a second. Forgets the keys that no client watches.
  void sweep();

 private:
  using Keys = std::map<std::string, std::shared_ptr<uint64_t>, std::less<>>;

  void give_up();

  ChangeFeed feed_;  // open while there are keys
  Place place_;
  std::map<std::string, Keys, std::less<>> tables_;
  size_t kept_at_sweep_ = 0;
  size_t followed_since_sweep_ = 0;
};

}  // namespace ram::resp
