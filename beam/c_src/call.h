// The boundary between the VM and the node: how a NIF is entered, how it moves to a dirty
// scheduler, and how the node's callbacks reach a process.
#pragma once

#include <erl_nif.h>

#include <cstddef>
#include <memory>
#include <new>

#include "beam/c_src/terms.h"
#include "ram/status.h"

namespace ram::beam {

using Nif = Term (*)(ErlNifEnv* env, const Term* arguments);

// About what one call may copy on a normal scheduler.
inline constexpr size_t kInlineCopyBytesMax = size_t{128} << 10;
// The bytes that can be copied in one percent of a time slice.
inline constexpr size_t kCopyBytesPerPercent = 2048;

// The environment of the NIF that runs on this thread; null on the node's threads. A callback may
// run inside the call that passed it, and enif_send() must then be given that call's environment.
inline thread_local ErlNifEnv* calling_env = nullptr;

// Runs a NIF that starts nothing with a callback. No exception crosses into the VM.
template <Nif kNif>
Term enter_without_callbacks(ErlNifEnv* env, int /*count*/, const Term* arguments) {
  try {
    return kNif(env, arguments);
  } catch (const std::bad_alloc&) {
    return enif_raise_exception(env, make_atom(env, "system_limit"));
  } catch (...) {
    return enif_make_badarg(env);
  }
}

// Runs any NIF.
template <Nif kNif>
Term enter(ErlNifEnv* env, int count, const Term* arguments) {
  calling_env = env;
  const Term result = enter_without_callbacks<kNif>(env, count, arguments);
  calling_env = nullptr;
  return result;
}

inline bool on_normal_scheduler() {
  return enif_thread_type() == ERL_NIF_THR_NORMAL_SCHEDULER;
}

// Starts the NIF again on a dirty scheduler. The caller must return the result.
template <Nif kNif>
Term restart_dirty(ErlNifEnv* env, const char* name, int count, const Term* arguments) {
  return enif_schedule_nif(env, name, ERL_NIF_DIRTY_JOB_CPU_BOUND, enter<kNif>, count, arguments);
}

// Charges the process for `percent` of its time slice, so that a loop of such calls yields in time.
inline void charge(ErlNifEnv* env, size_t percent) {
  if (percent == 0 || !on_normal_scheduler()) return;
  enif_consume_timeslice(env, static_cast<int>(std::min<size_t>(percent, 100)));
}

// Charges for encoding or decoding that many bytes.
inline void charge_codec(ErlNifEnv* env, size_t bytes) {
  constexpr size_t kBytesPerPercent = 64;
  charge(env, (bytes + kBytesPerPercent / 2) / kBytesPerPercent);
}

// {error, Code, Text}
Term make_failure(ErlNifEnv* env, const Status& status);

ErlNifPid get_pid(ErlNifEnv* env, Term term);

// Sends the term that `make` builds in the environment that it is given. Any thread.
template <class Make>
void send(const ErlNifPid& to, Make make) {
  const std::unique_ptr<ErlNifEnv, decltype(&enif_free_env)> env(enif_alloc_env(), enif_free_env);
  enif_send(calling_env, &to, env.get(), make(env.get()));
}

// The one message {Ref, Result} that answers an asynchronous call. Copyable, as callbacks must be.
class Reply {
 public:
  Reply(ErlNifEnv* env, Term ref);

  ErlNifEnv* env() const { return env_.get(); }
  // `result` is an atom, or was built in env(). At most once.
  void send(Term result) const;
  void send(const Status& status) const;

  // A callback for a Result<T>. It replies with the failure, or with make(env, value).
  template <class Make>
  auto with(const Make& make) const {
    return [reply = *this, make](const auto& result) {
      result.ok() ? reply.send(make(reply.env(), *result)) : reply.send(result.status());
    };
  }

 private:
  std::shared_ptr<ErlNifEnv> env_;  // shared by the copies of a callback
  Term ref_;
  ErlNifPid to_{};
};

}  // namespace ram::beam
