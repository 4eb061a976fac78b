// For LD_PRELOAD: makes a process look like a guest of a hypervisor. GUEST_ROOT names a directory,
// whose files replace the clock devices and what /proc and /sys say about the platform. Its file
// `clocks` holds a `Clocks`, and any descriptor's clock is the host's. If GUEST_ROOT does not
// exist, nothing is known about the machine, so no node is guarded.
#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string>
#include <string_view>

namespace {

constexpr int64_t kSecond = 1'000'000'000;

struct Clocks {
  std::atomic<int64_t> missed_ns;  // by all clocks of the guest
  std::atomic<int64_t> host_slew_percent;
  std::atomic<int64_t> host_fails;
};

int open_file(const char* path, int flags, mode_t mode) {
  constexpr std::array<std::string_view, 9> kReplaced = {"/dev/vmclock",
                                                         "/dev/ptp",
                                                         "/sys/dev/char/",
                                                         "/sys/class/dmi/",
                                                         "/sys/class/ptp/",
                                                         "/sys/hypervisor/",
                                                         "/sys/devices/system/clocksource/",
                                                         "/proc/cpuinfo",
                                                         "/proc/sys/kernel/random/boot_id"};
  const auto begins_path = [path](std::string_view prefix) {
    return std::string_view(path).starts_with(prefix);
  };
  if (std::ranges::none_of(kReplaced, begins_path)) {
    return static_cast<int>(::syscall(SYS_openat, AT_FDCWD, path, flags, mode));
  }
  const char* const root = std::getenv("GUEST_ROOT");
  if (root == nullptr) std::abort();
  return static_cast<int>(
      ::syscall(SYS_openat, AT_FDCWD, (std::string(root) + path).c_str(), flags, mode));
}

// It allocates nothing, because the allocator reads the clock.
const Clocks& clocks() {
  static const void* const kPage = [] {
    const char* const root = std::getenv("GUEST_ROOT");
    const auto directory = ::syscall(SYS_openat, AT_FDCWD, root, O_RDONLY);
    const auto file = static_cast<int>(::syscall(SYS_openat, directory, "clocks", O_RDONLY));
    const int sharing = file < 0 ? MAP_PRIVATE | MAP_ANONYMOUS : MAP_SHARED;
    const void* const page = ::mmap(nullptr, sizeof(Clocks), PROT_READ, sharing, file, 0);
    if (page == MAP_FAILED) std::abort();
    ::close(file);
    ::close(static_cast<int>(directory));
    return page;
  }();
  return *static_cast<const Clocks*>(kPage);
}

int64_t real_time(clockid_t clock) {
  timespec time{};
  ::syscall(SYS_clock_gettime, clock, &time);
  return time.tv_sec * kSecond + time.tv_nsec;
}

int64_t guest_time(clockid_t clock) {
  while (true) {  // a pause may come between the two loads
    const int64_t missed = clocks().missed_ns;
    const int64_t now = real_time(clock);
    if (missed == clocks().missed_ns) return now - missed;
  }
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's are reserved
extern "C" [[gnu::visibility("default")]] int clock_gettime(clockid_t clock, timespec* time) {
  const bool is_host = clock < 0 && (static_cast<unsigned>(clock) & 7U) == 3;
  if (!is_host &&
      (clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID)) {
    return static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  }
  if (is_host && clocks().host_fails != 0) {
    errno = EOPNOTSUPP;
    return -1;
  }
  int64_t now = is_host ? real_time(CLOCK_MONOTONIC_RAW) : guest_time(clock);
  if (is_host) now += now / 100 * clocks().host_slew_percent;
  *time = {.tv_sec = now / kSecond, .tv_nsec = now % kSecond};
  return 0;
}

extern "C" [[gnu::visibility("default")]] DIR* opendir(const char* path) {
  const int file = open_file(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
  return file < 0 ? nullptr : ::fdopendir(file);
}

// Its own name keeps it apart from the inline open() of a fortified build.
extern "C" [[gnu::visibility("default")]] int guest_open(const char* path, int flags,
                                                         ...) __asm__("open");
// NOLINTNEXTLINE(cert-dcl50-cpp): libc's signature
int guest_open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const bool has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  const mode_t mode = has_mode ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return open_file(path, flags, mode);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
