// Lets an Attempt write a value that is too large for one transaction.
//
// The value is built in *parts* under a hidden key of kStagedTable, and the attempt moves it from
// there to its key. The attempt only collects the parts. Its caller commits them one by one, and
// then the attempt. By then the read snapshot is closed, which would keep every version of the
// growing value.
//
// The thread of the attempt. The api layer implements this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "ram/status.h"

namespace ram {

class Attempt;
class Batch;
struct BatchResult;

// The parts of one attempt, which are all in the memory of its node at once.
inline constexpr size_t kStagedBytesMax = size_t{256} << 20;

class RAM_EXPORT StagedParts {
 public:
  // What the attempt's edits so far count towards kTransactionParts.
  static uint64_t counted(const Attempt& attempt);
  static bool has_any(const Attempt& attempt);

  // Adds a part. Unless it `is_visible`, the attempt does not compute it, and so must not read the
  // value. Not applied: kInvalid, it is over a limit. Requires: it edits one hidden key.
  static Result<BatchResult> add(Attempt& attempt, Batch part, bool is_visible);

  // Returns the parts, and adds the removal of their keys to `cleanup`. Each has some of the
  // attempt's guards, so that a conflict shows early.
  static std::vector<Batch> batches(const Attempt& attempt, Batch& cleanup);
};

}  // namespace ram
