// The threads that scripts run on: no other client ever waits for a script, and no script that does
// not take long for one that does.
//
// They stand in *pools*. One thread takes all that waits and may write, as one transaction
// (script_worker.h); another what only reads, as far as is known: that waits for nobody's writes.
// A third has those that others outrun again and again, and for a while all that name the same key.
// What takes long goes to a few more, one script each. They begin with the first script. Commands
// that only came together, and cannot take effect together, do so one after the other.
//
// Transactions without scripts come here when they take long or are outrun. They have such pools
// of their own.
//
// Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <vector>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/sized_thread.h"
#include "ram/node.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_queue.h"
#include "resp/exec/script_sources.h"
#include "resp/exec/script_worker.h"

namespace ram::resp {

// Whether one of its commands is a script, or runs one.
bool has_scripts(const Transaction& said);

class ScriptRunner {
 public:
  // All outlive this.
  ScriptRunner(Node& node, const Clock& clock, Log& log,
               size_t waiting_bytes_max = kMailboxBytesMax);
  // Waits for what is under way. What nobody has begun is refused.
  ~ScriptRunner();
  ScriptRunner(const ScriptRunner&) = delete;
  ScriptRunner& operator=(const ScriptRunner&) = delete;

  // Beyond `waiting_bytes_max` of its like it is refused at once. What is given between two calls
  // of go() is begun together.
  void run(ScriptJob job);
  void go();
  // Ends what has taken long: nothing of it was applied. Returns whether there was any.
  bool kill();

 private:
  struct Pool {
    const ScriptPool kind;
    const size_t threads_max;
    const size_t at_once;  // jobs that a thread takes
    const Duration slice;
    ScriptQueue jobs = {};
    std::condition_variable changed = {};
    std::vector<std::unique_ptr<ScriptWorker>> workers = {};  // a thread each
    size_t idle = 0;
  };

  // In the order of ScriptPool.
  using Pools = std::array<Pool, 4>;

  static Pools make_pools();
  Pools& pools_of(const ScriptJob& job) { return has_scripts(*job.said) ? scripted_ : plain_; }
  ScriptPool pool_for(const ScriptJob& job);
  // Null: it names no key. Requires: mutex_ is held.
  Instant* contended_until(const ScriptJob& job);
  bool only_reads(const Deferred& said);
  void pass_on(ScriptJob job, ScriptPool to);
  void wake(Pool& pool);
  void work(Pool& pool, ScriptWorker& worker);
  // The commands of `row` that have no reply yet, one after the other.
  void run_one_by_one(const std::shared_ptr<ScriptJob>& row);

  Node& node_;
  const Clock& clock_;
  Log& log_;
  const size_t waiting_bytes_max_;
  ScriptSources sources_;

  std::atomic<bool> is_given_ = false;  // something, since go()
  std::mutex mutex_;
  Pools scripted_;
  Pools plain_;
  std::vector<Pool*> all_;  // of both
  // Until when a key counts as contended; keys share the places.
  std::array<Instant, 1'024> contended_until_{};
  std::list<SizedThread> threads_;
  bool is_closing_ = false;
};

}  // namespace ram::resp
