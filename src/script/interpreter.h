// Runs scripts as Redis 7 does: Lua 5.1, in a sandbox, with its libraries (libraries.h).
//
// A script sees no files, processes or other scripts: what it can reach beside its own values is
// read-only, and what it leaves behind is gone, except in the locals of a function library. It ends
// at its limits, wherever it is. What it does to data is up to its Host.
//
// The library's variant that raises errors as exceptions is linked: so what is on the stack of ours
// is cleaned up on the way.
//
// One thread at a time.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "ram/severity.h"
#include "script/budget.h"
#include "script/library.h"
#include "script/program.h"

namespace ram::script {

using Words = std::span<const std::string_view>;

// Whom a script speaks to.
class Host {
 public:
  virtual ~Host() = default;
  // Runs a command. Appends its reply, in that version of RESP; of an error as well.
  virtual void call(Words words, int version, std::string& reply) = 0;
  // Whether its user might. Nothing: there is no such command.
  virtual std::optional<bool> may_call(Words words) = 0;
  virtual void log(Severity severity, std::string_view line) = 0;
};

struct Run {
  const Program& program;
  Words keys;
  Words arguments;
  int version;  // of RESP, for the reply
  Host& host;
  Instant deadline = kNever;
  const std::atomic<bool>* stop = nullptr;  // ends it as well, from any thread
  std::string_view library = {};            // the source, if the program is a function
  // The deadline moves by the time that compiling takes, up to this. Requires: zero with kNever.
  Duration compile_allowance{};
  bool is_in_time = false;     // the caller has just seen that the deadline has not passed
  bool may_use_server = true;  // for load(); see Registration
  // Asked when the deadline has passed. The run goes on if this returns a later one. May be null.
  const std::function<Instant()>* extend = nullptr;
};

enum class Ending : uint8_t {
  kDone,
  kFailed,   // by an error of its own; the reply says which
  kTime,     // ended by the deadline,
  kMemory,   // or as it wanted more than there was,
  kStopped,  // or because somebody said so: there is no reply
};

// The stack that a thread needs to run any script: Lua's own limits on recursion, and those of our
// libraries, are reached before it is used up.
inline constexpr size_t kStackBytes = size_t{8} << 20;

struct Limits {
  size_t bytes_max;                // that a script may have in memory, with its libraries
  std::string_view redis_version;  // that it is told; lives as long as the interpreter
};

class Interpreter {
 public:
  // `clock` outlives this. Chance comes from `seed`.
  Interpreter(const Clock& clock, const Limits& limits, uint64_t seed);
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  // Appends the reply.
  Ending run(const Run& run, std::string& reply);
  // How long the last call took to compile its program, with the setup of a new Lua state. Empty if
  // it did not have to, or did not finish.
  std::optional<Duration> compile_time() const { return compile_time_; }
  // When the last call last read the clock, if it did. That was microseconds before its end.
  std::optional<Instant> last_look() const { return last_look_; }

  // Whether it is a script at all. If not, the reply is why.
  Ending check(const Program& program, Instant deadline, std::string& reply);

  // Runs `run.library` to see which functions it registers. If it fails, the reply is why.
  // Requires: library_name() accepts it, and run.program has its SHA-1.
  Ending load(const Run& run, std::vector<RegisteredFunction>& functions, std::string& reply);

 private:
  struct State;
  struct Task;

  Ending perform(Task& task, Instant deadline, const std::atomic<bool>* stop);

  const Clock& clock_;
  const Limits limits_;
  uint64_t seed_;
  std::unique_ptr<State> state_;  // kept from one script to the next
  std::optional<Duration> compile_time_;
  std::optional<Instant> last_look_;
};

}  // namespace ram::script
