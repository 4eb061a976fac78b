// Starting and stopping the node, its status, and the operator's calls.

#include <initializer_list>
#include <optional>
#include <string>
#include <utility>

#include "api/server_port.h"
#include "base/memory_room.h"
#include "beam/c_src/instance.h"
#include "beam/c_src/nifs.h"

namespace ram::beam::nif {
namespace {

Term make_map(ErlNifEnv* env, std::initializer_list<std::pair<std::string_view, Term>> fields) {
  Term map = enif_make_new_map(env);
  for (const auto& [name, value] : fields) {
    enif_make_map_put(env, map, make_atom(env, name), value, &map);
  }
  return map;
}

std::vector<std::string> get_addresses(ErlNifEnv* env, Term list) {
  std::vector<std::string> addresses;
  for (Term address = 0; enif_get_list_cell(env, list, &address, &list) != 0;) {
    addresses.emplace_back(get_bytes(env, address));
  }
  return addresses;
}

// Copies the fields that a map has into NodeOptions. ram_config has checked their types.
class OptionReader {
 public:
  OptionReader(ErlNifEnv* env, Term map) : env_(env), map_(map) {}

  bool has(std::string_view name) const { return find(name).has_value(); }

  void read(std::string_view name, std::string& field) const {
    if (const auto term = find(name)) field = get_bytes(env_, *term);
  }
  void read(std::string_view name, std::vector<std::string>& field) const {
    if (const auto term = find(name)) field = get_addresses(env_, *term);
  }
  void read(std::string_view name, size_t& field) const {
    if (const auto term = find(name)) field = get_unsigned(env_, *term);
  }
  void read(std::string_view name, std::optional<unsigned>& field) const {
    if (const auto term = find(name)) field = static_cast<unsigned>(get_unsigned(env_, *term));
  }
  void read(std::string_view name, std::chrono::nanoseconds& field) const {
    if (const auto term = find(name)) field = get_timeout(env_, *term);
  }
  void read(std::string_view name, double& field) const {
    const auto term = find(name);
    if (term && enif_get_double(env_, *term, &field) == 0) throw BadArgument();
  }
  // `words` are the atoms for the values 0, 1 and so on.
  template <class Choice>
  void read(std::string_view name, Choice& field,
            std::initializer_list<std::string_view> words) const {
    const auto term = find(name);
    if (!term) return;
    const auto* const word =
        std::ranges::find(words, *term, [this](auto each) { return make_atom(env_, each); });
    if (word == words.end()) throw BadArgument();
    field = static_cast<Choice>(word - words.begin());
  }

 private:
  std::optional<Term> find(std::string_view name) const {
    Term value = 0;
    if (enif_get_map_value(env_, map_, make_atom(env_, name), &value) == 0) return {};
    return value;
  }

  ErlNifEnv* env_;
  Term map_;
};

// By name, so that the log survives a restart of that process.
void send_log_line(Severity severity, std::string_view line) {
  const std::unique_ptr<ErlNifEnv, decltype(&enif_free_env)> env(enif_alloc_env(), enif_free_env);
  ErlNifPid to;
  if (enif_whereis_pid(calling_env, make_atom(env.get(), "ram_log"), &to) == 0) return;
  const Term level = enif_make_int(env.get(), static_cast<int>(severity));
  enif_send(
      calling_env, &to, env.get(),
      make_tuple(env.get(), make_atom(env.get(), "log"), level, make_binary(env.get(), line)));
}

Term make_result(ErlNifEnv* env, const Status& result) {
  return result.ok() ? atoms.ok : make_failure(env, result);
}

Term make_underscored_atom(ErlNifEnv* env, std::string_view name) {
  std::string underscored(name);
  std::ranges::replace(underscored, '-', '_');
  return make_atom(env, underscored);
}

Term make_health_codes(ErlNifEnv* env, const std::vector<HealthReason>& reasons) {
  std::vector<Term> codes;
  codes.reserve(reasons.size());
  for (const HealthReason& reason : reasons) {
    codes.push_back(make_underscored_atom(env, health_code_name(reason.code)));
  }
  return make_list(env, codes);
}

// A new node that waits for its vote reports itself as joining for as long as a voter is down. With
// a read lease it is current and serves, so this reports its state as ok, and does not count
// joining as down. A member that takes no lease serves through the leader.
void count_serving_as_joined(NodeStatus& node) {
  constexpr uint64_t kUsualLagMax = 1'024;  // entries
  const bool keeps_up =
      node.role == NodeRole::kStandby && node.commit <= node.applied + kUsualLagMax;
  const bool asks_leader = node.lease_reason == NoLease::kNotAsked ||
                           node.lease_reason == NoLease::kLeaderHasNone ||
                           (node.lease_reason == NoLease::kClock && !node.clock_distrusted);
  const bool serves = node.lease || (node.lease_reason == NoLease::kOff && node.waits_for_disk) ||
                      (asks_leader && keeps_up);
  if (node.state != NodeState::kJoining || !serves) return;
  node.state = NodeState::kOk;
  std::erase_if(node.reasons,
                [](const HealthReason& reason) { return reason.code == HealthCode::kJoining; });
  node.health = Health::kOk;
  for (const HealthReason& reason : node.reasons) {
    node.health = std::max(node.health, reason.severity);
  }
}

Term make_status(ErlNifEnv* env, NodeStatus node, const std::string& address) {
  count_serving_as_joined(node);
  const auto number = [env](uint64_t value) { return enif_make_uint64(env, value); };
  return make_map(
      env, {{"state", make_underscored_atom(env, state_name(node.state))},
            {"health", make_atom(env, health_name(node.health))},
            {"health_reason", make_binary(env, health_reason(node.reasons))},
            {"health_codes", make_health_codes(env, node.reasons)},
            {"address", make_binary(env, address)},
            {"name", make_binary(env, node.name)},
            {"durable", make_boolean(env, node.durable)},
            {"disk", make_atom(env, disk_state_name(node.disk.state))},
            {"disk_start",
             make_atom(env, node.disk.loading ? "loading" : disk_start_name(node.disk.start))},
            {"disk_bytes", number(node.disk.bytes)},
            {"cluster", make_binary(env, node.cluster)},
            {"leader", make_binary(env, node.leader)},
            {"waiting_for", make_binary(env, node.waiting_for)},
            {"waits_for_disk", make_boolean(env, node.waits_for_disk)},
            {"version", make_binary(env, node.version)},
            {"level", number(node.level)},
            {"lease", make_boolean(env, node.lease)},
            {"clock_guard", make_binary(env, node.clock_guard)},
            {"clock_stalls", number(node.clock_stalls)},
            {"revision", number(node.revision)},
            {"memory", number(node.memory_bytes)},
            {"max_memory", number(node.memory_bytes_max)},
            {"reads_local", number(node.reads_local)},
            {"reads_waited", number(node.reads_waited)},
            {"reads_asked", number(node.reads_asked)},
            {"reads_refused", number(node.reads_refused)},
            {"writes", number(node.writes)},
            {"expired_keys", number(node.expired_keys)},
            {"evicted_keys", number(node.evicted_keys)}});
}

Term make_members(ErlNifEnv* env, const std::vector<Member>& all) {
  std::vector<Term> rows;
  for (const Member& member : all) {
    if (member.state == MemberState::kJoining) continue;
    rows.push_back(make_map(env, {{"name", make_binary(env, member.name)},
                                  {"address", make_binary(env, member.address)},
                                  {"voter", make_boolean(env, member.voter)}}));
  }
  return make_list(env, rows);
}

}  // namespace

Term start(ErlNifEnv* env, const Term* arguments) {
  NodeOptions options;
  const OptionReader map(env, arguments[0]);
  map.read("name", options.name);
  map.read("listen", options.cluster_listen);
  map.read("advertise", options.advertise);
  map.read("join", options.join);
  map.read("secret", options.cluster_secret);
  map.read("secret_file", options.cluster_secret_file);
  map.read("data_dir", options.data_dir);
  map.read("count_downtime", options.count_downtime, {"false", "true"});
  map.read("revisions_from_clock", options.revisions_from_clock, {"false", "true"});
  map.read("no_bootstrap", options.no_bootstrap, {"false", "true"});
  map.read("adopt_options", options.adopt_options, {"false", "true"});
  map.read("keep_voters", options.keep_voters);
  map.read("failover_after", options.failover_after);
  map.read("owner_timeout", options.owner_timeout);
  map.read("leave_timeout", options.leave_timeout);
  map.read("evict_after", options.evict_after);
  map.read("max_voters", options.voters_max);
  options.memory_bytes_max = SIZE_MAX;  // without the key, the limit of the other members applies
  map.read("max_memory", options.memory_bytes_max);
  options.memory_bytes_max_is_set = true;
  map.read("watch_history", options.watch_history_bytes);
  map.read("clock_drift", options.clock_drift);
  map.read("clock_device", options.clock_device);
  map.read("hold_level", options.hold_level);
  map.read("leases", options.leases, {"false", "true"});
  map.read("non_voting", options.non_voting, {"false", "true"});
  map.read("no_read_lease", options.no_read_lease, {"false", "true"});
  map.read("avoid_leading", options.avoid_leading, {"false", "true"});
  map.read("reads", options.reads, {"local", "leader", "quorum"});
  map.read("when_full", options.when_full,
           {"refuse", "expire_first", "evict_oldest", "allkeys_lru", "allkeys_lfu", "volatile_lru",
            "volatile_lfu"});
  map.read("log_level", options.log_from, {"debug", "info", "warning", "error"});
  bool is_isolating = false;
  map.read("test_isolation", is_isolating, {"false", "true"});
  isolates_tests.store(is_isolating);
  options.given = {.failover_after = map.has("failover_after"),
                   .owner_timeout = map.has("owner_timeout"),
                   .voters_max = map.has("max_voters"),
                   .leases = map.has("leases"),
                   .clock_drift = map.has("clock_drift")};
  options.rename = true;  // many platforms change the node name with each deploy
  options.wait_for_join = true;
  options.log = send_log_line;
  return make_result(env, start_node(std::move(options)));
}

Term stop(ErlNifEnv* env, const Term* /*arguments*/) {
  return make_result(env, stop_node(/*leaves=*/false));
}

Term leave(ErlNifEnv* env, const Term* /*arguments*/) {
  return make_result(env, stop_node(/*leaves=*/true));
}

Term available_memory(ErlNifEnv* env, const Term* /*arguments*/) {
  return enif_make_uint64(env, memory_room().bytes);
}

Term set_join(ErlNifEnv* env, const Term* arguments) {
  std::vector<std::string> addresses = get_addresses(env, arguments[0]);
  const PinnedNode node;
  return node ? make_result(env, node->set_join(std::move(addresses))) : atoms.stopped;
}

Term status(ErlNifEnv* env, const Term* arguments) {
  return ask_node(env, arguments[0], [](Node& node, const Reply& reply) {
    node.status(reply.with([address = node.address()](ErlNifEnv* to, const NodeStatus& found) {
      return make_status(to, found, address);
    }));
  });
}

Term members(ErlNifEnv* env, const Term* arguments) {
  return ask_node(env, arguments[0],
                  [](Node& node, const Reply& reply) { node.members(reply.with(make_members)); });
}

Term evict(ErlNifEnv* env, const Term* arguments) {
  const WriteOptions options{.timeout = get_timeout(env, arguments[1])};
  const std::string_view name = get_bytes(env, arguments[2]);
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    node.evict(name, options, [reply](const Status& evicted) { reply.send(evicted); });
  });
}

Term may_leave(ErlNifEnv* env, const Term* arguments) {
  return ask_node(env, arguments[0], [](Node& node, const Reply& reply) {
    ask_to_leave(node, [reply](const Status& permitted) { reply.send(permitted); });
  });
}

Term recover(ErlNifEnv* env, const Term* arguments) {
  const bool others_are_dead = arguments[1] == make_boolean(env, true);
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    node.recover(others_are_dead, reply.with([](ErlNifEnv* to, const std::string& report) {
      return make_tuple(to, atoms.ok, make_binary(to, report));
    }));
  });
}

}  // namespace ram::beam::nif
