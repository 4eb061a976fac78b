// SAVE BGSAVE BGREWRITEAOF LASTSAVE SHUTDOWN: the commands that need --data-dir.
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "ram/node.h"
#include "resp/push/completions.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace persistence_family {

constexpr std::string_view kUseDump = "the data is in memory only; back it up with ram dump";
constexpr std::string_view kAlreadySaving = "ERR Background save already in progress";

// Clients that probe for these commands know this error.
std::string memory_only_error(Words words, std::string_view advice) {
  return unknown_command(words) +
         "(not supported by ram without --data-dir: " + std::string(advice) + ")";
}

bool require_disk(const ControlCall& call, Reply& error, std::string_view advice = kUseDump) {
  if (!call.front().options().data_dir.empty()) return true;
  error.error(memory_only_error(call.words, advice));
  return false;
}

void fail(const Finish& finish, const std::string& line) {
  finish([line](Reply& reply) { reply.error(line); });
}

// Not CLUSTERDOWN: a snapshot concerns only this node.
std::string save_error(const Status& why) {
  return why.code() == Code::kUnavailable ? "ERR " + why.message() : error_line(why);
}

// Empty: a snapshot can start.
std::string why_not_saving(const Result<NodeStatus>& status, std::string_view if_saving) {
  if (!status.ok()) return save_error(status.status());
  if (status->cluster.empty()) return "LOADING this node has no data to save yet";
  if (status->disk.saving) return std::string(if_saving);
  // After damage, the directory is pending until a snapshot is saved.
  if (status->disk.state != DiskState::kPending || status->disk.damaged_files > 0) return {};
  return "ERR the data directory is not in use yet, because this node is joining or the upgrade is "
         "not finalized";
}

void save(ControlCall& call, Reply& error) {
  if (!require_disk(call, error)) return;
  call.node().save([finish = call.later()](const Status& saved) {
    if (!saved.ok()) return fail(finish, save_error(saved));
    finish([](Reply& reply) { reply.ok(); });
  });
}

// With an empty `if_saving`, the snapshot follows the one that is being written.
void save_in_background(ControlCall& call, std::string_view what, std::string_view if_saving) {
  call.node().status([&node = call.node(), what, if_saving, is_queued = !call.may_wait(),
                      finish = call.later()](const Result<NodeStatus>& status) {
    const std::string refusal = why_not_saving(status, if_saving);
    if (!refusal.empty()) return fail(finish, refusal);
    node.save(Callback<Status>());
    const bool is_scheduled = is_queued || status->disk.saving;
    finish([line = std::string(what) + (is_scheduled ? " scheduled" : " started")](Reply& reply) {
      reply.simple(line);
    });
  });
}

void bgsave(ControlCall& call, Reply& error) {
  if (!require_disk(call, error)) return;
  Args args(call.words, error);
  const bool schedules = args.flag("SCHEDULE");
  if (!args.finish()) return;
  save_in_background(call, "Background saving", schedules ? std::string_view() : kAlreadySaving);
}

void bgrewriteaof(ControlCall& call, Reply& error) {
  if (!require_disk(call, error)) return;
  save_in_background(call, "Background append only file rewriting", {});
}

void lastsave(ControlCall& call, Reply& /*reply*/) {
  const auto write = [refusal = memory_only_error(call.words, kUseDump)](const NodeStatus& status,
                                                                         Reply& to) {
    if (status.disk.state == DiskState::kOff) return to.error(refusal);
    to.integer(status.disk.last_save_ms / 1000);
  };
  call.node().status(answer_with(call.later(), write));
}

void shut_down(ControlCall& call, Reply& error) {
  if (!require_disk(call, error, "stop a node with ram leave or SIGTERM")) return;
  Args args(call.words, error);
  if (args.flag("ABORT")) {
    if (args.finish()) error.error("ERR No shutdown in progress.");
    return;
  }
  bool saves = false;
  bool skips_save = false;
  bool is_forced = false;
  while (args.more()) {
    if (args.flag("SAVE")) {
      saves = true;
    } else if (args.flag("NOSAVE")) {
      skips_save = true;
    } else if (args.flag("FORCE")) {
      is_forced = true;
    } else if (!args.flag("NOW")) {
      break;
    }
  }
  args.require(!saves || !skips_save);
  if (!args.finish()) return;
  const auto& stop = call.front().options().shut_down;
  if (!stop) return error.error("ERR this node is stopped by the program it is part of");

  // As in Redis, the only sign of success is that the connection closes.
  const auto proceed = [stop, is_forced, finish = call.later()](const Status& saved) {
    if (!saved.ok() && !is_forced) {
      return fail(finish, "ERR Errors trying to SHUTDOWN: " + saved.message());
    }
    stop([finish](const Status& /*stopped*/) { finish([](Reply& /*reply*/) {}); });
  };
  call.connection().stop();
  saves ? call.node().save(proceed) : proceed(Status());
}

constexpr std::string_view kAllData = "O(n), n: bytes of all data";

const Command kRows[] = {
    row("bgrewriteaof", "", 1, kAdmin, kAllData,
        "The same as `BGSAVE SCHEDULE`: a snapshot replaces the log before it.",
        "`Background append only file rewriting started`, or `... scheduled`", bgrewriteaof,
        "0.4.0"),
    row("bgsave", "[SCHEDULE]", -1, kAdmin, kAllData,
        "Starts a SAVE, and does not wait for it. `INFO persistence` shows the outcome. While a "
        "snapshot is being written, it fails; with SCHEDULE, another one follows.",
        "`Background saving started`, or `... scheduled`", bgsave, "0.4.0"),
    row("lastsave", "", 1, kLoading | kStale | kFast | kInScripts, "O(1)",
        "When this node saved its last snapshot, or else when it started. Needs `--data-dir`.",
        "integer: Unix seconds", lastsave, "0.4.0")
        .also_in("admin dangerous"),
    row("save", "", 1, kAdmin | kUnqueued, kAllData,
        "Writes a snapshot to this node's `--data-dir`, which shortens the log and the next start. "
        "Only the caller waits. Writes are durable without it, and it is no backup: use `ram "
        "dump`.",
        "OK", save, "0.4.0"),
    row("shutdown", "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]", -1,
        kAdmin | kLoading | kStale | kUnqueued, "O(1), or that of SAVE",
        "Stops a node that has a `--data-dir`, as SIGTERM does. It stays a member and keeps its "
        "log, also with NOSAVE. SAVE first writes a snapshot; if that fails, the node stops only "
        "with FORCE. NOW has no effect, and ABORT always fails.",
        "none: the connection closes", shut_down, "0.4.0"),
};

}  // namespace persistence_family
}  // namespace

std::span<const Command> persistence_commands() {
  return persistence_family::kRows;
}

}  // namespace ram::resp
