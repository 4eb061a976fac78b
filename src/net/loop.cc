#include "net/loop.h"

#include <unistd.h>
#include <uv.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/platform.h"
#include "net/clock_boot.h"
#include "net/loop_wakeup.h"

namespace ram::net {
namespace {

// One read takes at most this; a bigger one saves few calls and leaves the cache.
constexpr size_t kScratchBytes = size_t{64} << 10;
// Those of a loop, the first of a process, and of a listener at a name with a few addresses.
constexpr size_t kFilesAtStart = 17;
// The timer descriptor has expired, and stays readable until it is set again.
constexpr Instant kTimerExpired = Instant::min();
// Setting the timer costs less than a needless wake-up, but too much to do it at each restart. So a
// calm loop sets it again only when the old time of a restarted timer is this near.
constexpr Duration kTimerCorrectedWithin = std::chrono::milliseconds(1);

constinit thread_local Loop* running_loop = nullptr;

// A library has no business with the signals of a process, save this one: its default is death.
void ignore_sigpipe() {
  struct sigaction action {};
  RAM_CHECK(sigaction(SIGPIPE, nullptr, &action) == 0);
  if ((action.sa_flags & SA_SIGINFO) != 0 || action.sa_handler != SIG_DFL) return;
  action.sa_handler = SIG_IGN;
  RAM_CHECK(sigaction(SIGPIPE, &action, nullptr) == 0);
}

}  // namespace

struct Loop::Inside {
  uv_loop_t uv;
  uv_poll_t bell_poll;
  // Runs after timers and closings, just before waiting: the end of a pass.
  uv_prepare_t prepare;
  // Active while there is more to do than this pass did: then the loop does not wait.
  uv_idle_t idle;
  // uv_timer_t is only the fallback: it counts whole milliseconds, and makes the kernel start and
  // cancel a timer for every wait.
  const std::optional<int> timer_fd = platform::open_timer();
  uv_poll_t timer_poll;
  uv_timer_t fallback_timer;
  // Runs after all that one look at the kernel found was dispatched.
  uv_check_t check;

  BootClock clock;
  TimerQueue timers;
  Instant timer_at = kNever;      // what the timer is set to
  Instant ripe_at = kNever;       // timers up to this are due, once the kernel was asked again
  Instant asked_at;               // when the kernel was last asked for events, or before
  Instant dispatched = asked_at;  // Loop::dispatched_until

  std::function<void()> pass;
  std::function<void()> woken;
  std::array<std::vector<Deferred*>, 2> deferred;
  std::deque<Deferred*> newcomers;  // kFewAtOnce
  size_t newcomers_done = 0;        // before the first of them
  bool by_hand = false;             // run_once() ends the pass
  std::unique_ptr<char[]> scratch = std::make_unique_for_overwrite<char[]>(kScratchBytes);

  // Shared with other threads, which ring after they have set one of the others.
  LoopWakeup bell;
  std::atomic<bool> stop{false};
  std::atomic<bool> wake{false};
  std::mutex inbox_mutex;
  std::vector<std::function<void()>> inbox;

  // What the loop thread is calling just now; kept for its memory.
  std::vector<std::function<void()>> taken;

  size_t events = 0;       // of this pass
  size_t busy_passes = 0;  // that must be calm before the loop is
  bool accepts_visits = false;
  bool makes_visits = false;
  std::vector<std::function<void()>> visits;  // Loop::after_pass

  // A visitor holds the mutex throughout; the owner takes it only to change `is_lent`. Only the
  // owner writes that flag, so it may read it without the mutex.
  std::mutex visit_mutex;
  bool is_lent = false;
  bool is_visited = false;

  bool is_busy() const { return busy_passes > 0 || events > kCalmEventsMax; }
  void lend();
  void reclaim();
  bool flush_as_visitor();
  void run_visits();
  void on_bell();
  void set_timer(Duration delay);
  bool set_timer_for_next(Instant now);
  void on_timer();
  void on_prepare();
  void on_check();
  void end_pass();
  void run_deferred(Deferred::When when);
  void run_newcomers();
  bool has_deferred() const;
  std::vector<Deferred*>& list(Deferred::When when) { return deferred[static_cast<size_t>(when)]; }

  template <class Handle>
  static Inside& of(Handle* handle) {
    Inside& in = *static_cast<Inside*>(handle->data);
    in.reclaim();
    return in;
  }
};

void Loop::Inside::lend() {
  // libuv continues a write or a connect before any callback, so it would race with a visitor.
  if (!accepts_visits || is_busy() || uv.active_reqs.count > 0) return;
  const std::lock_guard lock(visit_mutex);
  is_lent = true;
}

inline void Loop::Inside::reclaim() {
  if (!is_lent) return;
  const std::lock_guard lock(visit_mutex);
  is_lent = false;
}

void Loop::Inside::run_visits() {
  while (!visits.empty()) {
    const std::function<void()> visit = std::move(visits.back());
    visits.pop_back();
    visit();
  }
}

void Loop::Inside::on_bell() {
  if (stop.load(std::memory_order_acquire)) uv_stop(&uv);
  // Cleared before the call: what comes later asks again. Acquire: see wake().
  if (wake.exchange(false, std::memory_order_acq_rel) && woken) woken();
  {
    const std::lock_guard lock(inbox_mutex);
    taken.swap(inbox);
  }
  for (std::function<void()>& task : taken) {
    task();
    task = nullptr;
  }
  taken.clear();
}

void Loop::Inside::on_check() {
  if (bell.has_rung()) on_bell();
  dispatched = asked_at;
  if (ripe_at != kNever) timers.run(std::exchange(ripe_at, kNever));
}

// Inline, because each return that follows a system call is mispredicted.
[[gnu::always_inline]] inline void Deferred::run() {
  place_ = 0;
  if (heir_ != nullptr) return (*fn_)();  // called from itself
  Function orphan;
  heir_ = &orphan;
  (*fn_)();
  if (orphan == nullptr) heir_ = nullptr;
}

void Loop::Inside::run_deferred(Deferred::When when) {
  std::vector<Deferred*>& asked = list(when);
  for (size_t i = 0; i < asked.size(); ++i) {  // grows meanwhile
    Deferred* const one = asked[i];
    if (one == nullptr) continue;
    asked[i] = nullptr;
    one->run();
  }
  asked.clear();
}

// Returns false if a stream has asked again, which is how it leaves work to the owner.
bool Loop::Inside::flush_as_visitor() {
  std::vector<Deferred*>& asked = list(Deferred::When::kAfterOnPass);
  const size_t count = asked.size();
  for (size_t i = 0; i < count; ++i) {
    if (Deferred* const one = std::exchange(asked[i], nullptr)) one->run();
  }
  if (asked.size() > count) return false;
  asked.clear();
  return true;
}

void Loop::Inside::run_newcomers() {
  for (size_t done = 0; done < Deferred::kFew && !newcomers.empty();) {
    Deferred* const one = newcomers.front();
    newcomers.pop_front();
    ++newcomers_done;
    if (one == nullptr) continue;
    ++done;
    one->run();
  }
}

// Whether the next pass has something to do already.
bool Loop::Inside::has_deferred() const {
  return !deferred[static_cast<size_t>(Deferred::When::kBeforeOnPass)].empty() ||
         !newcomers.empty();
}

void Loop::Inside::end_pass() {
  run_newcomers();
  run_deferred(Deferred::When::kBeforeOnPass);
  if (pass) pass();
  run_deferred(Deferred::When::kAfterOnPass);
  if (!visits.empty()) run_visits();
  if (std::exchange(events, 0) > kCalmEventsMax) {
    busy_passes = kBusyPasses;
  } else if (busy_passes > 0) {
    --busy_passes;
  }
}

// Ends the wait after `delay`. Zero: never.
inline void Loop::Inside::set_timer(Duration delay) {
  if (timer_fd) {
    platform::set_timer(*timer_fd, delay);
  } else if (delay == Duration::zero()) {
    uv_timer_stop(&fallback_timer);
  } else {
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(delay).count();
    const auto expire = [](uv_timer_t* handle) { of(handle).timer_at = kNever; };
    uv_update_time(&uv);
    RAM_CHECK(uv_timer_start(&fallback_timer, expire, static_cast<uint64_t>(ms), 0) == 0);
  }
}

// Returns false if a timer is due already.
inline bool Loop::Inside::set_timer_for_next(Instant now) {
  if (!is_busy()) timers.correct(now + kTimerCorrectedWithin);
  const Instant next = timers.next();
  if (next <= now) return false;
  if (next != timer_at) set_timer(next == kNever ? Duration::zero() : next - now);
  timer_at = next;
  return true;
}

void Loop::Inside::on_prepare() {
  if (!by_hand) end_pass();
  asked_at = clock.now();
  if (!set_timer_for_next(asked_at)) ripe_at = asked_at;
  if (ripe_at == kNever && !has_deferred() && bell.may_wait()) {
    uv_idle_stop(&idle);
    lend();
  } else {
    uv_idle_start(&idle, [](uv_idle_t*) {});
  }
}

// This only ends the wait: on_prepare() finds what is due. It also sets the descriptor before the
// next wait, which clears it without a read.
void Loop::Inside::on_timer() {
  timer_at = kTimerExpired;
}

Status Loop::check_room() {
  std::array<int, kFilesAtStart> files;
  for (int& file : files) file = platform::open_placeholder();
  const bool enough = files.back() >= 0;
  for (const int file : files) {
    if (file >= 0) ::close(file);
  }
  if (enough) return {};
  return Status::unavailable(
      "this process may open no more files; close some, or raise the limit (ulimit -n)");
}

Loop::Loop() : inside_(std::make_unique<Inside>()) {
  ignore_sigpipe();
  Inside& in = *inside_;
  RAM_CHECK(uv_loop_init(&in.uv) == 0);
  in.bell_poll.data = in.prepare.data = in.idle.data = in.timer_poll.data = in.check.data = &in;
  RAM_CHECK(uv_poll_init(&in.uv, &in.bell_poll, in.bell.fd()) == 0);
  const auto silence = [](uv_poll_t* handle, int, int) { Inside::of(handle).bell.silence(); };
  RAM_CHECK(uv_poll_start(&in.bell_poll, UV_READABLE, silence) == 0);
  RAM_CHECK(uv_prepare_init(&in.uv, &in.prepare) == 0);
  RAM_CHECK(uv_prepare_start(&in.prepare,
                             [](uv_prepare_t* handle) { Inside::of(handle).on_prepare(); }) == 0);
  RAM_CHECK(uv_idle_init(&in.uv, &in.idle) == 0);
  if (in.timer_fd) {
    RAM_CHECK(uv_poll_init(&in.uv, &in.timer_poll, *in.timer_fd) == 0);
    const auto on_timer = [](uv_poll_t* handle, int, int) { Inside::of(handle).on_timer(); };
    RAM_CHECK(uv_poll_start(&in.timer_poll, UV_READABLE, on_timer) == 0);
  } else {
    in.fallback_timer.data = &in;
    RAM_CHECK(uv_timer_init(&in.uv, &in.fallback_timer) == 0);
  }
  RAM_CHECK(uv_check_init(&in.uv, &in.check) == 0);
  RAM_CHECK(uv_check_start(&in.check, [](uv_check_t* handle) { Inside::of(handle).on_check(); }) ==
            0);
  in.asked_at = in.dispatched = in.clock.now();
}

Loop::~Loop() {
  Inside& in = *inside_;
  auto* const timer = in.timer_fd ? reinterpret_cast<uv_handle_t*>(&in.timer_poll)
                                  : reinterpret_cast<uv_handle_t*>(&in.fallback_timer);
  for (uv_handle_t* handle :
       {reinterpret_cast<uv_handle_t*>(&in.bell_poll), reinterpret_cast<uv_handle_t*>(&in.prepare),
        reinterpret_cast<uv_handle_t*>(&in.idle), timer,
        reinterpret_cast<uv_handle_t*>(&in.check)}) {
    uv_close(handle, nullptr);
  }
  uv_walk(
      &in.uv,
      [](uv_handle_t* handle, void*) {
        const bool handle_outlives_its_loop = uv_is_closing(handle) == 0;
        RAM_CHECK(!handle_outlives_its_loop);
      },
      nullptr);
  uv_run(&in.uv, UV_RUN_DEFAULT);  // the close callbacks
  RAM_CHECK(uv_loop_close(&in.uv) == 0);
  if (in.timer_fd) ::close(*in.timer_fd);
}

void Loop::run() {
  Loop* const outer = std::exchange(running_loop, this);
  while (!inside_->stop.exchange(false, std::memory_order_acq_rel)) {
    uv_run(&inside_->uv, UV_RUN_DEFAULT);
  }
  inside_->run_visits();  // those of the last pass, which has no end
  running_loop = outer;
}

void Loop::run_once() {
  Inside& in = *inside_;
  in.by_hand = true;
  const bool asked = in.has_deferred() || !in.list(Deferred::When::kAfterOnPass).empty();
  if (asked) in.end_pass();
  uv_run(&in.uv, asked ? UV_RUN_NOWAIT : UV_RUN_ONCE);
  in.end_pass();
  in.by_hand = false;
}

void Loop::stop() {
  inside_->stop.store(true, std::memory_order_release);
  inside_->bell.ring();
}

void Loop::post(std::function<void()> task) {
  bool first;
  {
    const std::lock_guard lock(inside_->inbox_mutex);
    first = inside_->inbox.empty();
    inside_->inbox.push_back(std::move(task));
  }
  if (first) inside_->bell.ring();
}

void Loop::wake() {
  // If the flag was set, the loop has yet to clear it, and that exchange reads ours: it sees all
  // that we did before. A load would not do; it might be older than what we did.
  if (!inside_->wake.exchange(true, std::memory_order_acq_rel)) inside_->bell.ring();
}

bool Loop::try_visit(FunctionRef<void()> work) {
  Inside& in = *inside_;
  bool needs_owner = false;
  {
    const std::unique_lock lock(in.visit_mutex, std::try_to_lock);
    if (!lock.owns_lock() || !in.is_lent || !in.bell.is_waiting()) return false;
    in.is_visited = true;
    work();
    // Before the sends, which may take longer than the timer has left.
    if (in.timer_fd) in.set_timer_for_next(in.clock.now());
    needs_owner = !in.flush_as_visitor() || in.has_deferred() || in.timers.next() < in.timer_at;
    in.is_visited = false;
  }
  if (needs_owner) in.bell.ring();  // without the lock, for which the owner would wait
  return true;
}

bool Loop::any_runs_on_this_thread() {
  return running_loop != nullptr;
}

Loop* Loop::visitor_of_this_thread() {
  if (running_loop == nullptr) return nullptr;
  const Inside& in = *running_loop->inside_;
  return in.makes_visits && !in.is_busy() ? running_loop : nullptr;
}

void Loop::after_pass(std::function<void()> visit) {
  inside_->visits.push_back(std::move(visit));
}
size_t Loop::planned_visits() const {
  return inside_->visits.size();
}
void Loop::count_events(size_t events) {
  inside_->events += events;
}
void Loop::accept_visits() {
  inside_->accepts_visits = true;
}
void Loop::make_visits() {
  inside_->makes_visits = true;
}
bool Loop::is_visited() const {
  return inside_->is_visited;
}
void Loop::reclaim() {
  inside_->reclaim();
}
void Loop::on_wake(std::function<void()> fn) {
  inside_->woken = std::move(fn);
}
void Loop::on_pass(std::function<void()> fn) {
  inside_->pass = std::move(fn);
}
void Loop::flush() {
  inside_->run_deferred(Deferred::When::kAfterOnPass);
}
Instant Loop::now() const {
  return inside_->clock.now();
}
Instant Loop::dispatched_until() const {
  return inside_->dispatched;
}
const Clock& Loop::clock() const {
  return inside_->clock;
}
uv_loop_s* Loop::uv() const {
  RAM_CHECK(!inside_->is_visited);
  return &inside_->uv;
}
TimerQueue& Loop::timers() {
  return inside_->timers;
}
std::span<char> Loop::scratch() {
  return {inside_->scratch.get(), kScratchBytes};
}

Deferred::Deferred(Loop& loop, When when, std::function<void()> fn)
    : loop_(loop), when_(when), fn_(std::make_unique<const std::function<void()>>(std::move(fn))) {}

Deferred::~Deferred() {
  cancel();
  if (heir_ != nullptr) *heir_ = std::move(fn_);
}

void Deferred::ask() {
  if (place_ != 0) return;
  if (when_ == When::kFewAtOnce) {
    loop_.inside_->newcomers.push_back(this);
    place_ = loop_.inside_->newcomers_done + loop_.inside_->newcomers.size();
    return;
  }
  std::vector<Deferred*>& asked = loop_.inside_->list(when_);
  asked.push_back(this);
  place_ = asked.size();
}

void Deferred::cancel() {
  if (place_ == 0) return;
  if (when_ == When::kFewAtOnce) {
    loop_.inside_->newcomers[place_ - 1 - loop_.inside_->newcomers_done] = nullptr;
  } else {
    loop_.inside_->list(when_)[place_ - 1] = nullptr;
  }
  place_ = 0;
}

}  // namespace ram::net
