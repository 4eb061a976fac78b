// What a file of commands is, found out before anything of it is taken: whether it is whole, and
// from where on it counts.
//
// A FLUSHALL, FLUSHDB or SWAPDB of the file affects only the file's own keys (load_tables.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cli/backup/load_commands.h"
#include "cli/backup/load_tables.h"
#include "ram/status.h"
#include "resp/registry/command.h"

namespace ram::cli {

// Opens a file of commands, or standard input ("-"). Errors: kInvalid, one line: it is something
// else, and what to do with that.
Result<CommandReader> open_commands(const std::string& path);

// Follows the commands of a file: which table each is for, and what is said beside them.
class CommandPlace {
 public:
  // Takes note of the next command. What is left of `words` is to be run in table().
  resp::Words step(resp::Words words);

  uint64_t number() const { return number_; }  // of that command, from 1
  const std::string& table() const { return in_ ? *in_ : selected_; }
  bool in_transaction() const { return transaction_ != 0; }
  uint64_t transaction() const { return transaction_; }  // the number of its MULTI
  bool in_dump() const { return in_dump_; }              // after a dump's head, before its tail

 private:
  uint64_t number_ = 0;
  std::string selected_ = "0";
  std::optional<std::string> in_;  // the table of RAM.IN
  uint64_t transaction_ = 0;
  std::string selected_outside_;  // of that transaction: what a DISCARD goes back to
  bool in_dump_ = false;
};

// ACL SETUSER: somebody who may come in, and no key.
bool is_user(resp::Words words);

struct Survey {
  static constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();

  uint64_t commands = 0;
  std::string fingerprint;  // of all of them
  TableHistory tables;
  // The transactions that end with DISCARD: by the number of that, the number of their MULTI.
  std::map<uint64_t, uint64_t> discarded;
  // From there on nothing counts: a transaction that has no end.
  uint64_t until = kNone;
  bool cut = false;  // the last command
  // Of a dump of ram.
  std::string time;  // empty: it is none
  bool whole = false;

  // False if the command at `place` is in a transaction that is never executed.
  bool counts(const CommandPlace& place) const;
};

// Whether commands are a dump, and what it says of itself is so: found out as they come.
class DumpCheck {
 public:
  // `words`: what `place` left of its command. Errors: kInvalid, a dump of a later format, or
  // one behind another.
  Status step(const CommandPlace& place, resp::Words words);
  // After the last. Errors: kInvalid, it has other keys than it says.
  Status end() const;

  const std::string& time() const { return time_; }  // empty: it is no dump
  bool is_whole() const { return !time_.empty() && said_.has_value(); }
  // By table: how many keys of the dump have no end.
  const std::map<std::string, uint64_t>& lasting_keys() const { return lasting_keys_; }

 private:
  std::string time_;
  std::optional<uint64_t> said_;  // how many keys, if the last command was a tail
  uint64_t sets_ = 0;
  std::map<std::string, uint64_t> lasting_keys_;
};

// Errors: kInvalid, something in it is no command; a dump that is not what it says.
Result<Survey> survey(CommandReader& commands);

}  // namespace ram::cli
