// What a command is: its row in the command table, and the six ways a command may run.
//
// - A *local* command needs nothing but this connection and this server: PING, CLIENT.
// - A *read* looks keys up in a Moment, after a fence that many reads share: GET.
// - A *write* becomes a Batch; its reply is made from the BatchResult: SET.
// - An *attempt* reads and writes on an Attempt, and runs again if others came between: SETRANGE.
// - A *script* runs others, on threads of its own: EVAL.
// - A *call* asks the node for something by callback: RAM.STATUS.
//
// Between MULTI and EXEC they are kept, and then run by connection_exec.cc, as an attempt always
// is.
//
// Reads and writes of one connection overlap where they do not touch the same keys; everything else
// runs when all commands before it have been answered (connection.h).
//
// Handlers are functions without state. They run on the server's loop thread; those of reads,
// writes and attempts also elsewhere (on_attempt.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "ram/batch.h"
#include "ram/moment.h"
#include "ram/node.h"
#include "resp/protocol/reply.h"

namespace ram {
class Attempt;
class Owner;
}  // namespace ram

namespace ram::resp {

struct Client;
class Connection;
class Front;
class Finish;

// The words of one request, the command's name first. Views of the connection's input.
using Words = std::span<const std::string_view>;

struct LocalCall {
  Front& front;
  Connection& connection;
  Words words;
};
using LocalHandler = void (*)(LocalCall& call, Reply& reply);

// What a read that takes several turns has done so far; its Moment stays the same.
struct Progress {
  uint64_t position = 0;
  uint64_t count = 0;
  // What follows the reply that is written at last. Each turn's part is a piece of its own, and
  // leaves as it is: the last turn must not pay for all of them.
  std::vector<std::string> pieces;
  size_t bytes = 0;  // of them

  std::string& begin_piece() { return pieces.emplace_back(); }
  void end_piece() { bytes += pieces.back().size(); }
  void drop_pieces() {
    pieces.clear();
    bytes = 0;
  }
};

// How often reads found a key, and how often there was none.
struct Lookups {
  uint64_t hits = 0;
  uint64_t misses = 0;

  Lookups& operator+=(const Lookups& others) {
    hits += others.hits;
    misses += others.misses;
    return *this;
  }
};

// A key that a read has looked for.
struct Looked {
  std::string table;
  std::string key;
  std::optional<uint64_t> revision;  // that changed it last; nothing: there was none
};

struct ReadCall {
  const Moment& moment;
  std::string_view table;
  Words words;
  Progress& progress;
  size_t reply_bytes_max;
  size_t keys_per_turn;  // more only in the next turn
  size_t turn_bytes_max;
  bool own_moment;  // `progress` is its own as well: it may go on in later turns
  Client* client;   // null: none asks by itself
  Lookups& lookups;

  // Looks a key of the table up, for its value.
  std::optional<Found> get(std::string_view key) const {
    std::optional<Found> found = moment.get(table, key);
    ++(found ? lookups.hits : lookups.misses);
    return found;
  }
};
// Returns true when the reply is written. False: nothing was written; call again, in a later turn,
// with a Moment of its own that stays the same from then on.
using ReadHandler = bool (*)(ReadCall& call, Reply& reply);

// A write that was committed, on its way to a reply.
struct WriteAnswer {
  const BatchResult& result;
  const Node* node;  // null: it was a part of a transaction
  std::string_view table;
  Words words;  // empty unless the write was exclusive
};
// Returns false, with nothing written, to have the command run again from its words: only for
// exclusive writes.
using AnswerWriter = bool (*)(const WriteAnswer& answer, Reply& reply);

struct WriteCall {
  std::string_view table;
  Words words;
  Batch& batch;  // to be filled
  const Clock& clock;
  AnswerWriter answer = nullptr;
  // Nothing else of this connection may be under way beside it.
  bool exclusive = false;
  // The batch has a step for it, which it may follow by others: `answer` gets the result of the
  // first, and has to do with that.
  bool in_transaction = false;
  bool names_events = false;  // as AttemptCall
  // The connection, for commands that have kOwns; null: there is none.
  const Owner* owner = nullptr;
};
// Returns false if it wrote an error instead of filling the batch.
using WriteHandler = bool (*)(WriteCall& call, Reply& error);

struct Command;

struct AttemptCall {
  // Runs EVAL and its like, and returns the reply, in RESP2.
  using RunScript = std::function<std::string(const Command& script, Words words)>;

  Attempt& attempt;
  std::string_view table;
  Words words;
  const Clock& clock;
  // Whether edits say what events they are (edits.h), which is nobody's business else.
  bool names_events = false;
  Lookups lookups = {};                   // of reads that ran there
  std::vector<Looked>* looked = nullptr;  // gets what they looked for; null: nobody asks
  const Owner* owner = nullptr;           // as WriteCall has it
  const RunScript* run_script = nullptr;  // null: not here
  std::string_view user = {};             // the name of the user who sent it
};
// Writes the reply, which is sent when what was edited has taken effect. Who answers an error has
// edited nothing.
using AttemptHandler = void (*)(AttemptCall& call, Reply& reply);

struct NodeCall {
  Front& front;
  const Connection& connection;
  Node& node;
  std::string_view table;
  Words words;
  ReadOptions read_options;  // as the connection reads
  bool may_wait = true;      // for something to happen
};
// Returns false if it wrote the reply, an error or what is known at once, and will not call
// `finish`; else `finish` is called exactly once, from any thread.
using NodeHandler = bool (*)(NodeCall& call, Finish finish, Reply& now);

// EXEC: runs others.
struct Executor {};

// Runs on the threads of scripts (script_runner.h): EVAL, EVALSHA, SCRIPT LOAD EXISTS FLUSH.
enum class Scripted : uint8_t { kSource, kName, kLoad, kExists, kFlush };

// A container's words after the first name its subcommand; alone it may have a handler or none.
using Handler = std::variant<std::monostate, LocalHandler, ReadHandler, WriteHandler,
                             AttemptHandler, NodeHandler, Executor, Scripted>;

// Of a command, as COMMAND shows them.
enum Flag : uint32_t {
  kReadonly = 1U << 0U,
  kWrite = 1U << 1U,
  kFast = 1U << 2U,
  kAdmin = 1U << 3U,
  kDenyOom = 1U << 4U,
  kNoAuth = 1U << 5U,
  kLoading = 1U << 6U,
  kStale = 1U << 7U,
  // Ours: runs alone on its connection.
  kSolo = 1U << 8U,
  // Ours: has subcommands.
  kContainer = 1U << 9U,
  // Ours: means the same between MULTI and EXEC as elsewhere.
  kUnqueued = 1U << 10U,
  // Ours: a call that other nodes are needed for, as they are for reads and writes.
  kAsksOthers = 1U << 11U,
  // Ours: may be said in RESP2 by a client that subscribes to something.
  kListening = 1U << 12U,
  // Ours: keys belong to who says it.
  kOwns = 1U << 13U,
};

enum class Group : uint8_t {
  kConnection,
  kString,
  kBitmap,
  kGeneric,
  kTransactions,
  kPubsub,
  kScripting,
  kServer,
  kRam,
  kCluster
};

// Which words are keys, as Redis counts: first 0: none; last -1: to the end.
struct KeyWords {
  int first = 0;
  int last = 0;
  int step = 0;
};

// A row of the table.
struct Command {
  std::string_view name;    // lower case; of a subcommand "container|subcommand"
  std::string_view syntax;  // what follows the name, for people
  int arity = 0;            // words with the name; negative: at least that many
  uint32_t flags = 0;
  KeyWords keys;
  Group group = Group::kServer;
  std::string_view since;  // the version of ram
  std::string_view complexity;
  std::string_view summary;
  std::string_view reply;  // its shape, for people
  Handler handler;

  bool has(Flag flag) const { return (flags & flag) != 0; }
  bool is_container() const { return has(kContainer); }
  bool is_subcommand() const { return name.find('|') != std::string_view::npos; }
};

// EVAL and its like.
inline bool runs_script(const Command& command) {
  const auto* const scripted = std::get_if<Scripted>(&command.handler);
  return scripted != nullptr && (*scripted == Scripted::kSource || *scripted == Scripted::kName);
}

}  // namespace ram::resp
