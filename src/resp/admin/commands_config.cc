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
#include "base/glob.h"
#include "resp/admin/server_info.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
#include "resp/session/program_options.h"
#include "value/key_events.h"

namespace ram::resp {
namespace {
namespace config_family {

constexpr size_t kKeptBytesMax = 256;

// Redis' words for how much is logged, and those of --log-level.
constexpr std::pair<std::string_view, std::string_view> kLogLevels[] = {
    {"debug", "debug"}, {"notice", "info"}, {"verbose", "debug"}, {"warning", "warning"}};

std::string log_level(const Front& front) {
  const ProgramOptions* const program = front.options().program.get();
  if (program == nullptr) return "notice";
  for (const auto& [option, value] : program->all()) {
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

std::string patience(const Front& front) {
  const Duration most = front.options().patience();
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(most).count());
}

constexpr std::string_view kNoDisk = "nothing is written to disk; `ram dump` makes a backup";
constexpr std::string_view kScriptsEnd = "a script ends after request-timeout, and nobody waits";

// What Redis has, and programs ask for or set when they connect.
struct Parameter {
  std::string_view name;
  std::string (*value)(const Front& front);
  // Why it can have no other value. Empty: CONFIG SET keeps it to be shown, or sets `option`.
  std::string_view fixed = {};
  // Of the program. `to_option` has its word for the value; empty: there is none.
  std::string_view option = {};
  std::string (*to_option)(std::string_view value) = nullptr;
  // Of what is kept: it is a number, at least `least`, and does this.
  void (*apply)(Front& front, int64_t number) = nullptr;
  int64_t least = 0;
};

// The cluster has one for all nodes.
constexpr std::string_view kEventsName = value::kKeyEventsSetting;

// The front has its current value; the program's option of this name has only the first.
constexpr std::string_view kOutputLimitName = "client-output-buffer-limit";

constexpr Parameter kParameters[] = {
    {.name = "appendonly",
     .value = [](const Front&) { return std::string("no"); },
     .fixed = kNoDisk},
    {.name = "busy-reply-threshold", .value = patience, .fixed = kScriptsEnd},
    {.name = kOutputLimitName,
     .value = [](const Front& front) { return front.options().output_limits.text(); }},
    {.name = "databases",
     .value = [](const Front&) { return std::string("16"); },
     .fixed = "SELECT takes any name"},
    {.name = "latency-monitor-threshold",
     .value = [](const Front&) { return std::string("0"); },
     .fixed = "no events are watched; SLOWLOG and LATENCY HISTOGRAM have what took long"},
    {.name = "loglevel", .value = log_level, .option = "log-level", .to_option = to_log_level},
    {.name = "lua-time-limit", .value = patience, .fixed = kScriptsEnd},
    {.name = "maxclients",
     .value = [](const Front& front) { return std::to_string(front.options().clients_max); },
     .option = "max-clients"},
    {.name = "maxmemory",
     .value = [](const Front& front) { return std::to_string(front.options().memory_bytes_max); },
     .fixed = "start the node again with --max-memory"},
    {.name = "maxmemory-policy",
     .value = [](const Front& front) { return std::string(policy_of(front.options())); },
     .fixed = "start the node again with --when-full"},
    {.name = kEventsName, .value = [](const Front& front) { return front.key_events().text(); }},
    {.name = "port",
     .value = [](const Front& front) { return std::to_string(front.options().port); },
     .fixed = "start the node again with --listen"},
    {.name = "proto-max-bulk-len",
     .value =
         [](const Front& front) { return std::to_string(front.options().parser.bulk_bytes_max); },
     .fixed = "values have no more"},
    {.name = "save", .value = [](const Front&) { return std::string(); }, .fixed = kNoDisk},
    {.name = "slowlog-log-slower-than",
     .value = [](const Front&) { return std::string("10000"); },
     .apply = [](Front& front, int64_t number) { front.slow_log().set_slower_than(number); },
     .least = -1},
    {.name = "slowlog-max-len",
     .value = [](const Front&) { return std::string("128"); },
     .apply = [](Front& front,
                 int64_t number) { front.slow_log().set_max(static_cast<size_t>(number)); }},
    {.name = "stop-writes-on-bgsave-error",
     .value = [](const Front&) { return std::string("no"); },
     .fixed = kNoDisk},
    {.name = "timeout",
     .value = [](const Front&) { return std::string("0"); },
     .fixed = "who is idle stays connected"},
    {.name = "tracking-table-max-keys",
     .value = [](const Front&) { return std::to_string(CachedKeys::kKeysMax); },
     .apply = [](Front& front,
                 int64_t number) { front.tracking().keys().set_max(static_cast<size_t>(number)); }},
};

// All that there is, in the order in which it is told.
std::vector<std::pair<std::string, std::string>> all_settings(Front& front) {
  std::vector<std::pair<std::string, std::string>> all;
  for (const Parameter& parameter : kParameters) {
    const auto kept = front.settings().find(parameter.name);
    all.emplace_back(parameter.name,
                     kept != front.settings().end() ? kept->second : parameter.value(front));
  }
  if (const ProgramOptions* program = front.options().program.get()) {
    for (auto& option : program->all()) {
      if (option.first != kOutputLimitName) all.push_back(std::move(option));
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

// Why `value` is none for the parameter; empty: it is one.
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

void keep(Front& front, const std::map<std::string, std::string>& kept) {
  for (const auto& [name, value] : kept) {
    if (name == kOutputLimitName) {
      front.options().output_limits = *front.options().output_limits.with(value);
      continue;
    }
    const Parameter& parameter = *std::ranges::find(kParameters, name, &Parameter::name);
    if (parameter.apply != nullptr) parameter.apply(front, *parse_i64(value));
    front.settings()[name] = value;
  }
}

// All of it or nothing; but what is this node's own stays changed if the cluster cannot be reached
// for the rest. What has the value already may be set to it, though it is fixed: so do programs
// that make sure of what they need.
void config_set(ControlCall& call, Reply& reply) {
  const auto all = all_settings(call.front());
  std::set<std::string> named;
  std::map<std::string, std::string> kept;
  std::map<std::string, std::string> options;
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
    if (value == current && name != kEventsName) continue;
    if (value.size() > kKeptBytesMax) return refuse(reply, typed, "its value is too long");
    const std::string why = is_option ? "" : why_wrong(*parameter, value);
    if (!why.empty()) return refuse(reply, typed, why);
    const bool has_own_words = !is_option && parameter->to_option != nullptr;
    std::string& next = option.empty() ? kept[name] : options[option];
    next = has_own_words ? parameter->to_option(value) : value;
  }
  if (!options.empty()) {
    ProgramOptions* const program = call.front().options().program.get();
    if (program == nullptr) {
      return refuse(reply, options.begin()->first, "can't set immutable config");
    }
    const Status changed = program->change(options, call.front().options());
    if (!changed.ok()) {
      const std::string_view why = changed.message();  // "NAME: why"
      const size_t name = std::min(why.find(": "), why.size());
      return refuse(reply, why.substr(0, name), why.substr(std::min(name + 2, why.size())));
    }
  }
  const auto events = kept.extract(std::string(kEventsName));
  keep(call.front(), kept);
  if (events.empty()) {
    return reply.ok();
  }
  const std::string letters = value::KeyEvents::read(events.mapped())->letters();
  Batch batch;
  letters.empty() ? batch.erase(value::kSettingsTable, kEventsName)
                  : batch.put(value::kSettingsTable, kEventsName, letters);
  std::vector<Node::Call> commits;
  const Finish finish = call.later();
  commits.push_back(
      {std::move(batch), answer_with(finish, [](const BatchResult&, Reply& done) { done.ok(); })});
  call.node().commit(std::move(commits), {.timeout = call.read_options().timeout});
}

void config_resetstat(ControlCall& call, Reply& reply) {
  call.front().reset_stats();
  reply.ok();
}

void config_rewrite(ControlCall&, Reply& reply) {
  reply.error(
      "ERR ram writes no configuration file: what CONFIG SET changed holds until the node ends; "
      "write it into the file of --config yourself");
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
        "Fails. A node writes no files, and CONFIG SET lasts until the node stops.", "error",
        config_rewrite, "0.2.0"),
    row("config|set", "name value [name value ...]", -4, kAlways, "O(n), n: options",
        "Changes `log-level` (`loglevel`), `max-clients` (`maxclients`) and `request-timeout` of "
        "this node, all of them or none; `client-output-buffer-limit`, "
        "what SLOWLOG keeps, and of how many keys CLIENT TRACKING "
        "(`tracking-table-max-keys`). `notify-keyspace-events` holds for the whole cluster: from "
        "then on all nodes publish what is done to keys of the tables 0 to 15, on "
        "`__keyspace@0__:KEY` and `__keyevent@0__:EVENT`, with Redis' letters and events. The rest "
        "is fixed while a node runs, and may only be set to the value that it has.",
        "OK", config_set),
};

}  // namespace config_family
}  // namespace

std::span<const Command> config_commands() {
  return config_family::kRows;
}

}  // namespace ram::resp
