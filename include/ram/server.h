// A node that also serves the Redis protocol, the web page, metrics and probes, as `ram serve`
// does. It is an optional component, which ram.h does not include: link ram::server.
//
//   ram::ServerOptions options;
//   options.http_listen = "127.0.0.1:8379";
//   ram::Result<std::unique_ptr<ram::Server>> server = ram::Server::start(options);
//   if (!server.ok()) return report(server.status());
//   ram::Node& node = (*server)->node();
//
// The process stays the program's. The server handles no signal, never exits, and changes neither
// the allocator nor a resource limit. It refuses `ram leave`.
//
// Thread-safe. The rules of node.h for the destructor and for fork() apply to the server.
#pragma once

#include <memory>
#include <string>

#include "ram/export.h"
#include "ram/node.h"
#include "ram/server_options.h"
#include "ram/status.h"

namespace ram {

class RAM_EXPORT Server {
 public:
  // Starts a node and its ports for clients. Returns once all listen; the node may still be joining
  // (Node::wait_until_ok). Options, files and ports are checked before the node joins a cluster.
  //
  // Errors: kInvalid, an option is out of range or a file is unusable; kUnavailable, an address is
  // in use or does not belong to this machine.
  static Result<std::unique_ptr<Server>> start(ServerOptions options);

  // Calls stop().
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // The server owns the node, which lives until the server is destroyed. If only the node is
  // stopped, the ports stay open and answer with errors.
  Node& node();

  // Stops the node, then answers the commands under way and closes all ports and connections. It
  // may be called again.
  //
  // Blocks, as Node::stop() does and up to three seconds more; not to be called from a callback.
  // Errors: those of Node::stop().
  Status stop();

  // Return the HOST:PORT of `listen`, `tls_listen` and `http_listen`, with the actual port if 0 was
  // given. The result is empty if there is no such listener.
  std::string address() const;
  std::string tls_address() const;
  std::string http_address() const;

 private:
  struct Inside;
  explicit Server(std::unique_ptr<Inside> inside);
  std::unique_ptr<Inside> inside_;
};

}  // namespace ram
