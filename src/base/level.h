// The format level: one number for the formats and features that all members of a cluster support.
//
// A level defines what the log, snapshots and peer messages may contain, and what applying an entry
// does. Members agree on it through the log, and it only rises. The definition of a level never
// changes. Level 0 is that of release 0.1.0, 1 of 0.2.0, 2 of 0.3.0, 3 of 0.4.0, 4 of 0.5.0, and 5
// of 0.6.0. docs/formats/README.md says how to add a level.
#pragma once

#include <cstdint>

namespace ram {

enum class Level : uint8_t {};

inline constexpr Level kLevelZero{0};
inline constexpr Level kLevelOne{1};
inline constexpr Level kLevelTwo{2};
inline constexpr Level kLevelThree{3};
inline constexpr Level kLevelFour{4};
inline constexpr Level kLevelFive{5};
// The highest level that this build supports.
inline constexpr Level kLevelOfThis = kLevelFive;
// The lowest level of stored data.
inline constexpr Level kLevelStoredMin = kLevelThree;
// The lowest level at which a cluster serves; peers speak at least this.
inline constexpr Level kLevelServedMin = kLevelFive;

}  // namespace ram
