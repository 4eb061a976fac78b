// RAM.EVICT RAM.LEAVE RAM.RAISE RAM.RECOVER RAM.SHARD RAM.TRANSFER: what operators want of members.
#include <optional>
#include <string>

#include "access/users.h"
#include "api/server_port.h"
#include "base/ascii.h"
#include "resp/protocol/shard_messages.h"
#include "resp/push/completions.h"
#include "resp/registry/command_help.h"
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
  ask_to_leave(call.node(),
               [stop = options.leave, answer = answer_status(call.later())](
                   const Status& permitted) { permitted.ok() ? stop(answer) : answer(permitted); });
}

void allow_cross_slot(ControlCall& call, Reply& reply) {
  call.connection().client().allows_cross_slot = true;
  reply.ok();
}

void begin_restore(ControlCall& call, Reply& reply) {
  const ShardView view = call.server().shard_view();
  if (view.name().empty() || view.table().self) {
    return reply.error("ERR only a node with --shard whose cluster has no slots can be restored");
  }
  Client& client = call.connection().client();
  client.is_restoring = client.allows_cross_slot = true;
  reply.ok();
}

// ACL LIST adds the passwords of --password-file, which must not be copied into the rules.
void default_rules(ControlCall& call, Reply& error) {
  const access::User* const user = call.connection().login().user();
  if (user == nullptr || !user->may_run("acl|list", catalogue())) {
    return error.error("NOPERM this needs the right to run ACL LIST");
  }
  const auto write = [node = &call.node()](Reply& reply) {
    const Moment now = node->moment();
    const std::optional<Found> row = now.get(kUsersTable, access::kDefaultUser);
    reply.bulk(row ? access::Account::read(row->value).rules.text() : std::string(kRulesOfAnybody));
  };
  call.node().fence(call.barrier_options(), [finish = call.later(), write](const Status& current) {
    finish([current, write](Reply& reply) { current.ok() ? write(reply) : reply.error(current); });
  });
}

void shard_report(ControlCall& call, Reply& error) {
  if (call.words.size() > 3 || (call.words.size() == 3 && !is_word(call.words[2], "CALLS"))) {
    return error.error("ERR syntax error");
  }
  const auto write = [](const ShardReport& report, Reply& reply) {
    reply.bulk(encode_shard_report(report));
  };
  ask_shard_report(call.node(), answer_with(call.later(), write));
}

void shard_request(ControlCall& call, Reply& error) {
  const std::optional<ShardRequest> request = decode_shard_request(call.words[2]);
  if (!request) return error.error("ERR malformed request; use the ram shard of this version");
  send_shard_request(call.node(), *request, answer_status(call.later()));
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
        "deletes its files unless it is the last voter. It is refused if the others would lose "
        "their quorum.",
        "OK once the node has left, or an error if it could not leave in time. Unless it was "
        "refused, the node "
        "stops, and the connection closes",
        leave),
    row("ram.raise", "", 1, kByOperators | kAsksOthers, {}, "O(1)",
        "Raises the format level at once after a rolling upgrade, to what all members support. "
        "Older versions can then no longer join. This happens automatically after `--evict-after`. "
        "The error names a member that runs an older version or holds the level.",
        "OK, once the format level is raised", raise, "0.2.0"),
    row("ram.recover", "[OTHERS-ARE-DEAD]", -1, kByOperators, {}, "O(1)",
        "Recovers from a permanent loss of quorum. Send it to any surviving node. The survivor "
        "with the most recent data then continues as a cluster of one. Without OTHERS-ARE-DEAD "
        "nothing changes, and the error lists the missing nodes and the survivors.",
        "bulk: what was done", recover),
    row("ram.shard", "subcommand ...", -2, kContainer, "",
        "Used by `ram shard` and `ram load`. Its arguments may change.", "", {}, "0.4.0"),
    row("ram.shard|crossslot", "", 2, kLoading | kStale, {}, "O(1)",
        "Lets this connection use several slots of this shard in one request.", "OK",
        allow_cross_slot, "0.4.0"),
    row("ram.shard|defaultrules", "", 2, kByOperators | kAsksOthers, {}, "O(1)",
        "The stored rules of the user `default`, without the passwords of `--password-file`. It "
        "also needs the right to run ACL LIST.",
        "bulk", default_rules, "0.5.0"),
    help_row("ram.shard|help"),
    row("ram.shard|report", "[CALLS]", -2, kByOperators, {}, "O(n), n: nodes",
        "What this node knows of the shards. CALLS is ignored.", "bulk", shard_report, "0.4.0"),
    row("ram.shard|request", "bytes", 3, kByOperators | kAsksOthers, {}, "O(n), n: nodes",
        "Sets up, splits or repairs the shard that this node leads.", "OK", shard_request, "0.4.0"),
    row("ram.shard|restore", "", 2, kByOperators, {}, "O(1)",
        "Lets this connection read, and write with MULTI, in a shard that has lost its data. Each "
        "EXEC applies only while the shard has no slots.",
        "OK", begin_restore, "0.5.0"),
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
