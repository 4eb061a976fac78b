#include "resp/exec/script_job.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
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

std::vector<ScriptJob> take_possible_readers(std::vector<ScriptJob>& jobs) {
  std::vector<ScriptJob> readers;
  for (ScriptJob& job : std::exchange(jobs, {})) {
    (job.writes || job.awaits_expiry ? jobs : readers).push_back(std::move(job));
  }
  return readers;
}

void append_replies(ScriptJob::Replies& to, ScriptJob::Replies part, size_t count,
                    Version version) {
  to.bytes_wanted = part.bytes_wanted;
  if (part.bytes_wanted > 0) count = part.each.size();
  for (size_t i = 0; i < count; ++i) {
    std::string& reply = to.each.emplace_back();
    if (part.is_refused) {
      Reply(reply, version).error(part.refusal);
    } else {
      reply = std::move(part.each.at(i));
    }
  }
  to.lookups += part.lookups;
  std::ranges::copy(part.revisions, std::back_inserter(to.revisions));
  std::ranges::move(part.looked, std::back_inserter(to.looked));
  if (!part.is_refused) std::ranges::copy(part.monitor_lines, std::back_inserter(to.monitor_lines));
  if (to.denied.empty()) {
    to.denied = part.denied;
    to.denied_object = std::move(part.denied_object);
  }
}

void split_row(ScriptJob& row, size_t count, const Clock& clock, const PassOn& pass_on) {
  row.replies = {};
  row.done_is_brief = false;
  const auto whole = std::make_shared<ScriptJob>(row);
  const auto part = [whole](size_t begin, size_t end) {
    auto transaction = std::make_shared<Transaction>();
    for (size_t i = begin; i < end; ++i) {
      const Deferred& one = whole->transaction->commands[i];
      transaction->table = one.table();
      RAM_CHECK(transaction->add(one.command(), one.words()));
    }
    return transaction;
  };
  row.transaction = part(0, count);
  row.done = [whole, part, count, &clock, pass_on](ScriptJob::Replies first) {
    ScriptJob rest = *whole;
    const size_t total = whole->transaction->commands.size();
    append_replies(whole->replies, std::move(first), count, whole->context.version);
    if (whole->replies.bytes_wanted > 0) return whole->done(std::move(whole->replies));
    rest.transaction = part(count, total);
    whole->transaction.reset();  // otherwise each further split would keep another copy
    rest.writes = rest.had_conflict = false;
    rest.restart_timeout(clock.now());
    // The earlier replies are held until the last one is there.
    auto& room = rest.context.reply_bytes_max;
    for (const std::string& reply : whole->replies.each) {
      room -= std::min(room, reply.size());
      rest.context.earlier_reply_bytes += reply.size();
    }
    rest.done = [whole, left = total - count](ScriptJob::Replies second) {
      append_replies(whole->replies, std::move(second), left, whole->context.version);
      whole->done(std::move(whole->replies));
    };
    pass_on(std::move(rest), PoolReason::kWrites);
  };
}

}  // namespace ram::resp
