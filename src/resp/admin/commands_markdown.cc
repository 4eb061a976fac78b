// docs/commands.md, from the command table.
#include <algorithm>
#include <string>
#include <variant>

#include "base/ascii.h"
#include "resp/admin/metrics.h"
#include "resp/registry/command_table.h"
#include "resp/registry/missing_commands.h"

namespace ram::resp {
namespace {

constexpr std::string_view kHead =
    R"(# Commands

Made from the command table by `ram-resp-docs`; do not edit. Every node takes every command.
RESP2 and RESP3, inline commands, pipelines of any depth. In RESP2 a map is a flat array.

What has a name of Redis does and answers what Redis 7.0 does, to the byte, but where this says
otherwise. Values have at most 16 MiB, and so `SETRANGE`, `SETBIT` and their like take smaller
offsets.

A command of a connection sees the effects of all earlier ones of it. Reads are linearizable unless
`RAM.READS stale` was said.

## Errors

The first word of an error is for programs, the rest for people.

| word | meaning |
|---|---|
| `ERR` | the command is wrong, or too large; the same command fails again. Nothing was applied |
| `CLUSTERDOWN` | no majority of the voters can be reached, or not in time. Not applied |
| `LOADING` | this node is not yet, or no longer, part of a cluster. Not applied |
| `TRYAGAIN` | overloaded; try again after a pause. Not applied |
| `OOM` | the memory limit is reached; erase something first. Not applied |
| `INDOUBT` | the outcome did not become known in time. Perhaps applied, now or later |
| `EXECABORT` | a command was refused between MULTI and EXEC. Nothing was applied |
| `NOAUTH` | say who you are first (AUTH). Not applied |
| `NOPERM` | this user has no right to do that (ACL SETUSER). Not applied |
| `DENIED` | the node has no password, and serves its own machine alone, at 127.0.0.1 or ::1 |
| `GONE` | the place of `RAM.WATCH` is too old, or another cluster's; watch without it |
| `NOPROTO`, `WRONGPASS` | as in Redis |

After `ERR Protocol error: ...` the connection is closed: what follows cannot be understood.

)";

std::string upper(std::string_view name) {
  std::string out = to_upper(name);
  std::replace(out.begin(), out.end(), '|', ' ');
  return out;
}

constexpr std::string_view kTransactionsHead =
    R"(Every command is a transaction of its own; those between `MULTI` and `EXEC` are one, over any
keys and tables, and whatever may stand outside may stand inside. Reads see what the commands before
them did. As in Redis, nothing is undone when a command fails, and the others have their effect.
What differs:

- If there is no room for all of it, or no majority, nothing is applied, and EXEC answers with that
  error alone.
- Commands that are not about keys, such as INFO and PING, run after those that are. WAIT does not
  wait.
- In RESP3, who publishes what it subscribes to hears the message before the reply of EXEC, and not
  in the middle of it.
- `FLUSHALL`, `FLUSHDB` and, seldom, the end of another key count as a change of a watched key that
  does not exist.
- `RAM.CAS` and `RAM.OWN` answer the revision of the whole transaction. `RAM.GETREV` of a key that
  was written earlier in it answers revision 0, for that is not known yet; so it does in a script.
- A key that one and the same transaction or script makes and erases has not changed for who watches
  it.
- One that writes and looks at more than single values and times runs again when others change what
  it looked at; if they always do, EXEC answers `TRYAGAIN`. All others never have to. The same holds
  for a command alone that says below that it may run again.

)";

constexpr std::string_view kPubsubHead =
    R"(What is published at any node is heard at all, in one order, and never before the data that
was written before it (`docs/concepts/pubsub.md`). Nothing is kept for clients that are away. For
those that are there nothing is skipped: who may have missed something is closed, and so notices. In
RESP2 a client that subscribes to something, or watches keys (`RAM.WATCH`), may only begin and end
such, and say PING, QUIT and RESET. Keyspace notifications are messages, too, once `CONFIG SET
notify-keyspace-events` has asked for them.

)";

constexpr std::string_view kScriptingHead =
    R"(Scripts are Lua 5.1 with the libraries that Redis 7 gives them: `redis`, `cjson`,
`cmsgpack`, `bit` and `struct`. A script runs at the node that was asked, in one transaction, and
may use any key, whether it named it or not. Clients that run none never wait for one. What differs
from Redis:

- A script ends when it has run for 1.8 seconds (`--request-timeout`), or wants more than 128 MiB of
  memory. Then nothing of it is applied, and the error says which it was. So does `SCRIPT KILL`,
  whether it had written or not. A script that fails by an error of its own leaves what it did
  before, as in Redis.
- It runs again when other writes come between: only the last time has an effect, but `redis.log`
  may write more than one line. If they always do, it answers `TRYAGAIN`.
- `SCRIPT LOAD` and `SCRIPT FLUSH` are for all nodes. A script that came with `EVAL` is known at
  that node; and everywhere, if somebody had asked the same node for it by its SHA-1 before, as
  client libraries do.
- One for whose writes there is no memory is refused whole, with `OOM`, also where `redis.pcall`
  would have another way: that is known when it has ended, and takes effect.
- It may run every command without the flag `noscript`. `RAM.CAS` and `RAM.OWN` have that flag,
  because their reply is a revision that is known only after the script has ended.
- What it sets of `cjson`, such as `cjson.encode_sparse_array`, holds until it ends, and not for the
  scripts after it.

)";

void append_row(const Command& row, std::string& out) {
  out += "### " + upper(row.name) + "\n\n";
  out += "`" + upper(row.name);
  if (!row.syntax.empty()) out.append(" ").append(row.syntax);
  out += "`\n\n";
  out.append(row.summary).append("\n\n");
  if (!row.reply.empty()) out.append("- Reply: ").append(row.reply).append("\n");
  if (row.is<UpdateHandler>()) {
    out += "- May run again, by itself, when others change what it looked at\n";
  }
  if (!row.complexity.empty()) out.append("- Cost: ").append(row.complexity).append("\n");
  out.append("- Since: ").append(row.since).append("\n");
  std::string flags;
  for (const std::string_view name : flags_of(row))
    flags.append(flags.empty() ? "" : " ").append(name);
  if (!flags.empty()) out.append("- Flags: ").append(flags).append("\n");
  out += "\n";
}

constexpr std::string_view kMissingHead = R"(## What Redis has and ram has not

These answer `ERR unknown command`, or `unknown subcommand`, as any that nobody knows, and say at
the end of the line why.

)";

void append_missing(std::string& out) {
  out += kMissingHead;
  for (const MissingCommands& missing : missing_commands()) {
    std::string_view why = missing.why;
    why.remove_prefix(1);
    why.remove_suffix(1);
    std::string line = "- " + std::string(why) + ":";
    missing.for_each_name([&line](std::string_view name) {
      const bool full = line.size() - line.rfind('\n') - 1 + name.size() + 4 > 100;
      line.append(full ? "\n  `" : " `").append(upper(name)).append("`");
    });
    out += line + "\n";
  }
  out += "\n";
}

constexpr std::string_view kFactsHead = R"(## Facts

What a node tells of itself, by its names in RAM.STATUS, in INFO, which has also what else Redis'
clients look for, and in /metrics (`--http-listen`), where times are in seconds. A count only grows
while the process runs.

| RAM.STATUS | INFO | /metrics | what it says |
|---|---|---|---|
)";

void append_metrics(std::string& out) {
  const auto code = [](std::string_view name) {
    return name.empty() ? std::string() : " `" + std::string(name) + "`";
  };
  out += kFactsHead;
  for (const Metric& metric : all_metrics()) {
    out += "|" + code(metric.name) + " |" + code(info_name(metric)) + " |" +
           code(metric_name(metric)) + " | ";
    if (metric.measure == Measure::kCount) out += "Count. ";
    out.append(metric.help).append(" |\n");
  }
  out += "\n";
}

}  // namespace

std::string commands_markdown() {
  std::string out(kHead);
  const Command* before = nullptr;
  for (const Command& row : command_table()) {
    if (before == nullptr || before->group != row.group) {
      out.append("## Group: ").append(group_name(row.group)).append("\n\n");
      if (row.group == Group::kTransactions) out += kTransactionsHead;
      if (row.group == Group::kPubsub) out += kPubsubHead;
      if (row.group == Group::kScripting) out += kScriptingHead;
    }
    append_row(row, out);
    before = &row;
  }
  append_metrics(out);
  append_missing(out);
  while (out.ends_with("\n\n")) out.pop_back();
  return out;
}

}  // namespace ram::resp
