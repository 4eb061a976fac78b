// The calls of base/platform.h that only Linux has, with glibc or musl.
#include <fcntl.h>
#include <linux/membarrier.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "base/check.h"
#include "base/own_descriptors.h"
#include "base/platform.h"

#ifdef __SANITIZE_THREAD__
extern "C" {
void AnnotateIgnoreWritesBegin(const char* file, int line);
void AnnotateIgnoreWritesEnd(const char* file, int line);
void __sanitizer_syscall_pre_impl_close(long fd);
}
#endif

namespace ram::platform {

bool has_lease_clock() {
  return true;
}

size_t allowed_cpus() {
  std::array<cpu_set_t, 8> mask{};  // Linux supports 8,192 CPUs, and one cpu_set_t holds 1,024
  if (::sched_getaffinity(0, sizeof mask, mask.data()) != 0) return 0;
  return static_cast<size_t>(CPU_COUNT_S(sizeof mask, mask.data()));
}

bool enable_barrier() {
  return ::syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0) == 0;
}

void barrier_all_threads() {
  RAM_CHECK(::syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 0, 0) == 0);
}

void discard_pages(void* at, size_t bytes) {
  // Refused for locked memory, which then stays.
  (void)::madvise(at, bytes, MADV_DONTNEED);
}

void advise_large_pages(void* at, size_t bytes, bool wanted) {
  (void)::madvise(at, bytes, wanted ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
}

void populate_pages(void* at, size_t bytes) {
  constexpr int kPopulateWrite = 23;  // older headers lack it, and Linux before 5.14 refuses it
  const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  if (bytes < 2 * page) return;
  char* const first = static_cast<char*>(at) + (page - reinterpret_cast<uintptr_t>(at) % page);
  const size_t pages = bytes / page - 1;
  // For pages that are mapped already, the call would take as long as writing them. mincore() could
  // tell, but systemd's usual filter of system calls forbids it.
  const auto faults = [] {
    rusage usage{};
    (void)::getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_minflt;
  };
  const auto before = faults();
  static_cast<volatile char*>(at)[bytes / 2] = 0;  // the caller overwrites it
  if (faults() != before) (void)::madvise(first, pages * page, kPopulateWrite);
}

Wakeup open_wakeup() {
  const int counter = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  return {.read_end = counter, .write_end = counter};
}

int open_placeholder() {
  return open_wakeup().read_end;
}

std::optional<int> open_timer() {
  const int timer = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  RAM_CHECK(timer >= 0);
#ifdef __SANITIZE_THREAD__
  // The sanitizer sees neither that call nor libuv's close(). So it may take this descriptor for a
  // socket that another thread had under the same number. This tells it that the socket is gone.
  AnnotateIgnoreWritesBegin(__FILE__, __LINE__);
  __sanitizer_syscall_pre_impl_close(timer);
  AnnotateIgnoreWritesEnd(__FILE__, __LINE__);
#endif
  return timer;
}

void set_timer(int timer, std::chrono::nanoseconds delay) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(delay);
  const itimerspec setting{.it_value = {seconds.count(), (delay - seconds).count()}};
  RAM_CHECK(::timerfd_settime(timer, 0, &setting, nullptr) == 0);
}

int open_tcp_socket(int family) {
  return open_own([&] { return ::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); });
}

int accept_socket(int listener, sockaddr* peer, socklen_t* size) {
  return close_in_children(::accept4(listener, peer, size, SOCK_NONBLOCK | SOCK_CLOEXEC));
}

int preallocate(int file, off_t bytes) {
  const int result = ::fallocate(file, 0, 0, bytes);
  return result != 0 && errno == EOPNOTSUPP ? ::ftruncate(file, bytes) : result;
}

void drop_cached_pages(int file) {
  (void)::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
}

void set_receive_buffer(int socket, size_t bytes) {
  const int whole = static_cast<int>(bytes);
  const int half = whole / 2;  // Linux doubles it
  (void)::setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &half, sizeof half);
  // Only autotuning raises the limit on the advertised window by itself.
  (void)::setsockopt(socket, IPPROTO_TCP, TCP_WINDOW_CLAMP, &whole, sizeof whole);
}

namespace {

bool lock_receive_buffer(int socket, bool is_locked) {
  constexpr int kBufferLock = 72;  // SO_BUF_LOCK, which older headers lack
  constexpr int kReceiveLock = 2;  // SOCK_RCVBUF_LOCK
  const int locks = is_locked ? kReceiveLock : 0;
  return ::setsockopt(socket, SOL_SOCKET, kBufferLock, &locks, sizeof locks) == 0;
}

}  // namespace

bool can_switch_autotuning() {
  static const bool can = [] {
    const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool is_known = lock_receive_buffer(probe, true);
    if (probe >= 0) ::close(probe);
    return is_known;
  }();
  return can;
}

void autotune_receive_buffer(int socket, bool is_on) {
  (void)lock_receive_buffer(socket, !is_on);
}

}  // namespace ram::platform
