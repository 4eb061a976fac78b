// Keeps keys and hash fields from expiring while `ram load` replays a log of commands.
//
// A log is history: a deadline in it that has passed may be extended or removed by a later command,
// and a later INCR must still find the key. So, as in Redis, nothing expires before the log ends.
//
// Every TTL is sent with the same large offset added. The cluster then keeps, copies, compares and
// removes TTLs by its own rules, and none of them runs out. At the end the offset is subtracted
// from the deadlines that still have it. That step can be repeated, and a resumed load needs no
// state for it but the keys, which it collects again from the commands that it skips.
//
// The names of those keys move to a temporary file, so memory is bounded. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "cli/load/load_sink.h"
#include "ram/status.h"
#include "resp/rdb/spill_buffer.h"
#include "resp/registry/command.h"

namespace ram::cli {

class PostponedDeadlines {
 public:
  explicit PostponedDeadlines(LoadSink& target) : target_(target) {}

  // Returns the command to send in place of `words`, valid until the next call. Requires: `words`
  // are a known command with a valid number of arguments. If the user lacks the rights for
  // apply(), nothing is postponed, and a warning says so.
  resp::Words postpone(std::string_view table, resp::Words words);
  // Flushes the target, then gives each key its real deadline, which erases the keys that have
  // expired. `proceed` is called periodically; an error from it stops the work.
  Status apply(FunctionRef<Status()> proceed);
  uint64_t expired_keys() const { return expired_keys_; }  // that apply() has erased

  bool empty() const { return keys_.empty() && earlier_.size() == 0; }

 private:
  using Keys = std::set<std::string, std::less<>>;
  using Tables = std::map<std::string, Keys, std::less<>>;

  // Records that `words` carry a postponed deadline to another key, or delete it.
  void follow(std::string_view table, resp::Words words);
  bool may_have(std::string_view table, std::string_view key) const;
  void add(std::string_view table, std::string_view key);
  Status apply_to(const Tables& tables, FunctionRef<Status()> proceed);

  LoadSink& target_;
  std::optional<bool> allowed_;  // asked at the first TTL
  bool has_fields_ = false;      // some of the deadlines are those of hash fields
  // The keys that may have the offset: recent ones by table, and earlier ones as commands
  // TABLE KEY..., perhaps more than once.
  Tables keys_;
  size_t key_bytes_ = 0;  // about what keys_ takes
  resp::SpillBuffer earlier_;
  std::vector<std::string_view> words_;
  std::string time_;
  std::string payload_;
  uint64_t expired_keys_ = 0;
};

}  // namespace ram::cli
