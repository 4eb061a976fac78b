// Operations of level 2 that edit a part of a string. They keep the key's TTL, and their cost does
// not depend on the size of the string (paged_string.h).
//
// Immutable.
#pragma once

#include <cstdint>

#include "value/arguments.h"
#include "value/operation.h"
#include "value/strings/bits.h"

namespace ram::value {

// SETRANGE. Overwrites the string with its one argument, from the offset `delta` on, and answers
// the new length. An empty argument changes nothing. Fails with kOverflow beyond kValueBytesMax.
inline constexpr OperationKind kPatch{176};

// SETBIT and BITFIELD. Each argument is a field, and they run in order. The string first grows to
// contain all fields that write. Answers a list with the number that BitField::apply() returns,
// or an empty value if it returns none.
inline constexpr OperationKind kEditBits{177};
// The same, if no field writes.
inline constexpr OperationKind kReadBits{178};

// Appends `action:u8 overflow:u8 is_signed:u8 width:u8 at:varint operand:zigzag`.
void add_field(ArgumentWriter& arguments, const BitField& field);

constexpr bool is_patch(OperationKind kind) {
  return kind == kPatch || kind == kEditBits;
}
// The string has at least this size afterwards. Requires: is_patch(), and valid arguments.
uint64_t size_after_patch(const Operation& operation);

}  // namespace ram::value
