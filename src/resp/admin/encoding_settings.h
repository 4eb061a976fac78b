// Redis' thresholds for its compact encodings. ram has other encodings, but deployment scripts and
// test suites set these, so CONFIG accepts and remembers them. They have no effect.
//
// Immutable.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "ram/status.h"

namespace ram::resp {

struct EncodingSetting {
  std::string_view name;
  std::string_view alias;  // its name before Redis 7; empty: the same
  int64_t initial = 0;
  bool has_units = false;  // it takes "4kb"
  int64_t least = 0;
  int64_t most = INT64_MAX;

  // Errors: kInvalid, with Redis' message.
  Result<int64_t> parse(std::string_view text) const;
};

std::span<const EncodingSetting> encoding_settings();

// By its name or alias, in lower case. Null: there is none. Requires: `name` is not empty.
const EncodingSetting* find_encoding_setting(std::string_view name);

}  // namespace ram::resp
