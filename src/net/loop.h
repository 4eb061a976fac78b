// One thread's event loop over libuv: timers, work posted by other threads, and an end of each
// pass.
//
// A pass is: wait for events; dispatch all reads, writes and wake-ups that are there; run the
// timers that are due; then, before waiting again, deliver what streams were holding back, call
// on_pass, and hand to the kernel what was written to streams meanwhile. So whoever gathers work
// during a pass and acts on it in on_pass acts once for everything that arrived together, and
// nothing he writes waits.
//
// A thread that stood still for a while (a long pass, a machine under load) must not take its own
// absence for the silence of others. So a timer runs only after everything was dispatched that had
// arrived when it became due.
//
// What newcomers cause, and takes long, is done for a few of them in each pass (kFewAtOnce): so a
// crowd of them does not keep those waiting who are served.
//
// run() is the loop's thread: everything below is for that thread (before run(), for the one that
// made the loop), except post(), wake(), stop() and try_visit(), which are thread-safe.
//
// Visits. While the loop's thread, the owner, waits for events, another thread may borrow what
// belongs to it, to write to streams without waking it. libuv is never lent, because the owner is
// inside it. So each libuv callback must call reclaim() before it uses anything else.
//
// Making a Loop sets SIGPIPE to be ignored in the process, unless the process handles it: writing
// to a closed connection is an error like any other.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>

#include "base/clock.h"
#include "base/function_ref.h"
#include "net/timer.h"
#include "ram/status.h"

struct uv_loop_s;

namespace ram::net {

class Loop {
 public:
  // kUnavailable: this process may open too few files for a Loop and what stands on it. libuv ends
  // the process that makes one all the same.
  static Status check_room();

  Loop();
  // Requires: not running, every stream, listener and resolver on it destroyed. What is still
  // posted is destroyed without a call.
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // Passes until stop(). May be called again afterwards.
  void run();
  // For tests: one pass, from the wait to on_pass. If streams or others have something to do
  // already, a pass is ended first, and then it does not wait.
  void run_once();
  // Thread-safe. Makes run() return after the pass at hand, or, if it does not run, at once when
  // called next.
  void stop();

  // Thread-safe. Calls `task` on the loop's thread, in order of posting; the loop is woken once for
  // all that gathers until it wakes. Not bounded: what clients or peers can cause in any number
  // belongs into a bounded mailbox of one's own, with wake().
  void post(std::function<void()> task);

  // Thread-safe and cheap. Causes one call of the function given to on_wake. It sees all that this
  // thread did before wake(); calls of wake() before it runs make no further call.
  void wake();
  // Set before other threads call wake().
  void on_wake(std::function<void()> fn);

  // Called once in each pass, after all that the pass dispatched and before waiting.
  void on_pass(std::function<void()> fn);
  // Hands what was written to streams to the kernel now, and not at the end of the pass. A stream
  // that fails calls its on_closed. Requires: called from on_pass.
  void flush();

  // CLOCK_BOOTTIME, read at each call.
  Instant now() const;
  const Clock& clock() const;
  // Everything that had arrived by then was dispatched. Whoever judges the silence of peers in
  // on_pass compares with this instead of now(): it lags while the loop waits, but not behind a
  // Timer's due when that runs.
  Instant dispatched_until() const;

  // ---- visits ----

  // A loop is busy for kBusyPasses after a pass with more than kCalmEventsMax events. It then
  // neither visits nor is visited, because a wake-up is shared by many requests, and both threads
  // should work at once.
  static constexpr size_t kCalmEventsMax = 3;
  static constexpr size_t kBusyPasses = 32;
  // Streams count their reads themselves.
  void count_events(size_t events);

  // Call these before run().
  void accept_visits();
  void make_visits();

  static bool any_runs_on_this_thread();
  // The loop that the calling thread runs, if it makes visits and is not busy. Otherwise null.
  static Loop* visitor_of_this_thread();
  // Calls `visit` once, when this pass has handed its output to the kernel.
  void after_pass(std::function<void()> visit);
  // How many of those have yet to begin.
  size_t planned_visits() const;

  // Thread-safe, and never waits. Calls `work` in the owner's place, and sends what it has written.
  // Returns false without a call unless the owner is asleep, has not been woken, and is not busy.
  //
  // `work` may write to streams and start timers, but must not open, close, finish, pause or resume
  // a stream. No callback of a stream or timer runs. The owner is woken if a socket is full or has
  // failed, or if the visitor cannot set the loop's timer in time.
  bool try_visit(FunctionRef<void()> work);
  // Whether the caller is inside try_visit().
  bool is_visited() const;

  // ---- for the classes of this directory ----

  // Waits for the end of a visit, and allows no other before the owner's next wait.
  void reclaim();
  uv_loop_s* uv() const;
  TimerQueue& timers();
  // Memory for one read at a time, good until the next one.
  std::span<char> scratch();

 private:
  friend class Deferred;
  struct Inside;
  std::unique_ptr<Inside> inside_;
};

// Something to be done once at the end of the pass, however often it was asked for; or, with
// kFewAtOnce, at the end of the pass in which its turn comes, in the order of asking.
//
// Loop thread only. May be destroyed at any moment, also from its own function; before its Loop.
class Deferred {
 public:
  enum class When { kBeforeOnPass = 0, kAfterOnPass = 1, kFewAtOnce = 2 };
  static constexpr size_t kFew = 4;

  Deferred(Loop& loop, When when, std::function<void()> fn);
  ~Deferred();
  Deferred(const Deferred&) = delete;
  Deferred& operator=(const Deferred&) = delete;

  // In this pass if its moment is still to come, else in the next one. No pass waits until it is
  // done.
  void ask();
  void cancel();

 private:
  friend class Loop;
  void run();

  Loop& loop_;
  const When when_;
  using Function = std::unique_ptr<const std::function<void()>>;
  Function fn_;
  Function* heir_ = nullptr;  // while fn_ runs: takes it if this is destroyed
  size_t place_ = 0;          // in the loop's list, from 1; 0: not asked
};

}  // namespace ram::net
