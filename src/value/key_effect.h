// What one operation did to a key: for who is told of each, not only of what is left in the end.
//
// A value, with views of the record that it stands in.
#pragma once

#include <string_view>

#include "value/operation.h"

namespace ram::value {

struct KeyEffect {
  Operation operation;
  std::string_view called = {};  // an event (key_events.h); empty: that of its kind
  bool was_there = false;        // the key, before
  bool is_there = false;         // and after
};

}  // namespace ram::value
