// Byte strings in URLs (RFC 3986, percent-encoding). Keys and values can hold any bytes.
//
// Pure functions.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ram::http {

// The decoded parameters of a request, by name.
using Query = std::map<std::string, std::string, std::less<>>;

// The result is ASCII, and can stand in a query as it is.
std::string percent_encoded(std::string_view bytes);

}  // namespace ram::http
