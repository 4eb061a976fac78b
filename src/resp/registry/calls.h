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
#include "ram/view.h"
#include "resp/protocol/args.h"
#include "resp/protocol/reply.h"
#include "resp/registry/finish.h"
#include "resp/registry/request_context.h"
#include "value/strings/string_copies.h"

namespace ram {
class Attempt;
namespace access {
struct User;
}
}  // namespace ram

namespace ram::resp {

struct Client;
struct Command;
class Connection;
class Front;
class ResultShare;
class RunMemory;
class ServerState;
class SharedOutput;

inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";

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

// After a read of more keys than this, a caching client gets an invalidation of its whole cache.
inline constexpr size_t kTrackedLooksMax = 10'000;

// The state of a read that takes several turns (stream.h).
struct Progress {
  uint64_t position = 0;
  uint64_t count = 0;
  // The elements that follow the reply's header, one piece for each turn. They are sent as they
  // are, so the last turn does not copy them all.
  std::vector<std::string> pieces;
  size_t bytes = 0;             // of the pieces
  std::shared_ptr<void> state;  // whatever else the handler keeps between its turns
  std::vector<Looked> rows;     // see ReadCall::note_row()
};

// What a Read needs of each of its keys. In a MULTI that writes, the log entry captures just that,
// and the handler then runs on the captured data. Such a MULTI never conflicts.
enum class Capture : uint8_t {
  kValue,       // for get(), view(), find() and contains()
  kSmallValue,  // the same for a read of a part; a large contiguous string makes it optimistic
  kKind,        // for find().kind() and contains()
  kTtl,         // for ttl_ms() and contains()
  kExpireTime,  // for expire_time_ms() and contains()
  kNothing,     // it needs more than can be captured, and makes the MULTI optimistic
};

// What a log entry has captured for one Read: an answer for each key.
struct Captured {
  Capture what;
  Words keys;
  std::span<const Answer> answers;
  size_t next = 0;  // where the search starts: handlers ask in order, or again

  // Requires: `key` is one of `keys`.
  const Answer& find(std::string_view key);
};

// Results of ReadCall::ttl_ms() and expire_time_ms(), as in Redis.
inline constexpr int64_t kKeyHasNoTtl = -1;
inline constexpr int64_t kKeyIsAbsent = -2;

struct ReadCall {
  const RequestContext& context;
  // Exactly one of these two is set. A Read with Capture::kNothing or without keys has a `moment`.
  const Moment* moment;
  Captured* captured = nullptr;
  Attempt* attempt = nullptr;  // the same object as `moment`, if that is an Attempt
  std::string_view table;
  Words words;
  Lookups& lookups;
  Client* client = nullptr;        // null in a transaction or script
  SharedOutput* output = nullptr;  // behind the handler's Reply; likewise
  // If `known_view` is not null, it is what `moment` has for this word of the request.
  std::string_view known_key = {};
  const View* known_view = nullptr;

  // For stream().
  Progress* progress = nullptr;  // null: `moment` ends with this turn
  bool tracks_rows = false;      // for note_row(); requires `progress`
  // Set by stream(): nothing was written, and the handler must be called again in a later turn,
  // with a `progress` and a `moment` that stay the same from then on.
  bool is_paused = false;

  bool has_wrong_kind = false;              // set by get() and view()
  mutable value::StringCopies copies = {};  // of captured strings

  // These look up a key of the table, and count a hit or a miss. A key of another kind looks
  // absent, and WRONGTYPE then replaces whatever the handler replies.
  View view(std::string_view key, Kind kind) {
    View found = find(key);  // one result, so that it is made in place
    if (progress == nullptr || progress->position == 0) count_lookup(found.exists());
    if (found.exists() && found.kind() != kind) {
      has_wrong_kind = true;
      found = {};
    }
    return found;
  }
  // Copies a paged string. To read a part of a string, or to reply with it, use view().
  std::optional<Found> get(std::string_view key) {
    const View found = view(key, Kind::kString);
    if (!found.exists()) return std::nullopt;
    return Found{.value = found.string(), .revision = found.revision(), .ends = found.has_ttl()};
  }
  void count_lookup(bool is_hit) const { ++(is_hit ? lookups.hits : lookups.misses); }

  // For a key whose value is in the reply although the request does not name it. A client that
  // caches is then told when it changes.
  void note_row(std::string_view key, uint64_t revision) const {
    if (!tracks_rows || progress->rows.size() > kTrackedLooksMax) return;
    progress->rows.push_back({std::string(table), std::string(key), revision});
  }

  // These count no hit or miss, and accept every kind. Only find() is a use for LRU and LFU.
  View find(std::string_view key) const {
    if (is_known(key)) return *known_view;
    return moment != nullptr && !context.no_touch ? moment->find(table, key) : find_otherwise(key);
  }
  View peek(std::string_view key) const {
    if (is_known(key)) return *known_view;
    return moment != nullptr ? moment->peek(table, key) : find_captured(key);
  }
  bool contains(std::string_view key) const;
  int64_t ttl_ms(std::string_view key) const;
  int64_t expire_time_ms(std::string_view key) const;  // since 1970

 private:
  bool is_known(std::string_view key) const {
    return known_view != nullptr && key.data() == known_key.data() &&
           key.size() == known_key.size();
  }
  View find_captured(std::string_view key) const;
  View find_otherwise(std::string_view key) const;
};
using ReadHandler = void (*)(ReadCall& call, Reply& reply);

// ---- Write ----

struct UpdateCall;

// Writes the reply to a committed write. `result` covers only the command's own operations. If
// the handler has called batch.step(), its outcome and answers are those of the operations before.
using AnswerWriter = void (*)(const BatchResult& result, Reply& reply);

struct WriteCall {
  const RequestContext& context;
  std::string_view table;
  Words words;
  Batch& batch;
  const Node* node = nullptr;  // only to estimate the cost; null if it runs on an Attempt
  const Moment* attempt_on_loop = nullptr;  // likewise, if it runs on one while other clients wait
  UpdateCall* update = nullptr;             // the same request, if it runs on an Attempt
  bool may_own = false;    // the client has sent this command itself, and it has kOwns
  bool is_nested = false;  // the outer command names the keyspace event

  // In a pipeline, how many elements its earlier writes may yet add to lists. A handler that adds
  // some calls note_list_growth().
  uint64_t* list_growth = nullptr;

  // Set by the handler.
  // The write would take too long in the log or on the loop. The handler has done nothing else,
  // and is called again on a worker's Attempt. Requires: `node` or `attempt_on_loop` is not null.
  bool needs_attempt = false;
  AnswerWriter answer = nullptr;

  bool names_events() const { return context.events.any() && !is_nested; }  // see data/edits.h
  void note_list_growth(uint64_t elements) const {
    if (list_growth != nullptr) *list_growth += elements;
  }
  // For a command that is a part of this one, and adds to `into`. It never needs an attempt.
  WriteCall nested(Words part, Batch& into) const {
    return {.context = context,
            .table = table,
            .words = part,
            .batch = into,
            .is_nested = true,
            .list_growth = list_growth};
  }
};
// Either fills `call.batch` and sets `call.answer`, or writes an error and does neither.
using WriteHandler = void (*)(WriteCall& call, Reply& error);

// Every reply to a committed write goes through here.
inline void reply_to_write(AnswerWriter answer, const BatchResult& result, Reply& reply) {
  // Any operation can meet a key of another kind. A writer handles the other outcomes that its own
  // operations can have.
  switch (result.outcome) {
    case Outcome::kApplied:
    case Outcome::kConditionFailed:
    case Outcome::kNotANumber:
    case Outcome::kOverflow:
    case Outcome::kOutOfRange:
    case Outcome::kNoGroup:
    case Outcome::kExists:
    case Outcome::kNoKey:
      break;
    case Outcome::kWrongKind:
      return reply.error(kWrongType);
  }
  answer(result, reply);
}

// ---- Update ----

struct UpdateCall {
  // Runs EVAL or one of its forms, and returns the reply in RESP2.
  using RunScript = std::function<std::string(const Command& script, Words words)>;

  const RequestContext& context;
  Attempt& attempt;
  std::string_view table;
  Words words;
  Lookups lookups = {};                   // of the reads that ran on the attempt
  std::vector<Looked>* looked = nullptr;  // if not null, collects the keys of those reads
  const RunScript* run_script = nullptr;  // null: this thread runs no scripts
  ResultShare* results = nullptr;         // counts the results that it builds; null: none does
  RunMemory* memory = nullptr;            // pays for its replies; null: nothing does
  bool is_nested = false;                 // it comes from a script or RAM.ONCE
  bool is_in_multi = false;               // it shares the limits of a transaction with others
  bool is_on_loop = false;                // other clients wait while the handler runs
  bool shares_worker = false;             // other transactions wait while the handler runs
  bool is_last = false;                   // nothing reads the attempt after this command
  bool needs_worker = false;              // set by moves_to_worker()
  size_t stored_bytes = 0;                // of the results that the transaction has built
  // Not empty: an edit has exceeded a limit of the transaction. None of it may be committed, and
  // this is its error.
  std::string over_limit = {};

  bool names_events() const { return context.events.any(); }
  // The call for a command that this one runs. The caller must copy back its lookups, needs_worker
  // and over_limit.
  UpdateCall nested(Words inner) const {
    return {.context = context,
            .attempt = attempt,
            .table = table,
            .words = inner,
            .looked = looked,
            .results = results,
            .memory = memory,
            .is_nested = true,
            .is_on_loop = is_on_loop};
  }

  // Call it before work on many elements. If it returns true, return without a reply or an edit:
  // the transaction starts again on a worker thread, or on one of its own.
  bool moves_to_worker(uint64_t elements) {
    constexpr uint64_t kElementsOnLoopMax = 2'000;
    constexpr uint64_t kElementsOnSharedWorkerMax = 100'000;
    return needs_worker = (is_on_loop && elements > kElementsOnLoopMax) ||
                          (shares_worker && elements > kElementsOnSharedWorkerMax);
  }

  // As ReadCall::view(). After a key of another kind, the attempt refuses the handler's edits, and
  // the reply is WRONGTYPE. attempt.get() of a collection has the same effect.
  View view(std::string_view key, Kind kind) const;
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

  // The options for a read barrier. If the request has passed one, they make this one free.
  ReadOptions barrier_options() const { return barrier_options(read_options()); }
  ReadOptions barrier_options(ReadOptions options) const {
    if (has_passed_barrier) options.reads = Reads::kStale;
    return options;
  }

  const Words words;
  std::string& table;               // the selected table; SELECT assigns it
  bool has_passed_barrier = false;  // since the request arrived

 protected:
  ~ControlCall() = default;
};
using ControlHandler = void (*)(ControlCall& call, Reply& reply);

}  // namespace ram::resp
