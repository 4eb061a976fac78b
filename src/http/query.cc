#include "http/query.h"

namespace ram::http {

std::string percent_encoded(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  constexpr std::string_view kPunctuation = "-._~:/@,";
  std::string encoded;
  for (const char byte : bytes) {
    const bool is_plain = (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'z') ||
                          (byte >= 'A' && byte <= 'Z') ||
                          kPunctuation.find(byte) != std::string_view::npos;
    if (is_plain) {
      encoded += byte;
    } else {
      const auto number = static_cast<unsigned char>(byte);
      encoded.append({'%', kDigits[number / 16], kDigits[number % 16]});
    }
  }
  return encoded;
}

}  // namespace ram::http
