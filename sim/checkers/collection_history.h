// Checks that the calls on one table of collections are linearizable.
//
// Each write has a token, and so a known revision, which revision_order.h checks against real time.
// Here the writes are replayed on the plain model in that order. Each reply must match the model's.
// Each read must see the model's state at its revision, and must not miss a change of its keys that
// any client had seen before it began.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/checkers/collection_model.h"
#include "sim/checkers/revision_order.h"

namespace ram::sim {

struct CollectionReplay {
  struct Write {
    CommandResults results;
    bool was_recovered = false;  // a recovery came after its reply, which may be void
  };
  std::string violation;                 // empty: there is none
  std::map<std::string, Write> applied;  // by token
  uint64_t unchecked = 0;                // writes on keys whose contents nobody knew
};

CollectionReplay replay_collections(std::string_view table,
                                    const std::vector<StoreOperation>& operations,
                                    const FinalState& final_state);

}  // namespace ram::sim
