// Fallbacks for the calls of base/platform.h that only Linux has. They run on macOS and on Linux.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>

#include "base/check.h"
#include "base/own_descriptors.h"
#include "base/platform.h"

namespace ram::platform {
namespace {

// Returns the new `descriptor`, or closes it and fails. A program that another thread executes
// just before this call inherits it.
int with_descriptor_flags(int descriptor) {
  if (descriptor < 0) return -1;
  if (::fcntl(descriptor, F_SETFD, FD_CLOEXEC) != -1 &&
      ::fcntl(descriptor, F_SETFL, O_NONBLOCK) != -1) {
    return descriptor;
  }
  const int error = errno;
  ::close(descriptor);
  errno = error;
  return -1;
}

}  // namespace

// Nobody has tested a suspend on real hardware.
bool has_lease_clock() {
  return false;
}

size_t allowed_cpus() {
  return static_cast<size_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 0L));
}

bool enable_barrier() {
  return false;
}

void barrier_all_threads() {
  std::abort();
}

// On macOS, MADV_DONTNEED frees nothing, and MADV_FREE_REUSABLE wants a second call before reuse.
void discard_pages(void* at, size_t bytes) {
  constexpr int kFlags = MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
  RAM_CHECK(::mmap(at, bytes, PROT_READ | PROT_WRITE, kFlags, -1, 0) == at);
}

void advise_large_pages(void* /*at*/, size_t /*bytes*/, bool /*wanted*/) {}

void populate_pages(void* /*at*/, size_t /*bytes*/) {}

Wakeup open_wakeup() {
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0) return {};
  for (const int end : ends) RAM_CHECK(with_descriptor_flags(end) == end);
  return {.read_end = ends[0], .write_end = ends[1]};
}

int open_placeholder() {
  return with_descriptor_flags(::socket(AF_UNIX, SOCK_STREAM, 0));
}

std::optional<int> open_timer() {
  return std::nullopt;
}

void set_timer(int /*timer*/, std::chrono::nanoseconds /*delay*/) {
  std::abort();
}

int open_tcp_socket(int family) {
  return open_own([&] { return with_descriptor_flags(::socket(family, SOCK_STREAM, 0)); });
}

int accept_socket(int listener, sockaddr* peer, socklen_t* size) {
  const int socket = ::accept(listener, peer, size);
  // macOS can return a connection that was already reset, without its address.
  if (socket >= 0 && size != nullptr && *size == 0) {
    ::close(socket);
    errno = ECONNABORTED;
    return -1;
  }
  return close_in_children(with_descriptor_flags(socket));
}

int open_socket_table() {
  errno = ENOTSUP;
  return -1;
}

int peer_user(int /*table*/, int /*socket*/, uid_t& /*user*/) {
  std::abort();
}

int preallocate(int file, off_t bytes) {
  return ::ftruncate(file, bytes);
}

// macOS has no posix_fadvise(), but drops the pages behind a mapping that is invalidated.
void drop_cached_pages(int file) {
  struct stat status {};
  if (::fstat(file, &status) != 0) return;
  const auto bytes = static_cast<size_t>(status.st_size);
  void* const mapped = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) return;
  (void)::msync(mapped, bytes, MS_SYNC | MS_INVALIDATE);
  (void)::munmap(mapped, bytes);
}

void set_receive_buffer(int socket, size_t bytes) {
  const int whole = static_cast<int>(bytes);
  (void)::setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &whole, sizeof whole);
}

bool can_switch_autotuning() {
  return false;
}

void autotune_receive_buffer(int /*socket*/, bool /*is_on*/) {}

}  // namespace ram::platform
