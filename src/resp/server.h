// The Redis front of a node: its listeners, and the threads that serve their connections
// (io_thread.h).
//
//   ram::Result<std::unique_ptr<ram::resp::Server>> server =
//       ram::resp::Server::start(node, {.listen = "127.0.0.1:6379"});
//
// A client of the public interface like any other: what it does, an embedder may do.
//
// Thread-safe. The destructor stops the server.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ram/node.h"
#include "resp/session/options.h"
#include "tls/context.h"
#include "tls/credentials.h"

namespace ram::resp {

class Front;
struct FrontReport;

// What a client is answered that is one too many.
inline constexpr std::string_view kTooManyClients = "ERR max number of clients reached";

struct ServerOptions {
  // HOST:PORT for clients, or several (base/address_list.h). Port 0 picks a free one.
  std::string listen = "127.0.0.1:6379";
  // HOST:PORT for clients that speak TLS; empty: none.
  std::string tls_listen;
  // What is shown there. With authorities, clients may show certificates of theirs, too, and are
  // the users that these name. Followed when they change.
  tls::Files tls;
  // The node follows the same files, and its log says what becomes of them.
  bool node_tells_of_tls = false;
  // What this node tells others of itself (NodeOptions::advertise_client) is the latter address.
  bool advertises_tls = false;
  // Whoever reaches this server is trusted: `default` needs no password from anywhere, unless it
  // has one. Else only from this machine.
  bool insecure = false;
  // How many threads serve the clients; at least 1.
  size_t io_threads = 1;
  // Bounds; options.h.
  FrontOptions limits;
  // Where log lines go, called from any of the server's threads; empty: nowhere.
  std::function<void(Severity, std::string_view)> log;
  // Called on the thread that accepts connections, which wait until it returns. May be empty.
  std::function<void()> before_serving = nullptr;
};

class Server {
 public:
  // What start() would refuse as kInvalid: to be asked before a node is started for it.
  static Status check(const ServerOptions& options);

  // Listens, and serves from then on. `node` outlives the server.
  //
  // Errors: kInvalid, the address cannot be understood; kUnavailable, it is taken or not ours.
  static Result<std::unique_ptr<Server>> start(Node& node, ServerOptions options);

  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Call it right before the node leaves. With FrontOptions::redis_cluster, commands with keys are
  // then answered with MOVED, and stop() first gives clients a moment to follow. Blocks.
  void redirect_clients();

  // Takes no more connections and no more requests, answers what is under way for at most
  // `patience`, then closes everything. Blocks until that is done. Called again: nothing happens.
  void stop(Duration patience = std::chrono::seconds(1));

  // Calls `look` soon, with one front and the statistics of all, on the thread of that front. After
  // stop() it is never called.
  using Inspector = std::function<void(const Front&, const FrontReport&)>;
  void inspect(Inspector look);

  // Somebody at `address` showed a wrong password elsewhere than here, over HTTP say: it is told as
  // if a client had done so.
  void on_wrong_password(std::string user, std::string address);

  // False while the cluster is being bootstrapped from a dump. Requires: stop() was not called.
  bool is_bootstrapped() const;

  uint16_t port() const;
  // HOST:PORT that clients reach this server at.
  std::string address() const;
  // The same with TLS; empty: none.
  std::string tls_address() const;
  // The current TLS context for clients. Nothing: the node has no certificate.
  std::optional<tls::Context> tls_context() const;

 private:
  struct Inside;
  explicit Server(std::unique_ptr<Inside> inside);
  std::unique_ptr<Inside> inside_;
};

}  // namespace ram::resp
