// The operations on hashes. Their rows are in hash.cc.
//
// Immutable.
#pragma once

#include "value/operation.h"

namespace ram::value {

// Arguments: field and value, repeated. Answer: the number of new fields.
inline constexpr OperationKind kHashSet{32};
inline constexpr uint32_t kHashSetIfAbsent = kFirstOwnFlag;  // fields that exist keep their values
// Arguments: fields. Answer: the number of fields that existed.
inline constexpr OperationKind kHashErase{33};
// The same, but the answer is a list: for each field its value, or nothing.
inline constexpr OperationKind kHashTake{34};
// Adds `delta` to the decimal number in one field. Answer: the sum.
inline constexpr OperationKind kHashAdd{35};

}  // namespace ram::value
