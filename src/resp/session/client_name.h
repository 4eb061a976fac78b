// Validates the names of a client and its library, for HELLO, CLIENT SETNAME and CLIENT SETINFO.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/limits.h"

namespace ram::resp {

// The error for an invalid `name`; empty if it is valid. `subject` begins the sentence.
inline std::string client_name_error(std::string_view name,
                                     std::string_view subject = "Client names") {
  const auto error = [subject](const std::string& why) {
    return "ERR " + std::string(subject) + " cannot " + why + ".";
  };
  if (std::ranges::any_of(name, [](char c) { return c < '!' || c > '~'; })) {
    return error("contain spaces, newlines or special characters");
  }
  if (name.size() <= kClientNameBytesMax) return "";
  return error("be longer than " + std::to_string(kClientNameBytesMax) + " bytes");
}

}  // namespace ram::resp
