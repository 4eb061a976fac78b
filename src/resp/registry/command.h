// A row of the command table. It holds everything that the server knows about a command, so no
// other code tests a command's name. docs/internals/adding-a-command.md explains how to write one.
//
// Immutable.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "resp/protocol/args.h"
#include "resp/registry/calls.h"
#include "resp/registry/key_specs.h"

namespace ram::resp {

// The commands that run other commands have no handler. src/resp/exec implements them.
struct Exec {};
enum class Scripted : uint8_t {
  kSource,    // EVAL
  kName,      // EVALSHA
  kFunction,  // FCALL
  // Subcommands of SCRIPT.
  kLoad,
  kExists,
  kFlush,
  // Subcommands of FUNCTION.
  kFunctionLoad,
  kFunctionDelete,
  kFunctionFlush,
  kFunctionList,
  kFunctionDump,
  kFunctionRestore,
};

// The four kinds of handler are in calls.h. A container that needs a subcommand has none.
using Handler = std::variant<std::monostate, ReadHandler, WriteHandler, UpdateHandler,
                             ControlHandler, Exec, Scripted>;

enum Flag : uint32_t {
  // Redis' flags, which COMMAND shows.
  kReadonly = 1U << 0U,
  kWrite = 1U << 1U,
  kFast = 1U << 2U,
  kAdmin = 1U << 3U,
  kDenyOom = 1U << 4U,
  kNoAuth = 1U << 5U,
  kLoading = 1U << 6U,
  kStale = 1U << 7U,
  kPubsub = 1U << 8U,

  // Where and when it runs.
  kSolo = 1U << 9U,         // does not overlap with other commands of its connection
  kContainer = 1U << 10U,   // has subcommands
  kUnqueued = 1U << 11U,    // after MULTI it runs at once, or is refused (kWrite, kAdmin)
  kAsksOthers = 1U << 12U,  // a Control command that needs other nodes, as reads and writes do
  kListening = 1U << 13U,   // allowed for a RESP2 client that has subscriptions
  kInScripts = 1U << 14U,   // a Control command that scripts may call; see ControlCall

  // What it does.
  kOwns = 1U << 15U,             // creates ephemeral keys, which belong to the connection
  kSubscribes = 1U << 16U,       // starts or ends subscriptions, and replies with pushes
  kBlocks = 1U << 17U,           // waits on purpose, so the slow log ignores it
  kKeepsCaching = 1U << 18U,     // does not use up a preceding CLIENT CACHING
  kRepliesRevision = 1U << 19U,  // its reply is the revision of its own transaction
  kReadsRevision = 1U << 20U,    // its reply has the revision of its first key
  kNoMissEvents = 1U << 21U,     // an absent key causes no keymiss notification
  kGuardsExec = 1U << 22U,       // WATCH: if it fails, the next EXEC applies nothing
  kNamesTable = 1U << 23U,       // its first argument is a table
  kWraps = 1U << 24U,            // its arguments from the second on are another command
  kWrapsScripts = 1U << 25U,     // that command may be a script
  kAllTables = 1U << 26U,        // needs the ACL right to every table
  kReadsAllKeys = 1U << 27U,     // needs the ACL right to read every key
  kUnsharded = 1U << 28U,        // a node with --shard refuses it
};

enum class Group : uint8_t {
  kConnection,
  kString,
  kBitmap,
  kHash,
  kList,
  kSet,
  kSortedSet,
  kStream,
  kHyperLogLog,
  kGeo,
  kGeneric,
  kTransactions,
  kPubsub,
  kScripting,
  kServer,
  kRam,
  kCluster
};

// What an ACL check needs to know about a request, beyond its key specs.
struct AccessNeeds {
  std::optional<KeyUse> key_use;  // replaces a use that has use::kVariable
  bool keys_are_prefixes = false;
  bool reads_all_keys = false;  // it reads keys that its words do not name
  std::optional<std::string_view>
      key_prefix;  // it uses any key with this prefix, as `key_use` says
  std::optional<std::string_view> destination_table;  // a second table that it writes to
  Words channels;
  bool channels_are_patterns = false;
  std::optional<std::string_view> login;  // the user that it authenticates as
};
// Requires: the words fit the command's arity.
using Inspector = AccessNeeds (*)(Words words);

// How a write gives its keys a TTL or a deadline.
enum class TtlForm : uint8_t {
  kNone,
  kSeconds,
  kMilliseconds,
  kOption,  // EX, PX, EXAT or PXAT, among other options
  // The same, around a list "FIELDS n ..." of fields, or of fields and values.
  kOptionOfFields,
  kOptionOfPairs,
};
struct TtlSpec {
  TtlForm form = TtlForm::kNone;
  uint8_t skipped = 0;  // the words between the keys and the time, or the first option
};

// Sets the range that a request reads. Returns false if the request is malformed.
using RangeParser = bool (*)(Words words, KeyRange& keys, RangeOptions& rows);

// Make it with row() (command_table.h).
struct Command {
  std::string_view name;  // lower case; "container|subcommand" for a subcommand
  int arity = 0;          // the number of words, with the name; if negative, at least that many
  uint32_t flags = 0;
  Handler handler;
  KeySpecs keys;
  Group group = Group::kServer;  // that of its family

  // Documentation.
  std::string_view syntax;  // what follows the name; see command_arguments.h
  std::string_view since;   // the version of ram
  std::string_view complexity;
  std::string_view summary;
  std::string_view reply;

  // Optional; set by the functions below.
  std::string_view extra_categories;
  Capture capture = Capture::kValue;
  TtlSpec ttl;
  uint8_t first_field = 0;
  Inspector inspect = nullptr;
  ControlHandler shortcut = nullptr;
  bool (*blocks)(Words words) = nullptr;
  RangeParser range = nullptr;

  // Adds ACL categories, separated by blanks, to those that its group and flags imply.
  constexpr Command also_in(std::string_view categories) const {
    return with(&Command::extra_categories, categories);
  }
  // Says what a Read needs of its keys.
  constexpr Command capturing(Capture what) const { return with(&Command::capture, what); }
  // Says where the TTL is, so that `ram load` can keep keys from expiring while it replays a log.
  constexpr Command with_ttl(TtlForm form, uint8_t skipped = 0) const {
    return with(&Command::ttl, TtlSpec{form, skipped});
  }
  // For a Read of a hash that waits for the expiry of only some fields: those from the word `first`
  // on, or kNoFields.
  static constexpr uint8_t kNoFields = UINT8_MAX;
  constexpr Command reading_fields(uint8_t first) const {
    return with(&Command::first_field, first);
  }
  constexpr Command inspected_by(Inspector how) const { return with(&Command::inspect, how); }
  // For a Read of one range of an ordered table, which waits only for writes in that range.
  constexpr Command reading_range(RangeParser how) const { return with(&Command::range, how); }
  // For a Read with kSolo that the node can answer faster, outside transactions and scripts.
  constexpr Command with_shortcut(ControlHandler how) const {
    return with(&Command::shortcut, how);
  }
  // For a command with kBlocks: outside transactions and scripts, `how` runs the requests that
  // may wait.
  constexpr Command blocking_if(bool (*when)(Words), ControlHandler how) const {
    return with(&Command::blocks, when).with_shortcut(how);
  }

  bool has(Flag flag) const { return (flags & flag) != 0; }
  template <class Kind>
  bool is() const {
    return std::holds_alternative<Kind>(handler);
  }
  bool is_container() const { return has(kContainer); }
  bool is_subcommand() const { return name.find('|') != std::string_view::npos; }
  // Whether it reads or writes keys as part of a transaction. WATCH reads keys, but is no part.
  bool is_data_command() const {
    return (is<ReadHandler>() || is<WriteHandler>() || is<UpdateHandler>()) && !has(kUnqueued);
  }
  AccessNeeds needs(Words words) const {
    return inspect == nullptr ? AccessNeeds() : inspect(words);
  }

 private:
  template <class Field>
  constexpr Command with(Field Command::*field, Field value) const {
    Command changed = *this;
    changed.*field = value;
    return changed;
  }
};

// Every handler of these two kinds is called through here. They refuse an invalid numkeys, and the
// first one replies WRONGTYPE if the handler has met a key of another kind.
void run_read(const Command& command, ReadCall& call, Reply& reply);
void run_write(const Command& command, WriteCall& call, Reply& error);
// Runs a Write whose `batch` goes to the log. The result has what the handler has set.
inline WriteCall run_write(const Command& command, const RequestContext& context,
                           std::string_view table, Words words, Batch& batch, Reply& error,
                           uint64_t* list_growth = nullptr) {
  WriteCall call{.context = context,
                 .table = table,
                 .words = words,
                 .batch = batch,
                 .node = context.node,
                 .may_own = command.has(kOwns),
                 .list_growth = list_growth};
  run_write(command, call, error);
  return call;
}
// Returns false, and writes the error, if the request has an invalid numkeys.
bool check_numkeys(const Command& command, Words words, Reply& error);

// EVAL, EVALSHA, FCALL and their read-only forms.
inline bool runs_script(const Command& command) {
  const auto* const scripted = std::get_if<Scripted>(&command.handler);
  return scripted != nullptr && *scripted <= Scripted::kFunction;
}

}  // namespace ram::resp
