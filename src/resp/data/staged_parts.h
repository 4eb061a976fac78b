// The server's access to the parts of an attempt's large values (value/staged_values.h).
//
// The thread of the attempt.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "ram/attempt.h"

namespace ram {

class StagedParts {
 public:
  // Whether so much fits into one transaction together with the attempt's edits. `parts`: as
  // kTransactionParts counts them. Cost: O(edits).
  static bool has_room(const Attempt& attempt, uint64_t parts, uint64_t bytes) {
    return attempt.has_room(parts, bytes);
  }
  static bool has_any(const Attempt& attempt) { return attempt.has_staged_parts(); }

  // Adds a part. Unless it `is_visible`, the attempt does not compute it, and so must not read the
  // value. Not applied: kInvalid, it is over a limit. Requires: it edits one hidden key.
  static Result<BatchResult> add(Attempt& attempt, Batch part, bool is_visible) {
    return attempt.stage_part(std::move(part), is_visible);
  }

  // Returns the parts, and adds the removal of their keys to `cleanup`. Each has some of the
  // attempt's guards, so that a conflict shows early.
  static std::vector<Batch> batches(const Attempt& attempt, Batch& cleanup) {
    return attempt.staged_batches(cleanup);
  }
};

}  // namespace ram
