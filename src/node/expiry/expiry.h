// Active expiry: the leader proposes the removal of expired keys, in rounds.
//
// A removal names its keys. Applying it deletes those whose deadline is at or before the time that
// the leader stamps into the record, and keeps those whose TTL was renewed meanwhile. So it does
// not matter which node proposes a removal, how late it arrives, or how often. The next round
// starts when the previous one is applied, so writes run between rounds.
//
// A round removes kExpiredPerRecordMax keys, plus one for each key with a TTL that writes added
// during the previous round. So expiry keeps up with any write rate, and the delay that it causes
// grows with recent writes, not with the backlog. Hash fields have a second budget, by the same
// rule.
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

  // Returns the transactions that remove what has expired at `time`, the cluster time at `now`.
  // Each needs a record of its own, and a call of ended() when it completes. Returns none if
  // nothing has expired or a round is in flight. `expired` is the number of keys that have expired
  // from `store` so far, and `field_ttls_set` the number of fields that have been given a TTL.
  std::vector<std::string> next_round(const store::Store& store, uint64_t expired,
                                      uint64_t field_ttls_set, Instant now, ElapsedMs time);
  void ended() { --under_way_; }
  // When the next key or field may expire; kNever if no deadline is known.
  Instant next_look() const { return next_look_; }
  // No round can be sent now.
  void rest() { next_look_ = kNever; }
  // This node starts to lead. The writes since its last round say nothing about the current rate.
  void restart() { ttl_keys_at_round_.reset(); }

 private:
  const size_t round_keys_;
  size_t under_way_ = 0;
  // The number of keys that had a TTL or had expired when the last round began. Unset if nothing
  // has been due since.
  std::optional<uint64_t> ttl_keys_at_round_;
  uint64_t field_ttls_at_round_ = 0;  // valid with ttl_keys_at_round_
  Instant next_look_ = kNever;
};

}  // namespace ram::node
