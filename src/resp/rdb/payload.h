// The payloads of DUMP and FUNCTION DUMP: RDB data, followed by the RDB version and a checksum.
//
// Pure functions. Their errors are kInvalid, in Redis' words where it has the same error.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"
#include "resp/rdb/key_commands.h"

namespace ram::resp::rdb {

// A server refuses a version above its own, so each payload has the lowest that fits.
inline constexpr uint16_t kVersionOfRedis6 = 9;
inline constexpr uint16_t kVersionOfRedis7 = 10;

// Appends the version and the checksum that end a payload.
void seal(std::string& bytes, uint16_t version = kVersionOfRedis7);

std::string string_payload(std::string_view value);
// Turns the payload of any version into the commands that create `key`, without a TTL. After an
// error, the commands so far must be discarded. A payload that is far too large for
// one transaction is an error too.
Status read_payload(std::string_view payload, std::string_view key, CommandSink& sink);

// `sources` are those of function libraries.
std::string functions_payload(std::span<const std::string_view> sources);
Result<std::vector<std::string>> functions_of_payload(std::string_view payload);

}  // namespace ram::resp::rdb
