#include "base/typed_address.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"

namespace ram {
namespace {

constexpr std::string_view kBetween = " \t\r\n,;";
constexpr std::string_view kAround = " \t\r\n,;.'\"`";

std::string_view trimmed(std::string_view text) {
  const size_t begin = text.find_first_not_of(kAround);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kAround) - begin + 1);
}

// Characters that keyboards and word processors substitute for ASCII ones, in UTF-8.
constexpr std::array<std::pair<std::string_view, std::string_view>, 12> kLookalikes = {{
    {"\u2018", ""},   // quotes
    {"\u2019", ""},   //
    {"\u201c", ""},   //
    {"\u201d", ""},   //
    {"\u201e", ""},   //
    {"\u00a0", " "},  // a no-break space
    {"\u3000", " "},  // a wide one
    {"\u200b", ""},   // a zero-width space
    {"\ufeff", ""},   // a byte order mark
    {"\u3002", "."},
    {"\u2010", "-"},
    {"\u2013", "-"},
}};

// U+FF01 to U+FF5E are the fullwidth forms of ASCII characters.
constexpr size_t kWideBytes = 3;
char narrow(std::string_view rest) {
  if (rest.size() < kWideBytes || rest[0] != '\xef') return '\0';
  const int middle = static_cast<unsigned char>(rest[1]);
  const int last = static_cast<unsigned char>(rest[2]);
  const int sign = (middle - 0xbc) * 64 + (last - 0x80) + 0x20;
  const bool wide = (middle == 0xbc || middle == 0xbd) && last >= 0x80 && last < 0xc0;
  return wide && sign > ' ' && sign <= '~' ? static_cast<char>(sign) : '\0';
}

std::string in_ascii(std::string_view typed) {
  std::string text;
  while (!typed.empty()) {
    const auto* const found =
        std::find_if(kLookalikes.begin(), kLookalikes.end(),
                     [typed](const auto& lookalike) { return typed.starts_with(lookalike.first); });
    if (found != kLookalikes.end()) {
      text += found->second;
      typed.remove_prefix(found->first.size());
    } else if (const char sign = narrow(typed); sign != '\0') {
      text += sign;
      typed.remove_prefix(kWideBytes);
    } else {
      text += typed.front();
      typed.remove_prefix(1);
    }
  }
  return text;
}

// Returns the HOST:PORT of scheme://user:password@HOST:PORT/path?query.
std::string_view authority_of(std::string_view text) {
  const size_t scheme = text.find("://");
  if (scheme == std::string_view::npos) return text;
  text.remove_prefix(scheme + 3);
  text = text.substr(0, text.find_first_of("/?#"));
  return text.substr(text.rfind('@') + 1);  // npos + 1 is 0
}

// Adds brackets if `text` is a bare IPv6 address. A last group that is as long as a port number is
// ambiguous.
std::string in_brackets(const std::string& text, std::string_view usual_port) {
  const size_t last = text.rfind(':');
  const std::string_view group = std::string_view(text).substr(last + 1);
  const std::string port(usual_port);
  if (group == usual_port) return "[" + text.substr(0, last) + "]:" + port;
  return group.size() < 4 ? "[" + text + "]:" + port : text;
}

}  // namespace

bool is_several_addresses(std::string_view typed) {
  size_t count = 0;
  while (!typed.empty()) {
    const std::string_view item = typed.substr(0, typed.find_first_of(kBetween));
    if (item.find(':') != std::string_view::npos) ++count;
    typed.remove_prefix(std::min(item.size() + 1, typed.size()));
  }
  return count > 1;
}

bool is_socket_path(std::string_view typed) {
  const std::string text = to_lower(trimmed(typed));
  return (text.starts_with('/') && !text.starts_with("//")) || text.ends_with(".sock") ||
         text.ends_with(".socket") || text.find("unix:/") != std::string::npos ||
         text.find("socket:/") != std::string::npos;
}

std::string advice_for_socket_path(std::string_view usual_port) {
  return " is a path, and ram has no Unix sockets; use the loopback address, 127.0.0.1:" +
         std::string(usual_port);
}

std::string normalize_typed_address(std::string_view typed, std::string_view usual_port) {
  const std::string ascii = in_ascii(typed);
  std::string text(trimmed(authority_of(trimmed(ascii))));
  // "host : 6379" and "host 6379".
  const bool has_colon = text.find(':') != std::string::npos;
  if (const size_t space = text.find(' '); space != std::string::npos && !has_colon) {
    text[space] = ':';
  }
  std::erase(text, ' ');
  const bool numeric = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  if (numeric) return "127.0.0.1:" + text;
  if (std::ranges::count(text, ':') > 1 && text.find('[') == std::string::npos) {
    return in_brackets(text, usual_port);
  }
  const bool bare = text.find(':') == std::string::npos || text.ends_with(']');
  if (bare && !text.empty()) return text + ":" + std::string(usual_port);
  return text;
}

}  // namespace ram
