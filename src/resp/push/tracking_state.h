// A client's settings from CLIENT TRACKING and CLIENT CACHING, and its delayed invalidations.
//
// A value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace ram::resp {

struct Invalidation;  // tracking.cc

struct TrackingState {
  bool broadcasts = false;  // BCAST: it tracks all keys with one of its prefixes
  bool opts_in = false;
  bool opts_out = false;
  bool no_loop = false;
  uint64_t redirect = 0;   // the client that gets the invalidations; 0: none
  bool is_broken = false;  // that client has disconnected
  std::set<std::string, std::less<>> prefixes;
  std::optional<bool> caching;  // CLIENT CACHING, for the next command

  // Whether the keys that the next command reads are tracked.
  bool remembers() const {
    return !broadcasts && (!opts_in || caching == true) && (!opts_out || caching != false);
  }
  // The same for a script. It ignores CLIENT CACHING NO, which may not be meant for the other
  // scripts that are pipelined with it.
  bool remembers_scripts() const { return !broadcasts && (!opts_in || caching == true); }

  // Records the revisions of the client's latest writes, in order. With NOLOOP they cause no
  // invalidation.
  void wrote(uint64_t revision) {
    constexpr size_t kOwnMax = 1'024;
    if (!no_loop || revision == 0) return;
    if (own.size() == kOwnMax) own.pop_front();
    own.push_back(revision);
  }
  bool has_written(uint64_t revision) const {
    return no_loop && std::ranges::binary_search(own, revision);
  }
  std::deque<uint64_t> own;

  // An invalidation that is sent once command number `behind`, and all before it, have their
  // replies.
  struct Late {
    std::shared_ptr<Invalidation> what;
    uint64_t behind;
    bool was_sent = false;  // early, by Tracking::send_before_write()
  };
  std::deque<Late> late;
  uint64_t last_block = 0;      // the number of its last pipelined MULTI block with tracked reads
  uint64_t awaited_record = 0;  // the last one known to change a key of its own (PendingRange)
};

}  // namespace ram::resp
