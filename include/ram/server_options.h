// Options of a ram::Server (server.h): those of its node, and those of the ports for clients. They
// are the options of `ram serve`, and errors name them as its flags: `--tls-listen` is tls_listen.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "ram/options.h"

namespace ram {

// The role that INFO, ROLE and HELLO report. Every node accepts writes in either case.
enum class RedisRoles : uint8_t {
  kMaster,  // every node that serves is a master without replicas
  kLeader,  // the leader is the master, and the other nodes are its replicas
};

// Some inherited options apply to the ports for clients, too:
// - tls_cert, tls_key and tls_ca are used at tls_listen, and for HTTPS at http_listen.
// - `insecure` lets clients of other machines in without a password.
// - advertise_client defaults to `listen`.
// - `log` is also called from the server's threads, one call at a time. It must not stop the
// server.
// - server_status is replaced by the server's own.
struct ServerOptions : NodeOptions {
  // HOST:PORT for Redis clients, `ram status` and `ram dump`. Port 0 picks a free one, which the
  // other members do not learn. Here and in the other two, commas separate several addresses.
  std::string listen = "127.0.0.1:6379";
  // The same with TLS; empty: none.
  std::string tls_listen;
  // Clients at tls_listen must present a certificate that tls_ca has issued.
  bool tls_auth_clients = false;
  // HOST:PORT of the web page, /metrics and the probes; empty: none.
  std::string http_listen;
  // HOST:PORT that the pages of other nodes link to; empty: derived from http_listen.
  std::string advertise_http;
  // Lets other machines see keys and values on the web page.
  bool http_data = false;
  // A file with passwords of the user `default` at this node, one on each line. Read again when it
  // changes. Empty: clients on this machine need no password, and others are refused.
  std::string password_file;

  // Client connections, at least 1. Fewer are accepted if the process may open too few files.
  size_t clients_max = 10'000;
  // How long a client's command may wait; above 0 and at most 24 h. Empty: three times
  // failover_after, but no more than request_timeout and no less than 1.8 s, which is below the
  // timeouts of common clients.
  std::optional<std::chrono::nanoseconds> client_timeout;
  // As in Redis. Classes that it omits keep their defaults.
  std::string client_output_buffer_limit = "pubsub 32mb 0 0";

  // The master's name for Sentinel clients.
  std::string master_name = "mymaster";
  // The version of Redis that INFO and HELLO report.
  std::string redis_version = "7.0.15";
  // Presents the cluster to clients of Redis Cluster, as one shard. They then discover all nodes,
  // and can spread their reads over them. Set it on every node that has a port for clients.
  bool redis_cluster = false;

  // The threads that serve Redis clients, 1 to 64. With 0 it is one less than the CPUs that the
  // process may use, but at least 1 and at most 8.
  size_t io_threads = 0;

  // How long one run of a script may take; above 0 and at most 24 h. Other writes may have to wait
  // this long. Empty: client_timeout if that is set, and otherwise 5 s.
  std::optional<std::chrono::nanoseconds> script_timeout;

  // Use kLeader for clients that expect one master. Set it on every node that has a port for
  // clients.
  RedisRoles redis_roles = RedisRoles::kMaster;
  // With tls_cert, http_listen speaks HTTPS too, and this refuses plain HTTP from other machines,
  // except for /health and /ready. It has no effect without tls_cert.
  bool https_only = true;
};

}  // namespace ram
