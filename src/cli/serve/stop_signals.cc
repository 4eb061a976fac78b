#include "cli/serve/stop_signals.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/named_thread.h"
#include "base/stderr_log.h"

namespace ram::cli {
namespace {

using std::chrono::steady_clock;

// Signals within this time count as one request.
constexpr std::chrono::seconds kOneWish{1};

std::string name_of(int number) {
  if (number == SIGHUP) return "SIGHUP";
  return number == SIGINT ? "SIGINT" : "SIGTERM";
}

bool has_terminal() {
  const int terminal = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
  if (terminal < 0) return false;
  close(terminal);
  return true;
}

// Whether SIGHUP can mean that the terminal has closed. Under nohup the signal is ignored.
bool is_bound_to_terminal() {
  struct sigaction action {};
  RAM_CHECK(sigaction(SIGHUP, nullptr, &action) == 0);
  return action.sa_handler != SIG_IGN && has_terminal();
}

}  // namespace

StopSignals::StopSignals(std::function<void(Severity, std::string_view)> log)
    : log_(std::move(log)), in_terminal_(is_bound_to_terminal()) {
  sigemptyset(&set_);
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&set_, number);
  RAM_CHECK(pthread_sigmask(SIG_BLOCK, &set_, nullptr) == 0);
  thread_ = named_thread("ram-signals", [this] { run(); });
}

StopSignals::~StopSignals() {
  ending_ = true;
  pthread_kill(thread_.native_handle(), SIGHUP);  // any handled signal wakes the thread
  thread_.join();
}

std::string StopSignals::wait() {
  std::unique_lock lock(mutex_);
  stopped_.wait(lock, [this] { return !reason_.empty(); });
  return reason_;
}

bool StopSignals::wait_for(std::chrono::nanoseconds time) {
  std::unique_lock lock(mutex_);
  return stopped_.wait_for(lock, time, [this] { return !reason_.empty(); });
}

void StopSignals::stop(std::string_view reason) {
  {
    const std::lock_guard lock(mutex_);
    if (reason_.empty()) reason_ = reason;
  }
  stopped_.notify_all();
}

void StopSignals::run() {
  std::optional<steady_clock::time_point> first;
  while (true) {
    int number = 0;
    if (sigwait(&set_, &number) != 0) continue;
    if (ending_) return;
    // While the terminal exists, another process has sent it, to have the files reloaded.
    if (number == SIGHUP && (!in_terminal_ || has_terminal())) {
      read_again();
    } else if (!first) {
      first = steady_clock::now();
      stop("signal=" + name_of(number));
    } else if (steady_clock::now() - *first >= kOneWish) {
      end_at_once(number);
    }
  }
}

void StopSignals::on_read_again(std::function<void()> read) {
  const std::lock_guard lock(mutex_);
  readers_.push_back(std::move(read));
}

void StopSignals::read_again() {
  const std::lock_guard lock(mutex_);
  if (readers_.empty()) {
    log_(Severity::kInfo, "ignored signal=SIGHUP: there is no file to reload");
  }
  for (const std::function<void()>& read : readers_) read();
}

void StopSignals::end_at_once(int number) const {
  log_(Severity::kWarning, "asked again, so exiting at once signal=" + name_of(number));
  flush_stderr();
  // Exit by the signal, so that the parent sees why this process ended.
  (void)signal(number, SIG_DFL);
  pthread_sigmask(SIG_UNBLOCK, &set_, nullptr);
  (void)raise(number);
  // Only the first process of a container gets here, because signals have no default action on it.
  std::_Exit(128 + number);
}

void let_orphans_go() {
  if (getpid() != 1) return;
  // The kernel reaps later orphans. Those that have already exited still need to be reaped.
  (void)signal(SIGCHLD, SIG_IGN);
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

}  // namespace ram::cli
