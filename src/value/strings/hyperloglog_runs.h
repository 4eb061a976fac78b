// Raises one register of a sparse HyperLogLog (hyperloglog.h) without decoding the others.
//
// Pure functions.
#pragma once

#include <string>
#include <string_view>

#include "value/strings/hyperloglog.h"

namespace ram::value::hll {

// Whether `runs` are valid, and as encode() writes them: each as long as possible, from the left.
// Redis may have split them differently.
bool are_canonical(std::string_view runs);

// Returns whether the register was lower. The runs stay canonical.
// Requires: are_canonical(runs), and update.value <= 32.
bool raise_in_runs(std::string& runs, Update update);

}  // namespace ram::value::hll
