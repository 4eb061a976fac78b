// The values of edited strings that are large but not paged, as the watch history needs them.
//
// PFADD and SETBIT change a few bytes of up to 16 KiB. For a key that is edited again and again,
// the history keeps one whole value, and then a chain of the bytes that differ. A reader replays
// the chain. Any value can be the base of another, so other changes of the key need not be
// reported.
//
// The history never keeps the store's copy of such a value, which would pin a whole slab.
//
// Loop thread only. The values that it gives to the history are immutable, and may outlive it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "changes/history.h"

namespace ram::node {

class DeltaHistory {
 public:
  explicit DeltaHistory(changes::History& history) : history_(history) {}

  // Notes in the history that the key holds `value`. `key_hash` only selects the base. `stored`
  // is the store's copy of that value, if it has one.
  void note(Revision revision, std::string_view table, std::string_view key, uint64_t key_hash,
            std::string_view value, const SharedBytes* stored);
  // Releases the chains. Call it when the history is emptied.
  void forget();

 private:
  // The chains keep at most 5 MiB for which the history is not charged.
  static constexpr size_t kChains = 32;
  static constexpr size_t kDeltasPerChainMax = 64;
  static constexpr size_t kDeltaBytesMax = 256;

  struct Delta;
  class Value;
  struct Chain {
    uint64_t key_hash = 0;
    SharedBytes base;                   // until the first delta takes it
    std::string newest;                 // set once there is a delta
    std::shared_ptr<const Delta> last;  // shared with the history, and with the next delta
    size_t deltas = 0;
    bool is_base_stored = false;
  };

  changes::History& history_;
  std::array<Chain, kChains> chains_;
};

}  // namespace ram::node
