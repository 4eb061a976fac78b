// Keeps keys from expiring while `ram load` replays a log of commands.
//
// A log is history: a deadline in it that has passed may be extended or removed by a later command,
// and a later INCR must still find the key. So, as in Redis, nothing expires before the log ends.
//
// Every TTL is sent with the same large offset added. The cluster then keeps, copies, compares and
// removes TTLs by its own rules, and none of them runs out. At the end the offset is subtracted
// from the deadlines that still have it. That step can be repeated, and a resumed load needs no
// state for it but the keys, which it collects again from the commands that it skips.
//
// Memory: the names of the keys that were given a TTL and not deleted. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "cli/backup/load_target.h"
#include "ram/status.h"
#include "resp/registry/command.h"

namespace ram::cli {

class PostponedDeadlines {
 public:
  explicit PostponedDeadlines(LoadTarget& target) : target_(target) {}

  // Returns the command to send in place of `words`, valid until the next call. Requires: `words`
  // are a known command with a valid number of arguments. If the user lacks the rights for
  // apply(), nothing is postponed, and a warning says so.
  resp::Words postpone(std::string_view table, resp::Words words);
  // Flushes the target, then gives each key its real deadline, which erases the keys that have
  // expired. `proceed` is called periodically; an error from it stops the work.
  Status apply(FunctionRef<Status()> proceed) const;

  bool empty() const { return keys_.empty(); }

 private:
  using Keys = std::set<std::string, std::less<>>;

  // Records that `words` carry a postponed deadline to another key, or delete it.
  void follow(std::string_view table, resp::Words words);
  bool has(std::string_view table, std::string_view key) const;
  void add(std::string_view table, std::string_view key);

  LoadTarget& target_;
  std::optional<bool> allowed_;                    // asked at the first TTL
  std::map<std::string, Keys, std::less<>> keys_;  // by table: those that may have the offset
  std::vector<std::string_view> words_;
  std::string time_;
};

}  // namespace ram::cli
