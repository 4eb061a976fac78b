// Operations of level 2 that work on a key of any kind.
//
// Immutable.
#pragma once

#include "ram/view.h"
#include "value/arguments.h"
#include "value/operation.h"

namespace ram::value {

// For a read inside a logged transaction. Answers nothing if the key is absent. Otherwise the
// number is the entry's type, and the value has the stored bytes unless kCaptureOnlyKind is set.
// For a tree, only the origin gets the bytes.
inline constexpr OperationKind kCapture{24};
inline constexpr uint32_t kCaptureOnlyKind = kFirstOwnFlag;

// RENAME: the first moves a value and its TTL from its key to the hand, and the second from there
// to its key. Each fails with kNoKey if it finds nothing to move.
inline constexpr OperationKind kLift{25};
inline constexpr OperationKind kPlace{26};

// COPY, RESTORE and the STORE commands: adds elements to a collection, and creates it if it is
// absent. A list gets them at its tail. It causes no keyspace event of its own.
constexpr OperationKind fill_operation(Kind kind) {
  return static_cast<OperationKind>(192 + static_cast<uint8_t>(kind));
}
// First erases the key, whatever it holds, and its TTL.
inline constexpr uint32_t kFillReplaces = kFirstOwnFlag;
// Appends an element to the arguments of fill_operation(kind).
void add_element(ArgumentWriter& arguments, Kind kind, const Element& element);

}  // namespace ram::value
