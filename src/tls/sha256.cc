#include "tls/sha256.h"

#include <openssl/sha.h>

#include "base/check.h"
#include "base/hex.h"

namespace ram::tls {

std::string sha256_hex(std::string_view bytes) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  RAM_CHECK(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                   reinterpret_cast<unsigned char*>(hash.data())) != nullptr);
  return hex_of(hash);
}

}  // namespace ram::tls
