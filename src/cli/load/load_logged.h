// Translates what servers write into append-only files and ram would refuse: mostly commands and
// options of Redis 7.4 and later, and of Valkey. A condition on a whole logged command has held,
// and can be dropped. But the command may have had no effect for some of its arguments.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/protocol/args.h"

namespace ram::cli {

struct Translation {
  std::vector<std::string> command;  // empty: there is nothing to run
  // The part of the effect that it lacks.
  std::string_view left_out = {};
};

// Empty if `words` need no translation, or have none.
std::optional<Translation> translate_logged(resp::Words words);

}  // namespace ram::cli
