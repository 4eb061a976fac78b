#include "base/watchdog.h"

#include <dirent.h>
#include <poll.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string>

#include "base/crash_notice.h"
#include "base/limits.h"

namespace ram::watchdog {
namespace {

// Tells the watchdog that the node is about to die.
constexpr int kDyingSignal = SIGUSR1;
// A revoked process gives a thread that is crashing this long to end it with its own signal.
constexpr int kAbortDelayMs = 1'000;

struct TargetList {
  size_t count = 0;
  std::array<Target, kMembersMax> addresses{};
};

struct SharedPage {
  std::atomic<bool> is_revoked{false};
  // Held by the node's main thread. The kernel releases a robust mutex before it frees a dead
  // process's memory, but closes a pipe only afterwards, which can take seconds.
  pthread_mutex_t alive{};
  std::array<char, kCrashNoticeBytes> notice{};
  Duration patience{};
  // The node may die while it writes a list, so it writes the one that is not current.
  alignas(128) std::atomic<size_t> current{0};  // apart from the flag, which every read loads
  std::array<TargetList, 2> lists{};
};

// Signal handlers use these.
pid_t watched = 0;  // the node, in the watchdog
SharedPage* page = nullptr;
std::atomic<pid_t> child{0};

// ---- in the watchdog ----

// Returns a socket that is connecting, or -1.
int begin_connect(const Target& target) {
  const int socket = ::socket(target.sin6_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
  if (socket < 0) return -1;
  const socklen_t size = target.sin6_family == AF_INET ? sizeof(sockaddr_in) : sizeof target;
  const int result = ::connect(socket, reinterpret_cast<const sockaddr*>(&target), size);
  return result == 0 || errno == EINPROGRESS ? socket : -1;
}

void send_notices() {
  using std::chrono::steady_clock;
  const auto deadline = steady_clock::now() + page->patience;
  const TargetList targets = page->lists[page->current.load()];
  std::array<pollfd, kMembersMax> room{};
  const std::span<pollfd> sockets(room.data(), std::min(targets.count, room.size()));
  for (size_t i = 0; i < sockets.size(); ++i) {
    sockets[i] = {.fd = begin_connect(targets.addresses[i]), .events = POLLOUT, .revents = 0};
  }
  while (std::ranges::any_of(sockets, [](const pollfd& socket) { return socket.fd >= 0; })) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_clock::now());
    const int wait_ms = std::max(static_cast<int>(left.count()), 0);
    if (::poll(sockets.data(), sockets.size(), wait_ms) <= 0) return;
    for (pollfd& socket : sockets) {
      if (socket.revents == 0) continue;
      (void)::send(socket.fd, page->notice.data(), page->notice.size(), MSG_NOSIGNAL);
      socket.fd = -1;
    }
  }
}

// Blocks all signals but `spared`; 0: all.
void block_signals(int spared) {
  sigset_t blocked;
  sigfillset(&blocked);
  if (spared != 0) sigdelset(&blocked, spared);
  pthread_sigmask(SIG_SETMASK, &blocked, nullptr);
}

// Also a signal handler, so it neither allocates nor locks.
[[noreturn]] void report_crash() {
  block_signals(0);
  // seq_cst: every reader of the node sees the flag before the token can reach anybody (R8.6).
  page->is_revoked.exchange(true, std::memory_order_seq_cst);
  send_notices();
  ::_exit(0);
}

// Other senders use this signal for other purposes, such as log rotation.
void on_dying_signal(int /*signal*/, siginfo_t* info, void* /*context*/) {
  if (info->si_pid == watched || ::getppid() != watched) report_crash();
}

// A process that reads the node's output must get EOF when the node exits.
void close_descriptors() {
  if (DIR* const open = ::opendir("/proc/self/fd")) {
    while (const dirent* entry = ::readdir(open)) {
      const auto descriptor = static_cast<int>(std::strtol(entry->d_name, nullptr, 10));
      if (descriptor != ::dirfd(open)) ::close(descriptor);
    }
    ::closedir(open);
  }
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::close(standard);
}

[[noreturn]] void watch(pid_t node) {
  watched = node;
  struct sigaction action {};
  action.sa_sigaction = on_dying_signal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  ::sigaction(kDyingSignal, &action, nullptr);
  // Terminals and service managers signal the whole group, and the node takes a while to stop.
  block_signals(kDyingSignal);
  close_descriptors();
  ::prctl(PR_SET_NAME, "ram-watchdog");
  // Some emulators accept a robust mutex, and never release it.
  ::prctl(PR_SET_PDEATHSIG, kDyingSignal);
  if (::getppid() != node || pthread_mutex_lock(&page->alive) == EOWNERDEAD) report_crash();
  ::_exit(1);
}

// ---- in the node ----

void on_fatal_signal(int number) {
  if (const pid_t watchdog = child.load(); watchdog != 0) ::kill(watchdog, kDyingSignal);
  (void)::raise(number);  // with the default action, when this handler returns
}

// The kernel writes a core dump before it releases the mutex.
void announce_fatal_signals() {
  for (const int number : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV}) {
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_DFL) continue;  // a sanitizer keeps its handler
    action.sa_handler = on_fatal_signal;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    ::sigaction(number, &action, nullptr);
  }
}

// Returns 0 or an error number.
int lock_until_death(pthread_mutex_t& mutex) {
  pthread_mutexattr_t attributes;
  pthread_mutexattr_init(&attributes);
  int error = pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
  if (error == 0) error = pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
  if (error == 0) error = pthread_mutex_init(&mutex, &attributes);
  pthread_mutexattr_destroy(&attributes);
  return error == 0 ? pthread_mutex_lock(&mutex) : error;
}

Status failure_of(const std::string& call, int error) {
  return Status::unavailable(call + ": " + std::strerror(error));
}

}  // namespace

Status start(Duration patience) {
  void* const memory = ::mmap(nullptr, sizeof(SharedPage), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return failure_of("mmap", errno);
  (void)::madvise(memory, sizeof(SharedPage), MADV_DONTDUMP);
  auto* const shared = new (memory) SharedPage;
  shared->patience = patience;
  char* const secret = std::ranges::copy(kCrashNoticePrefix, shared->notice.data()).out;
  if (::getrandom(secret, kCrashTokenBytes, 0) != static_cast<ssize_t>(kCrashTokenBytes)) {
    return failure_of("getrandom", errno);
  }
  if (const int error = lock_until_death(shared->alive)) return failure_of("robust mutex", error);
  const pid_t node = ::getpid();
  const pid_t forked = ::fork();
  if (forked < 0) return failure_of("fork", errno);
  page = shared;
  if (forked == 0) watch(node);
  child = forked;
  announce_fatal_signals();
  return {};
}

void dismiss() {
  if (take_death() || child.load() == 0) return;
  const pid_t watchdog = child.exchange(0);
  ::kill(watchdog, SIGKILL);
  ::waitpid(watchdog, nullptr, 0);
}

const std::atomic<bool>* revoked() {
  return page == nullptr ? nullptr : &page->is_revoked;
}

std::string_view token() {
  return {page->notice.data() + kCrashNoticePrefix.size(), kCrashTokenBytes};
}

void set_targets(std::span<const Target> targets) {
  const size_t next = 1 - page->current.load();
  TargetList& list = page->lists[next];
  list.count = std::min(targets.size(), list.addresses.size());
  std::ranges::copy(targets.first(list.count), list.addresses.begin());
  page->current.store(next);
}

bool take_death() {
  const pid_t watchdog = child.load();
  // The call fails if SIGCHLD is ignored, and the kernel has reaped it.
  if (watchdog == 0 || ::waitpid(watchdog, nullptr, WNOHANG) == 0) return false;
  child = 0;
  return true;
}

void abort_revoked() {
  (void)::poll(nullptr, 0, kAbortDelayMs);
  std::abort();
}

}  // namespace ram::watchdog
