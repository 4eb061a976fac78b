// Reads inside a logged transaction. The log entry captures what the read needs of its keys, and
// the command's ordinary handler then runs on that.
//
// A large collection is not copied: its origin gets a reference to the version that the step saw.
// That stays valid while the caller keeps a Moment which it took before the commit.
//
// Any thread.
#pragma once

#include <cstddef>
#include <string_view>

#include "ram/batch.h"
#include "ram/node.h"
#include "resp/exec/on_attempt.h"
#include "resp/exec/transaction.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Whether a Read can be captured, and should be. `node` tells how large its strings are now.
// `commands`: how many its transaction has.
bool is_worth_capturing(const Deferred& read, const Node& node, size_t commands);

// Whether the caller needs that Moment for this read.
bool may_capture_tree(const Deferred& read);

// Adds an operation for each key to the current step of `batch`.
void capture(const Deferred& read, Batch& batch);

// Runs the handler on the result of that step. Returns false after a slice of a long read; call it
// again with the same `progress`. The reply is `reply`, followed by the pieces of `progress`.
bool reply_from_capture(const Deferred& read, const BatchResult& step,
                        const RequestContext& context, Progress& progress, Lookups& lookups,
                        Reply& reply);

}  // namespace ram::resp
