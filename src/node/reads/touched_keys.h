// Notes in the read gate which keys the log's entries touch. That happens before any message
// acknowledges those entries (docs/internals/read-leases.md R2).
//
// One thread.
#pragma once

#include <algorithm>

#include "base/ids.h"
#include "consensus/entry_log.h"
#include "node/reads/read_gate.h"
#include "store/store.h"

namespace ram::node {

class TouchedKeys {
 public:
  explicit TouchedKeys(ReadGate& gate) : gate_(gate) {}

  // The entries up to this index have their keys noted, or no reader depends on them.
  LogIndex last() const { return last_; }
  void note(const consensus::EntryLog& log, LogIndex from, const store::Store& store);
  // Returns false for a record that check_record() refuses.
  bool note(LogIndex index, const consensus::LogEntry& entry, const store::Store& store);
  // Whether the whole entry was parsed and found valid when its keys were noted.
  bool is_checked(LogIndex index) const { return first_good_ <= index && index <= last_good_; }
  // Skips the entries of `log`, because no reader depends on their keys being noted.
  void pass_over(const consensus::EntryLog& log) { last_ = log.last(); }
  // The log was truncated after `last`.
  void forget_above(LogIndex last) {
    last_ = std::min(last_, last);
    last_good_ = std::min(last_good_, last);
    gate_.lower_to(last);
  }

 private:
  ReadGate& gate_;
  LogIndex last_;
  LogIndex first_good_, last_good_;
};

}  // namespace ram::node
