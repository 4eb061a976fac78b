// For LD_PRELOAD. While the file named by SKIP_SYNCS_IF exists, fdatasync() does nothing. While the
// one named by FAIL_SYNCS_IF exists, it fails. With KILL_AT_CALL=N, the process is killed at its
// Nth write or sync of a file. While the file named by DELAY_SYNCS_IF exists, fdatasync() takes a
// second longer, and while the one named by HANG_SYNCS_IF exists, it does not return.
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>

namespace {

bool is_switched_on(const char* variable) {
  const char* path = std::getenv(variable);
  return path != nullptr && ::access(path, F_OK) == 0;
}

void count_call() {
  static std::atomic<long> calls = 0;
  const char* last = std::getenv("KILL_AT_CALL");
  if (last != nullptr && ++calls == std::strtol(last, nullptr, 10)) ::kill(::getpid(), SIGKILL);
}

}  // namespace

extern "C" [[gnu::visibility("default")]] ssize_t pwrite(int file, const void* bytes, size_t count,
                                                         off_t offset) {
  count_call();
  return ::syscall(SYS_pwrite64, file, bytes, count, offset);
}

extern "C" [[gnu::visibility("default")]] int fsync(int file) {
  count_call();
  return static_cast<int>(::syscall(SYS_fsync, file));
}

extern "C" [[gnu::visibility("default")]] int fdatasync(int file) {
  count_call();
  if (is_switched_on("DELAY_SYNCS_IF")) ::usleep(1'000'000);  // tidy: sleep: a slow disk
  while (is_switched_on("HANG_SYNCS_IF")) ::usleep(10'000);   // tidy: sleep: a hung disk
  if (is_switched_on("SKIP_SYNCS_IF")) return 0;
  if (!is_switched_on("FAIL_SYNCS_IF")) return static_cast<int>(::syscall(SYS_fdatasync, file));
  errno = EIO;
  return -1;
}
