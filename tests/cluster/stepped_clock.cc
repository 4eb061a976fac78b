// For LD_PRELOAD. The wall clock is ahead by one millisecond for each byte of the file that
// STEP_CLOCK_BY names. With STEP_SLEWED_CLOCKS, the two clocks that a time service slews are ahead
// instead.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved
extern "C" [[gnu::visibility("default")]] int clock_gettime(clockid_t clock, timespec* time) {
  const int result = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  static const bool kSlews = std::getenv("STEP_SLEWED_CLOCKS") != nullptr;
  const bool is_stepped =
      kSlews ? clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME : clock == CLOCK_REALTIME;
  if (result != 0 || !is_stepped) return result;
  const char* path = std::getenv("STEP_CLOCK_BY");
  struct stat file {};
  if (path == nullptr || ::stat(path, &file) != 0) return 0;
  constexpr long kMillisecond = 1'000'000;
  constexpr long kSecond = 1'000 * kMillisecond;
  const long nanoseconds = time->tv_nsec + file.st_size * kMillisecond;
  time->tv_sec += nanoseconds / kSecond;
  time->tv_nsec = nanoseconds % kSecond;
  return 0;
}
