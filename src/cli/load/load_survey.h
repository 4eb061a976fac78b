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
#include <vector>

#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "base/ids.h"
#include "cli/load/load_source.h"
#include "cli/load/load_tables.h"
#include "ram/status.h"
#include "resp/protocol/dump_format.h"
#include "resp/registry/command.h"

namespace ram::cli {

// A command with its context in the file.
struct FileCommand {
  uint64_t number = 0;  // from 1
  uint64_t line = 0;    // in a file of text lines; otherwise 0
  std::string_view table;
  resp::Words words;
  SourceCommand::Fault fault = SourceCommand::Fault::kNone;
};

// Tracks the context of each command in a file: its table, its transaction, and whether it is part
// of a dump.
class CommandPlace {
 public:
  // Advances to the next command. Returns the part of `words` to run in table().
  resp::Words step(resp::Words words);
  // The same. The result is valid until the next step.
  FileCommand step(const SourceCommand& command);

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
// In a dump or an RDB file, a string is one SET, and a collection begins with a DEL.
bool begins_key(resp::Words words);

struct Survey {
  static constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();

  uint64_t commands = 0;
  std::string fingerprint;  // a hash of all commands
  TableHistory tables;
  // The discarded transactions. Maps the command number of each DISCARD to that of its MULTI.
  std::map<uint64_t, uint64_t> discarded;
  // The command number of an unterminated MULTI. Commands from there on are ignored.
  uint64_t until = kNone;
  SourceInfo source;
  // Set if the file is a dump of ram.
  std::string time;  // empty: not a dump
  bool whole = false;
  uint64_t revision = 0;  // 0: it has none
  // What is wrong with a file that can be read to its end all the same. Empty: nothing.
  std::string damage;

  bool is_truncated() const { return source.is_cut || until != kNone; }
  // True for a dump and an RDB file, and false for a log of commands.
  bool has_each_key_once() const { return whole || !source.has_log; }
  // The revision above which a cluster continues if it is restored from this file now.
  Revision revision_floor() const;
  // False if the command at `position` is in a transaction that is never executed.
  bool counts(const CommandPlace& position) const;
};

// Checks, one command at a time, whether the input is a dump and matches its header and trailer.
class DumpCheck {
 public:
  // `words` is the result of CommandPlace::step() for `command`. Returns kInvalid for a dump of a
  // later format, or for a second dump after the first.
  Status step(const CommandPlace& position, resp::Words command, resp::Words words);
  // Call it after the last command. Returns kInvalid if the dump does not match its trailer, or if
  // something follows that.
  Status end() const { return damage_; }

  const std::string& time() const { return time_; }  // empty: not a dump
  bool is_whole() const { return has_tail_; }
  // The number of keys without a TTL in each table of the dump.
  const std::map<std::string, uint64_t>& lasting_keys() const { return lasting_keys_; }
  // Makes lasting_keys() count only those of `slots`.
  void count_only(SlotRange slots) { slots_ = slots; }

 private:
  void count(const std::string& table, resp::Words command, resp::Words words);
  Status compare(const resp::DumpTail& tail) const;

  SlotRange slots_ = kAllSlots;
  std::string time_;
  uint64_t version_ = 0;
  bool has_tail_ = false;
  Status damage_;
  std::string encoded_;  // a buffer for one command
  uint64_t checksum_ = 0;
  uint64_t keys_ = 0;
  uint64_t commands_ = 0;
  std::map<std::string, uint64_t> lasting_keys_;
};

// Makes a Survey, one command at a time. Its errors are kInvalid, as of DumpCheck::step().
class Surveyor {
 public:
  Status add(resp::Words command);
  // Call it once, after the last command.
  Survey finish(const SourceInfo& source);

 private:
  Survey survey_;
  CommandPlace position_;
  DumpCheck dump_;
  std::vector<TableEvent> events_;  // of the open transaction: they count only with its EXEC
  std::string text_;                // the hash of earlier commands, and some later ones
};

// Reads all of `source`. `proceed` gets each command. Errors: the first of `proceed`; kInvalid if
// the source cannot be read to its end.
Result<Survey> survey(const LoadSource& source, LoadSource::Visitor proceed);

}  // namespace ram::cli
