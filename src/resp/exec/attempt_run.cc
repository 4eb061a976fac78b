#include "resp/exec/attempt_run.h"

#include <algorithm>
#include <string_view>

#include "api/server_port.h"
#include "ram/attempt.h"
#include "resp/exec/import_transaction.h"
#include "resp/registry/request_slots.h"

namespace ram::resp {
namespace {

// Only scripts and the patterns of SORT use keys that a request does not name.
std::string_view non_local_key_error(const Transaction& transaction) {
  const bool has_pattern = std::ranges::any_of(transaction.commands, [](const Deferred& one) {
    return one.command().needs(one.words()).reads_all_keys;
  });
  if (!has_pattern) return kNonLocalKey;
  return "ERR a BY or GET pattern of SORT names a key of another shard; nothing was applied. Give "
         "the pattern the hash tag of the sorted key";
}

}  // namespace

void CommandReplies::reset(size_t commands) {
  each.clear();
  each.resize(commands);
  unwritten.clear();
  pieces.clear();
}

void CommandReplies::write_unwritten(uint64_t revision, Version version) {
  for (auto& [index, written] : unwritten) {
    Reply reply(each[index], version);
    written.say(revision, reply);
  }
  unwritten.clear();
}

void CommandReplies::join_pieces() {
  for (const auto& [index, its_pieces] : pieces) {
    for (const std::string& piece : its_pieces) each[index] += piece;
  }
  pieces.clear();
}

AttemptRun::AttemptRun(const RequestContext& context, Attempt& attempt,
                       const Transaction& transaction, CommandReplies& replies,
                       std::vector<Looked>* looked)
    : transaction_(transaction),
      replies_(replies),
      call_{.context = context,
            .attempt = attempt,
            .looked = looked,
            .is_in_multi = transaction.is_open} {
  replies_.reset(transaction.commands.size());
}

// The attempt has the shard's row in its read set, so its commit confirms these checks.
[[gnu::noinline]] AttemptRun::End AttemptRun::run_on_shard(MayRun may_run, RunOther run_other) {
  if (next_ == 0 && !serves_slots(call_.attempt, transaction_.slots())) {
    refusal_ = kNotServedLine;
    return End::kNotServed;
  }
  // If an earlier job of a group has met such a key, the others run again without it.
  const bool is_void = has_unserved_key(call_.attempt);
  const End end = run_commands(may_run, run_other);
  if (is_void || !has_unserved_key(call_.attempt)) return end;
  // In the other states, it may have been a flush, or a key that will be served again.
  const ShardState state = served_slots(call_.attempt).state;
  const bool is_final = state == ShardState::kServing || state == ShardState::kStopped;
  refusal_ = is_final ? non_local_key_error(transaction_) : kNotServedLine;
  return End::kNotServed;
}

AttemptRun::End AttemptRun::run_commands(MayRun may_run, RunOther run_other) {
  for (; next_ < transaction_.commands.size(); ++next_) {
    const Deferred& one = transaction_.commands[next_];
    call_.table = one.table();
    call_.words = one.words();
    if (!may_run(one)) return End::kStopped;
    if (!one.command().is_data_command()) {
      run_other(one, replies_.each[next_]);
    } else if (!run_data_command(one.command())) {
      if (call_.memory != nullptr) call_.memory->note_long_work();
      return may_hold_replies() ? End::kPaused : End::kNoMemory;
    }
    const std::string& reply = replies_.each[next_];
    bytes_ += reply.size();
    if (reply[0] == '-' && is_import(transaction_)) {
      call_.over_limit = reply.substr(1, reply.find('\r') - 1);
    }
    if (bytes_ <= call_.context.reply_bytes_max && !may_hold_replies()) return End::kNoMemory;
    if (!call_.over_limit.empty()) {
      refusal_ = call_.over_limit;
      return End::kTooLarge;
    }
    if (bytes_ > call_.context.reply_bytes_max) {
      refusal_ = "ERR the replies would be larger than " +
                 std::to_string(call_.context.reply_bytes_max) + " bytes; nothing was applied";
      return End::kTooLarge;
    }
  }
  return End::kDone;
}

bool AttemptRun::run_data_command(const Command& command) {
  Reply reply(replies_.each[next_], call_.context.version);
  Written written;
  const bool is_done = run_on_attempt(command, call_, progress_, written, reply);
  trim_reply(progress_.pieces.empty() ? reply.output() : progress_.pieces.back());
  if (!is_done) return false;
  if (written.answer != nullptr) replies_.unwritten.emplace_back(next_, std::move(written));
  bytes_ += progress_.bytes;
  if (!progress_.pieces.empty()) replies_.pieces.emplace_back(next_, std::move(progress_.pieces));
  progress_ = {};
  return true;
}

}  // namespace ram::resp
