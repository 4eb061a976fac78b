#include "access/password.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>

#include "base/check.h"
#include "base/hex.h"
#include "base/platform.h"
#include "tls/sha256.h"

namespace ram::access {
namespace {

constexpr size_t kHashDigits = 2 * size_t{SHA256_DIGEST_LENGTH};

}  // namespace

std::string hash_of(std::string_view password) {
  return tls::sha256_hex(password);
}

bool is_hash(std::string_view text) {
  return text.size() == kHashDigits && std::ranges::all_of(text, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

bool is_one_of(std::string_view hash, std::span<const std::string> hashes) {
  RAM_CHECK(hash.size() == kHashDigits);
  bool found = false;
  for (const std::string& each : hashes) {
    RAM_CHECK(each.size() == kHashDigits);
    found |= CRYPTO_memcmp(hash.data(), each.data(), kHashDigits) == 0;
  }
  return found;
}

std::string random_digits(size_t count) {
  std::string digits;
  while (digits.size() < count) digits += hex_of(platform::random_word());
  return digits.substr(0, count);
}

}  // namespace ram::access
