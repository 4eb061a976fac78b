#include "server/plan.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <mutex>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "api/server_port.h"
#include "base/address_list.h"
#include "base/memory_room.h"
#include "base/stderr_log.h"
#include "base/timeouts.h"
#include "options/option_table.h"
#include "resp/registry/allocations.h"
#include "server/descriptors.h"
#include "server/io_threads.h"
#include "tls/context.h"
#include "tls/openssl.h"

namespace ram::server {
namespace {

using LogFunction = decltype(NodeOptions::log);

// Whether other machines can reach this node only with TLS.
bool only_with_tls(const ServerOptions& options) {
  return !options.tls_listen.empty() && is_on_loopback(main_address(options.listen)) &&
         !is_on_loopback(main_address(options.tls_listen));
}

// Whether the client address that this node advertises speaks TLS.
bool advertises_tls(const ServerOptions& options) {
  if (options.tls_listen.empty()) return false;
  const auto port = [](const std::string& list) {
    const std::string address = main_address(list);
    return address.substr(address.rfind(':') + 1);
  };
  const std::string tls_port = port(options.tls_listen);
  return only_with_tls(options) ||
         (port(options.advertise_client) == tls_port && port(options.listen) != tls_port);
}

// By default a client is answered after a failover, and before it would send its command again.
std::chrono::nanoseconds client_timeout_of(const ServerOptions& options) {
  return options.client_timeout.value_or(std::clamp<std::chrono::nanoseconds>(
      Timeouts(options.failover_after).client_request, resp::kClientPatience,
      std::max<std::chrono::nanoseconds>(resp::kClientPatience, options.request_timeout)));
}

// One log for the threads of all parts. A function that was written for a Node expects one caller.
LogFunction shared_log(const ServerOptions& options) {
  LogFunction log = options.log;
  if (!log) {
    log = [to = std::make_shared<StderrLog>(Severity::kDebug)](
              Severity severity, std::string_view line) { to->write(severity, line); };
  }
  struct Shared {
    std::mutex mutex;
    LogFunction log;
  };
  const auto shared = std::make_shared<Shared>();  // shared: by the copies of the function below
  shared->log = std::move(log);
  return [shared, least = options.log_from](Severity severity, std::string_view line) {
    if (severity < least) return;
    const std::lock_guard lock(shared->mutex);
    shared->log(severity, line);
  };
}

Status check_values(const ServerOptions& options) {
  if (Status bad = check_ranges(ServeOptions{options}); !bad.ok()) return bad;
  const std::chrono::nanoseconds timeout = client_timeout_of(options);
  if (timeout > std::chrono::nanoseconds(0) && timeout <= std::chrono::hours(24)) return {};
  return Status::invalid("client-timeout: out of range; it must be above 0 and at most 24h");
}

resp::ServerOptions front_of(const ServerOptions& options) {
  resp::ServerOptions front;
  front.listen = options.listen;
  front.tls_listen = options.tls_listen;
  front.tls = {.certificate = options.tls_cert,
               .key = options.tls_key,
               .authorities = options.tls_ca,
               .key_password = options.tls_key_password_file,
               .requires_client_certificates = options.tls_auth_clients};
  tls::Files of_peers = front.tls;
  of_peers.secrets = options.cluster_secret_file;
  of_peers.secrets_text = options.cluster_secret;
  front.node_tells_of_tls = tls::peers_show_certificates(of_peers, options.cluster_secret_optional);
  front.advertises_tls = advertises_tls(options);
  front.io_threads = options.io_threads;
  front.insecure = options.insecure;
  front.limits.clients_max = options.clients_max;
  front.limits.output_limits =
      OutputBufferLimits().with(options.client_output_buffer_limit).value_or(OutputBufferLimits());
  const size_t memory_limit = initial_memory_limit(options);
  front.limits.memory_bytes_max = memory_limit == SIZE_MAX ? 0 : memory_limit;
  front.limits.when_full = options.when_full;
  front.limits.reads = options.reads;
  front.limits.master_name = options.master_name;
  front.limits.redis_cluster = options.redis_cluster;
  front.limits.roles_follow_leader = options.redis_roles == RedisRoles::kLeader;
  front.limits.redis_version = options.redis_version;
  front.limits.request_timeout = client_timeout_of(options);
  front.limits.script_timeout =
      options.script_timeout.value_or(options.client_timeout.value_or(kScriptTimeout));
  if (!options.data_dir.empty()) {
    std::error_code failed;
    front.limits.data_dir = std::filesystem::absolute(options.data_dir, failed).string();
    if (failed) front.limits.data_dir = options.data_dir;
  }
  front.limits.leave_timeout = options.leave_timeout;
  front.limits.all_unread_bytes_max = unread_room(memory_room().bytes);
  front.limits.are_allocations_counted = resp::are_allocations_counted();
  return front;
}

http::ServerOptions page_of(const ServerOptions& options) {
  std::vector<std::string> hosts = {options.advertise, options.advertise_client,
                                    options.advertise_http};
  for (Listening& part : listeners_of(options)) hosts.push_back(std::move(part.address));
  return {.listen = options.http_listen,
          .site = {.hosts = std::move(hosts),
                   .insecure = options.insecure,
                   .shares_data = options.http_data},
          .advertise = options.advertise_http,
          .https_only = options.https_only};
}

// The RESP server reads these files only after the node has joined its cluster. The result is
// a warning about the certificate, or empty.
Result<std::string> check_tls(const resp::ServerOptions& front) {
  const tls::Files& files = front.tls;
  if (files.requires_client_certificates &&
      (front.tls_listen.empty() || files.authorities.empty())) {
    return Status::invalid(
        "--tls-auth-clients: client certificates need a TLS port and a CA; add --tls-listen and "
        "--tls-ca");
  }
  if (files.certificate.empty()) return std::string();
  for (const std::string& path :
       {files.certificate, files.key, files.authorities, files.key_password}) {
    std::error_code missing;
    if (std::filesystem::is_fifo(path, missing)) return std::string();  // it can be read only once
  }
  NoLog log;
  const Result<tls::Credentials> credentials = tls::read_credentials(files, log);
  if (!credentials.ok()) return credentials.status();
  const Result<tls::Context> context = tls::Context::for_clients(*credentials);
  if (!context.ok()) return context.status();
  const auto now = std::chrono::system_clock::now();  // tidy: clock: there is no node yet
  return tls::ending(context->chain(),
                     WallMs{now.time_since_epoch() / std::chrono::milliseconds(1)});
}

Status check_parts(const Plan& plan) {
  if (Status bad = resp::Server::check(plan.front); !bad.ok()) return bad;
  if (Status bad = check_tls(plan.front).status(); !bad.ok()) return bad;
  if (!plan.page.listen.empty()) {
    if (Status bad = http::Server::check(plan.page); !bad.ok()) return bad;
  }
  return check_ports_differ(listeners_of(plan.options));
}

}  // namespace

Result<Plan> make_plan(ServerOptions options) {
  if (Status bad = check_values(options); !bad.ok()) return bad;
  if (Status bad = tls::start_openssl(); !bad.ok()) return bad;
  options.log = shared_log(options);
  const Resources resources = Resources::of_this_process();
  options.io_threads = io_threads_of(options, resources);
  if (Status bad = check_io_threads(options.io_threads, resources); !bad.ok()) return bad;
  const ClientShare clients = client_share(resources.descriptors, options.io_threads);
  options.clients_max = std::min(clients.taken, options.clients_max);
  if (options.advertise_client.empty()) {
    options.advertise_client =
        main_address(only_with_tls(options) ? options.tls_listen : options.listen);
  }
  Result<std::shared_ptr<PasswordFile>> passwords =
      PasswordFile::open(options.password_file, options.log);
  if (!passwords.ok()) return passwords.status();

  Plan plan{.options = options,
            .front = front_of(options),
            .page = page_of(options),
            .passwords = std::move(*passwords)};
  plan.front.log = plan.page.log = options.log;
  plan.front.limits.clients_rejected_max = clients.rejected;
  if (Status bad = check_parts(plan); !bad.ok()) return bad;
  return plan;
}

Status check_node(const Plan& plan) {
  if (const Result<std::string> trouble = check_tls(plan.front);
      trouble.ok() && !trouble->empty()) {
    plan.front.log(Severity::kWarning,
                   "--tls-cert: " + plan.front.tls.certificate + " " + *trouble);
  }
  return check_node_options(plan.options, plan.shard);
}

std::vector<Listening> listeners_of(const ServerOptions& options) {
  std::vector<Listening> parts = {{"cluster-listen", options.cluster_listen}};
  for (const Listening& list :
       {Listening{"listen", options.listen}, Listening{"tls-listen", options.tls_listen},
        Listening{"http-listen", options.http_listen}}) {
    for (std::string& address : addresses_in(list.address)) {
      parts.push_back({list.option, std::move(address)});
    }
  }
  return parts;
}

}  // namespace ram::server
