#include "cli/follow/source_control.h"

#include <cstddef>
#include <optional>
#include <sstream>

#include "base/text.h"
#include "cli/load/load_redis_check.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

// The value of `name` in a line such as "slave0:ip=10.0.0.8,port=6379".
std::string info_attribute(std::string_view line, const std::string& name) {
  const size_t at = line.find(name + "=");
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + name.size() + 1);
  return std::string(line.substr(0, line.find_first_of(",\r")));
}

std::string join_address(const std::string& host, const std::string& port) {
  return printable((host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + port);
}

// Valkey has another name for the field.
std::string_view server_mode(std::string_view info) {
  const std::string_view mode = info_field(info, "redis_mode");
  return mode.empty() ? info_field(info, "server_mode") : mode;
}

// Sets `master` if the server is a replica.
Status check_is_primary(std::string_view info, std::string& master) {
  const auto field = [info](std::string_view name) { return std::string(info_field(info, name)); };
  if (server_mode(info) == "sentinel") {
    return Status::invalid("the source is a Sentinel; follow the master that it names");
  }
  if (field("role") != "slave") return {};
  master = join_address(field("master_host"), field("master_port"));
  return Status::invalid("the source is a replica; follow its master, " + master);
}

void add_replica(std::string_view line, SourceState& state) {
  const std::string host = info_attribute(line, "ip");
  const std::string port = info_attribute(line, "port");
  if (port == "0") {
    ++state.loaders;
  } else {
    state.replicas.push_back(join_address(host, port));
  }
}

Result<SourceState> parse_source_state(const std::string& info) {
  const auto field = [&info](std::string_view name) { return info_field(info, name); };
  const std::optional<uint64_t> offset = resp::parse_u64(field("master_repl_offset"));
  if (!offset || !field("ram_version").empty()) {
    return Status::invalid("the source does not replicate as Redis does; copy without --follow");
  }
  SourceState state{
      .run_id = std::string(field("run_id")),
      .id = std::string(field("master_replid")),
      .previous_id = std::string(field("master_replid2")),
      .fork_offset = resp::parse_u64(field("second_repl_offset")).value_or(1) - 1,
      .offset = *offset,
      .backlog_bytes = resp::parse_u64(field("repl_backlog_size")).value_or(0),
      .unsaved_writes = resp::parse_u64(field("rdb_changes_since_last_save")).value_or(0),
      .is_replica = field("role") == "slave",
      .was_replica = resp::parse_u64(field("total_net_repl_input_bytes")).value_or(0) > 0,
      .has_aof = field("aof_enabled") == "1",
      .has_master_link = field("master_link_status") == "up",
      .is_loading = field("loading") == "1",
      .is_shutting_down = !field("shutdown_in_milliseconds").empty()};
  if (state.previous_id.find_first_not_of('0') == std::string::npos) state.previous_id.clear();
  if (state.is_replica) {
    state.master =
        join_address(std::string(field("master_host")), std::string(field("master_port")));
  }
  std::istringstream lines(info);
  for (std::string line; std::getline(lines, line);) {
    const std::string_view name = std::string_view(line).substr(0, line.find(':'));
    if (name.starts_with("slave") && resp::parse_u64(name.substr(5))) add_replica(line, state);
    if (!name.starts_with("db") || !resp::parse_u64(name.substr(2))) continue;
    const std::optional<uint64_t> keys = resp::parse_u64(info_attribute(line, "keys"));
    if (keys) state.keys[std::string(name.substr(2))] = *keys;
  }
  return state;
}

}  // namespace

Status SourceState::check_slots(SlotRange expected) const {
  const ClusterNode* const own = own_master(cluster);
  if (own != nullptr && own->is_resharding) {
    return Status::invalid("the source is moving a slot, so its keys may be on two masters");
  }
  const std::vector<SlotRange> slots = own != nullptr ? own->slots : std::vector{kAllSlots};
  if (slots == std::vector{expected}) return {};
  return Status::invalid("the source has slots " + list_slot_ranges(slots) +
                         ", but the target has " + list_slot_ranges({&expected, 1}));
}

Result<RespValue> SourceControl::call(const std::vector<std::string_view>& words) {
  const bool was_connected = client_ != nullptr;
  if (!was_connected) {
    Result<RespClient> client = connect_(address_, timeout_);
    if (!client.ok()) return client.status();
    client_ = std::make_unique<RespClient>(std::move(*client));
  }
  std::string request;
  resp::append_command(request, words);
  Result<std::vector<RespValue>> replies = client_->call_all(request, 1);
  if (!replies.ok()) {
    client_.reset();
    // The server may have restarted, or closed an idle connection. All these commands can repeat.
    if (was_connected && words[0] != "REPLCONF") return call(words);
    return Status::unavailable(address_ + " did not answer " + std::string(words[0]));
  }
  RespValue& reply = replies->front();
  if (reply.kind != RespValue::Kind::kError) return std::move(reply);
  if (reply.reason == Reason::kPasswordRequired) {
    return Status::invalid(
        address_ + " requires a password (NOAUTH); pass it with --source-password-file FILE");
  }
  const bool passes = is_worth_retry(reply.reason, Task::kFollowSource);
  return Status(passes ? Code::kUnavailable : Code::kInvalid,
                address_ + " refuses " + std::string(words[0]) + ": " + printable(reply.text));
}

Result<SourceState> SourceControl::state() {
  master_.clear();
  const Result<RespValue> info = call({"INFO"});
  if (!info.ok()) return info.status();
  if (Status usable = check_is_primary(info->text, master_); !usable.ok()) return usable;
  Result<SourceState> state = parse_source_state(info->text);
  if (!state.ok() || server_mode(info->text) != "cluster") return state;
  const Result<RespValue> nodes = call({"CLUSTER", "NODES"});
  if (!nodes.ok()) return nodes.status();
  state->cluster = parse_cluster_nodes(nodes->text);
  if (own_master(state->cluster) != nullptr) return state;
  return Status::unavailable("the source does not list itself in CLUSTER NODES");
}

Result<SourceState> SourceControl::any_state() {
  const Result<RespValue> info = call({"INFO"});
  return info.ok() ? parse_source_state(info->text) : info.status();
}

Result<Connection> SourceControl::connect_as_replica() const {
  SourceControl replica(address_, connect_);
  const auto accepted = replica.call({"REPLCONF", "capa", "eof", "capa", "psync2"});
  if (!accepted.ok()) return accepted.status();
  // Without it, Valkey sends an old RDB format, and aborts at the first field TTL. Redis refuses
  // it.
  const auto versioned = replica.call({"REPLCONF", "version", "9.1.0"});
  if (versioned.status().code() == Code::kUnavailable) return versioned.status();
  return std::move(*replica.client_).release();
}

Result<WriteSettings> SourceControl::settings() {
  const Result<RespValue> reply = call({"CONFIG", "GET", "min-replicas-*"});
  if (!reply.ok()) return reply.status();
  WriteSettings found;
  for (size_t i = 0; i + 1 < reply->items.size(); i += 2) {
    const std::string& name = reply->items[i].text;
    if (name == "min-replicas-to-write") found.min_replicas = reply->items[i + 1].text;
    if (name == "min-replicas-max-lag") found.max_lag = reply->items[i + 1].text;
  }
  if (resp::parse_u64(found.min_replicas) && resp::parse_u64(found.max_lag)) return found;
  return Status::invalid(address_ + " has no setting min-replicas-to-write");
}

Status SourceControl::configure(const WriteSettings& settings) {
  return call({"CONFIG", "SET", "min-replicas-to-write", settings.min_replicas,
               "min-replicas-max-lag", settings.max_lag})
      .status();
}

}  // namespace ram::cli
