// The table with the definitions of Erlang's tables (docs/formats/beam-key.md).
//
// Immutable.
#pragma once

#include <string_view>

namespace ram::value {

inline constexpr std::string_view kBeamCatalog = "ram.tables";

constexpr bool defines_bag(std::string_view definition) {
  return definition.starts_with("bag ") || definition.starts_with("duplicate_bag ");
}

}  // namespace ram::value
