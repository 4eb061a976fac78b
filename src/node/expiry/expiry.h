// Removals of keys: of those that are due, which the leader proposes, in rounds.
//
// A removal names its keys; applying it erases those whose end is at or before the time that the
// leader stamps into its record, and leaves alone what was renewed meanwhile. So it does not matter
// who proposed it, how late it comes, or how often. The next round is made when this one is
// applied: writes go between them.
//
// A round takes kExpiredPerRecordMax keys, and as many more as writes added to those that end while
// the round before was under way. So rounds gain on writes at any rate, and what they cost others
// grows with what was just written, not with what is due. Hash fields have a second budget, by the
// same rule.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "store/store.h"

namespace ram::node {

class Expiry {
 public:
  // `round_keys` is kExpiredPerRecordMax, or less in tests.
  explicit Expiry(size_t round_keys) : round_keys_(round_keys) {}

  // Transactions, each for a record of its own, that remove what is due at `time`, cluster time as
  // of `now`; none: nothing is, or a round is under way. The end of each is to be told.
  // `expired`: how many keys removals have erased from `store` so far. `field_ttls_set`: how many
  // fields have got a TTL.
  std::vector<std::string> next_round(const store::Store& store, uint64_t expired,
                                      uint64_t field_ttls_set, Instant now, ElapsedMs time);
  void ended() { --under_way_; }
  // When something may be due again; kNever: nobody knows of anything.
  Instant next_look() const { return next_look_; }
  // No round can be sent now.
  void rest() { next_look_ = kNever; }
  // We begin to lead: what was written since our last round says nothing of the rate.
  void restart() { ends_at_round_.reset(); }

 private:
  const size_t round_keys_;
  size_t under_way_ = 0;
  // Keys that had an end or had expired when the last round began; none: nothing was due since.
  std::optional<uint64_t> ends_at_round_;
  uint64_t field_ttls_at_round_ = 0;  // valid with ends_at_round_
  Instant next_look_ = kNever;
};

}  // namespace ram::node
