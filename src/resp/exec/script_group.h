// Runs jobs that wait at the same time, one after the other on the same Attempt: each sees what
// those before it did, and all of it can become one transaction.
//
// One that takes long or ends at a limit is taken out, and the others run once more, as if it had
// never been. Of commands that only came together none fails for another.
//
// One thread, but where it says otherwise.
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

  // All but `pass_on` outlive this.
  ScriptGroup(const Clock& clock, Log& log, ScriptSources& sources, PassOn pass_on)
      : clock_(clock), commands_(clock, log, sources), pass_on_(std::move(pass_on)) {}

  // Runs `jobs` on `attempt`, which has done nothing yet. Who does not stay among them is answered
  // or passed on; for whom there is no room is put in front of `later`.
  void run(Jobs& jobs, Attempt& attempt, ScriptTries& tries, Jobs& later);

  // From any thread, as ScriptCommands has them.
  bool kill() { return commands_.kill(); }
  void close() { commands_.close(); }

 private:
  bool run_once(Jobs& jobs, Attempt& attempt, ScriptTries& tries, Jobs& later, bool is_first);
  bool stays(ScriptJob& job, Attempt& attempt, bool is_first, bool has_others, Jobs& later);

  const Clock& clock_;
  ScriptCommands commands_;
  const PassOn pass_on_;
  bool is_clean_ = true;  // nobody who did something has left
};

// Whether it is a row whose commands may yet fare better one by one.
inline bool has_several(const ScriptJob& job) {
  return job.is_row && job.said->commands.size() > 1;
}

}  // namespace ram::resp
