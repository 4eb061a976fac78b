#include "base/text.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>

namespace ram {
namespace {

bool continues(char c) {
  return (static_cast<unsigned char>(c) & 0xc0) == 0x80;
}

struct Sign {
  std::string_view bytes;
  char32_t code = 0;
  bool is_utf8 = true;  // else it is one byte
};

// Decodes the first character of `rest`, which is not empty. As in RFC 3629, overlong forms,
// surrogates and code points above U+10FFFF are invalid.
Sign first_utf8_char(std::string_view rest) {
  const auto first = static_cast<unsigned char>(rest.front());
  const Sign byte{.bytes = rest.substr(0, 1), .code = first, .is_utf8 = first < 0x80};
  if (first < 0xc2 || first > 0xf4) return byte;
  const size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (rest.size() < size) return byte;
  char32_t code = first & (0x7fU >> size);
  for (const char c : rest.substr(1, size - 1)) {
    if (!continues(c)) return byte;
    code = code << 6 | (static_cast<unsigned char>(c) & 0x3f);
  }
  const bool too_long = (size == 3 && code < 0x800) || (size == 4 && code < 0x10000);
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  if (too_long || surrogate || code > 0x10ffff) return byte;
  return {.bytes = rest.substr(0, size), .code = code};
}

// C0 and C1 control characters, Unicode line separators, and bidirectional controls.
bool is_control(char32_t code) {
  return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x61c ||
         (code >= 0x200e && code <= 0x200f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

template <class Each>
void for_each_sign(std::string_view bytes, Each each) {
  while (!bytes.empty()) {
    const Sign sign = first_utf8_char(bytes);
    each(sign);
    bytes.remove_prefix(sign.bytes.size());
  }
}

std::string formatted(const char* pattern, uint32_t number) {
  char text[16];
  std::snprintf(text, sizeof text, pattern, number);
  return text;
}

}  // namespace

bool has_controls(std::string_view bytes) {
  bool found = false;
  for_each_sign(bytes, [&found](const Sign& sign) { found = found || is_control(sign.code); });
  return found;
}

size_t utf8_prefix(std::string_view bytes) {
  size_t size = 0;
  while (size < bytes.size()) {
    const Sign sign = first_utf8_char(bytes.substr(size));
    if (!sign.is_utf8) break;
    size += sign.bytes.size();
  }
  return size;
}

std::string printable(std::string_view bytes) {
  std::string out;
  for_each_sign(bytes, [&out](const Sign& sign) {
    if (sign.is_utf8 && !is_control(sign.code)) {
      out += sign.bytes;
    } else {
      for (const char c : sign.bytes) out += formatted("\\x%02x", static_cast<unsigned char>(c));
    }
  });
  return out;
}

size_t width_of(std::string_view text) {
  return text.size() - static_cast<size_t>(std::ranges::count_if(text, continues));
}

std::string json_string(std::string_view bytes) {
  std::string out = "\"";
  for_each_sign(bytes, [&out](const Sign& sign) {
    if (sign.code == '"' || sign.code == '\\') {
      out += '\\';
      out += sign.bytes;
    } else if (!sign.is_utf8 || is_control(sign.code)) {  // all of these are below U+10000
      out += formatted("\\u%04x", sign.code);
    } else {
      out += sign.bytes;
    }
  });
  return out + "\"";
}

}  // namespace ram
