// What scripts' clients asked for, done on an attempt: EVAL and its like, SCRIPT, and of an EXEC
// with scripts all that is about keys.
//
// A job is done whole or not at all: of one that does not get to its end here, the attempt keeps
// what was done so far, and is to be undone.
//
// One thread, but where it says otherwise.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/clock.h"
#include "base/log.h"
#include "base/pauses.h"
#include "ram/attempt.h"
#include "resp/exec/script_host.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_sources.h"
#include "script/interpreter.h"

namespace ram::resp {

// What a script may take while others wait behind it; most take some microseconds.
inline constexpr Duration kScriptSlice = std::chrono::milliseconds(1);

// The attempts at some jobs, one after the other.
struct ScriptTries {
  Duration slice;  // what takes longer is slow
  ScriptPool pool = ScriptPool::kWriting;
  Pauses pauses;
  // Whether a moment taken now has all that was acknowledged before they were asked for.
  bool is_fresh = false;
  // Whether what takes effect may have more than was asked for, which older members do not
  // understand; and whether that of the last one has.
  bool may_add = true;
  bool has_added = false;
  CallTime time = {};
  // The node refused to remove expired keys. Scripts that only read then go on without that.
  bool cannot_write = false;
};

// What is said to who had no time left when `now` it was its turn, or would have been.
std::string why_late(const ScriptJob& job, Instant now);

class ScriptCommands {
 public:
  // All outlive this.
  ScriptCommands(const Clock& clock, Log& log, ScriptSources& sources);

  // What comes next is done on `attempt`, which has done nothing yet.
  void begin(Attempt& attempt, ScriptTries& tries);

  enum class End : uint8_t {
    kDone,
    kLate,     // its slice was over
    kSlow,     // it would be, or has to be alone for another reason
    kWrites,   // it may not, here
    kRefused,  // the job says why
  };
  // The replies are in the job.
  End run(ScriptJob& job);
  // Whether the last one has done anything to the attempt, or might have.
  bool has_begun() const { return has_begun_; }
  // It is late again and again: so is its script, and who sent it.
  void remember_slow(const ScriptJob& job);
  // Of all that was done since begin().
  size_t bytes() const { return host_.bytes(); }

  // From any thread. Ends the script that runs, so that nothing of it is applied; returns whether
  // there is one.
  bool kill() { return !stop_.exchange(true); }
  // From any thread: no script runs any more.
  void close() {
    is_closing_ = true;
    stop_ = true;
  }

 private:
  void begin_portion(const ScriptJob& job);
  End run_commands(ScriptJob& job);
  // Whether the next command may run here.
  End admit(ScriptJob& job, const Deferred& next);
  End run_scripted(ScriptJob& job, const Deferred& command, std::string& reply);
  End run_script(ScriptJob& job, const Deferred& command, Version version, std::string& reply);
  End run_program(const script::Run& run, const ScriptSources::Known& known, ScriptJob& job,
                  std::string& reply);
  End load(ScriptJob& job, std::string_view source, std::string& reply);
  void flush(Words how, Reply& reply);
  // Null: there is no such one.
  ScriptSources::Known find(std::string_view sha);
  // Caches it for all nodes, unless it is too large.
  void keep(const script::Program& program, ScriptJob& job);
  std::string why_ended(script::Ending ending, const ScriptJob& job, const std::string& sha) const;

  bool has_slice(const ScriptJob& job) const { return slice_end_ < job.deadline; }
  // Whether others may write in the same transaction. Then the revision that it answers may be
  // that of another's portion.
  bool shares_revision() const { return writes_together(tries_->pool); }
  bool is_slow(const KnownScript& known, const ScriptJob& job) const;

  const Clock& clock_;
  ScriptSources& sources_;
  ScriptHost host_;
  script::Interpreter interpreter_;
  // Of begin().
  Attempt* attempt_ = nullptr;
  ScriptTries* tries_ = nullptr;
  bool has_flushed_ = false;  // SCRIPT FLUSH
  // Of the job at hand; its slice ends no later than its deadline.
  Instant began_{};
  Instant slice_end_{};
  bool has_begun_ = false;
  ScriptSources::Known late_;  // the script that took most of the slice, if one did
  // Clients that sent scripts that took longer than a slice, and until when that counts: perhaps
  // each has another source.
  std::unordered_map<uint64_t, Instant> slow_clients_;
  // Whether the script at hand is to end; so it is while there is none.
  std::atomic<bool> stop_ = true;
  std::atomic<bool> is_closing_ = false;
};

}  // namespace ram::resp
