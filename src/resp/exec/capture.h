// Reads inside a logged transaction. The log entry captures what the read needs of its keys, and
// the command's ordinary handler then runs on that.
//
// Any thread.
#pragma once

#include <string_view>

#include "ram/batch.h"
#include "ram/node.h"
#include "resp/exec/transaction.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Whether a Read can be captured, and should be. `node` tells how large its values are now.
bool is_worth_capturing(const Deferred& read, const Node& node);

// Adds an operation for each key to the current step of `batch`.
void capture(const Deferred& read, Batch& batch);

// Runs the handler on the result of that step.
void reply_from_capture(const Deferred& read, const BatchResult& step, Lookups& lookups,
                        Reply& reply);

}  // namespace ram::resp
