// What Redis calls the type of a key.
//
// A pure function.
#pragma once

#include <string_view>

#include "ram/view.h"

namespace ram::resp {

inline std::string_view type_name(const View& view) {
  if (!view.exists()) return "none";
  return view.kind() == Kind::kSortedSet ? "zset" : kind_name(view.kind());
}

}  // namespace ram::resp
