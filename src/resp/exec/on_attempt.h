// Commands that are about keys, run on an Attempt: by EXEC where the log does not work them out
// itself, by scripts, and by those commands that run in no other way.
//
// Needs neither a connection nor its thread; to be called in the thread of the attempt.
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

struct AttemptLimits {
  size_t reply_bytes_max = kClientOutputBytesMax;  // beyond: an error
  size_t keys_per_turn = 4'096;                    // more only in the next turn
  size_t turn_bytes_max = kClientTurnBytesMax;
};

// Whether its reply is the revision of its transaction: RAM.CAS, RAM.OWN.
bool answers_revision(const Command& command, Words words);
// Whether it is that, or the revision of a key.
bool tells_revision(const Command& command, Words words);

// What a write did whose reply waits for the revision, and who says so: `answer`, unless it is
// null.
struct Written {
  AnswerWriter answer = nullptr;
  BatchResult result;

  // Of a transaction that got `revision`. Requires: there is an `answer`.
  void say(uint64_t revision, Reply& reply);
};

// Returns true when `reply` is written, which the pieces of `progress` follow; or, if the command
// answers_revision(), perhaps it is up to `written`. False: nothing was written; call again with
// the same `progress`, which begins empty. Requires: command.is_data_command(), and call.words fit
// its arity.
bool run_on_attempt(const Command& command, UpdateCall& call, const AttemptLimits& limits,
                    Progress& progress, Written& written, Reply& reply);

// What a read that is done has looked for.
void note_looks(const Command& command, const ReadCall& call, std::vector<Looked>& looked);

// The whole reply, for a script or RAM.ONCE. A command whose reply would have to wait for the
// revision is refused.
std::string reply_on_attempt(const Command& command, UpdateCall& call, Version version);

}  // namespace ram::resp
