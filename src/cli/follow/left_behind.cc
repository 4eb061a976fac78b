#include "cli/follow/left_behind.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "cli/common/flags.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {
namespace left_behind {

constexpr size_t kUsersListedMax = 20;

// The settings whose loss an application would notice.
struct Setting {
  std::string_view name;
  std::string_view initial;      // Redis' default
  std::string_view advice = {};  // empty: ram has the same CONFIG SET
};
constexpr Setting kSettings[] = {
    {"maxmemory-policy", "noeviction"},
    {"notify-keyspace-events", ""},
    {"maxmemory", "0", "ram counts memory differently, so choose a --max-memory for its nodes"},
    {"appendonly", "no", "ram keeps its data on disk only with --data-dir"},
    {"maxclients", "10000", "start ram's nodes with --max-clients"},
    {"busy-reply-threshold", "5000", "ram stops a script after --script-timeout"},
    {"timeout", "0", "ram never closes an idle connection"},
};

// Returns a null reply if the command fails.
RespValue ask_ram(LoadTarget& target, const std::vector<std::string_view>& words) {
  RespValue reply;
  return target.run(kImportPositions, words, reply).ok() ? reply : RespValue();
}

// From a reply to CONFIG GET.
std::optional<std::string> value_of(const RespValue& reply, std::string_view name) {
  for (size_t i = 0; i + 1 < reply.items.size(); i += 2) {
    if (reply.items[i].text == name) return reply.items[i + 1].text;
  }
  return std::nullopt;
}

void report_settings(SourceControl& source, LoadTarget& target) {
  std::vector<std::string_view> get = {"CONFIG", "GET"};
  for (const Setting& setting : kSettings) get.push_back(setting.name);
  const Result<RespValue> theirs = source.call(get);
  if (!theirs.ok()) {
    return note("load",
                "the source's settings are not carried over, and it does not tell them; "
                "compare maxmemory-policy and notify-keyspace-events by hand");
  }
  std::optional<RespValue> ours;
  for (const Setting& setting : kSettings) {
    const std::optional<std::string> value = value_of(*theirs, setting.name);
    if (!value || *value == setting.initial) continue;
    if (!ours) ours = ask_ram(target, get);
    if (value_of(*ours, setting.name) == value) continue;
    const std::string pair = std::string(setting.name) + " " + printable(shell_word(*value));
    note("load", "the source's setting " + pair + " is not carried over; " +
                     (setting.advice.empty() ? "to keep it, run in ram: CONFIG SET " + pair
                                             : std::string(setting.advice)));
  }
}

void report_users(const MigrationOptions& options, SourceControl& source, LoadTarget& target) {
  const Result<RespValue> listed = source.call({"ACL", "LIST"});
  std::optional<RespValue> ours;
  std::string names;
  size_t count = 0;
  for (const RespValue& line : listed.ok() ? listed->items : std::vector<RespValue>()) {
    std::istringstream words(line.text);  // user NAME RULE...
    std::string name;
    words >> name >> name;
    if (name == "default" && line.text.find(" on nopass ") != std::string::npos &&
        line.text.find(" ~* &* ") != std::string::npos && line.text.ends_with(" +@all")) {
      continue;
    }
    if (!ours) ours = ask_ram(target, {"ACL", "LIST"});
    // ram always has `default`, which is as good as carried over once it needs a password.
    const auto is_same = [&name](const RespValue& own) {
      return own.text.starts_with("user " + name + " ") &&
             (name != "default" || own.text.find(" nopass ") == std::string::npos);
    };
    if (std::ranges::any_of(ours->items, is_same)) continue;
    if (++count <= kUsersListedMax) names += (names.empty() ? "" : ", ") + printable(name);
  }
  if (listed.ok() && count == 0) return;
  if (count > kUsersListedMax) names += " and " + std::to_string(count - kUsersListedMax) + " more";
  note("load",
       (listed.ok() ? "the source's users are not carried over: " + names
                    : "the source's users are not carried over, and it does not list them") +
           "; to copy them, save the output of its ACL LIST as FILE, and run " +
           options.users_command);
}

}  // namespace left_behind
}  // namespace

void report_left_behind(const MigrationOptions& options, SourceControl& source,
                        LoadTarget& target) {
  left_behind::report_settings(source, target);
  left_behind::report_users(options, source, target);
}

}  // namespace ram::cli
