// Translates what servers write into append-only files and ram would refuse: mostly commands and
// options of Redis 7.4 and later, and of Valkey. A condition on a whole logged command has held,
// and can be dropped. But the command may have had no effect for some of its arguments.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/protocol/args.h"

namespace ram::cli {

inline constexpr std::string_view kFieldTtl =
    "TTL of a hash field (the field itself is loaded, and does not expire)";

struct Translation {
  // Running any but the last of them twice does no harm.
  std::vector<std::vector<std::string>> commands;
  // The part of the effect that they lack, and how often.
  std::string_view left_out = {};
  uint64_t left_out_count = 1;
  // If set, the first command is an XDEL that applies only to the ids that are pending in this
  // group. They stay pending until the last command.
  std::optional<std::string> if_pending_in = {};
};

// Empty if `words` need no translation, or have none. Fields whose deadline is before `final_ms`
// are deleted; pass 0 if a later command may still extend that deadline.
std::optional<Translation> translate_logged(resp::Words words, int64_t final_ms);

}  // namespace ram::cli
