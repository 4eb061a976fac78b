// RAM.ONCE: a command that a client may send again when it does not know whether it took effect.
//
// The reply is stored in a system table, under a token that the client chose, in the same
// transaction as the command. A retry with that token, at any node, gets the stored reply and
// changes nothing.
//
// Each user has its own tokens. Stored data can have rows of version 0.2.0, which knew only one row
// for a token. So the table has three kinds of rows:
//
//   the token          the command's hash and its reply, for the first user of the token
//   user_key(token)    that user's name; missing if 0.2.0 wrote the row, which is then anybody's
//   own_key(...)       the command's hash and its reply, for each further user of the token
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "base/limits.h"
#include "resp/exec/on_attempt.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"
#include "script/program.h"
#include "value/tables/once_table.h"

namespace ram::resp {
namespace {
namespace once_family {

constexpr std::chrono::hours kKeptFor{1};
constexpr size_t kKeptReplyMax = size_t{64} << 10;
// The row with the user's name lives longer, so that it never expires or is evicted before the
// reply.
constexpr auto kUserKeptFor = kKeptFor + std::chrono::minutes(1);
// The prefix of the keys that are not tokens.
constexpr std::string_view kReserved{"\0ram.once\0", 10};

std::string user_key(std::string_view token) {
  return std::string(kReserved) + "u" + script::sha1_of(token);
}

std::string own_key(std::string_view user, std::string_view token) {
  std::string both;
  append_command(both, {user, token});
  return std::string(kReserved) + "r" + script::sha1_of(both);
}

// Where the reply for a user and a token is kept, or is to be kept.
struct ReplyRow {
  std::string key;
  std::optional<Found> found;
};

ReplyRow find_reply(const UpdateCall& call, std::string_view token) {
  ReplyRow own{.key = own_key(call.context.user_name, token), .found = std::nullopt};
  own.found = call.attempt.get(value::kOnceTable, own.key);
  if (own.found) return own;
  const std::optional<Found> first = call.attempt.get(value::kOnceTable, token);
  if (first) {
    // A name of another revision is left over from an earlier use of the token.
    const std::optional<Found> user = call.attempt.get(value::kOnceTable, user_key(token));
    if (user && user->revision == first->revision && user->value != call.context.user_name)
      return own;
  }
  return {.key = std::string(token), .found = first};
}

// Hashes the request, so that a token that is reused for another command by mistake does not return
// the wrong reply. EVAL and EVALSHA of one script hash alike, because clients switch between them.
std::string name_of(std::string_view table, const Command& command, Words words) {
  std::vector<std::string_view> meant(words.begin(), words.end());
  std::string sha;
  if (runs_script(command) && std::get<Scripted>(command.handler) != Scripted::kFunction) {
    sha = std::get<Scripted>(command.handler) == Scripted::kSource ? script::sha1_of(words[1])
                                                                   : to_lower(words[1]);
    meant[0] = "evalsha";
    meant[1] = sha;
  }
  std::string said;
  append_command(said, {table});
  append_command(said, meant);
  return script::sha1_of(said);
}

// Returns the command to run. Writes an error and returns null if RAM.ONCE cannot run it.
const Command* command_of(Words words, bool may_run_scripts, Reply& reply) {
  const Command* const command = find_command(words);
  const auto runs_here = [may_run_scripts](const Command& one) {
    return runs_script(one) ? may_run_scripts : one.is_data_command() && !one.has(kWrapsScripts);
  };
  if (command == nullptr) {
    reply.error(unknown_command(words));
  } else if (!arity_fits(*command, words)) {
    reply.error(wrong_arity(*command));
  } else if (!runs_here(*command)) {
    reply.error("ERR RAM.ONCE runs only one write command or one script");
  } else if (command->has(kRepliesRevision) && !command->has(kOwns)) {
    reply.error("ERR RAM.CAS needs no RAM.ONCE: RAM.GETREV says whether it took effect");
  } else if (command->has(kReadonly)) {
    reply.error("ERR a read needs no RAM.ONCE: it is always safe to retry");
  } else {
    return command;
  }
  return nullptr;
}

void once(UpdateCall& call, Reply& reply) {
  const std::string_view token = call.words[1];
  const Words words = call.words.subspan(2);
  const Command* const command = command_of(words, call.run_script != nullptr, reply);
  if (command == nullptr) return;
  if (token.size() > kKeyBytesMax) {
    return reply.error("ERR a token is at most " + std::to_string(kKeyBytesMax) + " bytes");
  }
  if (token.starts_with(kReserved)) return reply.error("ERR this token is reserved; use another");
  std::string kept = name_of(call.table, *command, words);
  const ReplyRow place = find_reply(call, token);
  if (const std::optional<Found>& before = place.found) {
    if (!before->value.starts_with(kept)) {
      return reply.error(
          "ERR this token was used with another command; use a new token for each command");
    }
    if (before->value.size() > kept.size()) return reply.raw(before->value.substr(kept.size()));
    return reply.error("ERR the command took effect; its reply was too large to be kept (at most " +
                       std::to_string(kKeptReplyMax) + " bytes)");
  }
  UpdateCall run = call.nested(words);
  const bool is_scripted = runs_script(*command);
  // NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): without run_script, command_of refuses it
  const std::string answer = is_scripted ? (*call.run_script)(*command, words)
                                         : reply_on_attempt(*command, run, Version::k2);
  call.over_limit = run.over_limit;
  call.needs_worker = run.needs_worker;
  if (call.needs_worker) return;
  // An error reply is not stored: the command has changed nothing, and a retry may end differently.
  // A script is the exception, because it may have written before it failed.
  const bool did_nothing = answer.starts_with(is_scripted ? "-NOSCRIPT" : "-") ||
                           answer == "-ERR Function not found\r\n";
  if (!did_nothing) {
    if (answer.size() <= kKeptReplyMax) kept += answer;
    call.attempt.put(value::kOnceTable, place.key, kept, kKeptFor);
    if (place.key == token) {
      call.attempt.put(value::kOnceTable, user_key(token), call.context.user_name, kUserKeptFor);
    }
  }
  reply.raw(answer);
}

const Command kRows[] = {
    row("ram.once", "token command [argument [argument ...]]", -3,
        kWrite | kDenyOom | kSolo | kWraps | kWrapsScripts, {}, "that of the command",
        "Runs a write or a script, unless this user has run it with this token in the last hour. A "
        "client that got no reply can therefore send it again, to any node.",
        "the reply of the command, in RESP2 form. A retry gets the same reply", once, "0.2.0"),
};

}  // namespace once_family
}  // namespace

std::span<const Command> once_commands() {
  return once_family::kRows;
}

}  // namespace ram::resp
