#include "resp/exec/script_commands.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/limits.h"
#include "resp/exec/attempt_run.h"
#include "resp/exec/function_commands.h"
#include "resp/exec/function_store.h"
#include "resp/exec/script_store.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {

// A slow script is likely to be slow again. For this long, it goes straight to the slow pool.
constexpr Duration kStaysSlow = std::chrono::seconds(10);
// Each quick run shortens that time by this much, because a busy machine may have caused the delay.
constexpr Duration kQuickRunCredit = std::chrono::milliseconds(100);
// A script that has been quick before counts as slow only if it overruns twice within this time.
constexpr Duration kOverrunsWithin = std::chrono::seconds(1);
// If compiling counted against the slice, a long source would never get to run in it.
constexpr Duration kQuickCompile = std::chrono::milliseconds(10);
constexpr Duration kCompileAllowance = 2 * kQuickCompile;
// Preemption extends a slice by at most this: a few time slices of the kernel.
constexpr Duration kPreemptionMax = std::chrono::milliseconds(20);
constexpr size_t kSlowMax = 1'000;
// Merely reading a longer source is slow.
constexpr size_t kQuickSourceBytesMax = size_t{256} << 10;

// Whether it is a write that full memory must refuse. A script that RAM.ONCE runs decides for
// itself.
bool needs_memory(const Deferred& one) {
  if (one.command().has(kReadonly)) return false;
  const Command* const inner = wrapped_command(one.command(), one.words());
  return inner == nullptr || !runs_script(*inner);
}

// The running command still uses its reply, so the replies are dropped only at the end of run().
ScriptCommands::End refuse(ScriptJob& job, std::string why) {
  job.replies.refusal = std::move(why);
  return ScriptCommands::End::kRefused;
}

}  // namespace

std::string why_late(const ScriptJob& job, const ScriptTries& tries) {
  if (job.had_conflict) {
    return "TRYAGAIN the transaction kept conflicting with other writes; nothing was applied" +
           (tries.why_not_reserved.empty() ? "" : "; " + tries.why_not_reserved);
  }
  return "TRYAGAIN timed out while waiting for other transactions; nothing was applied";
}

ScriptCommands::ScriptCommands(const Clock& clock, Log& log, ScriptSources& sources)
    : clock_(clock),
      sources_(sources),
      host_(clock, log),
      interpreter_(clock, {.bytes_max = kScriptBytesMax, .redis_version = kRedisVersion},
                   static_cast<uint64_t>(clock.now().time_since_epoch().count())) {}

void ScriptCommands::begin(Attempt& attempt, ScriptTries& tries) {
  attempt_ = &attempt;
  tries_ = &tries;
  has_flushed_ = false;
  current_ = nullptr;
  host_.forget_bytes();
  host_.wake_check().begin(tries.pool != ScriptPool::kReading ? &attempt : nullptr);
  is_first_job_ = true;
  if (tries.off_cpu_time != nullptr) off_cpu_seen_ = tries.off_cpu_time();
}

ScriptCommands::End ScriptCommands::run(ScriptJob& job) {
  job.replies = {};
  job.strays = false;
  job.allows_oom = true;
  began_ = clock_.now();
  slice_end_ = began_ + std::min(tries_->slice, job.context.script_timeout);
  // Even with the time for compiling, a slice must end before the run does.
  slice_end_max_ = std::min(slice_end_ + kPreemptionMax, run_end(job) - 2 * kCompileAllowance);
  has_begun_ = false;
  late_ = nullptr;
  portions_ = 0;
  interpreter_.reserve();  // that memory is the worker's, so a small script must not wait for it
  memory_ = {job.context.grant.get(), job.context.held_bytes, job.context.earlier_reply_bytes};
  results_.begin_run(job.context.node, job.context.memory_limit);
  End end = run_commands(job);
  if (memory_.is_refused()) [[unlikely]] {
    job.replies = {};  // the repeat counts its lookups
    job.replies.bytes_wanted = memory_.wanted();
    end = refuse(job, std::string(kNoClientMemory));
  }
  if (end == End::kRefused) job.refuse(std::exchange(job.replies.refusal, {}));
  if (end_portion() && end == End::kDone) end = End::kYields;
  is_first_job_ = false;
  ended_ = take_time();
  // An abandoned run does not count against the job's timeout, because one command can overrun the
  // slice by seconds.
  if (end == End::kLate || end == End::kSlow) job.restart_timeout(job.asked + (ended_ - began_));
  return end;
}

Instant ScriptCommands::take_time() {
  const std::optional<Instant> known = std::exchange(just_now_, std::nullopt);
  return known ? *known : clock_.now();
}

// Reading that clock is a system call, so it is not read for each job. A job may therefore be
// credited with the preemption of earlier ones, but with no more than it has taken itself.
Instant ScriptCommands::extend_slice() {
  if (tries_->off_cpu_time == nullptr || slice_end_ >= slice_end_max_) return slice_end_;
  const Duration before = std::exchange(off_cpu_seen_, tries_->off_cpu_time());
  const Duration lost = std::clamp(off_cpu_seen_ - before, Duration(), clock_.now() - began_);
  slice_end_ = std::min(slice_end_ + lost, slice_end_max_);
  return slice_end_;
}

void ScriptCommands::begin_portion(const ScriptJob& job) {
  attempt_->begin_portion();
  ++portions_;
  if (const std::shared_ptr<const Owner> writer = job.context.owner.lock())
    attempt_->written_by(*writer);
}

inline bool ScriptCommands::end_portion() {
  if (!host_.wake_check().end_portion()) return false;
  return !is_first_job_ || portions_ > 1 || !tries_->has_awaited_pops;
}

ScriptCommands::End ScriptCommands::run_commands(ScriptJob& job) {
  AttemptRun commands(job.context, *attempt_, *job.transaction, job.replies,
                      job.context.asks_for_looks ? &job.replies.looked : nullptr);
  UpdateCall& call = commands.call();
  host_.begin(call, job, /*may_scan_tables=*/!has_slice(job), shares_revision());
  const auto tells = [](const Deferred& one) { return tells_revision(one.command(), one.words()); };
  if (job.context.needs_own_revision && shares_revision()) return End::kSlow;
  if (shares_revision() && std::ranges::any_of(job.transaction->commands, tells)) return End::kSlow;
  if (!job.is_row && !job.transaction->commands.empty()) begin_portion(job);
  End end = End::kDone;
  const auto run_wrapped = [&](const Command& script, Words words) {
    std::string reply;
    end = run_script(job, Deferred(script, call.table, words), Version::k2, reply);
    return reply;
  };
  const UpdateCall::RunScript wrapped = std::cref(run_wrapped);
  call.run_script = &wrapped;
  call.results = &results_;
  call.memory = &memory_;
  call.shares_worker = has_slice(job);
  call.is_last = tries_->pool == ScriptPool::kSlow && job.transaction->commands.size() == 1;
  just_now_ = began_;
  const auto may_run = [&](const Deferred& next) {
    command_began_ = take_time();
    if (end == End::kDone) end = admit(job, next);
    return end == End::kDone;
  };
  const auto run_other = [&](const Deferred& command, std::string& reply) {
    if (is_script(command.command())) end = run_scripted(job, command, reply);
  };
  AttemptRun::End ran = AttemptRun::End::kPaused;
  while (ran == AttemptRun::End::kPaused) {
    ran = commands.run(may_run, run_other);
    if (ran == AttemptRun::End::kNotServed) return refuse(job, commands.refusal());
    if (call.needs_worker) return End::kSlow;
  }
  job.replies.lookups += call.lookups;
  if (end != End::kDone) return end;
  if (job.writes && tries_->pool == ScriptPool::kReading) return End::kWrites;
  if (ran == AttemptRun::End::kTooLarge) return on_too_large(job, commands.refusal());
  // The commit copies the writes into the log and the store. run() sees a refusal.
  if (host_.written_bytes() > kSmallItemBytes) memory_.expect(2 * host_.written_bytes());
  job.replies.join_pieces();
  return End::kDone;
}

[[gnu::cold]] ScriptCommands::End ScriptCommands::on_too_large(ScriptJob& job, std::string why) {
  // It may fit in the slow pool, where it is alone and its snapshot is current.
  if (has_slice(job)) return End::kSlow;
  if (!results_.refusal().empty()) why = results_.refusal();
  return refuse(job, std::move(why));
}

ScriptCommands::End ScriptCommands::admit(ScriptJob& job, const Deferred& next) {
  if (job.writes && tries_->pool == ScriptPool::kReading) return End::kWrites;
  if (has_slice(job) && command_began_ > slice_end_ && command_began_ > extend_slice()) {
    return End::kLate;
  }
  if (job.is_row) {
    if (end_portion()) return End::kYields;
    if (portions_ > 0) memory_.forbid_overdraft();
    begin_portion(job);
  }
  const Command& command = next.command();
  if (!command.is_data_command()) return End::kDone;
  const bool reads_whole_table = command.has(kReadonly) && !command.keys.any();
  if (has_slice(job) && reads_whole_table) return End::kSlow;
  has_begun_ = true;
  job.writes |= !command.has(kReadonly);
  if (!command.has(kReadonly)) {
    host_.wake_check().before_write(job, command, next.table(), next.words());
  }
  if (needs_memory(next)) job.allows_oom = false;
  return End::kDone;
}

// This and run_program() are inlined: a script's commands run deeper than the processor predicts
// returns, so each frame costs a misprediction.
[[gnu::always_inline]] inline ScriptCommands::End ScriptCommands::run_scripted(
    ScriptJob& job, const Deferred& command, std::string& reply) {
  const Words words = command.words();
  const Scripted scripted = std::get<Scripted>(command.command().handler);
  const std::string_view source = scripted == Scripted::kSource ? words[1]
                                  : scripted == Scripted::kLoad ? words[2]
                                                                : std::string_view();
  if (has_slice(job) && source.size() > kQuickSourceBytesMax) return End::kSlow;
  Reply to(reply, job.context.version);
  switch (scripted) {
    case Scripted::kSource:
    case Scripted::kName:
    case Scripted::kFunction:
      return run_script(job, command, job.context.version, reply);
    case Scripted::kLoad:
      return load(job, words[2], reply);
    case Scripted::kExists:
      to.array(words.size() - 2);
      for (const std::string_view sha : words.subspan(2)) {
        to.integer(int64_t{find(to_lower(sha)) != nullptr});
      }
      break;
    case Scripted::kFlush:
      has_begun_ = job.writes = true;
      flush(words.subspan(2), to);
      break;
    case Scripted::kFunctionLoad:
    case Scripted::kFunctionDelete:
    case Scripted::kFunctionFlush:
    case Scripted::kFunctionList:
    case Scripted::kFunctionDump:
    case Scripted::kFunctionRestore:
      return manage_functions(job, command, reply);
  }
  return End::kDone;
}

// ---- EVAL, EVALSHA and FCALL: source or name, numkeys [key ...] [argument ...] ----

ScriptCommands::End ScriptCommands::run_script(ScriptJob& job, const Deferred& command,
                                               Version version, std::string& reply) {
  const Words words = command.words();
  const auto answer_with_error = [&](std::string_view line) {
    Reply(reply, version).error(line);
    return End::kDone;
  };
  const Scripted scripted = std::get<Scripted>(command.command().handler);
  std::optional<StoredFunction> function;
  if (scripted == Scripted::kFunction) {
    function = stored_function(*attempt_, words[1]);
    if (!function) return answer_with_error("ERR Function not found");
    if (has_slice(job) && function->source.size() > kQuickSourceBytesMax) return End::kSlow;
  }
  const std::optional<int64_t> keys = parse_i64(words[2]);
  if (!keys) return answer_with_error(function ? "ERR Bad number of keys provided" : kNotAnInteger);
  if (*keys < 0) return answer_with_error("ERR Number of keys can't be negative");
  if (static_cast<size_t>(*keys) > words.size() - 3) {
    return answer_with_error("ERR Number of keys can't be greater than number of args");
  }
  if (function) {
    select_function(*function);
  } else if (const std::optional<std::string> error = scripted == Scripted::kName
                                                          ? select_by_name(words[1])
                                                          : select_by_source(words[1])) {
    return answer_with_error(*error);
  }
  const ScriptSources::Known& known = current_;
  const script::Program& program = known->program;
  const bool is_read_only = command.command().has(kReadonly);
  if (is_read_only && program.has_flags && !program.no_writes) {
    return answer_with_error("ERR Can not execute a script with write flag using *_ro command.");
  }
  const Words named = words.subspan(3, static_cast<size_t>(*keys));
  host_.begin_script(command.table(), named, !is_read_only && !program.no_writes);
  return run_program({.program = program,
                      .keys = named,
                      .arguments = words.subspan(3 + static_cast<size_t>(*keys)),
                      .version = static_cast<int>(version),
                      .host = host_,
                      .deadline = slice_end_,
                      .stop = &stop_,
                      .library = function ? function->source : std::string_view(),
                      .compile_allowance = compile_allowance(*known, job),
                      .is_in_time = command_began_ < slice_end_,
                      .extend = &extend_slice_,
                      .may_grow = &may_grow_,
                      .kept_bytes_max = job.context.kept_heap_bytes_max},
                     known, words, job, reply);
}

void ScriptCommands::select_function(const StoredFunction& function) {
  if (current_ != nullptr && current_->program.function == function.name &&
      current_->program.sha == function.sha) {
    return;
  }
  current_ = sources_.function(function.name, function.sha, function.flags);
}

std::optional<std::string> ScriptCommands::select_by_name(std::string_view name) {
  // After a flush in this attempt, only stored scripts count.
  if (current_ != nullptr && current_->program.function.empty() && current_->program.sha == name &&
      !has_flushed_) {
    return std::nullopt;
  }
  const std::string sha = to_lower(name);
  current_ = find(sha);
  if (current_ != nullptr) return std::nullopt;
  sources_.on_missing(sha);
  return "NOSCRIPT No matching script. Please use EVAL.";
}

std::optional<std::string> ScriptCommands::select_by_source(std::string_view source) {
  if (current_ != nullptr && current_->program.function.empty() &&
      current_->program.source == source) {
    return std::nullopt;
  }
  Result<ScriptSources::Known> remembered = sources_.remember(source);
  if (!remembered.ok()) return "ERR " + remembered.status().message();
  current_ = *std::move(remembered);
  return std::nullopt;
}

[[gnu::always_inline]] inline ScriptCommands::End ScriptCommands::run_program(
    const script::Run& run, const ScriptSources::Known& known, Words words, ScriptJob& job,
    std::string& reply) {
  if (has_slice(job) && is_slow(*known, job)) return End::kSlow;
  has_begun_ = true;
  Instant began = command_began_;
  const bool is_function = !run.library.empty();
  const bool wrote_before = std::exchange(job.writes, false);
  stop_ = false;
  if (is_closing_) stop_ = true;
  std::optional<RunningFunctions::Call> listed;
  if (is_function && !has_slice(job))
    listed.emplace(sources_.running_functions(), words, began, stop_);
  results_.allow_oom(job.allows_oom && run.program.allows_oom);
  script::Ending ending = interpreter_.run(run, reply);
  results_.allow_oom(false);
  listed.reset();
  Instant due = run.deadline;  // without what preemption has added
  if (const std::optional<Duration> compiling = interpreter_.compile_time()) {
    if (*compiling < kQuickCompile) known->compiles_quickly = true;
    if (known->compiles_quickly) began += *compiling;
    due += std::min(*compiling, run.compile_allowance);
    slice_end_ += std::min(*compiling, run.compile_allowance);
  }
  // A kill counts even if the script had finished, because the client that sent it was told that
  // nothing is applied.
  if (stop_.exchange(true)) ending = script::Ending::kStopped;
  if (job.writes && !known->writes) known->writes = true;
  if (job.writes && !run.program.allows_oom) job.allows_oom = false;
  job.writes |= wrote_before;
  if (ending == script::Ending::kStopped) memory_ = {};  // a script that was killed is not repeated
  if (ending == script::Ending::kTime && has_slice(job)) {
    // Blame this script only if it took most of the slice itself.
    if (due - began > tries_->slice / 2) late_ = known;
    return End::kLate;
  }
  if (ending != script::Ending::kDone && ending != script::Ending::kFailed) {
    // A stale snapshot may be why it has reached a limit. That of the slow pool is current.
    if (ending != script::Ending::kStopped && has_slice(job)) return End::kSlow;
    return refuse(job, why_ended(ending, job, run.program));
  }
  if (host_.wants_to_be_alone()) {
    known->slow_until = slice_end_ + kStaysSlow;
    return End::kSlow;
  }
  if (host_.exceeds_size_limit()) {
    return on_too_large(job, script_is_too_large() + "; nothing was applied. Split it");
  }
  // A flush earlier in this attempt will drop the remembered scripts, so this one is stored.
  if (!is_function && tries_->may_cache && (has_flushed_ || sources_.is_wanted(run.program.sha))) {
    keep(run.program, job);
  } else {
    just_now_ = interpreter_.last_look();
  }
  const Instant slow_until = known->slow_until;
  if ((!known->has_run || began < slow_until) && clock_.now() - began < kScriptSlice) {
    // If this is its first quick run, it has probably been late only for compiling.
    known->slow_until = known->has_run.exchange(true) ? slow_until - kQuickRunCredit : Instant();
  }
  return End::kDone;
}

Duration ScriptCommands::compile_allowance(const KnownScript& known, const ScriptJob& job) const {
  return known.compiles_quickly && slice_end_ + kCompileAllowance < run_end(job) ? kCompileAllowance
                                                                                 : Duration();
}

std::string ScriptCommands::why_ended(script::Ending ending, const ScriptJob& job,
                                      const script::Program& program) const {
  std::string why;
  if (ending == script::Ending::kMemory) {
    why = "the script needed more than " + std::to_string(kScriptBytesMax >> 20U) +
          " MiB of memory, its limit";
  } else if (ending == script::Ending::kTime) {
    const auto limit = std::chrono::floor<std::chrono::milliseconds>(job.context.script_timeout);
    why = "the script took longer than " + std::to_string(limit.count()) +
          " ms, its limit (script-timeout)";
  } else if (is_closing_) {
    why = "this node is stopping";
  } else {
    why = "Script killed by user with SCRIPT KILL...";
  }
  return "ERR " + why + "; nothing was applied. script: " + program.name();
}

bool ScriptCommands::is_slow(const KnownScript& known, const ScriptJob& job) const {
  if (began_ < known.slow_until.load()) return true;
  if (known.has_run || slow_clients_.empty()) return false;
  const auto client = slow_clients_.find(job.context.client);
  return client != slow_clients_.end() && began_ < client->second;
}

void ScriptCommands::remember_slow(const ScriptJob& job) {
  if (late_ == nullptr) return;
  const Instant overran_before = late_->overran_at.exchange(slice_end_);
  if (late_->has_run && overran_before < slice_end_ - kOverrunsWithin) return;
  if (slow_clients_.size() >= kSlowMax) slow_clients_.clear();
  const Instant until = slice_end_ + kStaysSlow;
  late_->slow_until = until;
  slow_clients_[job.context.client] = until;
}

// ---- FUNCTION ----

ScriptCommands::End ScriptCommands::manage_functions(ScriptJob& job, const Deferred& command,
                                                     std::string& reply) {
  // Each subcommand reads whole tables.
  if (has_slice(job)) return End::kSlow;
  has_begun_ = true;
  End end = End::kDone;
  const auto load_library = [&](std::string_view source,
                                std::vector<script::RegisteredFunction>& functions) {
    const auto program = script::Program::of_function("", script::sha1_of(source), 0);
    stop_ = false;
    if (is_closing_) stop_ = true;
    const script::Run run{.program = program,
                          .keys = {},
                          .arguments = {},
                          .version = static_cast<int>(job.context.version),
                          .host = host_,
                          .deadline = run_end(job),
                          .stop = &stop_,
                          .library = source};
    script::Ending ending = interpreter_.load(run, functions, reply);
    if (stop_.exchange(true)) ending = script::Ending::kStopped;
    if (ending != script::Ending::kDone && ending != script::Ending::kFailed) {
      end = refuse(job, why_ended(ending, job, program));
    }
    return ending == script::Ending::kDone;
  };
  FunctionCall call{.attempt = *attempt_, .words = command.words(), .load = load_library};
  Reply to(reply, job.context.version);
  run_function_command(std::get<Scripted>(command.command().handler), call, to);
  job.writes |= call.has_changed;
  if (call.has_added) job.allows_oom = false;
  return end;
}

// ---- SCRIPT ----

ScriptSources::Known ScriptCommands::find(std::string_view sha) {
  return has_flushed_ ? sources_.find_loaded(sha, *attempt_) : sources_.find(sha, *attempt_);
}

void ScriptCommands::keep(const script::Program& program, ScriptJob& job) {
  if (stored_script(*attempt_, program.sha)) return sources_.on_loaded(program.sha);
  if (!cache_script(*attempt_, program.sha, program.source, job.context.memory_limit)) return;
  job.writes = true;
  tries_->has_cached = true;
}

ScriptCommands::End ScriptCommands::load(ScriptJob& job, std::string_view source,
                                         std::string& reply) {
  Reply to(reply, job.context.version);
  const Result<script::Program> program = script::Program::read(std::string(source));
  if (!program.ok()) {
    to.error("ERR " + program.status().message());
    return End::kDone;
  }
  const script::Ending ending = interpreter_.check(*program, slice_end_, reply);
  if (ending == script::Ending::kFailed) return End::kDone;
  if (ending == script::Ending::kTime && has_slice(job)) return End::kLate;
  if (ending != script::Ending::kDone) return refuse(job, why_ended(ending, job, *program));
  has_begun_ = job.writes = true;
  if (!load_script(*attempt_, program->sha, source)) {
    to.error("ERR " + std::to_string(kScriptsMax) + " scripts, or " +
             std::to_string(kScriptsBytesMax >> 20U) +
             " MiB of them, are the most that can be loaded; SCRIPT FLUSH makes room");
    return End::kDone;
  }
  to.bulk(program->sha);
  return End::kDone;
}

void ScriptCommands::flush(Words how, Reply& reply) {
  if (!how.empty() && !is_word(how[0], "SYNC") && !is_word(how[0], "ASYNC")) {
    return reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  flush_scripts(*attempt_);
  has_flushed_ = true;
  current_ = nullptr;
  reply.ok();
}

}  // namespace ram::resp
