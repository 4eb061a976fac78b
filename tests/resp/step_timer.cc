// A library for LD_PRELOAD that measures the steps of the node's thread: the times between two
// waits of its event loop. It writes each step of at least 5 ms to standard error, as
// "step: CPU WALL" in milliseconds.
#include <dlfcn.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <ctime>
#include <string_view>

namespace {

double milliseconds_of(clockid_t which) {
  timespec now{};
  clock_gettime(which, &now);  // tidy: clock: this measures a real process
  return static_cast<double>(now.tv_sec) * 1e3 + static_cast<double>(now.tv_nsec) / 1e6;
}

bool is_node_thread() {
  std::array<char, 16> name{};
  prctl(PR_GET_NAME, name.data());
  return std::string_view(name.data()) == "ram-node";
}

// When this thread's step began; 0: it has not waited yet.
thread_local double cpu_began = 0;
thread_local double wall_began = 0;

template <class... Arguments>
int timed_wait(const char* name, Arguments... arguments) {
  static const auto real = reinterpret_cast<int (*)(Arguments...)>(dlsym(RTLD_NEXT, name));
  const double cpu = milliseconds_of(CLOCK_THREAD_CPUTIME_ID) - cpu_began;
  if (wall_began > 0 && cpu >= 5 && is_node_thread()) {
    dprintf(STDERR_FILENO, "step: %.0f %.0f\n", cpu, milliseconds_of(CLOCK_MONOTONIC) - wall_began);
  }
  const int result = real(arguments...);
  cpu_began = milliseconds_of(CLOCK_THREAD_CPUTIME_ID);
  wall_began = milliseconds_of(CLOCK_MONOTONIC);
  return result;
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int epoll_wait(int fd, epoll_event* events, int most,
                                                         int timeout) {
  return timed_wait("epoll_wait", fd, events, most, timeout);
}

extern "C" [[gnu::visibility("default")]] int epoll_pwait(int fd, epoll_event* events, int most,
                                                          int timeout, const sigset_t* mask) {
  return timed_wait("epoll_pwait", fd, events, most, timeout, mask);
}
