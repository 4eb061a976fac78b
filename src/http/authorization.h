// Parses the Authorization header: HTTP Basic authentication (RFC 7617), in UTF-8.
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ram::http {

struct Login {
  std::string name;
  std::string password;
};

// `header` is like "Basic bjE6c2VjcmV0". Returns nullopt for another scheme or a malformed header.
std::optional<Login> read_authorization(std::string_view header);

}  // namespace ram::http
