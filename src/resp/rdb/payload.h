// The payloads of DUMP and FUNCTION DUMP: RDB data, followed by the RDB version and a checksum.
//
// Pure functions. Their errors are kInvalid, in Redis' words where it has the same error.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "ram/status.h"
#include "resp/rdb/key_commands.h"

namespace ram::resp::rdb {

// A server refuses a version above its own, so each payload has the lowest that fits.
inline constexpr uint16_t kVersionOfRedis6 = 9;
inline constexpr uint16_t kVersionOfRedis7 = 10;

// Appends the version and the checksum that end a payload.
void seal(std::string& bytes, uint16_t version = kVersionOfRedis7);

std::string string_payload(std::string_view value);

// How far a payload may expand.
struct PayloadLimits {
  size_t words = 2 * kTransactionParts;
  size_t bytes = kTransactionBytesMax;
};
// Turns the payload of any version into the commands that create `key`, without a TTL. After an
// error, the commands so far must be discarded. If the error is that they exceed `limits`, it sets
// `is_too_large`.
Status read_payload(std::string_view payload, std::string_view key, CommandSink& sink,
                    const PayloadLimits& limits = {}, bool* is_too_large = nullptr);

// `sources` are those of function libraries.
std::string functions_payload(std::span<const std::string_view> sources);
Result<std::vector<std::string>> functions_of_payload(std::string_view payload);

}  // namespace ram::resp::rdb
