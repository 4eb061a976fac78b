// What one operation did to a key. It is for listeners that need every operation, and not only the
// transaction's final result.
//
// A value, with views into the operation's record.
#pragma once

#include <string_view>

#include "value/operation.h"

namespace ram::value {

struct KeyEffect {
  Operation operation;
  std::string_view called = {};  // the event (key_events.h); empty for the operation's default
  bool was_there = false;        // whether the key existed before the operation
  bool is_there = false;         // and after it
};

}  // namespace ram::value
