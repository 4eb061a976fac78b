// Who holds a connection open, and who has to go when there are too many: of the host that has the
// most, the oldest. So a crowd keeps nobody else out, and who is silent is in nobody's way.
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

  // The socket of who has to go, and is forgotten; or kNone.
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
