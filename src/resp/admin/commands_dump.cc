// RAM.DUMP returns a snapshot of all tables as commands, for `ram dump`. RAM.IN runs a write in a
// named table; dumps consist of such writes.
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "api/server_port.h"
#include "base/ascii.h"
#include "base/eviction_policy.h"
#include "resp/admin/health.h"
#include "resp/admin/server_info.h"
#include "resp/protocol/dump_part.h"
#include "resp/push/completions.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/dump_stream.h"
#include "resp/session/front.h"
#include "value/keys/key_events.h"

namespace ram::resp {
namespace {
namespace dump_family {

constexpr size_t kPieceBytes = size_t{512} << 10;

// ---- RAM.DUMP ----

// Requires: the connection exists, as it does while its reply is written.
Client& client_of(Front& front, uint64_t id) {
  return front.find(id)->client();
}

// A dump shows what ACL LIST shows, so it takes the same right.
bool may_list_users(Front& front, uint64_t client) {
  const access::User* const user = front.find(client)->login().user();
  return user != nullptr && user->may_run("acl|list", catalogue());
}

// Adds the settings and health reasons that a backup user may have no other right to read.
void add_definitions(Front& front, const NodeStatus& node, DumpStream::Options& options) {
  options.settings.emplace_back(kEvictionPolicySetting, policy_of(front));
  options.settings.emplace_back(value::kKeyEventsSetting, front.key_events().text());
  for (const HealthReason& reason : node.reasons) {
    if (reason.code == HealthCode::kShardRival) options.rivals.push_back(reason.text);
  }
}

void begin_dump(Front& front, uint64_t client, bool is_part, const NodeStatus& node, Reply& reply) {
  // A stale read succeeds in any state. A node without state would produce what looks like a
  // complete dump of an empty cluster, and one newer than any other dump.
  if (node.cluster.empty() || !front.server().serves()) {
    const Status unwell = why_unwell(front.server().as_served(node));
    return reply.error(Status::joining("this node has no data to dump yet" +
                                       (unwell.ok() ? "" : ": " + unwell.message())));
  }
  const ServedSlots served = served_slots(front.node().moment());
  if (!served.is_shard() && (is_part || !front.options().shard.empty())) {
    return reply.error("ERR this cluster has no slots; see ram shard status");
  }
  if (!is_part && served.range != kAllSlots)
    return reply.error("ERR " + std::string(kDumpNeedsShards));
  ServerState::DumpPermit permit = front.server().permit_dump(client);
  if (permit == nullptr) {
    return reply.error(
        "TRYAGAIN another client is running a dump on this node; ask another node, or wait");
  }
  DumpStream::Options options{.with_users = may_list_users(front, client),
                              .has_password_file = front.acl().users().has_passwords(),
                              .is_part = is_part};
  if (is_part) add_definitions(front, node, options);
  client_of(front, client).dump = std::make_unique<DumpStream>(
      front.node(), front.clock(), std::move(options), std::move(permit));
  reply.ok();
}

void start(ControlCall& call, Reply& error) {
  const Words words = call.words.subspan(2);
  if (words.size() > 2 || (!words.empty() && !is_word(words[0], "SHARD")) ||
      (words.size() == 2 && !is_word(words[1], "DEFINITIONS"))) {
    return error.error(wrong_arity(*find_command(call.words)));
  }
  const bool is_part = !words.empty();
  const auto begin = [front = &call.front(), id = call.connection().client().id, is_part](
                         const NodeStatus& node, Reply& reply) {
    begin_dump(*front, id, is_part, node, reply);
  };
  const Finish finish = call.later();
  call.node().fence(call.barrier_options(),
                    [finish, begin, node = &call.node()](const Status& current) {
                      if (current.ok()) return node->status(answer_with(finish, begin));
                      finish([current](Reply& reply) { reply.error(current); });
                    });
}

void write_piece(Front& front, uint64_t client, Reply& reply) {
  std::unique_ptr<DumpStream>& dump = client_of(front, client).dump;
  if (dump == nullptr) return reply.error("ERR no dump is under way; RAM.DUMP START begins one");
  if (dump->has_users() && !dump->is_over() && !may_list_users(front, client)) {
    dump->give_up("it contains the users, and this connection may no longer run ACL LIST");
  }
  const std::optional<std::string> piece = dump->next(kPieceBytes);
  if (piece) return reply.bulk(*piece);
  dump->why_over().empty() ? reply.null() : reply.error("ERR " + dump->why_over());
  dump.reset();
}

// Replies in a later turn, so that other clients are served between two pieces.
void next(ControlCall& call, Reply&) {
  const Client& client = call.connection().client();
  const auto answer = [finish = call.later(), front = &call.front(), id = client.id] {
    finish([front, id](Reply& reply) { write_piece(*front, id, reply); });
  };
  client.dump == nullptr ? answer() : client.dump->prepare(answer);
}

// ---- RAM.IN ----

void in(WriteCall& call, Reply& error) {
  const Words words = call.words.subspan(2);
  if (!is_clients_table(call.words[1])) return error.error(kNoTable);
  const Command* const command = find_command(words);
  if (command == nullptr) return error.error(unknown_command(words));
  // Dumps wrap their users in RAM.IN, so that neither Redis nor a pipe into ram applies them.
  if (command->has(kAdmin)) {
    return error.error(
        "ERR RAM.IN runs no administrative command; restore the users of a dump with ram load "
        "--users");
  }
  const auto* const write = std::get_if<WriteHandler>(&command->handler);
  const KeySpecs& keys = command->keys;
  const bool has_one_key = keys.first == 1 && (keys.last == 1 || words.size() == 2);
  if (write == nullptr || !has_one_key || keys.are_scattered ||
      (arity_fits(*command, words) && command->needs(words).destination_table)) {
    return error.error("ERR RAM.IN is for writes of one key; SELECT the table for others");
  }
  if (!arity_fits(*command, words)) return error.error(wrong_arity(*command));
  call.table = call.words[1];
  call.words = words;
  (*write)(call, error);
}

const Command kRows[] = {
    row("ram.dump", "subcommand ...", -2, kContainer, "",
        "Reads all tables from one snapshot, as commands (docs/formats/dump.md). `ram dump` writes "
        "them to a file.",
        "", {}, "0.2.0"),
    row("ram.dump|next", "", 2, kReadonly | kAdmin | kAllTables | kReadsAllKeys, "O(n), n: bytes",
        "The next commands of the dump, about 512 KiB, or none if it has none ready. The dump is "
        "abandoned if the client reads nothing for 20 s.",
        "bulk; null at the end", next, "0.2.0"),
    row("ram.dump|start", "[SHARD [DEFINITIONS]]", -2,
        kReadonly | kAdmin | kAsksOthers | kAllTables | kReadsAllKeys, "O(n), n: tables",
        "Starts a dump of the current snapshot for this connection. Each node runs one dump at a "
        "time. The dump contains the users only if the connection may run ACL LIST. A shard "
        "requires SHARD, and then also reports its settings. DEFINITIONS is ignored.",
        "OK", start, "0.2.0"),
    row("ram.in", "table command key [argument [argument ...]]", -4,
        kWrite | kDenyOom | kWraps | kNamesTable, {key_at(3, use::kRW)}, "O(1)",
        "Runs a write of one key in the given table, whichever table is selected.",
        "that of the command", in, "0.2.0"),
};

}  // namespace dump_family
}  // namespace

std::span<const Command> dump_commands() {
  return dump_family::kRows;
}

}  // namespace ram::resp
