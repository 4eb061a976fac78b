// Runs the waiting jobs one after the other on the same Attempt. Each job sees the edits of the
// earlier ones, and all of them can commit as one transaction.
//
// A job that is slow or hits a limit is removed, and the others run again without it. Commands that
// were merely pipelined together never make each other fail.
//
// Not thread-safe, except where noted.
#pragma once

#include <cstddef>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "ram/attempt.h"
#include "resp/exec/script_commands.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_sources.h"

namespace ram::resp {

class ScriptGroup {
 public:
  using Jobs = std::vector<ScriptJob>;

  // The references outlive this.
  ScriptGroup(const Clock& clock, Log& log, ScriptSources& sources, PassOn pass_on)
      : clock_(clock), commands_(clock, log, sources), pass_on_(std::move(pass_on)) {}

  // Runs `jobs` on `attempt`, which has no edits yet. A job that is removed from `jobs` is answered
  // or passed on to another pool. Jobs that do not fit are put at the front of `later`.
  void run(Jobs& jobs, Attempt& attempt, ScriptTries& tries, Jobs& later);

  // Thread-safe; see ScriptCommands.
  bool kill() { return commands_.kill(); }
  void close() { commands_.close(); }

 private:
  bool run_once(Jobs& jobs, Attempt& attempt, ScriptTries& tries, Jobs& later, bool is_first);
  bool stays(ScriptJob& job, Attempt& attempt, bool is_first, bool has_others, Jobs& later);

  const Clock& clock_;
  ScriptCommands commands_;
  const PassOn pass_on_;
  bool is_clean_ = true;  // no removed job has touched the attempt
  bool yields_ = false;   // the last job must wait for blocked clients
};

// Whether the job is several pipelined commands, which may still succeed one by one.
inline bool has_several(const ScriptJob& job) {
  return job.is_row && job.transaction->commands.size() > 1;
}

}  // namespace ram::resp
