// The four kinds of command handler, and what each is given.
//
//   kind      sees                 alone                       in MULTI             in a script
//   Read      a read snapshot      from memory, pipelined      captured, or (1)     (1)
//   Write     a Batch, no data     one log entry, pipelined    one step, or (1)     (1)
//   Update    an Attempt           optimistic, retried         (1)                  (1)
//   Control   client and server    when the pipeline is empty  after the commit     with kInScripts
//
//   (1) on the optimistic transaction (Attempt) that all commands of the MULTI or script share
//
// Handlers are functions without state, and may run more than once for one request. Those of the
// first three kinds run on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/clock.h"
#include "ram/batch.h"
#include "ram/moment.h"
#include "ram/node.h"
#include "resp/protocol/args.h"
#include "resp/protocol/reply.h"
#include "resp/registry/finish.h"

namespace ram {
class Attempt;
class Owner;
namespace access {
struct User;
}
}  // namespace ram

namespace ram::resp {

struct Client;
struct Command;
class Connection;
class Front;
class ServerState;

// ---- Read ----

// How often reads found a key, and how often they did not.
struct Lookups {
  uint64_t hits = 0;
  uint64_t misses = 0;

  Lookups& operator+=(const Lookups& others) {
    hits += others.hits;
    misses += others.misses;
    return *this;
  }
};

// A key that a read has looked up.
struct Looked {
  std::string table;
  std::string key;
  std::optional<uint64_t> revision;  // of its last change; empty if the key was absent
};

// The state of a read that takes several turns (stream.h).
struct Progress {
  uint64_t position = 0;
  uint64_t count = 0;
  // The elements that follow the reply's header, one piece for each turn. They are sent as they
  // are, so the last turn does not copy them all.
  std::vector<std::string> pieces;
  size_t bytes = 0;  // of the pieces
};

// What a Read needs of each of its keys. In a MULTI that writes, the log entry captures just that,
// and the handler then runs on the captured data. Such a MULTI never conflicts.
enum class Capture : uint8_t {
  kValue,       // for get() and contains()
  kSmallValue,  // the same for a read of a part; a large value makes the MULTI optimistic instead
  kTtl,         // for ttl_ms() and contains()
  kExpireTime,  // for expire_time_ms() and contains()
  kNothing,     // it needs more than can be captured, and makes the MULTI optimistic
};

// What a log entry has captured for one Read: an answer for each key.
struct Captured {
  Capture what;
  Words keys;
  std::span<const Answer> answers;
  size_t next = 0;  // where the search starts: handlers mostly ask in order

  // Requires: `key` is one of `keys`.
  const Answer& find(std::string_view key);
};

// Results of ReadCall::ttl_ms() and expire_time_ms(), as in Redis.
inline constexpr int64_t kKeyHasNoTtl = -1;
inline constexpr int64_t kKeyIsAbsent = -2;

struct ReadCall {
  // Exactly one of these two is set. A Read with Capture::kNothing or without keys has a `moment`.
  const Moment* moment;
  Captured* captured = nullptr;
  Attempt* attempt = nullptr;  // the same object as `moment`, if that is an Attempt
  std::string_view table;
  Words words;
  Lookups& lookups;
  Client* client = nullptr;  // null in a transaction or script

  // For stream().
  Progress* progress = nullptr;  // null: `moment` ends with this turn
  size_t reply_bytes_max = SIZE_MAX;
  size_t keys_per_turn = SIZE_MAX;
  size_t turn_bytes_max = SIZE_MAX;
  // Set by stream(): nothing was written, and the handler must be called again in a later turn,
  // with a `progress` and a `moment` that stay the same from then on.
  bool is_paused = false;

  // Looks up a key of the table, and counts a hit or a miss.
  std::optional<Found> get(std::string_view key) const {
    std::optional<Found> found = moment != nullptr ? moment->get(table, key) : get_captured(key);
    count_lookup(found.has_value());
    return found;
  }
  void count_lookup(bool is_hit) const { ++(is_hit ? lookups.hits : lookups.misses); }

  // These count nothing.
  bool contains(std::string_view key) const;
  int64_t ttl_ms(std::string_view key) const;
  int64_t expire_time_ms(std::string_view key) const;  // since 1970

 private:
  std::optional<Found> get_captured(std::string_view key) const;
};
using ReadHandler = void (*)(ReadCall& call, Reply& reply);

// ---- Write ----

// Writes the reply to a committed write. `result` covers only the command's own operations.
using AnswerWriter = void (*)(const BatchResult& result, Reply& reply);

struct WriteCall {
  std::string_view table;
  Words words;
  Batch& batch;
  const Clock& clock;
  bool names_events = false;     // keyspace notifications are on (data/edits.h)
  const Owner* owner = nullptr;  // the connection, for commands with kOwns; null if there is none

  // Set by the handler.
  AnswerWriter answer = nullptr;
  // The handler has called batch.step(). `answer` gets the result of what came before that.
  bool has_steps = false;
};
// Either fills `call.batch` and sets `call.answer`, or writes an error and does neither.
using WriteHandler = void (*)(WriteCall& call, Reply& error);

// Every reply to a committed write goes through here.
inline void reply_to_write(AnswerWriter answer, const BatchResult& result, Reply& reply) {
  // Most writers only ask whether the write was applied. A new outcome needs its own reply here.
  switch (result.outcome) {
    case Outcome::kApplied:
    case Outcome::kConditionFailed:
    case Outcome::kNotANumber:
    case Outcome::kOverflow:
      break;
  }
  answer(result, reply);
}

// ---- Update ----

struct UpdateCall {
  // Runs EVAL or one of its forms, and returns the reply in RESP2.
  using RunScript = std::function<std::string(const Command& script, Words words)>;

  Attempt& attempt;
  std::string_view table;
  Words words;
  const Clock& clock;
  bool names_events = false;              // as in WriteCall
  Lookups lookups = {};                   // of the reads that ran on the attempt
  std::vector<Looked>* looked = nullptr;  // if not null, collects the keys of those reads
  const Owner* owner = nullptr;           // as in WriteCall
  const RunScript* run_script = nullptr;  // null: this thread runs no scripts
  std::string_view user = {};             // the name of the user who sent it
};
// The reply is sent once the edits are committed. A handler that writes an error must not edit.
using UpdateHandler = void (*)(UpdateCall& call, Reply& reply);

// ---- Control ----

// A Control command runs on the loop thread of its connection. With kInScripts it may also run on
// a script's thread. There it has no connection(), and may use front() only inside the function
// that it gives to later().
class ControlCall {
 public:
  ControlCall(Words request, std::string& selected) : words(request), table(selected) {}
  ControlCall(const ControlCall&) = delete;
  ControlCall& operator=(const ControlCall&) = delete;

  virtual bool in_script() const = 0;
  virtual Node& node() const = 0;
  virtual ServerState& server() const = 0;
  virtual Front& front() const = 0;
  virtual Connection& connection() const = 0;
  // Null if the user is disabled or deleted.
  virtual std::shared_ptr<const access::User> user() const = 0;
  // The caller's read mode and timeout.
  virtual ReadOptions read_options() const = 0;
  // Microseconds since 1970. Constant during a script.
  virtual int64_t wall_us() const = 0;
  // False in MULTI and in scripts, where nothing blocks.
  virtual bool may_wait() const = 0;
  // Defers the reply. The handler then writes nothing, and the result must be called exactly once.
  virtual Finish later() = 0;

  const Words words;
  std::string& table;  // the selected table; SELECT assigns it

 protected:
  ~ControlCall() = default;
};
using ControlHandler = void (*)(ControlCall& call, Reply& reply);

}  // namespace ram::resp
