// INFO ROLE TIME WAIT WAITAOF MODULE.
#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/glob.h"
#include "resp/admin/health.h"
#include "resp/admin/replica_wait.h"
#include "resp/admin/server_info.h"
#include "resp/admin/topology.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/every_front.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace server_family {

// Those that `user` may know of.
std::vector<TableInfo> tables_for(const std::shared_ptr<const access::User>& user,
                                  std::vector<TableInfo> tables) {
  std::erase_if(tables, [&user](const TableInfo& table) {
    return user == nullptr || !user->rights.may_use_table(table.name);
  });
  return tables;
}

void info(ControlCall& call, Reply&) {
  Front* const front = &call.front();  // outlives the reply, which is made on its thread
  const std::shared_ptr<const access::User> user = call.user();
  Node* const node = &call.node();
  const std::vector<std::string> names(call.words.begin() + 1, call.words.end());
  const Finish finish = call.later();
  const TopologyQuery query = TopologyQuery::for_roles(call);
  collect_reports(call, info_detail(names), [=](const ServerReport& report) {
    node->tables([=](Result<std::vector<TableInfo>> all) {
      if (!all.ok()) return finish([why = all.status()](Reply& reply) { reply.error(why); });
      // Shared, because callbacks are copied and there may be many tables.
      const auto tables = std::make_shared<const std::vector<TableInfo>>(*std::move(all));
      query.reply(finish, [=](const Topology& topology, Reply& reply) {
        reply.text(info_text({*front, report(), topology.status}, topology,
                             tables_for(user, *tables), names));
      });
    });
  });
}

void write_role(const Topology& topology, Reply& reply) {
  const auto as_replica = [&](std::string_view host, uint64_t port, std::string_view link) {
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(host);
    reply.integer(port);
    reply.bulk(link);
    reply.integer(topology.status.applied);
  };
  if (const ShardNode* const master = topology.other_master()) {
    return as_replica(master->host, master->port, "connected");
  }
  // As a replica that has lost its master (server_info.cc).
  if (!is_up(topology.status)) {
    return as_replica(kNoMaster, 0, is_loading(topology.status) ? "sync" : "connect");
  }
  const std::vector<ShardNode> replicas = topology.own_replicas();
  reply.array(3);
  reply.bulk("master");
  reply.integer(topology.status.applied);
  reply.array(replicas.size());
  for (const ShardNode& replica : replicas) {
    reply.array(3);
    reply.bulk(replica.host);
    reply.bulk(std::to_string(replica.port));
    reply.bulk(std::to_string(topology.offset_of(replica)));
  }
}

void role(ControlCall& call, Reply&) {
  TopologyQuery::for_roles(call).reply(call.later(), write_role);
}

void time(ControlCall& call, Reply& reply) {
  constexpr int64_t kSecondUs = 1'000'000;
  const int64_t now_us = call.wall_us();
  reply.array(2);
  reply.bulk(std::to_string(now_us / kSecondUs));
  reply.bulk(std::to_string(now_us % kSecondUs));
}

int64_t wait_timeout(Args& args) {
  constexpr int64_t kYearMs = int64_t{365} * 86'400'000;
  constexpr std::string_view kBadTimeout = "ERR timeout is not an integer or out of range";
  const int64_t timeout = args.integer(kBadTimeout);
  args.require(timeout <= kYearMs, kBadTimeout);
  args.require(timeout >= 0, "ERR timeout is negative");
  return timeout;
}

void start_wait(ControlCall& call, ReplicaWait::Goal goal, SyncedNodes wanted, int64_t timeout) {
  std::optional<Duration> most;  // 0 is for ever
  if (timeout != 0) most = std::chrono::milliseconds(timeout);
  if (!call.may_wait()) most = Duration::zero();
  const auto waiting = std::make_shared<ReplicaWait>(call.node(), call.front().clock(), goal,
                                                     wanted, most, call.later());
  waiting->start();
  if (call.may_wait()) {
    call.connection().pipeline().block(std::make_unique<BlockedCommand>(
        BlockedCommand::Handlers{
            .cancel = [waiting] { waiting->cancel(); },
            .interrupt = [waiting](const Interruption& how) { waiting->interrupt(how.error); }},
        most));
  }
}

void wait(ControlCall& call, Reply& error) {
  Args args(call.words, error);
  const auto others = static_cast<size_t>(std::max<int64_t>(args.integer(), 0));
  const int64_t timeout = wait_timeout(args);
  if (args.finish()) start_wait(call, ReplicaWait::Goal::kReceived, {.others = others}, timeout);
}

void waitaof(ControlCall& call, Reply& error) {
  constexpr std::string_view kNegative = "ERR value is out of range, must be positive";
  Args args(call.words, error);
  const bool local =
      args.integer_in(0, 1, "ERR value is out of range, value must between 0 and 1") == 1;
  const int64_t others = args.integer(kNegative);
  args.require(others >= 0, kNegative);
  const int64_t timeout = wait_timeout(args);
  args.require(!local || !call.front().options().data_dir.empty(),
               "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled. Start "
               "this node with --data-dir");
  if (!args.finish()) return;
  start_wait(call, ReplicaWait::Goal::kSynced, {local, static_cast<size_t>(others)}, timeout);
}

void module_list(ControlCall&, Reply& reply) {
  reply.array(0);
}

constexpr uint32_t kAlways = kLoading | kStale;

const Command kRows[] = {
    row("info", "[section [section ...]]", -1, kAlways | kInScripts,
        "O(n), n: connections and tables",
        "Information about the node, in the sections server, clients, memory, persistence, stats, "
        "replication, cpu, errorstats, cluster, keyspace, tables and ram. `tables` has the memory "
        "of the 100 largest tables. The sections commandstats and "
        "latencystats appear when they are named, or with `all`. They time a command from when it "
        "was read until its reply is sent, so a write includes its commit. A command that has "
        "blocked, as BLPOP or WAIT may, counts only the sending of its reply.",
        "text", info)
        .also_in("dangerous"),
    row("module", "subcommand ...", -2, kContainer, "", "Ram has no modules.", "", {}, "0.2.0"),
    help_row("module|help"),
    row("module|list", "", 2, kAdmin, "O(1)", "Ram has no modules.", "empty array", module_list,
        "0.2.0"),
    row("role", "", 1, kAlways | kFast, "O(1)",
        "Replies `master`, because every node accepts writes. With `--redis-roles leader`, only "
        "the leader does, and the others are its replicas. A node that is joining, leaving or "
        "without a quorum looks like a replica that has lost its master. RAM.STATUS has the node's "
        "role in the cluster.",
        "array: `master`, the applied index, the replicas; or `slave`, the master's host and port "
        "(`?` and 0 if there is none), `connected`, `sync` or `connect`, the applied index",
        role)
        .also_in("admin dangerous"),
    row("time", "", 1, kAlways | kFast | kInScripts, "O(1)", "The wall clock of this node.",
        "array: seconds and microseconds", time),
    row("wait", "copies timeout", 3, kBlocks, "O(1)",
        "Waits until the given number of other nodes have all writes of this connection, or until "
        "the timeout in milliseconds (0: none). An acknowledged write is on a quorum even without "
        "WAIT.",
        "integer: how many other nodes have the writes", wait)
        .also_in("connection"),
    row("waitaof", "numlocal numreplicas timeout", 4, kBlocks, "O(1)",
        "Waits until this node (if `numlocal` is 1) and the given number of other nodes have "
        "synced all writes of this connection to disk, or until the timeout in milliseconds (0: "
        "none). In a durable cluster, an acknowledged write survives a power loss even without "
        "WAITAOF.",
        "array: 1 if this node has synced the writes, otherwise 0; how many other nodes have",
        waitaof, "0.4.0")
        .also_in("connection"),
};

}  // namespace server_family
}  // namespace

std::span<const Command> server_commands() {
  return server_family::kRows;
}

}  // namespace ram::resp
