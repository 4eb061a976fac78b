// How much the data may take, and how a cache makes room for more.
//
// All members hold the same, so what the least of them allows is for all. Where keys that have an
// end may go before it (--when-full expire-first), a write that needs room waits for the removal of
// some, nearest end first: each on condition that nobody has written it since.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/log.h"
#include "consensus/configuration.h"
#include "node/memory/memory_limit.h"
#include "ram/options.h"
#include "store/store.h"
#include "value/answer.h"

namespace ram::node {

class MemoryBudget {
 public:
  // `bytes_max`: what this node allows.
  MemoryBudget(size_t bytes_max, WhenFull when_full)
      : bytes_max_(bytes_max), when_full_(when_full), limit_{.bytes = bytes_max, .whose = {}} {}

  // With each heartbeat: the data takes `bytes`.
  void look(const consensus::Configuration& members, size_t bytes, Log& log);
  const MemoryLimit& limit() const { return limit_; }

  // Whether `transaction` may be taken in. In a cache also where others' keys have to go first.
  bool admits(const store::Store& store, std::string_view transaction);

  // ---- a cache ----

  // A removal that is to take effect before the writes that wait are sent, as the data would take
  // `bytes` with them; empty: there is none, or no need. Its end is to be told.
  // Requires: !evicts().
  std::string next_eviction(const store::Store& store, size_t bytes);
  // Null: it may have had no effect.
  void on_evicted(const value::Reply* reply);
  // One is under way.
  bool evicts() const { return need_ == Need::kUnderWay; }
  uint64_t evicted_keys() const { return evicted_keys_; }

 private:
  enum class Need : uint8_t { kNone, kRoom, kUnderWay };

  void warn(size_t bytes, Log& log);

  const size_t bytes_max_;
  const WhenFull when_full_;
  MemoryLimit limit_;
  bool nearly_full_ = false;  // which people were told
  Need need_ = Need::kNone;
  uint64_t evicted_keys_ = 0;
};

}  // namespace ram::node
