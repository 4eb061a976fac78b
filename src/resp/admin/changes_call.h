// One RAM.CHANGES, from its read barrier to its reply.
//
// The call reads the node's history in its connection's turns, a slice in each. If it may block and
// a slice has nothing for it, a watch of the node goes on from there (changes/change_page.h). So a
// blocked call does no work until its key changes, and a crowd that resumes shares one pass over
// the history. The reply is written only when the connection has room for it.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <optional>

#include "base/clock.h"
#include "ram/change.h"
#include "resp/registry/calls.h"

namespace ram::resp {

struct ChangesRequest {
  bool is_prefix = false;
  std::optional<Place> after;  // empty: from now
  size_t count = 1'000;
  std::optional<Instant> blocks_until;  // empty: it does not block
};

// Defers the reply of `call`, whose first argument is the key. Requires: call.may_wait().
void start_changes_call(ControlCall& call, const ChangesRequest& request);

}  // namespace ram::resp
