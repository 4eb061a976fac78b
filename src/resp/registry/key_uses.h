// What commands do to each key that they name: what `%R~` and `%W~` of access rules ask. As in
// Redis a command that only looks whether a key is there, or how large it is, does neither.
//
// Thread-safe: functions of their arguments.
#pragma once

#include <cstddef>
#include <string_view>

#include "resp/registry/command.h"

namespace ram::resp {

struct Uses {
  bool reads = true;
  bool writes = true;
};

struct KeyUses {
  Uses first;
  Uses others;  // the keys behind it
};

KeyUses key_uses_of(const Command& command);

}  // namespace ram::resp
