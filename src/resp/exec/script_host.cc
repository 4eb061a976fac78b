#include "resp/exec/script_host.h"

#include <algorithm>

#include "base/limits.h"
#include "base/text.h"
#include "resp/exec/on_attempt.h"
#include "resp/protocol/words.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/registry/missing_commands.h"

namespace ram::resp {
namespace {

// What an attempt remembers of a command, beside its words.
constexpr size_t kCommandBytes = 64;
constexpr std::string_view kNotAllowed = "ERR This Redis command is not allowed from script";

}  // namespace

void ScriptHost::begin(Attempt& attempt, ScriptJob& job, bool may_look_at_all,
                       bool shares_revision) {
  attempt_ = &attempt;
  job_ = &job;
  read_bytes_ = written_bytes_ = 0;
  is_too_much_ = wants_to_be_alone_ = false;
  may_look_at_all_ = may_look_at_all;
  shares_revision_ = shares_revision;
}

void ScriptHost::begin_script(std::string_view table, Words keys, bool may_write) {
  table_ = table;
  keys_ = keys;
  now_us_ = clock_.wall_us();
  may_write_ = may_write;
}

void ScriptHost::call(Words words, int version, std::string& reply) {
  Reply to(reply, version == 3 ? Version::k3 : Version::k2);
  const Command* const command = find_command(words);
  if (command == nullptr) {
    const MissingCommands* const missing = find_missing(words[0]);
    if (missing != nullptr && !missing->for_scripts) return to.error(kNotAllowed);
    std::string line = "ERR Unknown Redis command called from script";
    if (missing != nullptr) line.append(" ").append(missing->why);
    return to.error(line);
  }
  if (!arity_fits(*command, words)) {
    return to.error("ERR Wrong number of args calling Redis command from script");
  }
  const access::Verdict verdict = request_.check(job_->user->rights, *command, words, table_);
  if (verdict.denial != access::Denial::kNone) return refuse(verdict, *command, to);
  if (answer_here(*command, words, to)) return;
  if (!runs_on_attempt(*command)) {
    return to.error(kNotAllowed);
  }
  // As Redis has it, who publishes does.
  const bool writes = !command->has(kReadonly);
  if (writes && !may_write_) {
    return to.error("ERR Write commands are not allowed from read-only scripts.");
  }
  job_->writes |= writes;
  job_->strays = job_->strays || (!writes && !has_named_keys_of(*command, words));
  // Others would have to run again with it, for writes that are nothing to them.
  if (!writes && command->keys.first == 0 && !may_look_at_all_) {
    wants_to_be_alone_ = true;
    return to.error("ERR tables are looked through elsewhere");  // where it runs next
  }
  if (shares_revision_ && command->name == "ram.getrev") {
    const std::optional<Found> found = attempt_->get(table_, words[1]);
    if (found && found->revision == 0) {
      wants_to_be_alone_ = true;
      return to.error("ERR the revision is told elsewhere");  // as above
    }
  }
  size_t bytes = kCommandBytes;
  for (const std::string_view word : words) bytes += word.size();
  bytes_ += bytes;
  (writes ? written_bytes_ : read_bytes_) += bytes;
  // Of what is read only the names are kept, and once.
  is_too_much_ |= written_bytes_ > kTransactionBytesMax || read_bytes_ > 4 * kTransactionBytesMax;
  if (is_too_much_) {
    return to.error("ERR the script does more than one transaction can hold");
  }
  AttemptCall call{.attempt = *attempt_,
                   .table = table_,
                   .words = words,
                   .clock = clock_,
                   .names_events = job_->names_events,
                   .looked = job_->asks_for_looks ? &job_->replies.looked : nullptr,
                   .user = job_->user_name};
  reply += reply_on_attempt(*command, call, to.version());
  job_->replies.lookups += call.lookups;
}

bool ScriptHost::has_named_keys_of(const Command& command, Words words) const {
  if (command.keys.first == 0 || keys_.size() > kNamedKeysMax) return false;
  bool all = true;
  for_each_key(command, words, [this, &all](std::string_view key) {
    all = all && std::ranges::find(keys_, key) != keys_.end();
  });
  return all;
}

bool ScriptHost::answer_here(const Command& command, Words words, Reply& reply) {
  if (command.name == "time") {
    answer_time(now_us_, reply);
  } else if (command.name == "select") {
    if (is_clients_table(words[1])) {
      if (table_ != words[1]) job_->strays = true;
      table_ = words[1];
      reply.ok();
    } else {
      reply.error(kNoTable);
    }
  } else if (command.name == "echo") {
    reply.bulk(words[1]);
  } else if (command.name == "ping") {
    if (words.size() > 2) {
      reply.error(wrong_arity(command));
    } else {
      words.size() > 1 ? reply.bulk(words[1]) : reply.simple("PONG");
    }
  } else {
    return false;
  }
  return true;
}

void ScriptHost::refuse(const access::Verdict& verdict, const Command& command, Reply& reply) {
  std::string line = "ERR The user executing the script can't ";
  std::string_view reason;
  switch (verdict.denial) {
    case access::Denial::kNone:
    case access::Denial::kCommand:
      reason = "command";
      line += "run this command or subcommand";
      break;
    case access::Denial::kTable:
      reason = "table";
      line += "access this table";
      break;
    case access::Denial::kKey:
      reason = "key";
      line += "access at least one of the keys mentioned in the command arguments";
      break;
    case access::Denial::kChannel:
      reason = "channel";
      line += "publish to the channel mentioned in the command";
      break;
  }
  reply.error(line);
  if (!job_->replies.denied.empty()) return;
  job_->replies.denied = reason;
  job_->replies.denied_object = reason == "command" ? command.name : verdict.what;
}

std::optional<bool> ScriptHost::may_call(Words words) {
  const Command* const command = find_command(words);
  if (command == nullptr || !arity_fits(*command, words)) return std::nullopt;
  const access::Verdict verdict = request_.check(job_->user->rights, *command, words, table_);
  return verdict.denial == access::Denial::kNone;
}

void ScriptHost::log(Severity severity, std::string_view line) {
  if (!log_.enabled(severity)) return;
  constexpr size_t kShownMax = 1'000;
  log_.write(severity, "script: " + printable(line.substr(0, kShownMax)));
}

}  // namespace ram::resp
