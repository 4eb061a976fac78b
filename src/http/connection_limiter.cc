#include "http/connection_limiter.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace ram::http {

int ConnectionLimiter::enter(int socket, std::string host) {
  entries_.push_back({.socket = socket, .host = std::move(host)});
  if (entries_.size() <= at_once_) return kNone;
  std::map<std::string_view, size_t> counts;
  for (const Entry& each : entries_) ++counts[each.host];
  // The first of several.
  const auto found = std::ranges::max_element(
      entries_, {}, [&counts](const Entry& each) { return counts[each.host]; });
  const int gone = found->socket;
  entries_.erase(found);
  return gone;
}

void ConnectionLimiter::leave(int socket) {
  std::erase_if(entries_, [socket](const Entry& each) { return each.socket == socket; });
}

}  // namespace ram::http
