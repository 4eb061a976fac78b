// A string in Redis' own format, as DUMP gives and RESTORE takes it: what a file of Redis has for
// the value, the version of such files, and a sum over both.
//
// Functions of their arguments.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::resp {

// As Redis 6.2 writes it, which all later versions read.
std::string to_redis(std::string_view value);

// Appends the RDB version and the checksum that end a payload. The default is that of Redis 7.0.
void seal(std::string& bytes, uint16_t version = 10);

// Of any version, as the format of strings is the same in all. kInvalid: it is damaged, no string,
// or larger than a value may be.
Result<std::string> from_redis(std::string_view payload);

}  // namespace ram::resp
