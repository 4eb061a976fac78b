// A condition on the value of a string, for SET ... IFEQ and its relatives.
//
// Immutable.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "value/operation.h"

namespace ram::value {

// Fails with kConditionFailed unless the key's value equals the one argument. An absent key equals
// nothing.
inline constexpr OperationKind kIfValue{184};
// The condition is reversed.
inline constexpr uint32_t kIfValueDiffers = kFirstOwnFlag;
// The argument is compared with value_digest().
inline constexpr uint32_t kIfValueByDigest = kFirstOwnFlag << 1U;

// The reply to DIGEST: XXH3 of 64 bits, as 16 hexadecimal digits in lower case.
std::string value_digest(std::string_view value);

}  // namespace ram::value
