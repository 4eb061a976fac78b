// Checks what nodes keep and drop to stay within their memory (docs/internals/memory.md).
//
// - A log stays within its bounds, and is short once all members have caught up.
// - A node with room for its whole log forgets no entry that a member still lacks.
// - A receiver drops its old data if, and only if, its room is too small.
// - A store that claims to have data has the keys of its state. Every store has its users.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/ids.h"
#include "sim/place.h"
#include "sim/stage.h"

namespace ram::sim {

class Rooms {
 public:
  explicit Rooms(const Places& places) : places_(places) {}

  // Call after each pass of the process at `place`. Returns what is wrong, or an empty string.
  std::string look(const Place& place);
  // The same for a cluster in which all members have had the whole log for a while.
  std::string look_at_rest() const;
  uint64_t drops() const { return drops_; }

 private:
  struct Seen {
    NodeId incarnation;
    ClusterId cluster;
    LogIndex offset;
    LogIndex last;
    bool has_data = true;
    size_t log_bytes_max = 0;
  };
  struct Counts {
    size_t entries = 0;
    size_t users = 0;
  };

  std::string check_forgotten(const Place& place) const;
  std::string check_store(const Place& place);

  const Places& places_;
  std::map<size_t, Seen> seen_;                              // by place
  std::map<std::pair<ClusterId, uint64_t>, Counts> counts_;  // by applied index
  uint64_t drops_ = 0;
};

}  // namespace ram::sim
