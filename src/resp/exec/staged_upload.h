// Commits the parts of an attempt's large values (value/staged_values.h), before the attempt's own
// batch. It outlives that commit, and then removes whatever was not moved to a key.
//
// A worker thread.
#pragma once

#include <chrono>
#include <iterator>
#include <vector>

#include "api/server_port.h"
#include "base/clock.h"
#include "ram/attempt.h"
#include "ram/node.h"

namespace ram::resp {

class StagedUpload {
 public:
  static bool is_needed(const Attempt& attempt) { return StagedParts::has_any(attempt); }

  // Takes the parts out of `attempt`. Requires: the caller does nothing more with `attempt` but
  // destroy it.
  StagedUpload(Node& node, Attempt& attempt, bool allows_oom);
  StagedUpload(const StagedUpload&) = delete;
  StagedUpload& operator=(const StagedUpload&) = delete;
  ~StagedUpload();

  Duration expected_time() const { return std::ssize(parts_) * std::chrono::milliseconds(15); }

  // Blocks for at most `timeout` per part. Any result but kApplied is also the result of the
  // attempt, which must then not be committed. An error never leaves the outcome unknown. Requires:
  // the attempt has ended.
  Result<BatchResult> run(Duration timeout);

 private:
  Node& node_;
  Batch cleanup_;
  std::vector<Batch> parts_;
};

}  // namespace ram::resp
