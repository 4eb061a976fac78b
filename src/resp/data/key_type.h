// What Redis calls the type of a key.
//
// A pure function.
#pragma once

#include <string_view>

namespace ram::resp {

// Strings are all there is.
constexpr std::string_view type_name(bool exists) {
  return exists ? "string" : "none";
}

}  // namespace ram::resp
