// Picks a key without a scan. The api layer defines the function.
//
// As thread-safe as the arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "ram/export.h"

namespace ram {

class Moment;

// A key of `table`, chosen by the random number `chance`. It is valid as long as `moment`.
// Nothing: a few tries have found none, or `moment` is an Attempt. The table may still have keys.
RAM_EXPORT std::optional<std::string_view> sample_key(const Moment& moment, std::string_view table,
                                                      uint64_t chance);

}  // namespace ram
