// PING ECHO QUIT RESET HELLO AUTH SELECT READONLY READWRITE.
#include <optional>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "ram/version.h"
#include "resp/admin/health.h"
#include "resp/admin/server_info.h"
#include "resp/admin/topology.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/session/client_name.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace connection_family {

// `listens`: the client is in a mode in which all that it gets is an array.
void pong(const std::optional<std::string>& message, bool listens, Reply& reply) {
  if (listens) {
    reply.array(2);
    reply.bulk("pong");
    reply.bulk(message.value_or(""));
  } else {
    message ? reply.bulk(*message) : reply.simple("PONG");
  }
}

// PONG means that this node serves: balancers and pools send clients to who says it. A lease proves
// it at once. Without one the node says what it knows of itself: the question must not wait for
// other nodes, or it would fail with them.
void ping(ControlCall& call, Reply& now) {
  if (call.words.size() > 2) {
    return now.error(wrong_arity(*find_command(call.words)));
  }
  std::optional<std::string> message;
  if (call.words.size() > 1) message = call.words[1];
  if (call.in_script()) return pong(message, /*listens=*/false, now);
  const bool listens = call.connection().client().only_listens();
  if (const ShardView& shard = call.front().shard_router().view(); shard.is_copy()) {
    return now.error(shard.why_unserved());
  }
  const bool owns = call.connection().owner() != nullptr;
  ReadOptions options = call.read_options();
  if (owns && options.reads == Reads::kStale) options.reads = Reads::kLocal;
  if (call.node().may_read_all(call.barrier_options(options))) {
    pong(message, listens, now);
    return;
  }
  if (owns) {
    // After a read barrier, a connection that has lost a key is closed instead of answered.
    call.node().fence(options, [finish = call.later(), message, listens](const Status& fenced) {
      finish([fenced, message, listens](Reply& reply) {
        fenced.ok() ? pong(message, listens, reply) : reply.error(fenced);
      });
    });
    return;
  }
  call.node().status(answer_with(call.later(), [message = std::move(message), listens](
                                                   const NodeStatus& status, Reply& reply) {
    const Status unwell = why_unwell(status);
    unwell.ok() ? pong(message, listens, reply) : reply.error(unwell);
  }));
}

void echo(ControlCall& call, Reply& reply) {
  reply.bulk(call.words[1]);
}

void quit(ControlCall& call, Reply& reply) {
  reply.ok();
  call.connection().close_after_reply();
}

void reset(ControlCall& call, Reply& reply) {
  call.connection().reset();
  reply.set_version(Version::k2);
  reply.simple("RESET");
}

void say_ok(ControlCall&, Reply& reply) {
  reply.ok();
}

void select(ControlCall& call, Reply& reply) {
  const std::string_view name = call.words[1];
  if (!is_clients_table(name)) {
    return reply.error(kNoTable);
  }
  call.table = name;
  reply.ok();
}

constexpr std::string_view kFirstAuthenticate =
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH "
    "<user> <pass> option can be used to authenticate the client and select the RESP protocol "
    "version at the same time";

void auth(ControlCall& call, Reply& reply) {
  if (call.words.size() > 3) return reply.error(kSyntaxError);
  const bool is_named = call.words.size() == 3;
  if (!is_named && call.front().acl().lets_anybody_in()) {
    return reply.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  const std::string_view name = is_named ? call.words[1] : access::kDefaultUser;
  const std::string_view refused = call.connection().login().log_in(name, call.words.back());
  refused.empty() ? reply.ok() : reply.error(refused);
}

void hello(ControlCall& call, Reply& reply) {
  const Words words = call.words;
  Client& client = call.connection().client();
  Version version = client.version;
  std::optional<std::string_view> name;
  if (words.size() > 1) {
    const std::optional<int64_t> number = parse_i64(words[1]);
    if (!number) {
      return reply.error("ERR Protocol version is not an integer or out of range");
    }
    if (*number != 2 && *number != 3) {
      return reply.error("NOPROTO unsupported protocol version");
    }
    version = *number == 3 ? Version::k3 : Version::k2;
  }
  for (size_t i = 2; i < words.size(); ++i) {
    if (is_word(words[i], "AUTH") && i + 2 < words.size()) {
      const std::string_view refused = call.connection().login().log_in(words[i + 1], words[i + 2]);
      if (!refused.empty()) return reply.error(refused);
      i += 2;
    } else if (is_word(words[i], "SETNAME") && i + 1 < words.size()) {
      name = words[++i];
      const std::string error = client_name_error(*name);
      if (!error.empty()) return reply.error(error);
    } else {
      return reply.error("ERR Syntax error in HELLO option '" + one_word(words[i].substr(0, 64)) +
                         "'");
    }
  }
  if (call.connection().login().user() == nullptr) {
    const std::string_view why = call.connection().login().why_unauthenticated();
    return reply.error(why.starts_with("NOAUTH") ? kFirstAuthenticate : why);
  }
  if (name) client.name = *name;
  client.version = version;
  // The front outlives the reply, which is made on its thread.
  const auto greet = [front = &call.front(), version, id = client.id](bool is_master, Reply& to) {
    to.set_version(version);
    to.map(8);
    to.field("server", "redis");
    to.field("version", front->options().redis_version);
    to.field("proto", static_cast<uint64_t>(version));
    to.field("id", id);
    to.field("mode", front->options().redis_cluster ? "cluster" : "standalone");
    to.field("role", is_master ? "master" : "replica");
    to.bulk("modules");
    to.array(0);
    to.field("ram", ram::kVersion);
  };
  if (!call.front().options().roles_follow_leader) return greet(true, reply);
  TopologyQuery::for_roles(call).reply(call.later(), [greet](const Topology& topology, Reply& to) {
    greet(is_up(topology.status) && topology.other_master() == nullptr, to);
  });
}

AccessNeeds needs_of_auth(Words words) {
  return {.login = words.size() > 2 ? words[1] : access::kDefaultUser};
}

// HELLO 3 AUTH name password
AccessNeeds needs_of_hello(Words words) {
  for (size_t i = 2; i + 1 < words.size(); ++i) {
    if (is_word(words[i], "AUTH")) return {.login = words[i + 1]};
  }
  return {};
}

constexpr uint32_t kAlways = kNoAuth | kLoading | kStale | kFast;
constexpr uint32_t kAboutUs = kLoading | kStale | kInScripts;

const Command kRows[] = {
    row("auth", "[username] password", -2, kAlways, "O(1)",
        "Authenticates the connection. Without a username, the user is `default`.",
        "OK, or an error", auth)
        .inspected_by(needs_of_auth),
    row("echo", "message", 2, kFast | kAboutUs, "O(1)", "Returns its argument.", "bulk", echo),
    row("hello", "[version [AUTH username password] [SETNAME name]]", -1, kAlways, "O(1)",
        "Switches this connection to RESP2 or RESP3, and describes the server.",
        "map: server version proto id mode role modules ram", hello)
        .inspected_by(needs_of_hello),
    row("ping", "[message]", -1, kFast | kListening | kInScripts, "O(1)",
        "Replies if this node can serve clients. Fails with `LOADING` if the node is not yet, or "
        "no longer, part of a cluster. Fails with `CLUSTERDOWN` if it is leaving, or has had no "
        "quorum for a while.",
        "PONG, or the message as a bulk", ping),
    row("quit", "", -1, kAlways | kUnqueued | kListening, "O(1)", "Closes this connection.", "OK",
        quit),
    row("readonly", "", 1, kFast | kAboutUs, "O(1)",
        "Accepted, but has no effect. Every node serves reads and writes.", "OK", say_ok),
    row("readwrite", "", 1, kFast | kAboutUs, "O(1)",
        "Accepted, but has no effect. Every node serves reads and writes.", "OK", say_ok),
    row("reset", "", 1, kAlways | kUnqueued | kListening, "O(1)",
        "Resets this connection to its initial state.", "RESET", reset),
    row("select", "table", 2, kFast | kAboutUs | kNamesTable, "O(1)",
        "Switches this connection to another table, which can have any name. Connections start in "
        "table `0`.",
        "OK", select),
};

}  // namespace connection_family
}  // namespace

std::span<const Command> connection_commands() {
  return connection_family::kRows;
}

}  // namespace ram::resp
