// Checks strict serializability: there must be one order of the transactions that explains all
// their reads, and that respects real time.
//
// Transactions read whole lists and append numbers, never the same number twice to one list. So the
// lists reveal the order of the appends, and with it the dependencies. An append precedes the next
// append (write-write) and the reads that see it (write-read). A read precedes the appends that it
// does not see (read-write). A valid order exists if and only if these dependencies and real time
// form no cycle.
//
// The check trusts nothing that a node reports about itself, such as revisions.
//
// Source: Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
// Observations" (2020), sections 4 and 5.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/checkers/linearizable.h"

namespace ram::sim {

using Numbers = std::vector<int64_t>;

struct ListTransaction {
  // Outcome unknown: it may have taken effect, or may yet; `ended` means nothing.
  bool unknown = false;
  Tick begun = 0;
  Tick ended = kNoTick;
  // By list: the contents before the transaction's own appends, and the numbers that it appended.
  std::map<std::string, Numbers> read;
  std::map<std::string, Numbers> appended;
  uint64_t revision = 0;  // of its write or its read; only for History::lose
};

// Returns what is wrong, or an empty string. Appends that no transaction has read may be missing.
std::string check_serializable(const std::vector<ListTransaction>& history);

}  // namespace ram::sim
