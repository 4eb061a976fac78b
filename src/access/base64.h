// Base64 (RFC 4648, section 4), as HTTP Basic authentication uses it. OpenSSL does the decoding.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ram::access {

// Padding is optional. Nothing if `text` has a character outside the alphabet.
std::optional<std::string> decode_base64(std::string_view text);

}  // namespace ram::access
