// The addresses of a listener: HOST:PORT, or several separated by commas.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/host.h"

namespace ram {

inline bool is_on_loopback(std::string_view address) {
  const auto parts = split_host_port(address);
  return parts && is_loopback(parts->host);
}

// Splits `list` into at least one address, without validating any. Loopback addresses come last, so
// the first address is the one to advertise.
inline std::vector<std::string> addresses_in(std::string_view list) {
  std::vector<std::string> addresses;
  for (size_t begin = 0; begin <= list.size();) {
    const size_t end = std::min(list.find(',', begin), list.size());
    addresses.emplace_back(list.substr(begin, end - begin));
    begin = end + 1;
  }
  std::ranges::stable_sort(addresses, {}, is_on_loopback);
  return addresses;
}

inline std::string main_address(std::string_view list) {
  return addresses_in(list).front();
}

}  // namespace ram
