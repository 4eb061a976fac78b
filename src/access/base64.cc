#include "access/base64.h"

#include <openssl/evp.h>

#include <utility>
#include <vector>

namespace ram::access {

// EVP_DecodeBlock wants whole groups of four, takes '=' for a zero wherever it is, and skips white
// space at both ends. The last shows as a short result.
std::optional<std::string> decode_base64(std::string_view text) {
  while (text.ends_with('=')) text.remove_suffix(1);
  if (text.find('=') != std::string_view::npos) return std::nullopt;
  if (text.empty()) return std::string();
  std::vector<unsigned char> groups(text.begin(), text.end());
  groups.resize((text.size() + 3) / 4 * 4, 'A');
  std::vector<unsigned char> bytes(groups.size() / 4 * 3);
  const int size = EVP_DecodeBlock(bytes.data(), groups.data(), static_cast<int>(groups.size()));
  if (std::cmp_not_equal(size, bytes.size())) return std::nullopt;
  bytes.resize(text.size() * 3 / 4);
  return std::string(bytes.begin(), bytes.end());
}

}  // namespace ram::access
