// What `ram serve` is told: the options of its node, and those of the process around it.
#pragma once

#include <string>

#include "base/limits.h"
#include "base/log_format.h"
#include "ram/options.h"

namespace ram {

struct ServeOptions : NodeOptions {
  // A file with more of these options; empty: none.
  std::string config;
  LogFormat log_format = LogFormat::kText;

  // HOST:PORT where clients reach the node, with the Redis protocol.
  std::string listen = "127.0.0.1:6379";
  // The same with TLS, where the certificate of NodeOptions is shown; empty: nowhere.
  std::string tls_listen;
  // Clients at tls_listen must present a certificate of NodeOptions::tls_ca.
  bool tls_auth_clients = false;
  // HOST:PORT of the page, /metrics and probes; empty: there are none.
  std::string http_listen;
  // HOST:PORT that the pages of other nodes link to; empty: derived from http_listen.
  std::string advertise_http;
  // A dump that the cluster takes while it is being founded; empty: none.
  std::string found_from;
  // A file with passwords of the user `default` at this node, a line each; empty: it has none.
  std::string password_file;
  // Connections of clients; fewer where the process may open too few files.
  size_t clients_max = kClientsMax;
  std::string master_name = "mymaster";
  std::string redis_version = "7.0.15";
  // In Redis' syntax (base/output_buffer_limits.h); classes that it omits keep their defaults.
  std::string client_output_buffer_limit = "pubsub 32mb 0 0";
};

}  // namespace ram
