// The operations on sets. Their rows are in set.cc.
//
// Immutable.
#pragma once

#include <cstdint>

#include "value/operation.h"

namespace ram::value {

// Arguments: members. Answer: the number of new members.
inline constexpr OperationKind kSetAdd{48};
// As `second` of kSetAdd, or of the operation that fills a set. It does not pack the set. Nodes at
// level 2 sent it, so a stored log of level 3 can have it.
inline constexpr int64_t kSetStaysUnpacked = 1;
// Arguments: members. Answer: the number of members that existed.
inline constexpr OperationKind kSetErase{49};
// Removes up to `delta` members, which the seed `second` picks. Answer: a list of them.
inline constexpr OperationKind kSetPop{50};

// Moves one member to the hand. Answer: 1 if it existed, else 0. Fails with kNoKey if the key is
// absent.
inline constexpr OperationKind kSetMoveOut{51};
inline constexpr uint32_t kSetMovesToItself = kFirstOwnFlag;  // it only answers
// Adds the member in the hand, if there is one. Answer: nothing.
inline constexpr OperationKind kSetMoveIn{52};

}  // namespace ram::value
