// Checks that a blocking call neither loses nor duplicates an element. The replay
// (collection_history.h) shows what its pops took, even if no reply came. Each such element must
// either reach the client or be pushed back, unless the node's process ended first.
#pragma once

#include <string>
#include <vector>

#include "sim/checkers/collection_history.h"

namespace ram::sim {

// The outcome of one blocking call.
struct Delivery {
  std::vector<std::string> pops;  // their tokens
  std::vector<Item> received;     // by the client
  std::string repair;             // its token; empty: there is none
  std::vector<Item> pushed_back;  // by the repair
  bool keeps_copy = false;        // a move or a group read, which needs no repair
  bool was_nil = false;           // the client received a nil reply
  bool has_outlived = false;      // its process ran until all its writes were applied
};

// Returns what is wrong, or an empty string.
std::string check_delivery(const Delivery& delivery, const CollectionReplay& replay);

}  // namespace ram::sim
