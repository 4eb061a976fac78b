#include "resp/exec/staged_upload.h"

#include <utility>

#include "resp/exec/await.h"

namespace ram::resp {

StagedUpload::StagedUpload(Node& node, Attempt& attempt, bool allows_oom)
    : node_(node), parts_(StagedParts::batches(attempt, cleanup_)) {
  for (Batch& part : parts_) {
    if (allows_oom) part.allow_oom();
  }
}

// If this write fails, the keys expire.
StagedUpload::~StagedUpload() {
  std::vector<Node::Call> calls;
  calls.push_back({std::move(cleanup_), [](const Result<BatchResult>&) {}});
  calls.back().restarts_timeout = true;
  node_.commit(std::move(calls), {});
}

// Commits one part at a time, so that this node's other writes can go between them.
Result<BatchResult> StagedUpload::run(Duration timeout) {
  for (Batch& part : parts_) {
    Result<BatchResult> done = committed(node_, std::move(part), timeout);
    if (done.status().perhaps_applied()) {
      return Status::unavailable(
          "no leader confirmed a part of the result in time; not applied; `ram status` shows the "
          "leader");
    }
    if (!done.ok() || done->outcome != Outcome::kApplied) return done;
  }
  return BatchResult();
}

}  // namespace ram::resp
