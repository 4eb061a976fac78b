// CLIENT: about this connection, and the others of this server.
#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/client_line.h"
#include "resp/session/client_name.h"
#include "resp/session/connection.h"
#include "resp/session/every_front.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace client_family {

void client_id(ControlCall& call, Reply& reply) {
  reply.integer(call.connection().client().id);
}

void client_getname(ControlCall& call, Reply& reply) {
  const std::string& name = call.connection().client().name;
  name.empty() ? reply.null() : reply.bulk(name);
}

void client_setname(ControlCall& call, Reply& reply) {
  const std::string error = client_name_error(call.words[2]);
  if (!error.empty()) return reply.error(error);
  call.connection().client().name = call.words[2];
  reply.ok();
}

void client_setinfo(ControlCall& call, Reply& reply) {
  Client& client = call.connection().client();
  const bool is_name = is_word(call.words[2], "LIB-NAME");
  if (!is_name && !is_word(call.words[2], "LIB-VER")) {
    return reply.error("ERR Unrecognized option '" + one_word(call.words[2].substr(0, 64)) + "'");
  }
  const std::string error = client_name_error(call.words[3], is_name ? "lib-name" : "lib-ver");
  if (!error.empty()) return reply.error(error);
  (is_name ? client.library_name : client.library_version) = call.words[3];
  if (is_name) client.sentinel_library = sentinel_library_named(client.library_name);
  reply.ok();
}

// ON or OFF; nothing: neither.
std::optional<bool> switch_of(std::string_view word) {
  if (is_word(word, "ON")) return true;
  if (is_word(word, "OFF")) return false;
  return std::nullopt;
}

void client_no_evict(ControlCall& call, Reply& reply) {
  const std::optional<bool> on = switch_of(call.words[2]);
  if (!on) return reply.error(kSyntaxError);
  call.connection().client().no_evict = *on;
  reply.ok();
}

void client_no_touch(ControlCall& call, Reply& reply) {
  const std::optional<bool> on = switch_of(call.words[2]);
  if (!on) return reply.error(kSyntaxError);
  call.connection().client().no_touch = *on;
  reply.ok();
}

void client_reply(ControlCall& call, Reply& reply) {
  Client& client = call.connection().client();
  if (is_word(call.words[2], "SKIP")) {
    // Silent replies stay silent; there is nothing to skip.
    client.skip_next_reply = !client.replies_off;
    return;
  }
  const std::optional<bool> on = switch_of(call.words[2]);
  if (!on) return reply.error(kSyntaxError);
  client.replies_off = !*on;
  client.skips_this_reply = false;
  if (*on) reply.ok();
}

}  // namespace client_family
}  // namespace

std::string client_line(const Connection& connection, Instant now) {
  const Client& client = connection.client();
  const auto seconds = [&](Instant since) {
    return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(now - since).count());
  };
  std::string flags;
  if (client.is_monitor) flags.push_back('O');
  if (connection.is_blocked()) flags.push_back('b');
  if (connection.closing()) flags.push_back('c');
  if (client.no_evict) flags.push_back('e');
  if (client.no_touch) flags.push_back('T');
  const TrackingState* const tracked = client.tracked.get();
  if (tracked != nullptr) flags.push_back('t');
  if (tracked != nullptr && tracked->is_broken) flags.push_back('R');
  if (tracked != nullptr && tracked->broadcasts) flags.push_back('B');
  if (!client.topics.empty()) flags.push_back('P');
  if (client.in_multi()) flags.push_back('x');
  if (flags.empty()) flags.push_back('N');
  std::string line = "id=" + std::to_string(client.id);
  line += " addr=" + client.address + " laddr=" + client.local_address + " fd=-1";
  line += " name=" + client.name;
  line += " age=" + seconds(client.connected_at) + " idle=" + seconds(client.active_at);
  line += " flags=" + flags + " db=" + one_word(client.table);
  const auto topics = [&client](ChannelKind kind) {
    return std::to_string(client.topics.count(kind));
  };
  line += " sub=" + topics(ChannelKind::kPlain) + " psub=" + topics(ChannelKind::kPattern) +
          " ssub=" + topics(ChannelKind::kSharded) + " multi=";
  line += client.in_multi() ? std::to_string(client.transaction->commands.size()) : "-1";
  line += " qbuf=" + std::to_string(connection.input_bytes());
  line += " qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0";
  line += " oll=" + std::to_string(connection.queued());
  line += " omem=" + std::to_string(connection.output_bytes());
  line += " tot-mem=" + std::to_string(connection.input_bytes() + connection.output_bytes());
  line += " events=r cmd=";
  line += client.last_command == nullptr ? "NULL" : client.last_command->name;
  line += " user=" + one_word(connection.login().claimed().name) +
          " redir=" + (tracked == nullptr ? "-1" : std::to_string(tracked->redirect)) +
          " resp=" + std::to_string(static_cast<int>(client.version));
  line += " lib-name=" + client.library_name + " lib-ver=" + client.library_version;
  line += " io-thread=" + std::to_string(client.io_thread);
  line += " tot-cmds=" + std::to_string(client.commands);
  return line;
}

namespace {
namespace client_family {

void client_info(ControlCall& call, Reply& reply) {
  reply.text(client_line(call.connection(), call.front().clock().now()) + "\n");
}

// What Redis has. Of ours each is normal, or subscribes to something.
bool is_client_type(std::string_view word) {
  for (const std::string_view type : {"NORMAL", "MASTER", "REPLICA", "SLAVE", "PUBSUB"}) {
    if (is_word(word, type)) return true;
  }
  return false;
}
bool is_of_type(const Client& client, std::string_view type) {
  return type.empty() || is_word(type, client.topics.empty() ? "NORMAL" : "PUBSUB");
}

using ClientLines = std::map<uint64_t, std::string>;  // by id

// Of the clients with these ids; if there are no ids, of all clients of this type.
ClientLines lines_of(Front& front, const std::vector<uint64_t>& ids, std::string_view type) {
  const Instant now = front.clock().now();
  ClientLines lines;
  const auto add = [&](const Connection& connection) {
    if (connection.gone() || !is_of_type(connection.client(), type)) return;
    lines.emplace(connection.client().id, client_line(connection, now));
  };
  if (ids.empty()) front.for_each_connection(add);
  for (const uint64_t id : ids) {
    if (const Connection* const connection = front.find(id)) add(*connection);
  }
  return lines;
}

void write_lines(const std::vector<ClientLines>& fronts, const std::vector<uint64_t>& ids,
                 Reply& reply) {
  std::map<uint64_t, std::string_view> all;
  for (const ClientLines& lines : fronts) all.insert(lines.begin(), lines.end());
  std::string text;
  if (ids.empty()) {
    for (const auto& [id, line] : all) text.append(line).append("\n");
  }
  for (const uint64_t id : ids) {
    if (all.contains(id)) text.append(all[id]).append("\n");
  }
  reply.text(text);
}

void client_list(ControlCall& call, Reply& reply) {
  const Words words = call.words;
  std::vector<uint64_t> ids;
  std::string type;
  if (words.size() == 4 && is_word(words[2], "TYPE")) {
    if (!is_client_type(words[3])) {
      return reply.error("ERR Unknown client type '" + one_word(words[3].substr(0, 64)) + "'");
    }
    type = words[3];
  } else if (words.size() >= 4 && is_word(words[2], "ID")) {
    for (const std::string_view word : words.subspan(3)) {
      const std::optional<int64_t> id = parse_i64(word);
      if (!id) return reply.error("ERR Invalid client ID");
      ids.push_back(static_cast<uint64_t>(*id));
    }
  } else if (words.size() != 2) {
    return reply.error(kSyntaxError);
  }
  ask_every_front(
      call, reply, [ids, type](Front& front) { return lines_of(front, ids, type); },
      [ids](const std::vector<ClientLines>& fronts, Reply& to) { write_lines(fronts, ids, to); });
}

// Which clients CLIENT KILL means: all that are set must match.
struct KillFilter {
  std::optional<uint64_t> id;
  std::optional<std::string> address;
  std::optional<std::string> local_address;
  std::string type;
  std::optional<std::string> user;
  int64_t age_seconds_min = 0;
  Instant now;  // that ages are measured at
  bool skip_me = true;

  bool matches(const Connection& connection) const {
    const Client& client = connection.client();
    if (connection.gone()) return false;
    if (id && client.id != *id) return false;
    if (address && client.address != *address) return false;
    if (local_address && client.local_address != *local_address) return false;
    if (user && connection.login().claimed().name != *user) return false;
    const auto age = std::chrono::floor<std::chrono::seconds>(now - client.connected_at);
    if (age_seconds_min > 0 && age.count() < age_seconds_min) return false;
    return is_of_type(client, type);
  }
};

// Nothing: the options are good; else the error.
std::optional<std::string> parse_kill(Words options, KillFilter& filter) {
  for (size_t i = 0; i < options.size(); i += 2) {
    if (i + 1 == options.size()) return std::string(kSyntaxError);
    const std::string_view value = options[i + 1];
    if (is_word(options[i], "ID")) {
      filter.id = parse_u64(value);
      if (!filter.id || *filter.id == 0) return "ERR client-id should be greater than 0";
    } else if (is_word(options[i], "ADDR")) {
      filter.address = value;
    } else if (is_word(options[i], "LADDR")) {
      filter.local_address = value;
    } else if (is_word(options[i], "TYPE")) {
      if (!is_client_type(value)) {
        return "ERR Unknown client type '" + one_word(value.substr(0, 64)) + "'";
      }
      filter.type = value;
    } else if (is_word(options[i], "USER")) {
      filter.user = value;
    } else if (is_word(options[i], "MAXAGE")) {
      const std::optional<int64_t> seconds = parse_i64(value);
      if (!seconds) return "ERR maxage is not an integer or out of range";
      if (*seconds <= 0) return "ERR maxage should be greater than 0";
      filter.age_seconds_min = *seconds;
    } else if (is_word(options[i], "SKIPME")) {
      if (!is_word(value, "YES") && !is_word(value, "NO")) return std::string(kSyntaxError);
      filter.skip_me = is_word(value, "YES");
    } else {
      return std::string(kSyntaxError);
    }
  }
  return std::nullopt;
}

// A user that this node does not know has no clients here. It may have just been created at another
// node, so only a read barrier shows whether the name is wrong.
void reply_to_unknown_user(ControlCall& call, const std::string& name) {
  Front* const front = &call.front();  // outlives the reply, which is made on its thread
  call.node().fence(call.barrier_options(),
                    [front, name, finish = call.later()](const Status& status) {
                      finish([front, name, status](Reply& reply) {
                        if (!status.ok()) return reply.error(status);
                        if (front->acl().find(name) != nullptr) return reply.integer(uint64_t{0});
                        reply.error("ERR No such user '" + one_word(name.substr(0, 64)) + "'");
                      });
                    });
}

void client_kill(ControlCall& call, Reply& reply) {
  KillFilter filter;
  filter.now = call.front().clock().now();
  const bool by_address = call.words.size() == 3;
  if (by_address) {
    filter.address = call.words[2];
    filter.skip_me = false;
  } else if (const auto error = parse_kill(call.words.subspan(2), filter)) {
    return reply.error(*error);
  }
  if (filter.user && call.front().acl().find(*filter.user) == nullptr) {
    return reply_to_unknown_user(call, *filter.user);
  }
  Connection* const self = &call.connection();  // exists when its reply is written
  const bool kills_self = !filter.skip_me && filter.matches(*self);
  const auto kill_others = [filter, own_id = self->client().id](Front& front) {
    uint64_t killed = 0;
    const auto kill = [&](Connection& connection) {
      if (connection.client().id == own_id || !filter.matches(connection)) return;
      connection.kill({.why = "that CLIENT KILL has named", .severity = Severity::kInfo});
      ++killed;
    };
    if (!filter.id) {
      front.for_each_connection(kill);
    } else if (Connection* const connection = front.find(*filter.id)) {
      kill(*connection);
    }
    return killed;
  };
  ask_every_front(call, reply, kill_others, [=](const std::vector<uint64_t>& fronts, Reply& to) {
    if (kills_self) self->close_after_reply();
    const uint64_t killed = std::accumulate(fronts.begin(), fronts.end(), uint64_t{kills_self});
    if (!by_address) return to.integer(killed);
    killed > 0 ? to.ok() : to.error("ERR No such client");
  });
}

void client_unblock(ControlCall& call, Reply& reply) {
  if (call.words.size() > 4) {
    return reply.error("ERR unknown subcommand or wrong number of arguments for '" +
                       std::string(call.words[1]) + "'. Try CLIENT HELP.");
  }
  Args args(call.words, reply, 2);
  const std::string_view id_word = args.next();
  std::string_view error;
  if (args.more()) {
    error = args.choice<std::string_view>(
        {{"TIMEOUT", ""}, {"ERROR", "UNBLOCKED client unblocked via CLIENT UNBLOCK"}},
        "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const auto id = static_cast<uint64_t>(args.to_integer(id_word));
  if (!args.finish()) return;
  const auto unblock = [id, error](Front& front) -> uint64_t {
    Connection* const connection = front.find(id);
    if (connection == nullptr || connection->gone() || !connection->is_blocked()) return 0;
    connection->pipeline().blocked()->interrupt({.error = std::string(error)});
    return 1;
  };
  ask_every_front(call, reply, unblock, [](const std::vector<uint64_t>& fronts, Reply& to) {
    to.integer(std::accumulate(fronts.begin(), fronts.end(), uint64_t{0}));
  });
}

constexpr uint32_t kAboutUs = kLoading | kStale | kKeepsCaching;

const Command kRows[] = {
    row("client", "subcommand ...", -2, kContainer, "",
        "Commands about this connection and others.", "", {}),
    row("client|getname", "", 2, kAboutUs, "O(1)", "The name of this connection.",
        "bulk; null if it has none", client_getname),
    help_row("client|help", kKeepsCaching),
    row("client|id", "", 2, kAboutUs, "O(1)",
        "The ID of this connection. A server never uses an ID twice.", "integer", client_id),
    row("client|info", "", 2, kAboutUs, "O(1)", "This connection's line of CLIENT LIST.", "text",
        client_info),
    row("client|kill",
        "address:port | [ID id] [ADDR address:port] [LADDR address:port] "
        "[TYPE type] [USER name] [SKIPME yes|no] [MAXAGE seconds]",
        -3, kAboutUs | kAdmin, "O(n), n: connections; O(log n) with ID",
        "Closes the connections of this node that match all filters. MAXAGE matches those that are "
        "at least that old.",
        "OK or an error for the first form, otherwise an integer: how many were closed",
        client_kill),
    row("client|list", "[TYPE type] [ID id [id ...]]", -2, kAboutUs | kAdmin,
        "O(n), n: connections", "One line for each connection of this node.", "text", client_list),
    row("client|no-evict", "ON|OFF", 3, kAboutUs | kAdmin, "O(1)",
        "Accepted, but has no effect. The limits on unread replies apply to every client.", "OK",
        client_no_evict),
    row("client|no-touch", "ON|OFF", 3, kAboutUs, "O(1)",
        "With ON, the reads of this connection do not count for LRU and LFU eviction, except "
        "TOUCH.",
        "OK", client_no_touch),
    row("client|reply", "ON|OFF|SKIP", 3, kAboutUs, "O(1)",
        "Turns the replies of this connection on or off, or skips the next one.",
        "OK for ON, otherwise none", client_reply),
    row("client|setinfo", "LIB-NAME name | LIB-VER version", 4, kAboutUs, "O(1)",
        "Records the name or version of the client library.", "OK", client_setinfo),
    row("client|setname", "name", 3, kAboutUs, "O(1)", "Names this connection.", "OK",
        client_setname),
    row("client|unblock", "id [TIMEOUT|ERROR]", -3, kAboutUs | kAdmin, "O(log n), n: connections",
        "Ends the wait of a blocked client of this node. If its pop has been sent already, it "
        "still gets the element.",
        "integer: 1 if the client was blocked, otherwise 0", client_unblock, "0.3.0"),
};

}  // namespace client_family
}  // namespace

std::span<const Command> client_commands() {
  return client_family::kRows;
}

}  // namespace ram::resp
