// Limits the open connections. When there are too many, the oldest connection of the host that has
// the most is closed. So neither a flood from one host nor idle connections keep others out.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace ram::http {

class ConnectionLimiter {
 public:
  static constexpr int kNone = -1;

  explicit ConnectionLimiter(size_t at_once) : at_once_(at_once) {}

  // Returns the socket to close, which is forgotten; or kNone.
  int enter(int socket, std::string host);
  void leave(int socket);

 private:
  struct Entry {
    int socket;
    std::string host;
  };

  const size_t at_once_;
  std::vector<Entry> entries_;  // the oldest first
};

}  // namespace ram::http
