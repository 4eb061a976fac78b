// The words with which the node's log names the client that has emptied a table.
#include <memory>
#include <string>
#include <utility>

#include "api/attempt_inside.h"
#include "api/batch_access.h"
#include "api/server_port.h"

namespace ram {
namespace {

constexpr size_t kFlushedByBytesMax = 1'000;

// A transaction may have several such commands, and the scripts of several clients may share it.
void append_flusher(std::shared_ptr<const std::string>& known, std::string fields) {
  if (known != nullptr) {
    if (known->size() > kFlushedByBytesMax || known->ends_with(fields)) return;
    fields = *known + " " + fields;
  }
  known = std::make_shared<const std::string>(std::move(fields));
}

}  // namespace

void FlushedBy::add(Batch& batch, std::string fields) {
  append_flusher(BatchAccess::flushed_by(batch), std::move(fields));
}

void FlushedBy::add(Attempt& attempt, std::string fields) {
  append_flusher(AttemptAccess::edits(attempt).flushed_by, std::move(fields));
}

}  // namespace ram
