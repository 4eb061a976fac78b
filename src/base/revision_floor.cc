#include "base/revision_floor.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>

#include "base/limits.h"

namespace ram {
namespace {

// This floor grows faster than the revisions of a cluster below 50,000 writes a second. In 2026 it
// exceeds the jumps of nine recoveries, and it reaches its limit in 2077.
constexpr int64_t kClockFloorStartMs = 1'577'836'800'000;  // 2020
constexpr int64_t kRevisionsPerMs = 50;
constexpr int64_t kClockFloorSpanMs = 1'800'000'000'000;
// A memory-only cluster is restored at each full restart. So after about fifty restores, a jump
// takes only this part of the printable revisions that are left.
constexpr uint64_t kRestoreJumpShare = 32;
constexpr uint64_t kRestoreJumpMin = uint64_t{1} << 24U;
// No cluster gets this far. A record cannot carry a much higher floor.
constexpr uint64_t kDumpedRevisionMax = uint64_t{1} << 60U;

}  // namespace

uint64_t clock_floor(WallMs time) {
  const int64_t ms = std::clamp(static_cast<int64_t>(time), kClockFloorStartMs,
                                kClockFloorStartMs + kClockFloorSpanMs);
  return static_cast<uint64_t>((ms - kClockFloorStartMs) * kRevisionsPerMs);
}

std::string warning_of_falling_tokens(Revision revision, WallMs now) {
  if (revision.value <= clock_floor(now)) return {};
  const uint64_t span = std::min<uint64_t>(revision.value / kRevisionsPerMs, kClockFloorSpanMs);
  const std::chrono::sys_time<std::chrono::milliseconds> reached(
      std::chrono::milliseconds(kClockFloorStartMs + static_cast<int64_t>(span)));
  const std::chrono::year_month_day day(std::chrono::ceil<std::chrono::days>(reached));
  std::array<char, 32> date{};
  (void)std::snprintf(date.data(), date.size(), "%d-%02u-%02u", static_cast<int>(day.year()),
                      static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()));
  return "revisions are now ahead of the clock, so fencing tokens fall if all nodes "
         "restart empty before " +
         std::string(date.data()) +
         "; after such a restart, reset the tokens that resources remember";
}

Revision restored_revision_floor(DumpAge dump, WallMs now) {
  const uint64_t dumped = std::min(dump.revision.value, kDumpedRevisionMax);
  const uint64_t age = clock_floor(now) - clock_floor(std::min(dump.time, now));
  const uint64_t left = kPrintableRevisionsEnd - std::min(dumped, kPrintableRevisionsEnd);
  const uint64_t jump =
      std::clamp(left / kRestoreJumpShare, kRestoreJumpMin, kRevisionsLostMax + age);
  return Revision(std::max(dumped + jump, clock_floor(now)));
}

}  // namespace ram
