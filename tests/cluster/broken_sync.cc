// For LD_PRELOAD. While the file named by SKIP_SYNCS_IF exists, fdatasync() does nothing. While the
// one named by FAIL_SYNCS_IF exists, it fails.
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

namespace {

bool is_switched_on(const char* variable) {
  const char* path = std::getenv(variable);
  return path != nullptr && ::access(path, F_OK) == 0;
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int fdatasync(int file) {
  if (is_switched_on("SKIP_SYNCS_IF")) return 0;
  if (!is_switched_on("FAIL_SYNCS_IF")) return static_cast<int>(::syscall(SYS_fdatasync, file));
  errno = EIO;
  return -1;
}
