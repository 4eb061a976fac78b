// Counts the keys that a load has written, but that the cluster has not kept. Eviction and expiry
// are no errors, so the load only reports them.
//
// Blocking; not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/function_ref.h"
#include "cli/load/load_feed.h"
#include "cli/load/load_source.h"
#include "cli/load/load_target.h"

namespace ram::cli {

struct KeyLosses {
  uint64_t expired = 0;  // before they were loaded
  uint64_t evicted = 0;
  uint64_t other_evictions = 0;  // during the load, and not known to be of its keys
  uint64_t missing = 0;          // for an unknown reason

  // A clause for each count above 0, each after "; ".
  std::string text() const;
};

// Eviction goes on after the last write. This waits while `excess`, the bytes above the memory
// limit, is above 0 and falls.
void await_eviction(FunctionRef<int64_t()> excess);

class EvictionWatch {
 public:
  // Call it before the first write. `target` outlives this.
  explicit EvictionWatch(LoadTarget& target) : target_(target), before_(read_counter()) {}

  // Call one of these after the last write. The first knows only the node's counter.
  KeyLosses losses() const;
  // Unless that counter shows that nothing was evicted, this looks up each key of a dump or an RDB
  // file. `fed` are the options with which `source` was loaded.
  KeyLosses losses(const LoadSource& source, const Feed::Options& fed) const;

 private:
  struct Counter {
    std::string node;
    uint64_t evicted = 0;
  };

  // Empty if the user may not run INFO.
  std::optional<Counter> read_counter() const;
  // Waits for their end. Empty if that is unknown, as after a failover.
  std::optional<uint64_t> evictions() const;

  LoadTarget& target_;
  const std::optional<Counter> before_;
};

}  // namespace ram::cli
