#include "http/authorization.h"

#include "access/base64.h"
#include "base/ascii.h"

namespace ram::http {

std::optional<Login> read_authorization(std::string_view header) {
  constexpr std::string_view kScheme = "basic ";
  if (to_lower(header.substr(0, kScheme.size())) != kScheme) return std::nullopt;
  header.remove_prefix(kScheme.size());
  while (header.starts_with(' ')) header.remove_prefix(1);
  while (header.ends_with(' ')) header.remove_suffix(1);
  const std::optional<std::string> pair = access::decode_base64(header);
  const size_t colon = pair ? pair->find(':') : std::string::npos;
  if (colon == std::string::npos) return std::nullopt;
  return Login{.name = pair->substr(0, colon), .password = pair->substr(colon + 1)};
}

}  // namespace ram::http
