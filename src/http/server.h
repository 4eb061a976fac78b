// A small web server for a node and its RESP server. site.h lists the endpoints.
//
// It has its own threads, one for each IP address that it listens on. A slow or silent HTTP client
// delays no other, and takes no resources from the node or its clients.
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
  // If the front has a certificate, plain HTTP from other machines gets only /health and /ready.
  bool https_only = false;
  // Receives log lines, on the server's own threads. If it is empty, nothing is logged.
  std::function<void(Severity, std::string_view)> log;
};

// Server::link() for a server that listens at `listen`.
std::string link_address(std::string_view listen, std::string_view peer_address);

class Server {
 public:
  // Returns the kInvalid that start() would return. Call it before starting the node.
  static Status check(const ServerOptions& options);

  // `node` and `front` outlive the server, and `front` keeps running until it is destroyed.
  //
  // Errors: kInvalid, as check(); kUnavailable, the address is taken or not ours.
  static Result<std::unique_ptr<Server>> start(Node& node, resp::Server& front,
                                               const ServerOptions& options);

  // Ends the requests in progress. Blocks for at most two seconds.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // The address that the server listens on.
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
