// Listening sockets for an address. A Listener or a library accepts connections on them.
//
// A name may resolve to several IP addresses (localhost: 127.0.0.1 and ::1). Each gets a socket,
// and all use the same port.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "net/address.h"

namespace ram::net {

class ListeningSocket {
 public:
  ListeningSocket(int descriptor, const Endpoint& endpoint)
      : descriptor_(descriptor), endpoint_(endpoint) {}
  ListeningSocket(ListeningSocket&& other) noexcept
      : descriptor_(other.release()), endpoint_(other.endpoint_) {}
  ListeningSocket& operator=(ListeningSocket&&) = delete;
  ~ListeningSocket();

  // Where it listens, with the port that was chosen.
  const Endpoint& endpoint() const { return endpoint_; }
  int descriptor() const { return descriptor_; }
  // Returns the descriptor, which the caller must close.
  int release() { return std::exchange(descriptor_, -1); }

 private:
  int descriptor_;
  Endpoint endpoint_;
};

// Returns one or more non-blocking sockets. `option` is the flag that sets the address, such as
// "--listen"; errors name it in their advice. With port 0 the system chooses the port.
//
// Blocks while it resolves a name, so use it only at start-up. Errors: kUnavailable, with one line
// that gives the address, why listening failed, and what to do.
Result<std::vector<ListeningSocket>> listen_at(Log& log, const Address& address,
                                               std::string_view option);

// The error for an endpoint where listening failed with the errno `error`.
Status cannot_listen(const Endpoint& at, std::string_view option, int error);

}  // namespace ram::net
