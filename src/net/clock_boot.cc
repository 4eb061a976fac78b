#include "net/clock_boot.h"

#include <ctime>

#include "base/check.h"
#include "base/platform.h"

namespace ram::net {
namespace {

Duration read(clockid_t id) {
  timespec time{};
  RAM_CHECK(clock_gettime(id, &time) == 0);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

Instant BootClock::now() const {
  return Instant(read(platform::kBootClock));
}

WallMs BootClock::wall() const {
  return WallMs{
      std::chrono::duration_cast<std::chrono::milliseconds>(read(CLOCK_REALTIME)).count()};
}

int64_t BootClock::wall_us() const {
  return std::chrono::duration_cast<std::chrono::microseconds>(read(CLOCK_REALTIME)).count();
}

Duration BootClock::raw() const {
  return read(platform::kRawClock);
}

Duration thread_cpu_time() {
  return read(CLOCK_THREAD_CPUTIME_ID);
}

ClockReading read_clocks() {
  ClockReading reading;
  reading.before = Instant(read(platform::kBootClock));
  reading.monotonic = read(platform::kAwakeClock);
  reading.raw = read(platform::kRawClock);
  reading.wall = read(CLOCK_REALTIME);
  reading.after = Instant(read(platform::kBootClock));
  return reading;
}

}  // namespace ram::net
