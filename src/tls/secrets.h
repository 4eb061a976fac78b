// The shared secrets of a cluster. A dialling node proves that it knows one by using it for a TLS
// 1.3 pre-shared key.
//
//   file     = line*             one secret per line; empty lines and # comments are ignored
//   identity = "ram1 " mark " " name
//
// `mark` identifies the secret, and `name` the dialling node. The key is specific to this identity,
// so it cannot be used under another name. Both mark and key are derived with HMAC-SHA256 under the
// secret.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"

namespace ram::tls {

// 128 bits, in Base64. An eavesdropper on a handshake can test guesses offline, so secrets must not
// be guessable.
inline constexpr size_t kSecretBytesMin = 24;
inline constexpr size_t kSecretBytesMax = 1024;
inline constexpr size_t kSecretsMax = 16;

// Errors: kInvalid. The message continues a sentence that begins with the file's name, and never
// contains a secret.
Result<std::vector<std::string>> parse_secrets(std::string_view text);

// Requires: `name` has no space.
std::string identity_of(std::string_view secret, std::string_view name);
// The result for an identity that was made with one of `secrets`. Any other identity has none.
struct Shown {
  std::string name;
  std::string key;
};
std::optional<Shown> find_shown(const std::vector<std::string>& secrets, std::string_view identity);
std::string key_of(std::string_view secret, std::string_view identity);

}  // namespace ram::tls
