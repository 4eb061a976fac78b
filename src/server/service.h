// The running parts of a server: a node, its RESP server and its web server.
//
// Thread-safe.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "http/server.h"
#include "ram/node.h"
#include "resp/server.h"
#include "server/plan.h"

namespace ram::server {

class Service {
 public:
  // Errors: as ram::Server::start.
  static Result<std::unique_ptr<Service>> start(Plan plan);

  Node& node() { return *node_; }
  resp::Server& front() { return *front_; }
  // Empty: there is no web server.
  const std::string& http_address() const { return http_address_; }

  // Closes the ports for clients. Blocks. Stop the node first, so that clients are served while it
  // leaves.
  void close_ports();

 private:
  Service() = default;

  // Each part uses those above it.
  std::unique_ptr<Node> node_;
  std::unique_ptr<resp::Server> front_;
  std::unique_ptr<http::Server> page_;
  std::string http_address_;
  std::once_flag closed_;
};

}  // namespace ram::server
