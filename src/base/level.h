// What a cluster's members understand of each other, as one number.
//
// A level says what may stand in the log, in a state and between members, and what applying an
// entry does. It is agreed through the log and only ever rises; what belongs to a level is never
// changed afterwards. Level 0 is that of release 0.1.0, 1 of 0.2.0, 2 of 0.3.0, 3 of 0.4.0, 4 of
// 0.5.0, and 5 of 0.6.0. docs/formats/README.md says how to add a level.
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
// The highest that this program understands.
inline constexpr Level kLevelOfThis = kLevelFive;

}  // namespace ram
