#include "base/typed_address.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/saved_text.h"

namespace ram {
namespace {

constexpr std::string_view kBetween = " \t\r\n,;";
constexpr std::string_view kAround = " \t\r\n,;.'\"`";

std::string_view trimmed(std::string_view text) {
  const size_t begin = text.find_first_not_of(kAround);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kAround) - begin + 1);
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

std::string advice_for_lookalike(std::string_view typed) {
  const std::string_view odd = lookalike_character(typed);
  return odd.empty() ? "" : " has " + std::string(odd) + "; type it again in ASCII";
}

std::string normalize_typed_address(std::string_view typed, std::string_view usual_port) {
  std::string text(trimmed(authority_of(trimmed(typed))));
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
