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
// Returns nullopt if a few tries find no key of this shard, or `moment` is an Attempt.
RAM_EXPORT std::optional<std::string_view> sample_key(const Moment& moment, std::string_view table,
                                                      uint64_t chance);

}  // namespace ram
