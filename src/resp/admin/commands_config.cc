// CONFIG.
#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/eviction_policy.h"
#include "base/glob.h"
#include "base/limits.h"
#include "base/redis_size.h"
#include "resp/admin/encoding_settings.h"
#include "resp/admin/server_info.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/every_front.h"
#include "resp/session/front.h"
#include "resp/session/program_options.h"
#include "value/keys/key_events.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {
namespace {
namespace config_family {

constexpr size_t kKeptBytesMax = 256;

// Redis' log levels, each with its value of --log-level.
constexpr std::pair<std::string_view, std::string_view> kLogLevels[] = {
    {"debug", "debug"}, {"notice", "info"}, {"verbose", "debug"}, {"warning", "warning"}};

std::string log_level(const Front& front) {
  if (front.options().program == nullptr) return "notice";
  for (const auto& [option, value] : front.server().program_options()) {
    if (option != "log-level") continue;
    for (const auto& [redis, ram] : kLogLevels) {
      if (ram == value) return std::string(redis);
    }
  }
  return "warning";
}

std::string to_log_level(std::string_view word) {
  for (const auto& [redis, ram] : kLogLevels) {
    if (is_word(word, redis)) return std::string(ram);
  }
  return {};
}

std::string script_timeout_ms(const Front& front) {
  const Duration most = front.options().script_timeout;
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(most).count());
}

std::string own_memory_limit(const Front& front) {
  return std::to_string(front.server().memory()->own_limit());
}

constexpr std::string_view kSetByDataDir =
    "only --data-dir controls persistence; `ram dump` makes a backup";
constexpr std::string_view kScriptsEnd =
    "a script is stopped after script-timeout; set that on each node, with a unit, as in 9s";

// A Redis parameter that programs read or set when they connect.
struct Parameter {
  std::string_view name;
  std::string (*value)(const Front& front);
  // Why the parameter is immutable. If this is empty, CONFIG SET stores the value for CONFIG GET,
  // or sets `option`.
  std::string_view fixed = {};
  // The program's option behind the parameter. `to_option` translates a value for it, and returns
  // an empty string for an invalid one.
  std::string_view option = {};
  std::string (*to_option)(std::string_view value) = nullptr;
  // Applies a stored value, which must be a number of at least `least`.
  void (*apply)(SlowLog& slow_log, FrontOptions& options, int64_t number) = nullptr;
  int64_t least = 0;
  bool needs_disk = false;  // a memory-only node does not have it
};

// This setting applies to all nodes of the cluster.
constexpr std::string_view kEventsName = value::kKeyEventsSetting;

constexpr std::string_view kOutputLimitName = "client-output-buffer-limit";

// The option behind maxmemory. It is changed through the log, since all nodes must know it.
constexpr std::string_view kMemoryOption = "max-memory";
// The option behind maxmemory-policy. A change applies to all nodes.
constexpr std::string_view kPolicyOption = "when-full";

constexpr Parameter kParameters[] = {
    {.name = "activedefrag",
     .value = [](const Front& /*front*/) { return std::string("yes"); },
     .fixed = "compaction is always on, and costs nothing while memory is not fragmented"},
    {.name = "appendfsync",
     .value = [](const Front& /*front*/) { return std::string("always"); },
     .fixed = kSetByDataDir,
     .needs_disk = true},
    {.name = "appendonly",
     .value =
         [](const Front& front) {
           return std::string(front.options().data_dir.empty() ? "no" : "yes");
         },
     .fixed = kSetByDataDir},
    {.name = "busy-reply-threshold", .value = script_timeout_ms, .fixed = kScriptsEnd},
    {.name = kOutputLimitName,
     .value = [](const Front& front) { return front.options().output_limits.text(); }},
    {.name = "databases",
     .value = [](const Front&) { return std::string("16"); },
     .fixed = "SELECT takes any name"},
    {.name = "dir",
     .value = [](const Front& front) { return front.options().data_dir; },
     .fixed = kSetByDataDir,
     .needs_disk = true},
    {.name = "io-threads",
     .value = [](const Front& front) { return std::to_string(front.server().front_count()); },
     .fixed = "start the node again with --io-threads"},
    {.name = "latency-monitor-threshold",
     .value = [](const Front&) { return std::string("0"); },
     .fixed = "ram has no latency monitor; use SLOWLOG and LATENCY HISTOGRAM"},
    {.name = "loglevel", .value = log_level, .option = "log-level", .to_option = to_log_level},
    {.name = "lua-time-limit", .value = script_timeout_ms, .fixed = kScriptsEnd},
    {.name = "maxclients",
     .value = [](const Front& front) { return std::to_string(front.options().clients_max); },
     .option = "max-clients"},
    {.name = "maxmemory", .value = own_memory_limit, .option = kMemoryOption},
    {.name = "maxmemory-policy",
     .value = [](const Front& front) { return std::string(policy_of(front)); },
     .option = kPolicyOption},
    {.name = kEventsName, .value = [](const Front& front) { return front.key_events().text(); }},
    {.name = "port",
     .value = [](const Front& front) { return std::to_string(front.options().port); },
     .fixed = "start the node again with --listen"},
    {.name = "proto-max-bulk-len",
     .value =
         [](const Front& front) { return std::to_string(front.options().parser.bulk_bytes_max); },
     .fixed = "this is the largest size of a value"},
    {.name = "save", .value = [](const Front&) { return std::string(); }, .fixed = kSetByDataDir},
    {.name = "slowlog-log-slower-than",
     .value = [](const Front&) { return std::string("10000"); },
     .apply = [](SlowLog& log, FrontOptions&, int64_t number) { log.set_slower_than(number); },
     .least = -1},
    {.name = "slowlog-max-len",
     .value = [](const Front&) { return std::string("128"); },
     .apply = [](SlowLog& log, FrontOptions&,
                 int64_t number) { log.set_max(static_cast<size_t>(number)); }},
    {.name = "stop-writes-on-bgsave-error",
     .value = [](const Front&) { return std::string("no"); },
     .fixed = kSetByDataDir},
    {.name = "timeout",
     .value = [](const Front&) { return std::string("0"); },
     .fixed = "idle clients stay connected"},
    {.name = "tracking-table-max-keys",
     .value = [](const Front&) { return std::to_string(CachedKeys::kKeysMax); },
     .apply = [](SlowLog&, FrontOptions& options,
                 int64_t number) { options.tracked_keys_max = static_cast<size_t>(number); }},
};

// All settings, in the order in which CONFIG GET lists them.
std::vector<std::pair<std::string, std::string>> all_settings(Front& front) {
  std::vector<std::pair<std::string, std::string>> all;
  for (const Parameter& parameter : kParameters) {
    if (parameter.needs_disk && front.options().data_dir.empty()) continue;
    const auto kept = front.options().settings.find(parameter.name);
    all.emplace_back(parameter.name, kept != front.options().settings.end()
                                         ? kept->second
                                         : parameter.value(front));
  }
  for (const EncodingSetting& setting : encoding_settings()) {
    const auto kept = front.options().settings.find(setting.name);
    const std::string value =
        kept != front.options().settings.end() ? kept->second : std::to_string(setting.initial);
    all.emplace_back(setting.name, value);
    if (!setting.alias.empty()) all.emplace_back(setting.alias, value);
  }
  const bool has_new_limit =
      front.server().memory()->own_limit() != front.options().memory_bytes_max;
  for (auto& option : front.server().program_options()) {
    if (option.first == kMemoryOption && has_new_limit) option.second = own_memory_limit(front);
    if (option.first == kPolicyOption) {
      option.second = kEvictionPolicies.at(find_eviction_policy(policy_of(front)).value_or(0));
    }
    // A parameter of the same name has the current value; the option has only the initial one.
    if (std::ranges::find(kParameters, option.first, &Parameter::name) == std::end(kParameters)) {
      all.push_back(std::move(option));
    }
  }
  return all;
}

void config_get(ControlCall& call, Reply& reply) {
  auto found = all_settings(call.front());
  const Words patterns = call.words.subspan(2);
  std::erase_if(found, [patterns](const auto& setting) {
    return std::ranges::none_of(patterns, [&setting](std::string_view pattern) {
      return glob_match_nocase(pattern, setting.first);
    });
  });
  reply.map(found.size());
  for (const auto& [name, value] : found) reply.field(name, value);
}

void refuse(Reply& reply, std::string_view name, std::string_view why) {
  reply.error("ERR CONFIG SET failed (possibly related to argument '" + std::string(name) +
              "') - " + std::string(why));
}

// Returns why `value` is invalid for the parameter; empty if it is valid.
std::string why_wrong(const Parameter& parameter, std::string_view value) {
  if (!parameter.fixed.empty()) {
    return "can't set immutable config: " + std::string(parameter.fixed);
  }
  if (parameter.to_option != nullptr && parameter.to_option(value).empty()) {
    return "argument(s) must be one of the following: debug, verbose, notice, warning";
  }
  if (parameter.name == kEventsName && !value::KeyEvents::read(value)) {
    return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  }
  if (parameter.name == kOutputLimitName && !OutputBufferLimits().with(value)) {
    return "expected CLASS HARD SOFT SECONDS for the class normal, replica or pubsub, such as "
           "'pubsub 256mb 64mb 60'";
  }
  if (parameter.apply == nullptr) return {};
  const std::optional<int64_t> number = parse_i64(value);
  if (!number) return "argument couldn't be parsed into an integer";
  if (*number >= parameter.least) return {};
  return "argument must be between " + std::to_string(parameter.least) +
         " and 9223372036854775807 inclusive";
}

void keep(const std::map<std::string, std::string>& kept, SlowLog& slow_log,
          FrontOptions& options) {
  for (const auto& [name, value] : kept) {
    if (name == kOutputLimitName) {
      options.output_limits = *options.output_limits.with(value);
      continue;
    }
    const auto* const parameter = std::ranges::find(kParameters, name, &Parameter::name);
    if (parameter != std::end(kParameters) && parameter->apply != nullptr) {
      parameter->apply(slow_log, options, *parse_i64(value));
    }
    options.settings[name] = value;
  }
}

// The part of a CONFIG SET that goes through the log.
struct SharedSettings {
  std::optional<uint64_t> memory_limit;  // 0: no limit
  std::optional<std::string> event_letters;
  std::string_view policy;  // one of kRedisEvictionPolicies; empty: no change
};

// Returns why `bytes` is not a valid memory limit; empty if it is valid.
std::string why_invalid_memory_limit(std::optional<uint64_t> bytes) {
  if (!bytes) return "argument must be a memory value, such as 512mb or 4gb";
  if (*bytes == 0 || *bytes >= kMemoryBytesMin) return {};
  return "argument must be at least 1mb, or 0 for no limit";
}

// Returns why the policy cannot be set; empty if it can.
std::string choose_policy(std::string_view name, SharedSettings& shared) {
  const std::optional<size_t> policy = find_eviction_policy(name);
  if (!policy) {
    if (is_word(name, "allkeys-random") || is_word(name, "volatile-random")) {
      return "ram has no random eviction, because allkeys-lru and volatile-lru miss less often";
    }
    std::string why = "argument(s) must be one of the following: ";
    for (const std::string_view each : kRedisEvictionPolicies) why.append(each).append(", ");
    return why.substr(0, why.size() - 2);
  }
  shared.policy = kRedisEvictionPolicies.at(*policy);
  return {};
}

// Makes each node look at its memory settings before its next write.
Batch memory_settings_changed() {
  Batch batch;
  batch.put(value::kLimitsTable, value::kLimitsChangedKey, "");
  batch.allow_oom();
  return batch;
}

Batch settings_change(const SharedSettings& shared) {
  Batch batch;
  if (!shared.policy.empty()) {
    batch = memory_settings_changed();
    batch.put(value::kSettingsTable, kEvictionPolicySetting, shared.policy);
  }
  if (const std::optional<std::string>& letters = shared.event_letters) {
    letters->empty() ? batch.erase(value::kSettingsTable, kEventsName)
                     : batch.put(value::kSettingsTable, kEventsName, *letters);
  }
  return batch;
}

void commit_settings(Node& node, Batch batch, const WriteOptions& options, Callback<Status> done) {
  std::vector<Node::Call> commits;
  commits.push_back({std::move(batch), [done = std::move(done)](const Result<BatchResult>& result) {
                       done(result.ok() ? Status() : result.status());
                     }});
  commits.back().restarts_timeout = true;
  node.commit(std::move(commits), options);
}

// The events and the policy first, and the limit only if they were set.
void set_shared(ControlCall& call, const SharedSettings& shared) {
  const WriteOptions options{.timeout = call.read_options().timeout};
  const std::optional<uint64_t> limit = shared.memory_limit;
  // The reply is not written if the client has gone, so the limit is noted before it.
  const auto answer = [memory = call.server().memory(), limit,
                       finish = call.later()](const Status& status) {
    if (status.ok() && limit) memory->on_own_limit_set(*limit);
    finish([status](Reply& reply) { status.ok() ? reply.ok() : reply.error(status); });
  };
  const auto set_limit = [&node = call.node(), limit, options, answer](const Status& so_far) {
    if (!so_far.ok() || !limit) return answer(so_far);
    node.set_memory_limit(*limit == 0 ? SIZE_MAX : *limit, options, answer);
  };
  const bool sets_policy = !shared.policy.empty();
  if (!shared.event_letters && !sets_policy) return set_limit(Status());
  const auto spread = [&node = call.node(), sets_policy, options, set_limit](const Status& so_far) {
    if (!so_far.ok() || !sets_policy) return set_limit(so_far);
    // The other nodes apply the change as they acknowledge a later write. The policy is set even if
    // that one fails.
    commit_settings(node, memory_settings_changed(), options,
                    [set_limit](const Status& /*status*/) { set_limit(Status()); });
  };
  commit_settings(call.node(), settings_change(shared), options, spread);
}

// Applies all settings or none, except that this node's local settings stay changed if the cluster
// cannot be reached for the others. An immutable parameter may be set to its current value, because
// programs do that to ensure the configuration that they need.
void config_set(ControlCall& call, Reply& reply) {
  const auto all = all_settings(call.front());
  std::set<std::string> named;
  std::map<std::string, std::string> kept;
  std::map<std::string, std::string> options;
  SharedSettings shared;
  const Words pairs = call.words.subspan(2);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const std::string typed = one_word(pairs[i].substr(0, 64));
    const auto setting = std::ranges::find_if(
        all, [&typed](const auto& each) { return glob_match_nocase(each.first, typed); });
    if (setting == all.end() || i + 1 == pairs.size()) {
      return reply.error("ERR Unknown option or number of arguments for CONFIG SET - '" + typed +
                         "'");
    }
    const auto& [name, current] = *setting;
    const std::string_view value = pairs[i + 1];
    const auto* const parameter = std::ranges::find(kParameters, name, &Parameter::name);
    const bool is_option = parameter == std::end(kParameters);
    const std::string option(is_option ? name : parameter->option);
    if (!named.insert(option.empty() ? name : option).second) {
      return refuse(reply, typed, "duplicate parameter");
    }
    if (const EncodingSetting* const encoding = find_encoding_setting(name)) {
      const Result<int64_t> number = encoding->parse(value);
      if (!number.ok()) return refuse(reply, typed, number.status().message());
      kept[std::string(encoding->name)] = std::to_string(*number);
      continue;
    }
    if (option == kMemoryOption) {
      shared.memory_limit = parse_redis_size(value);
      const std::string why = why_invalid_memory_limit(shared.memory_limit);
      if (!why.empty()) return refuse(reply, typed, why);
      continue;
    }
    if (option == kPolicyOption) {
      const std::string why = choose_policy(value, shared);
      if (!why.empty()) return refuse(reply, typed, why);
      continue;
    }
    if (value == current && name != kEventsName) continue;
    if (value.size() > kKeptBytesMax) {
      return refuse(reply, typed,
                    "its value is too long: at most " + std::to_string(kKeptBytesMax) + " bytes");
    }
    const std::string why = is_option ? "" : why_wrong(*parameter, value);
    if (!why.empty()) return refuse(reply, typed, why);
    const bool has_own_words = !is_option && parameter->to_option != nullptr;
    std::string& next = option.empty() ? kept[name] : options[option];
    next = has_own_words ? parameter->to_option(value) : value;
  }
  if (!options.empty() && call.front().options().program == nullptr) {
    return refuse(reply, options.begin()->first, "can't set immutable config");
  }
  const auto events = kept.extract(std::string(kEventsName));
  Status changed;
  call.front().change_options([&](FrontOptions& next) {
    if (!options.empty()) changed = next.program->change(options, next);
    if (changed.ok()) keep(kept, call.server().slow_log(), next);
  });
  if (!changed.ok()) {
    const std::string_view why = changed.message();  // "NAME: why"
    const size_t name = std::min(why.find(": "), why.size());
    return refuse(reply, why.substr(0, name), why.substr(std::min(name + 2, why.size())));
  }
  if (!events.empty()) shared.event_letters = value::KeyEvents::read(events.mapped())->letters();
  if (!shared.memory_limit && !shared.event_letters && shared.policy.empty()) return reply.ok();
  set_shared(call, shared);
}

void config_resetstat(ControlCall& call, Reply& reply) {
  ask_every_front(
      call, reply,
      [](Front& front) {
        front.reset_stats();
        return true;
      },
      [](const std::vector<bool>&, Reply& to) { to.ok(); });
}

void config_rewrite(ControlCall&, Reply& reply) {
  reply.error(
      "ERR ram writes no configuration file: CONFIG SET lasts until the node stops; to keep a "
      "setting, add it to the --config file");
}

constexpr uint32_t kAlways = kLoading | kStale | kAdmin;

const Command kRows[] = {
    row("config", "subcommand ...", -2, kContainer, "", "The options of the node.", "", {}),
    row("config|get", "pattern [pattern ...]", -3, kAlways, "O(n), n: options",
        "Returns options by name or pattern: the flags of `ram serve`, and the Redis settings that "
        "clients ask for.",
        "map", config_get),
    help_row("config|help"),
    row("config|resetstat", "", 2, kAlways, "O(1)",
        "Resets this node's counters of clients and commands (`INFO stats`).", "OK",
        config_resetstat, "0.2.0"),
    row("config|rewrite", "", 2, kAlways, "O(1)",
        "Fails. A node writes no configuration file, and CONFIG SET lasts until the node stops.",
        "error", config_rewrite, "0.2.0"),
    row("config|set", "name value [name value ...]", -4, kAlways, "O(n), n: options",
        "Changes settings of this node until it stops: `loglevel`, `maxclients`, `maxmemory`, "
        "`request-timeout`, `script-timeout`, `client-output-buffer-limit`, `slowlog-*` and "
        "`tracking-table-max-keys`. The lowest `maxmemory` of all nodes limits the data on every "
        "node. `notify-keyspace-events` takes Redis' letters, and applies to the tables 0 to 15 on "
        "all nodes. `maxmemory-policy` also applies to all nodes, and replaces their `--when-full` "
        "for as long as the cluster lives. Setting one of these three needs a quorum. Redis' "
        "encoding thresholds, such as `hash-max-listpack-entries`, are remembered but have no "
        "effect. Any other "
        "setting accepts only its current value. If one value is invalid, nothing changes.",
        "OK", config_set),
};

}  // namespace config_family
}  // namespace

std::span<const Command> config_commands() {
  return config_family::kRows;
}

}  // namespace ram::resp
