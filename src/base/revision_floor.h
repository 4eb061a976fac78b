// The revision above which a cluster continues after it is restored from a dump, or after all its
// nodes have started, so that fencing tokens keep rising and no old revision matches a new key.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/ids.h"

namespace ram {

// Lua prints a number with 14 digits, so a script would round a higher revision.
inline constexpr uint64_t kPrintableRevisionsEnd = 100'000'000'000'000;

// Rises by 50,000 each second.
uint64_t clock_floor(WallMs time);

// For a memory-only cluster with --revisions-from-clock that has jumped to `revision`: says until
// which day a new cluster would start below that. Empty: it would not.
std::string warning_of_falling_tokens(Revision revision, WallMs now);

struct DumpAge {
  Revision revision;  // 0: the dump has none
  WallMs time{};
};

// The higher of two floors. One is far above the dump's revision, and rises with the dump's age, so
// a second restore of one dump starts above the first. The other follows from `now` alone.
Revision restored_revision_floor(DumpAge dump, WallMs now);

}  // namespace ram
