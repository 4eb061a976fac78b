#include "resp/exec/script_job.h"

#include <algorithm>

#include "resp/exec/loop_link.h"

namespace ram::resp {

void ScriptJob::answer() {
  answer_all({this, 1});
}

void answer_all(std::span<ScriptJob> jobs) {
  std::vector<LoopLink*> loops;
  for (ScriptJob& job : jobs) {
    job.replies.write_unwritten(job.revision, job.context.version);
    job.done(std::move(job.replies));
    LoopLink* const loop = job.context.loop.get();
    if (loop != nullptr && std::ranges::find(loops, loop) == loops.end()) loops.push_back(loop);
  }
  for (LoopLink* const loop : loops) loop->wake();
}

}  // namespace ram::resp
