#include "base/own_descriptors.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"

namespace ram {
namespace {

// A child that a debugger has stopped must not hold up its parent for ever.
constexpr int kChildWaitMs = 5'000;

using Inode = std::pair<dev_t, ino_t>;

std::optional<Inode> inode_of(int descriptor) {
  struct stat status {};
  if (::fstat(descriptor, &status) != 0 || status.st_ino == 0) return std::nullopt;
  return Inode(status.st_dev, status.st_ino);
}

struct OwnDescriptors {
  std::mutex mutex;                          // held during a fork()
  std::vector<std::optional<Inode>> inodes;  // by descriptor
  // The child closes this pipe last. Until then the parent could not restart its node.
  std::array<int, 2> child_done{};

  // Never destroyed: nodes may still run when the program exits.
  static OwnDescriptors& get() {
    static OwnDescriptors* const instance = [] {
      RAM_CHECK(pthread_atfork(before_fork, in_parent, in_child) == 0);
      return new OwnDescriptors;
    }();
    return *instance;
  }

  static void before_fork() {
    OwnDescriptors& own = get();
    own.mutex.lock();
    if (::pipe(own.child_done.data()) != 0) own.child_done = {-1, -1};
    for (const int end : own.child_done) (void)::fcntl(end, F_SETFD, FD_CLOEXEC);
  }

  static void in_parent() {
    const int error = errno;
    OwnDescriptors& own = get();
    const auto [read_end, write_end] = own.child_done;
    ::close(write_end);
    own.mutex.unlock();
    pollfd end{.fd = read_end, .events = POLLIN, .revents = 0};
    while (read_end >= 0 && ::poll(&end, 1, kChildWaitMs) < 0 && errno == EINTR) continue;
    ::close(read_end);
    errno = error;
  }

  static void in_child() {
    OwnDescriptors& own = get();
    for (int descriptor = 0; const std::optional<Inode>& inode : own.inodes) {
      if (inode && inode == inode_of(descriptor)) ::close(descriptor);
      ++descriptor;
    }
    own.inodes.clear();
    for (const int end : own.child_done) ::close(end);
    own.mutex.unlock();
  }
};

}  // namespace

int close_in_children(int descriptor) {
  return open_own([descriptor] { return descriptor; });
}

int open_own(FunctionRef<int()> open) {
  OwnDescriptors& own = OwnDescriptors::get();
  const std::lock_guard lock(own.mutex);
  const int descriptor = open();
  if (descriptor < 0) return descriptor;
  const auto index = static_cast<size_t>(descriptor);
  own.inodes.resize(std::max(own.inodes.size(), index + 1));
  own.inodes[index] = inode_of(descriptor);
  return descriptor;
}

void close_own(int descriptor) {
  const int error = errno;
  OwnDescriptors& own = OwnDescriptors::get();
  {
    const std::lock_guard lock(own.mutex);
    const auto index = static_cast<size_t>(descriptor);
    if (index < own.inodes.size()) own.inodes[index].reset();
  }
  ::close(descriptor);  // not under the lock: it may wait for the disk
  errno = error;
}

bool is_own_file(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return false;
  OwnDescriptors& own = OwnDescriptors::get();
  const std::lock_guard lock(own.mutex);
  return std::ranges::count(own.inodes, std::optional(Inode(status.st_dev, status.st_ino))) > 0;
}

void keep_standard_descriptors() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(descriptor, F_GETFD) != -1 || errno != EBADF) continue;
    // It gets the lowest free number, which is this one. Writing to standard output still fails.
    (void)::open("/dev/null", descriptor == STDERR_FILENO ? O_WRONLY : O_RDONLY);
  }
}

}  // namespace ram
