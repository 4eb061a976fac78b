// The operations of cluster level 3 as they were released, for random transactions.
#pragma once

#include <iterator>
#include <vector>

#include "machine/testing/level_two_operations.h"

namespace ram::machine::testing {

// The new operations, and `stream set last id` with its new operand.
inline constexpr ReleasedOperation kLevelThreeOperations[] = {
    {38, 246, 4, 'h', "*ww", {}, {}, true},
    {36, 0, 4, 'h', "*w", {0, 3}},
    {37, 14, 4, 'h', "*w", {}, {0, 5}, true},
    {39, 2, 4, 'h', "*wwd"},
    {142, 14, 6, 'x', "g*i"},
    {143, 6, 0, 'x', "i", {0, 9}, {1, 9}},
    {144, 14, 8, 'x', "g*i", {}, {-2, 2}},
    {131, 0, 0, 'x', "ii", {-9, 30}, {1, 1}},
    {162, 0, 0, '?'},
    {179, 0, 0, 'b', "", {0, 4}},
    {180, 0, 0, 'b', "", {0, 40'000}},
};

// The family `n` has sets of numbers.
inline constexpr ReleasedOperation kOnNumbers[] = {
    {48, 0, 2, 'n', "*m", {}, {0, 3}},
    {49, 0, 2, 'n', "*m"},
    {50, 0, 0, 'n', "", {0, 9}, {-1'000'000, 1'000'000}},
    {51, 2, 4, 'n', "m"},
    {52, 0, 0, 'n'},
    {194, 2, 2, 'n', "*m", {}, {0, 3}},
};

inline std::vector<ReleasedOperation> operations_up_to_level_three() {
  std::vector<ReleasedOperation> all(std::begin(kLevelTwoOperations),
                                     std::end(kLevelTwoOperations));
  for (const ReleasedOperation& released : kLevelThreeOperations) all.push_back(released);
  for (const ReleasedOperation& released : kOnNumbers) all.push_back(released);
  return all;
}

}  // namespace ram::machine::testing
