// RAM.STATUS RAM.MEMBERS RAM.DIGEST RAM.TABLES RAM.GETREV RAM.CAS RAM.OWN RAM.READS: what Redis has
// no word for.
//
// Field names are a contract with programs: add, never rename.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "api/server_port.h"
#include "base/ascii.h"
#include "resp/admin/metrics.h"
#include "resp/data/expiry_args.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/every_front.h"
#include "resp/session/front.h"
#include "value/tables/ordered_tables.h"

namespace ram::resp {
namespace {
namespace ram_family {

void write_value(const Value& value, Reply& reply) {
  if (const auto* text = std::get_if<std::string>(&value)) reply.bulk(*text);
  if (const auto* number = std::get_if<uint64_t>(&value)) reply.integer(*number);
  if (const auto* number = std::get_if<int64_t>(&value)) reply.integer(*number);
}

void write_status(const MetricSource& source, Reply& reply) {
  const auto told = [](const Metric& metric) { return !metric.name.empty(); };
  reply.map(static_cast<size_t>(std::ranges::count_if(all_metrics(), told)));
  for (const Metric& metric : all_metrics()) {
    if (!told(metric)) continue;
    reply.bulk(metric.name);
    write_value(metric.get(source), reply);
  }
}

void write_member(const Member& member, Reply& reply) {
  reply.map(member_fields().size());
  for (const MemberField& field : member_fields()) {
    reply.bulk(field.name);
    write_value(field.get(member), reply);
  }
}

void write_members(const std::vector<Member>& all, Reply& reply) {
  reply.array(all.size());
  for (const Member& member : all) write_member(member, reply);
}

void write_digest(const Digest& now, Reply& reply) {
  reply.map(3);
  reply.field("applied", now.applied);
  reply.field("revision", now.revision);
  reply.field("digest", now.digest);
}

// Ordered tables are listed even if they have no keys.
void write_tables(const std::vector<TableInfo>& with_keys, const Moment& now, Reply& reply) {
  struct Listed {
    uint64_t size = 0;
    bool is_ordered = false;
  };
  std::map<std::string_view, Listed> all;
  for (const TableInfo& table : with_keys) all[table.name].size = table.size;
  constexpr size_t kNamesPerScan = 1'024;
  const auto note = [&all](std::string_view name, const View&) { all[name].is_ordered = true; };
  uint64_t cursor = 0;
  do {
    cursor = now.scan_all(value::kKeyOrdersTable, cursor, kNamesPerScan, note);
  } while (cursor != 0);

  reply.array(all.size());
  for (const auto& [name, table] : all) {
    reply.map(table.is_ordered ? 3 : 2);
    reply.field("name", name);
    reply.field("size", table.size);
    if (table.is_ordered) reply.field("ordered", uint64_t{1});
  }
}

void status(ControlCall& call, Reply&) {
  const Front* const front = &call.front();  // outlives the reply, which is made on its thread
  collect_reports(
      call, FrontReport::Detail::kTotals,
      [front, node = &call.node(), finish = call.later()](const ServerReport& report) {
        node->status(answer_with(finish, [front, report](const NodeStatus& now, Reply& reply) {
          write_status({*front, report(), front->server().as_served(now)}, reply);
        }));
      });
}

void members(ControlCall& call, Reply&) {
  call.node().members(answer_with(call.later(), write_members));
}

void digest(ControlCall& call, Reply&) {
  call.node().digest(answer_with(call.later(), write_digest));
}

void tables(ControlCall& call, Reply&) {
  Node* const node = &call.node();
  const auto answer =
      answer_with(call.later(), [node](const std::vector<TableInfo>& with_keys, Reply& reply) {
        write_tables(with_keys, node->moment(), reply);
      });
  node->tables([node, answer](Result<std::vector<TableInfo>> with_keys) {
    // On the node's thread, so this is the store that was listed.
    if (with_keys.ok() && !has_data(node->moment())) with_keys = no_data_status();
    answer(std::move(with_keys));
  });
}

void getrev(ReadCall& call, Reply& reply) {
  const View found = call.find(call.words[1]);
  if (!found.exists()) return reply.null();
  if (found.kind() != Kind::kString) return reply.error(kWrongType);
  reply.map(2);
  reply.field("value", found.string());
  reply.field("revision", found.revision());
}

void answer_revision(const BatchResult& result, Reply& reply) {
  if (is_beyond(result, reply)) return;
  result.outcome == Outcome::kApplied ? reply.integer(result.revision) : reply.null();
}

void cas(WriteCall& call, Reply& error) {
  const std::optional<uint64_t> revision = parse_u64(call.words[2]);
  if (!revision) return error.error(kNotAnInteger);
  Args args(call.words, error, 4);
  ExpiryArgs words;
  bool keeps = false;
  while (args.more()) {
    if (args.flag("KEEPTTL")) {
      keeps = true;
    } else {
      words.take(args);
    }
  }
  args.require(!(keeps && words.unit));
  std::optional<Until> end;
  if (!args.ok() || !read_end(call, words, end, error)) return;
  if (*revision == 0) {
    call.batch.if_absent(call.table, call.words[1]);
  } else {
    call.batch.if_revision(call.table, call.words[1], *revision);
  }
  put_until(call, call.words[1], call.words[3], end, keeps);
  call.answer = answer_revision;
}

void own(WriteCall& call, Reply& error) {
  const std::string_view key = call.words[1];
  Args args(call.words, error, 3);
  const bool if_absent = args.flag("NX");
  const bool if_present = !if_absent && args.flag("XX");
  if (!args.finish()) return;
  const std::shared_ptr<const Owner> owner = call.context.owner.lock();
  if (call.may_own && owner == nullptr && call.context.node != nullptr) {
    const Status refusal = owner_refusal(*call.context.node);
    if (!refusal.ok()) return error.error("ERR " + refusal.message());
  }
  if (!call.may_own || owner == nullptr) {
    return error.error(
        "ERR RAM.OWN needs its connection, so it cannot run in a script, RAM.IN or RAM.ONCE");
  }
  if (if_absent) call.batch.if_absent(call.table, key);
  if (if_present) call.batch.if_present(call.table, key);
  call.batch.put(call.table, key, call.words[2]).own(call.table, key, *owner);
  call.answer = answer_revision;
}

void reads(ControlCall& call, Reply& reply) {
  Client& client = call.connection().client();
  if (call.words.size() == 1) {
    return reply.bulk(reads_name(client.reads));
  }
  if (call.words.size() > 2) {
    return reply.error(wrong_arity(*find_command(call.words)));
  }
  constexpr std::pair<std::string_view, Reads> kWays[] = {{"LOCAL", Reads::kLocal},
                                                          {"LEADER", Reads::kLeader},
                                                          {"QUORUM", Reads::kQuorum},
                                                          {"STALE", Reads::kStale}};
  for (const auto& [name, reads] : kWays) {
    if (!is_word(call.words[1], name)) continue;
    const Reads least = call.front().options().reads;
    if (reads < least) {
      return reply.error("ERR this node's reads are " + std::string(reads_name(least)) +
                         "; a connection may only choose a stricter mode");
    }
    client.reads = reads;
    return reply.ok();
  }
  reply.error("ERR reads are local, leader, quorum or stale");
}

constexpr uint32_t kAlways = kLoading | kStale | kReadonly;

const Command kRows[] = {
    row("ram.cas",
        "key revision value [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
        "unix-time-milliseconds | KEEPTTL]",
        -4, kWrite | kDenyOom | kFast | kRepliesRevision, one_key(use::kModify), "O(1)",
        "Compare-and-set: sets a key if its revision is `revision`, or with 0 if it is absent. The "
        "TTL options are those of SET.",
        "integer: the revision of the write, or null if the key has another revision", cas)
        .with_ttl(TtlForm::kOption, 2),
    row("ram.digest", "", 1, kAlways, {}, "O(1)",
        "A hash of the whole state. Two nodes with the same `applied` have the same `digest`.",
        "map: applied revision digest", digest),
    row("ram.getrev", "key", 2, kReadonly | kFast | kReadsRevision, one_key(use::kRead), "O(1)",
        "The value of a key, and the revision of its last change.",
        "map: value revision. Null if the key is absent", getrev)
        .capturing(Capture::kNothing),
    row("ram.members", "", 1, kAlways, {}, "O(n), n: members",
        "The members of the cluster, as this node knows them. `role` is voter or standby. `state` "
        "is up, silent, catching-up or leaving. The leader also lists nodes that have asked to "
        "join: their role and state are joining, and `waiting_for` says what they need. "
        "`lease_reason` says why another member has no read lease: silent, not-asked, "
        "leader-has-none, lags, readmission (in `readmit_ms`), behind, not-granted or off. "
        "`delayed_ms` is the total time for which committed writes have waited for that member, "
        "and `delaying_ms` the current wait. `level` is the format level that a member supports. "
        "`holds_level` means that it reports less than it could (`--hold-level`). `own_order` is "
        "always 0. `http` is the address of the member's web page, or empty. "
        "`commands_per_second` and `clients` are its load; -1 if it reports none. The same goes "
        "for `resident_bytes` and `cpu_percent` of its process. `disk_bytes` and `disk_free_bytes` "
        "are 0 if they are not known. `avoids_leading` means `--avoid-leading`. At the leader, "
        "`recently_reserved_ms` is how long the member's reservations have held back writes in the "
        "last minute. A follower has "
        "the other members' state, lag and lease from its leader's last report.",
        "array of maps: name id address client role state leader lag lease version since_ms "
        "lease_ms lease_reason readmit_ms delayed_ms delaying_ms waiting_for level holds_level "
        "own_order http commands_per_second clients disk resident_bytes cpu_percent disk_bytes "
        "disk_free_bytes avoids_leading recently_reserved_ms",
        members),
    row("ram.own", "key value [NX|XX]", -3, kWrite | kDenyOom | kFast | kOwns | kRepliesRevision,
        one_key(use::kModify), "O(1)",
        "Sets an ephemeral key, which is deleted when this connection ends for any reason: within "
        "a second, or after `--owner-timeout` if its node dies. NX sets it only if it is absent, "
        "XX only if it exists. Any other write to the key, or a new TTL, makes it an ordinary key. "
        "The node closes the connection if another client deletes or writes the key. A node that "
        "is cut off closes the connection before the cluster deletes the key. Not allowed in "
        "scripts.",
        "integer: the revision of the write, usable as a fencing token. Null if NX or XX prevented "
        "the write",
        own, "0.2.0"),
    row("ram.reads", "[local|leader|quorum|stale]", -1, kLoading | kStale | kFast, {}, "O(1)",
        "Sets the read mode of this connection. `local` reads from this node's memory while it "
        "holds a read lease, and otherwise asks the leader. `leader` always asks the leader. "
        "`quorum` also has the leader ask a quorum, and trusts no clock. These three are "
        "linearizable. `stale` returns at once what this node has, which may be old.",
        "OK. Without an argument, a bulk: the current mode", reads),
    row("ram.status", "", 1, kAlways | kFast, {}, "O(1)", "The state and metrics of this node.",
        "map: the metrics that have a RAM.STATUS name (docs/reference/metrics.md)", status),
    row("ram.tables", "", 1, kAlways | kAllTables, {}, "O(n), n: tables",
        "All tables that have keys or are ordered, and their numbers of keys, as this node has "
        "them "
        "now.",
        "array of maps: name size. An ordered table also has `ordered`, which is 1", tables),
};

}  // namespace ram_family
}  // namespace

std::span<const Command> ram_commands() {
  return ram_family::kRows;
}

}  // namespace ram::resp
