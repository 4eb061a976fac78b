// The elements of a tree in a snapshot (docs/formats/snapshot.md):
//
//   elements = 11:u8  count:varint  element*
//   element  = [score:f64]  first:flagged  [value:bytes]
//
// Only sorted sets have a score, and only hashes and streams a second string. Hashes of keys are
// not sent, and neither is the member index of a sorted set.
//
// Pure functions. The reader is total.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/codec.h"
#include "ram/view.h"
#include "tree/element.h"

namespace ram::machine {

// The maximum number of elements in one item.
inline constexpr size_t kRunElementsMax = 256;
// What an element takes beyond its strings.
inline constexpr size_t kElementHeadBytesMax = 12;

// Whether an entry of `type` is a tree.
bool is_tree_type(uint8_t type);

void write_element(Writer& writer, Kind kind, const tree::Element& element);
// Fails `reader` if a string is too long.
tree::Element read_element(Reader& reader, Kind kind);

}  // namespace ram::machine
