// RAM.EVICT RAM.LEAVE RAM.RAISE RAM.RECOVER RAM.TRANSFER: what operators want of members.
#include <string>

#include "base/ascii.h"
#include "resp/push/completions.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace cluster_family {

Callback<Status> answer_status(const Finish& finish) {
  return [finish](const Status& status) {
    finish([status](Reply& reply) { status.ok() ? reply.ok() : reply.error(status); });
  };
}

void evict(ControlCall& call, Reply&) {
  call.node().evict(call.words[1], {}, answer_status(call.later()));
}

void transfer(ControlCall& call, Reply& error) {
  if (call.words.size() > 2) {
    return error.error(wrong_arity(*find_command("ram.transfer")));
  }
  if (call.words.size() > 1 && call.words[1].empty()) {
    return error.error("ERR the name is empty; omit it to transfer to any voter that is ready");
  }
  call.node().transfer(call.words.size() > 1 ? call.words[1] : std::string_view(), {},
                       answer_status(call.later()));
}

void raise(ControlCall& call, Reply&) {
  call.node().raise({}, answer_status(call.later()));
}

void recover(ControlCall& call, Reply& error) {
  const bool dead = call.words.size() > 1;
  if (call.words.size() > 2 || (dead && !is_word(call.words[1], "OTHERS-ARE-DEAD"))) {
    return error.error("ERR syntax error");
  }
  call.node().recover(dead, answer_with(call.later(), [](const std::string& report, Reply& reply) {
                        reply.bulk(report);
                      }));
}

// Whoever has the process stop has the front answer this before its connections close.
void leave(ControlCall& call, Reply& error) {
  const FrontOptions& options = call.front().options();
  if (!options.leave) {
    return error.error("ERR this node is stopped by the program it is part of");
  }
  options.leave(answer_status(call.later()));
}

constexpr uint32_t kByOperators = kAdmin | kLoading | kStale;

const Command kRows[] = {
    row("ram.evict", "name", 2, kByOperators | kAsksOthers, {}, "O(1)",
        "Removes a dead member from the cluster. A live member is refused. This happens "
        "automatically after `--evict-after`.",
        "OK, once the member is removed", evict),
    row("ram.leave", "", 1, kByOperators, {}, "O(1)",
        "Makes this node leave the cluster and stop, as SIGTERM does. Other nodes take over first, "
        "so no client has to wait. Unlike SIGTERM, it also removes a node with `--data-dir`, and "
        "deletes its files unless it is the last voter.",
        "OK once the node has left, or an error if it could not leave in time. Either way it "
        "stops, and the connection closes",
        leave),
    row("ram.raise", "", 1, kByOperators | kAsksOthers, {}, "O(1)",
        "Raises the cluster level at once after a rolling upgrade, to what all members support. "
        "Older versions can then no longer join. This happens automatically after `--evict-after`. "
        "The error names a member that runs an older version or holds the level.",
        "OK, once the level is raised", raise, "0.2.0"),
    row("ram.recover", "[OTHERS-ARE-DEAD]", -1, kByOperators, {}, "O(1)",
        "Recovers from a permanent loss of quorum. Send it to any surviving node. The survivor "
        "with the most recent data then continues as a cluster of one. Without OTHERS-ARE-DEAD "
        "nothing changes, and the error lists the missing nodes and the survivors.",
        "bulk: what was done", recover),
    row("ram.transfer", "[name]", -1, kByOperators | kAsksOthers, {}, "O(1)",
        "Transfers leadership to the named voter, or to any voter that is ready.",
        "OK, once leadership has moved", transfer),
};

}  // namespace cluster_family
}  // namespace

std::span<const Command> cluster_commands() {
  return cluster_family::kRows;
}

}  // namespace ram::resp
