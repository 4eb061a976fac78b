// Small things that handlers do with words, and errors that several of them answer.
#pragma once

#include <string>
#include <string_view>

#include "base/hex.h"
#include "resp/protocol/reply.h"

namespace ram::resp {

// The version of Redis whose commands and replies ram follows. Clients choose commands by it.
inline constexpr std::string_view kRedisVersion = "7.0.15";

inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";

// `text` fit for a line of blank-separated key=value pairs: anything else than printable ASCII, and
// blanks, as '?'.
inline std::string one_word(std::string_view text) {
  std::string word(text);
  for (char& c : word) {
    if (c <= ' ' || c > '~') c = '?';
  }
  return word;
}

// Of what is longer than a value may be.
std::string value_too_long();

}  // namespace ram::resp
