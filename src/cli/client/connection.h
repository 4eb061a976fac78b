// A byte stream to a node's client port, with or without TLS. Each operation either has a deadline
// or does not block.
//
// Not thread-safe.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "ram/status.h"
#include "tls/session.h"

namespace ram::cli {

class Connection {
 public:
  using Until = std::chrono::steady_clock::time_point;
  enum class Progress { kDone, kLate, kEnded };

  // Speaks TLS if `files` name a CA: the server needs a certificate of that CA for the dialled
  // host. Errors, each a line that says what to do: kInvalid, a bad address or file; kUnavailable.
  static Result<Connection> open(const std::string& address, const tls::Files& files, Until until);
  Connection(Connection&& other) noexcept;
  Connection& operator=(Connection&&) = delete;
  ~Connection();

  // Sends all of `bytes`.
  Progress send(std::string_view bytes, Until until);
  // Waits for more bytes, and appends them to `input`.
  Progress receive(std::string& input, Until until);

  // The non-blocking interface, for a caller that polls many connections.
  int socket() const { return socket_; }
  // Accepts all of `bytes`. kLate: some are still buffered; push an empty string when the socket is
  // writable again.
  Progress push(std::string_view bytes);
  // Appends the bytes that have arrived to `input`. kLate: there are none.
  Progress pull(std::string& input);

  // Why TLS failed, and what to do; OK if it has not. In TLS 1.3, a server rejects a client's
  // certificate only after the client has finished its handshake.
  Status tls_failure(const std::string& address) const;

 private:
  explicit Connection(int socket) : socket_(socket) {}
  Status shake_hands(const std::string& address, Until until);

  int socket_;
  std::string unsent_;
  bool is_rejected_as_full_ = false;  // the server was full, and said so instead of a TLS handshake
  std::unique_ptr<tls::Session> session_;  // null without TLS
};

}  // namespace ram::cli
