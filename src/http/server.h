// A small web server beside a node and its front (site.h has what it says).
//
// Its threads are its own, one for each IP address that it listens at. Who is slow or silent keeps
// nobody waiting, and takes nothing of the node or of its clients.
//
// If the front has a certificate, the same ports also speak HTTPS (tls_gateway.h).
//
// Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "http/site.h"
#include "ram/node.h"
#include "resp/server.h"

namespace ram::http {

struct ServerOptions {
  // HOST:PORT; port 0 picks a free one.
  std::string listen;
  SiteOptions site;
  // HOST:PORT that the pages of other nodes link to; empty: derived from `listen`.
  std::string advertise;
  // Plain HTTP gets only /health and /ready. Requires: the front has a certificate.
  bool https_only = false;
  // Where log lines go, called from threads of its own; empty: nowhere.
  std::function<void(Severity, std::string_view)> log;
};

// Server::link() for a server that listens at `listen`.
std::string link_address(std::string_view listen, std::string_view peer_address);

class Server {
 public:
  // What start() would refuse as kInvalid: to be asked before a node is started for it.
  static Status check(const ServerOptions& options);

  // Node and front outlive this, and the front is not stopped before.
  //
  // Errors: kInvalid, as check(); kUnavailable, the address is taken or not ours.
  static Result<std::unique_ptr<Server>> start(Node& node, resp::Server& front,
                                               const ServerOptions& options);

  // Ends what is under way; blocks for two seconds at most.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Where it listens.
  const std::string& address() const;
  // HOST:PORT for links to this server, at a node that peers reach at `peer_address`. Empty: other
  // machines cannot reach it.
  std::string link(std::string_view peer_address) const;

 private:
  class Door;
  struct Inside;
  explicit Server(std::unique_ptr<Inside> inside);
  std::unique_ptr<Inside> inside_;
};

}  // namespace ram::http
