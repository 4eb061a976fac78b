// MULTI blocks that are pipelined like plain writes. Each is a logged transaction of its own, and
// is sent before the earlier ones have their results.
//
// Such a block cannot run again once later writes have been sent. So it must not
// watch keys, and must be far below the limits of a logged transaction.
#include <string_view>
#include <utility>

#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"

namespace ram::resp {
namespace {

constexpr size_t kPipelinedBlocksMax = 128;
// Each Moment takes a reader slot, so blocks share one. But a single Moment for all blocks would
// keep old versions in memory forever.
constexpr size_t kBlocksPerMoment = 32;
// Of a block's commands, and of the values that it reads.
constexpr size_t kPipelinedBlockBytesMax = size_t{64} << 10;
// Of the values that the writes of a block may return, as GETDEL and LPOP do.
constexpr size_t kPipelinedTakenBytesMax = size_t{1} << 20;

// False for reads such as LLEN and ZSCORE, whose cost does not depend on the size of the value.
bool may_return_much(const Command& read, const View& found) {
  if (read.capture != Capture::kValue && read.capture != Capture::kSmallValue) return false;
  if (found.kind() == Kind::kString) return true;
  const bool has_members = read.group == Group::kSet || read.group == Group::kSortedSet;
  return read.keys.begin()->use != use::kMetadata && !(has_members && read.has(kFast));
}

}  // namespace

const Command& Pipeline::multi_command() {
  static const Command& multi = *find_command("multi");
  return multi;
}

// A pending read may be a WATCH.
bool Pipeline::open_block_early(const Command& command) {
  if (&command != &multi_command() || client_.transaction != nullptr || reads_.has_any(done_)) {
    return false;
  }
  client_.transaction = std::make_unique<Transaction>();
  client_.transaction->is_open = true;
  client_.transaction->table = client_.table;
  unacknowledged_ = 1;
  return true;
}

bool Pipeline::may_pipeline(const Transaction& block) {
  if (block.is_refused || block.has_failed_watch || !block.watches.empty() ||
      block.bytes > kPipelinedBlockBytesMax || reads_.has_any(done_) ||
      blocks_.size() >= kPipelinedBlocksMax || !has_room()) {
    return false;
  }
  return fits_the_log(block, /*is_behind=*/!queue_.empty());
}

bool Pipeline::fits_the_log(const Transaction& block, bool is_behind) const {
  const Moment now = front_.node().moment();
  bool writes = false;
  size_t values = 0;
  uint64_t bytes = 0;
  bool may_grow = false;
  size_t taken_values = 0;
  // The pending requests may make those values larger.
  uint64_t taken_bytes = is_behind ? parsed_ - queue_[0].begin : 0;
  for (const Deferred& one : block.commands) {
    const Command& command = one.command();
    if (!command.is_data_command() || command.is<UpdateHandler>() ||
        (command.flags & (kSolo | kWraps)) != 0) {
      return false;
    }
    writes |= command.has(kWrite);
    if (!command.is<ReadHandler>()) {
      // A short SETRANGE or SETBIT can make a long string.
      may_grow |= command.group == Group::kString || command.group == Group::kBitmap;
      for_each_named_key(command, one.words(), [&](std::string_view key, KeyUse its_use) {
        if ((its_use & use::kAccess) == 0) return;
        may_grow |= command.group == Group::kGeneric;  // RENAME gives a value to another key
        const View found = now.peek(one.table(), key);
        // HINCRBY and ZINCRBY return a number.
        if (found.exists() && found.kind() != ram::Kind::kString && its_use == use::kModify &&
            command.arity > 0)
          return;
        ++taken_values;
        taken_bytes += found.exists() ? found.bytes() : 0;
      });
      continue;
    }
    for_each_key(command, one.words(), [&](std::string_view key) {
      const View found = now.peek(one.table(), key);
      if (!may_return_much(command, found)) return;
      ++values;
      bytes += found.exists() ? found.bytes() : 0;
      may_grow |= is_behind && writes_.has_any(done_) && writes_.may_have(key);
    });
  }
  // One value fits into a transaction, whatever earlier writes make of it.
  return writes && bytes <= kPipelinedBlockBytesMax && (values <= 1 || !may_grow) &&
         (taken_values <= 1 || taken_bytes <= kPipelinedTakenBytesMax);
}

void Pipeline::enqueue_block(const Command& exec, Words words,
                             std::unique_ptr<Execution> execution) {
  if (queue_.empty()) list_growth_ = 0;
  if (++blocks_sent_ % kBlocksPerMoment == 0) blocks_moment_.reset();
  const bool is_sent = execution->start_pipelined(list_growth_, blocks_moment_);
  enqueue({.command = &exec,
           .kind = Kind::kBlock,
           .exclusive = !is_sent,
           .words = 0,
           .call = 0,
           .fence = 0,
           .answer = nullptr,
           .begin = parsed_ + parser_.size()},
          words);
  TrackingState* const tracked = client_.tracked.get();
  for (const Deferred& one : execution->executor().transaction().commands) {
    if (tracked != nullptr && one.command().has(kReadonly)) tracked->last_block = number_;
    for_each_key(one.command(), one.words(), [this](std::string_view key) { writes_.add(key); });
  }
  blocks_.push({std::move(execution), std::exchange(unacknowledged_, 0)});
}

bool Pipeline::answer_block(const Queued& exec) {
  acknowledge_block(blocks_.front().unacknowledged);
  execution_ = std::move(blocks_.front().execution);
  blocks_.pop();
  if (exec.exclusive && is_stopped_by_outage()) {
    execution_.reset();
    return refuse_exec(refusal());
  }
  if (exec.exclusive) execution_->start();
  return answer_exec(exec);
}

// Another client may have made its values too large for the log after it was sent.
bool Pipeline::answer_refused_block() {
  if (queue_.size() == 1) {
    solo_ = queue_.front().exclusive = true;
    execution_->executor().start_attempt();
    return answer_exec(queue_.front());
  }
  const std::unique_ptr<Execution> execution = std::move(execution_);
  const Executor& executor = execution->executor();
  if (fits_the_log(executor.transaction(), /*is_behind=*/false)) {
    return refuse_exec(executor.refusal().value_or(""));
  }
  return refuse_exec(
      "TRYAGAIN the values of this pipelined transaction grew too large after it was sent; "
      "nothing was applied. Send it again");
}

void Pipeline::acknowledge_block(size_t requests) {
  for (size_t i = 0; i < requests; ++i) {
    reply([this, i](Reply& to) {
      output_.acknowledge(to, i == 0 ? "OK" : "QUEUED");
      return true;
    });
  }
}

}  // namespace ram::resp
