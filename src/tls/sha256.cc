#include "tls/sha256.h"

#include <openssl/sha.h>

#include "base/hex.h"

namespace ram::tls {

// Unlike SHA256(), these functions use no global state, so they cannot fail, even during exit().
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
std::string sha256_hex(std::string_view bytes) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  SHA256_CTX context;
  SHA256_Init(&context);
  SHA256_Update(&context, bytes.data(), bytes.size());
  SHA256_Final(reinterpret_cast<unsigned char*>(hash.data()), &context);
  return hex_of(hash);
}
#pragma GCC diagnostic pop

}  // namespace ram::tls
