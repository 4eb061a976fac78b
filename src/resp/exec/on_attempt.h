// Runs data commands on an Attempt (an optimistic transaction). This serves scripts, an EXEC that
// cannot be a single log entry, and the Update commands, which run in no other way.
//
// Call it on the thread of the attempt. It needs neither a connection nor the loop thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "ram/batch.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Whether its reply is the revision of its transaction: RAM.CAS, RAM.OWN.
bool answers_revision(const Command& command, Words words);
// Whether its reply has that revision, or the revision of a key.
bool tells_revision(const Command& command, Words words);

// The result of a write whose reply needs the revision. `answer` writes that reply; it is null if
// no reply is pending.
struct Written {
  AnswerWriter answer = nullptr;
  BatchResult result;

  // Writes the reply, once the transaction has its `revision`. Requires: `answer` is not null.
  void say(uint64_t revision, Reply& reply);
};

// Returns true when the command is finished. Its reply is then `reply`, followed by the pieces of
// `progress`. If the command answers_revision(), the reply may be left to `written` instead.
// Returns false if nothing was written; call again with the same `progress`, which starts empty.
// Requires: command.is_data_command(), and call.words fit its arity.
bool run_on_attempt(const Command& command, UpdateCall& call, Progress& progress, Written& written,
                    Reply& reply);

// Adds the keys of a finished read to `looked`.
void note_looks(const Command& command, const ReadCall& call, std::vector<Looked>& looked);

// The whole reply, for a script or RAM.ONCE. A command whose reply would have to wait for the
// revision is refused. The reply is empty if the command has set call.needs_worker.
std::string reply_on_attempt(const Command& command, UpdateCall& call, Version version);
// The same, appended to `reply`.
void reply_on_attempt(const Command& command, UpdateCall& call, Reply& reply);

}  // namespace ram::resp
