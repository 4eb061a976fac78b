// Has scripts take effect: those that wait at the same time as one transaction.
//
// They run together (script_group.h), and that is committed if what they saw is still so; if not,
// all of them run again. So a key that all of them want costs one round trip for all, not one for
// each. What changed nothing is no transaction: its moment has to have all that was acknowledged
// before. Who only reads is told nothing of what became of the others' transaction.
//
// After a few times each is tried by itself, and who is outrun even then is passed on to those that
// are contended: the others do not wait for its pauses.
//
// One thread. It blocks while the node works.
#pragma once

#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/round_trips.h"
#include "ram/node.h"
#include "resp/exec/script_commands.h"
#include "resp/exec/script_group.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_sources.h"
#include "resp/exec/script_turns.h"

namespace ram::resp {

class ScriptWorker {
 public:
  using Jobs = ScriptGroup::Jobs;

  // All but `pass_on` outlive this.
  ScriptWorker(Node& node, const Clock& clock, Log& log, ScriptSources& sources, PassOn pass_on);

  // Works on `jobs`, which are in `pool`, and answers them or passes them on. What takes longer
  // than `slice` is slow. Returns those for which there was no room: they are next.
  Jobs work(Jobs jobs, Duration slice, ScriptPool pool = ScriptPool::kWriting);

  // From any thread, as ScriptCommands has them.
  bool kill() { return group_.kill(); }
  void close() { group_.close(); }

 private:
  void sort_out(Jobs& jobs, ScriptTries& tries, Jobs& later);
  void commit_preparation(Jobs& jobs, Batch batch, bool writes, ScriptTries& tries, Jobs& later);
  bool take_effect(Jobs& jobs, Batch batch, ScriptTries& tries, Jobs& later);
  void work_apart(Jobs& jobs, const Status& why, ScriptTries& tries, Jobs& later);
  void read_named(Jobs& jobs, ScriptTries& tries, Jobs& later);
  bool fence(Jobs& jobs, ScriptTries& tries);
  void look_up(const Jobs& jobs);
  Duration patience_of(const Jobs& jobs) const;
  bool has_no_time_to_commit(const ScriptJob& job, Instant now) const;
  void drop_late(Jobs& jobs, const ScriptTries& tries) const;

  Node& node_;
  const Clock& clock_;
  ScriptSources& sources_;
  const PassOn pass_on_;
  ScriptGroup group_;
  Random random_;
  ScriptTurns turns_;
  RoundTrips round_trips_;
};

}  // namespace ram::resp
