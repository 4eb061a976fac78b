// A first pass over a file of commands, before anything is loaded. It finds out whether the file is
// complete, and which of its commands take effect.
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

// Opens a file of commands, or standard input ("-"). For any other kind of file it returns
// kInvalid, with one line that says what the file is and what to do with it.
Result<CommandReader> open_commands(const std::string& path);

// Tracks the context of each command in a file: its table, its transaction, and whether it is part
// of a dump.
class CommandPlace {
 public:
  // Advances to the next command. Returns the part of `words` to run in table().
  resp::Words step(resp::Words words);

  uint64_t number() const { return number_; }  // of that command, from 1
  const std::string& table() const { return in_ ? *in_ : selected_; }
  bool in_transaction() const { return transaction_ != 0; }
  uint64_t transaction() const { return transaction_; }  // the number of its MULTI
  bool in_dump() const { return in_dump_; }              // between a dump's header and trailer

 private:
  uint64_t number_ = 0;
  std::string selected_ = "0";
  std::optional<std::string> in_;  // the table of RAM.IN
  uint64_t transaction_ = 0;
  std::string selected_outside_;  // the table before MULTI, which DISCARD restores
  bool in_dump_ = false;
};

// Whether the command is ACL SETUSER, which defines a user and writes no key.
bool is_user(resp::Words words);

struct Survey {
  static constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();

  uint64_t commands = 0;
  std::string fingerprint;  // a hash of all commands
  TableHistory tables;
  // The discarded transactions. Maps the command number of each DISCARD to that of its MULTI.
  std::map<uint64_t, uint64_t> discarded;
  // The command number of an unterminated MULTI. Commands from there on are ignored.
  uint64_t until = kNone;
  bool cut = false;  // the last command is truncated
  // Set if the file is a dump of ram.
  std::string time;  // empty: not a dump
  bool whole = false;

  // False if the command at `place` is in a transaction that is never executed.
  bool counts(const CommandPlace& place) const;
};

// Checks, one command at a time, whether the input is a dump and matches its header and trailer.
class DumpCheck {
 public:
  // `words` is the result of CommandPlace::step(). Returns kInvalid for a dump of a later format,
  // or for a second dump after the first.
  Status step(const CommandPlace& place, resp::Words words);
  // Call it after the last command. Returns kInvalid if the number of keys differs from the
  // trailer's.
  Status end() const;

  const std::string& time() const { return time_; }  // empty: not a dump
  bool is_whole() const { return !time_.empty() && said_.has_value(); }
  // The number of keys without a TTL in each table of the dump.
  const std::map<std::string, uint64_t>& lasting_keys() const { return lasting_keys_; }

 private:
  std::string time_;
  std::optional<uint64_t> said_;  // the trailer's key count, if the last command was a trailer
  uint64_t sets_ = 0;
  std::map<std::string, uint64_t> lasting_keys_;
};

// Returns kInvalid if the file has something that is not a command, or is an inconsistent dump.
Result<Survey> survey(CommandReader& commands);

}  // namespace ram::cli
