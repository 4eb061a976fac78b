// Runs one script job on an Attempt: EVAL, FCALL and their variants, SCRIPT, FUNCTION, and the data
// commands of an EXEC that has scripts.
//
// A job is atomic. If it does not finish here, its partial edits stay in the attempt, and the
// caller must undo them.
//
// Not thread-safe, except where noted.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/clock.h"
#include "base/log.h"
#include "ram/attempt.h"
#include "resp/data/result_memory.h"
#include "resp/exec/script_host.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_sources.h"
#include "script/interpreter.h"

namespace ram::resp {

struct StoredFunction;

// The memory limit for a script's own values.
inline constexpr size_t kScriptBytesMax = size_t{128} << 20;
// The time slice of a script while others wait behind it. Most scripts take a few microseconds.
inline constexpr Duration kScriptSlice = std::chrono::milliseconds(1);

// A clock that advances only while the calling thread is off the CPU.
using OffCpuTime = Duration (*)();

// The state shared by the successive attempts at one group of jobs.
struct ScriptTries {
  Duration slice;  // a job that takes longer counts as slow
  ScriptPool pool = ScriptPool::kWriting;
  OffCpuTime off_cpu_time = nullptr;  // does not count against a slice; null: all time counts
  // Whether the transaction may cache scripts, which the client did not ask for and which can make
  // it too large; and whether the last attempt has cached one.
  bool may_cache = true;
  bool has_cached = false;
  CallTime time = {};
  // Why the last request for a reservation was refused; empty if it was not.
  std::string why_not_reserved = {};
  // For this many more runs, progress restarts the timeouts of the jobs.
  uint32_t timeout_restarts_left = 8;
  // Scripts yield to blocked clients (wake_check.h). The first one of a group does so only
  // once: it sets `awaits_pops`, and its attempt is void.
  bool awaits_pops = false;
  bool has_awaited_pops = false;
};

// The error line for a job that had no time left when its turn came.
std::string why_late(const ScriptJob& job, const ScriptTries& tries);

class ScriptCommands {
 public:
  // The references outlive this.
  ScriptCommands(const Clock& clock, Log& log, ScriptSources& sources);

  // Runs the following jobs on `attempt`, which has no edits yet.
  void begin(Attempt& attempt, ScriptTries& tries);

  enum class End : uint8_t {
    kDone,
    kLate,     // the job used up its time slice
    kSlow,     // it is expected to be slow, or must run alone for another reason
    kWrites,   // it writes, which this pool does not allow
    kRefused,  // the job has the error
    kYields,   // blocked clients must be served before its last portion
  };
  // Leaves the replies in `job`.
  End run(ScriptJob& job);
  // When the last run() ended.
  Instant ended() const { return ended_; }
  // How many portions the last job has begun: one for each command of a row.
  size_t portions() const { return portions_; }
  // Whether the last job has, or might have, changed the attempt.
  bool has_begun() const { return has_begun_; }
  // Whether the last script has exceeded a limit of the transaction.
  bool exceeds_size_limit() const { return host_.exceeds_size_limit(); }
  // Call it for a job that overran its slice repeatedly. Marks its script and its client as slow.
  void remember_slow(const ScriptJob& job);
  // The size of all commands that scripts have run since begin().
  size_t bytes() const { return host_.bytes(); }

  // Thread-safe. Stops the running script, so that none of it is applied. Returns whether one was
  // running.
  bool kill() { return !stop_.exchange(true); }
  // Thread-safe. Stops the running script and all later ones.
  void close() {
    is_closing_ = true;
    stop_ = true;
  }

 private:
  // Returns and clears just_now_ if it is set. Otherwise reads the clock.
  Instant take_time();
  // Adds the time for which the job was preempted to its slice. Returns the end of the slice.
  Instant extend_slice();
  void begin_portion(const ScriptJob& job);
  // Returns whether the portion has to yield.
  bool end_portion();
  End run_commands(ScriptJob& job);
  // For a job that has exceeded a limit of the transaction. `why` is its error.
  End on_too_large(ScriptJob& job, std::string why);
  // Whether the next command may run here.
  End admit(ScriptJob& job, const Deferred& next);
  End run_scripted(ScriptJob& job, const Deferred& command, std::string& reply);
  End run_script(ScriptJob& job, const Deferred& command, Version version, std::string& reply);
  // Each sets current_. The last two return an error line on failure, and nullopt on success.
  void select_function(const StoredFunction& function);
  std::optional<std::string> select_by_name(std::string_view name);
  std::optional<std::string> select_by_source(std::string_view source);
  End run_program(const script::Run& run, const ScriptSources::Known& known, Words words,
                  ScriptJob& job, std::string& reply);
  // How much longer than its slice `known` may take if it has to be compiled first.
  Duration compile_allowance(const KnownScript& known, const ScriptJob& job) const;
  End manage_functions(ScriptJob& job, const Deferred& command, std::string& reply);
  End load(ScriptJob& job, std::string_view source, std::string& reply);
  void flush(Words how, Reply& reply);
  // Null if the script is unknown.
  ScriptSources::Known find(std::string_view sha);
  // Caches the script for all nodes, unless it is too large.
  void keep(const script::Program& program, ScriptJob& job);
  std::string why_ended(script::Ending ending, const ScriptJob& job,
                        const script::Program& program) const;

  Instant run_end(const ScriptJob& job) const { return began_ + job.context.script_timeout; }
  bool has_slice(const ScriptJob& job) const { return slice_end_ < run_end(job); }
  // Whether other jobs may write in the same transaction. If so, a revision in this job's reply
  // could be that of another job's portion.
  bool shares_revision() const { return writes_together(tries_->pool); }
  bool is_slow(const KnownScript& known, const ScriptJob& job) const;

  const Clock& clock_;
  ScriptSources& sources_;
  ScriptHost host_;
  script::Interpreter interpreter_;
  const std::function<Instant()> extend_slice_ = [this] { return extend_slice(); };
  RunMemory memory_;  // of the current job
  ResultShare results_{memory_};
  const script::Budget::MayGrow may_grow_ = [this](size_t bytes) {
    return memory_.hold(bytes + bytes / 2);
  };
  // Set by begin().
  Attempt* attempt_ = nullptr;
  ScriptTries* tries_ = nullptr;
  bool has_flushed_ = false;  // SCRIPT FLUSH
  bool is_first_job_ = true;
  Duration off_cpu_seen_{};  // the last reading of ScriptTries::off_cpu_time
  // The script that ran last on this attempt. The next is often the same, and needs no lookup then.
  ScriptSources::Known current_;
  // For the current job. Its slice ends no later than its run.
  Instant began_{};
  Instant ended_{};
  Instant slice_end_{};
  Instant slice_end_max_{};  // for extend_slice()
  Instant command_began_{};
  std::optional<Instant> just_now_;  // a reading of the clock that need not be repeated
  bool has_begun_ = false;
  size_t portions_ = 0;
  ScriptSources::Known late_;  // the script that took most of the slice, if one did
  // The clients whose scripts overran a slice, and until when they count as slow. This catches a
  // client that sends a different source each time.
  std::unordered_map<uint64_t, Instant> slow_clients_;
  // Whether the current script must stop. It is true while no script runs.
  std::atomic<bool> stop_ = true;
  std::atomic<bool> is_closing_ = false;
};

}  // namespace ram::resp
