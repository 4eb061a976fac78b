// Accepts HTTPS and plain HTTP on the same ports, and passes each connection on as a plain socket.
//
// libmicrohttpd has a TLS of its own, but that would not use the certificate as the node has read
// it: from a pipe, with an encrypted key, or renewed a moment ago.
//
// It has one thread, on which it calls its functions. The methods are for one other thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/sized_thread.h"
#include "http/connection_limiter.h"
#include "net/address.h"
#include "net/listener.h"
#include "net/loop.h"
#include "tls/context.h"

namespace ram::http {

class TlsGateway {
 public:
  struct Options {
    size_t connections_max = 0;
    Duration silence_max{};  // before a client's first bytes, and while it takes none of an answer
    std::function<tls::Context()> context;
    // Takes over `socket`, which carries the plain text of a connection from `peer`.
    std::function<void(int socket, const net::Endpoint& peer, bool has_tls)> serve;
  };

  // `log` outlives this. Requires: net::Loop::check_room().
  TlsGateway(Log& log, Options options);
  ~TlsGateway();
  TlsGateway(const TlsGateway&) = delete;
  TlsGateway& operator=(const TlsGateway&) = delete;

  // Before start(). Returns the port. Errors: as net::listen_at().
  Result<uint16_t> listen(const net::Address& address, std::string_view option);
  // Errors: kUnavailable, the system refuses another thread.
  Status start();

 private:
  struct Relay;

  void accept(std::unique_ptr<net::Stream> client);
  bool connect(int id, Relay& relay);
  void drop(int id);

  Log& log_;
  const Options options_;
  net::Loop loop_;
  ConnectionLimiter limiter_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::map<int, std::unique_ptr<Relay>> relays_;
  int last_id_ = 0;
  SizedThread thread_;
};

}  // namespace ram::http
