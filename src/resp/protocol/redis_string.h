// A string in Redis' own format, as DUMP gives and RESTORE takes it: what a file of Redis has for
// the value, the version of such files, and a sum over both.
//
// Functions of their arguments.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::resp {

// As Redis 6.2 writes it, which all later versions read.
std::string to_redis(std::string_view value);

// What to_redis() has behind the value.
void seal(std::string& bytes);

// Of any version, as the format of strings is the same in all. kInvalid: it is damaged, no string,
// or larger than a value may be.
Result<std::string> from_redis(std::string_view payload);

}  // namespace ram::resp
