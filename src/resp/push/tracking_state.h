// What CLIENT TRACKING and CLIENT CACHING have set for a client, and what it is to be told.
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

#include "resp/push/fifo.h"

namespace ram::resp {

struct Invalidation;  // tracking.cc

struct TrackingState {
  bool broadcasts = false;  // BCAST: it is told of all keys with one of its prefixes
  bool opts_in = false;
  bool opts_out = false;
  bool no_loop = false;
  uint64_t redirect = 0;   // to which client; 0: none
  bool is_broken = false;  // that one is gone
  std::set<std::string, std::less<>> prefixes;
  std::optional<bool> caching;  // said of the next command

  // Whether what the next command reads is remembered.
  bool remembers() const {
    return !broadcasts && (!opts_in || caching == true) && (!opts_out || caching != false);
  }
  // The same of a script, and of others that come with it and may not be meant.
  bool remembers_scripts() const { return !broadcasts && (!opts_in || caching == true); }

  // Of its own writes the last revisions, in order: with NOLOOP it knows of them.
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

  // It is told when that command of its connection is answered, and all before it.
  struct Late {
    std::shared_ptr<Invalidation> what;
    uint64_t behind;
  };
  Fifo<Late> late;
  bool is_late = false;  // Tracking has this client on its list for settle()
};

}  // namespace ram::resp
