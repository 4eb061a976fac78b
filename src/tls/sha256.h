// SHA-256 for all layers. A pure function.
#pragma once

#include <string>
#include <string_view>

namespace ram::tls {

// 64 hexadecimal digits, in lower case.
std::string sha256_hex(std::string_view bytes);

}  // namespace ram::tls
