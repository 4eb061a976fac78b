#include "cli/admin/command_reach.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "base/ascii.h"
#include "base/eviction_policy.h"

namespace ram::cli {

Reach reach_of(const std::vector<std::string>& command) {
  const auto has = [&command](size_t at, std::initializer_list<std::string_view> words) {
    return at < command.size() && std::ranges::any_of(words, [&](std::string_view word) {
             return is_word(command[at], word);
           });
  };
  if (has(0, {"SHUTDOWN", "RAM.LEAVE"})) return Reach::kRefused;
  bool is_local = has(0, {"BGREWRITEAOF", "BGSAVE", "CLIENT", "CONFIG", "INFO", "LASTSAVE",
                          "LATENCY", "RAM.DIGEST", "RAM.STATUS", "ROLE", "SAVE", "SLOWLOG"}) ||
                  (has(0, {"ACL"}) && has(1, {"LOG"})) ||
                  (has(0, {"MEMORY"}) && !has(1, {"USAGE"})) ||
                  (has(0, {"FUNCTION", "SCRIPT"}) && has(1, {"KILL", "STATS"}));
  if (has(0, {"INFO"}) && command.size() == 2 && has(1, {"keyspace"})) is_local = false;
  if (has(0, {"CONFIG"}) && has(1, {"GET", "SET"})) {
    is_local = false;
    for (size_t i = 2; i < command.size(); i += has(1, {"SET"}) ? 2U : 1U) {
      is_local |= !has(i, {kEvictionPolicySetting, "when-full", "notify-keyspace-events"});
    }
  }
  return is_local ? Reach::kEveryNode : Reach::kShard;
}

}  // namespace ram::cli
