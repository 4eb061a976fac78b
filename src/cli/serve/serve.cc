// `ram serve`: a node, with its Redis front and its page, until it is to stop
// (cli/serve/stop_signals.h).

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "access/users.h"
#include "base/followed_files.h"
#include "base/line_writer.h"
#include "base/log_format.h"
#include "base/memory_room.h"
#include "base/stderr_log.h"
#include "cli/client/client_address.h"
#include "cli/common/verb.h"
#include "cli/serve/allocator.h"
#include "cli/serve/config_file.h"
#include "cli/serve/dump_bootstrap.h"
#include "cli/serve/environment.h"
#include "cli/serve/leave_requests.h"
#include "cli/serve/live_options.h"
#include "cli/serve/log_lines.h"
#include "cli/serve/machine_limits.h"
#include "cli/serve/password_file.h"
#include "cli/serve/port_check.h"
#include "cli/serve/serve_flags.h"
#include "cli/serve/server_status.h"
#include "cli/serve/stop_signals.h"
#include "cli/serve/systemd.h"
#include "http/server.h"
#include "options/option_table.h"
#include "ram/ram.h"
#include "resp/registry/access_request.h"
#include "resp/server.h"
#include "tls/context.h"

namespace ram::cli {
namespace {

// The same as fail(), of a process whose log may be blocked, and which ends all the same.
int fail_within(ExitCode code, std::string_view message) {
  write_to_stderr(failure_line("serve", message));
  flush_stderr();
  return code;
}

int fail_to_start(const Status& status, const OptionSources& sources) {
  return fail_within(status.code() == Code::kInvalid ? kWrongUsage : kFailed,
                     sources.attributed(status.message()));
}

// Whether other machines can reach this node in no other way.
bool only_with_tls(const ServeOptions& options) {
  return !options.tls_listen.empty() && is_here(options.listen) && !is_here(options.tls_listen);
}

// Whether what others are told of this node speaks TLS.
bool advertises_tls(const ServeOptions& options) {
  if (options.tls_listen.empty()) return false;
  const auto port = [](const std::string& address) {
    return address.substr(address.rfind(':') + 1);
  };
  const std::string tls_port = port(options.tls_listen);
  return only_with_tls(options) ||
         (port(options.advertise_client) == tls_port && port(options.listen) != tls_port);
}

// What each option says by itself. The node and its front check the rest.
Status check(const ServeOptions& options) {
  for (const OptionRow& row : option_table()) {
    const auto* field = std::get_if<ListenField>(&row.field);
    if (field == nullptr || (options.*field->address).empty()) continue;
    if (Status bad = check_client_address(options.*field->address); !bad.ok()) {
      return Status::invalid("--" + std::string(row.name) + ": " + bad.message());
    }
  }
  return check_ranges(options);
}

// What is to be started, and with what.
struct Plan {
  ServeOptions options;  // of the node
  resp::ServerOptions front;
  http::ServerOptions page;  // without an address: none
  std::shared_ptr<PasswordFile> passwords;
  std::string dump_time;  // of --found-from; empty: no such file is needed
};

resp::ServerOptions front_of(const ServeOptions& options) {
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
  front.node_tells_of_tls = tls::peers_show_certificates(of_peers, options.cluster_secret_optional);
  front.advertises_tls = advertises_tls(options);
  front.insecure = options.insecure;
  front.limits.clients_max = options.clients_max;
  // A malformed value is reported when the options are checked.
  front.limits.output_limits =
      OutputBufferLimits().with(options.client_output_buffer_limit).value_or(OutputBufferLimits());
  front.limits.memory_bytes_max = options.memory_bytes_max;
  front.limits.when_full = options.when_full;
  front.limits.reads = options.reads;
  front.limits.master_name = options.master_name;
  front.limits.redis_version = options.redis_version;
  front.limits.request_timeout = options.request_timeout;
  front.limits.leave_timeout = options.leave_timeout;
  front.limits.bootstraps_from_dump = !options.found_from.empty();
  front.log = options.log;
  return front;
}

http::ServerOptions page_of(const ServeOptions& options) {
  return {
      .listen = options.http_listen,
      .site = {.hosts = {options.http_listen, options.listen, options.advertise,
                         options.advertise_client, options.advertise_http, options.cluster_listen},
               .insecure = options.insecure},
      .advertise = options.advertise_http,
      .log = options.log};
}

// What was told, as far as this machine allows.
Plan plan_of(const OptionSources& sources, const MemoryRoom& room, const std::string& allocator) {
  ServeOptions options = sources.options();
  options.log = log_to_stderr();
  const ClientShare clients = fit_client_limit(options.clients_max, options.log);
  options.clients_max = std::min(clients.taken, options.clients_max);
  options.memory_bytes_max =
      fit_memory_limit(options.memory_bytes_max, sources.is_set("max-memory"), room, options.log);
  if (options.advertise_client.empty()) {
    options.advertise_client = only_with_tls(options) ? options.tls_listen : options.listen;
  }

  ServeOptions for_clients = options;
  // An answer before common clients send their command again, and after a failover.
  if (!sources.is_set("request-timeout")) {
    for_clients.request_timeout = std::clamp<std::chrono::nanoseconds>(
        3 * options.failover_after, resp::kClientPatience,
        std::max<std::chrono::nanoseconds>(resp::kClientPatience, options.request_timeout));
  }
  resp::ServerOptions front = front_of(for_clients);
  front.limits.clients_rejected_max = clients.rejected;
  front.limits.all_unread_bytes_max = unread_room(room.bytes);
  front.limits.allocator = allocator;
  front.limits.program = std::make_shared<LiveOptions>(std::move(for_clients), clients.taken);

  http::ServerOptions page = page_of(options);
  options.log_from = Severity::kDebug;  // the log itself knows from which level on
  return {.options = std::move(options),
          .front = std::move(front),
          .page = std::move(page),
          .passwords = {},
          .dump_time = {}};
}

// Of which moment the dump of --found-from is; empty: there is none, and none is needed.
Result<std::string> read_dump_time(const ServeOptions& options) {
  if (options.found_from.empty()) return std::string();
  Result<std::string> time = check_bootstrap_dump(options.found_from);
  if (time.ok()) return time;
  const std::string why = "--found-from: " + options.found_from + ": " + time.status().message();
  if (options.join.empty()) return Status::invalid(why);
  // Found out later, it would keep all founders waiting.
  if (::access(options.found_from.c_str(), F_OK) == 0) {
    return Status::invalid(why + "; to join an existing cluster, leave the flag out");
  }
  // Where the cluster is there, the file is not needed any more.
  options.log(Severity::kError, why);
  return std::string();
}

Status read_files(Plan& plan) {
  Result<std::string> time = read_dump_time(plan.options);
  if (!time.ok()) return time.status();
  plan.dump_time = std::move(*time);
  Result<std::shared_ptr<PasswordFile>> passwords =
      PasswordFile::open(plan.options.password_file, plan.options.log);
  if (!passwords.ok()) return passwords.status();
  plan.passwords = std::move(*passwords);
  return {};
}

// The RESP server reads these files only after the node has joined its cluster.
Status check_tls(const resp::ServerOptions& front) {
  const tls::Files& files = front.tls;
  if (files.requires_client_certificates &&
      (front.tls_listen.empty() || files.authorities.empty())) {
    return Status::invalid(
        "--tls-auth-clients: client certificates need a TLS port and a CA; add --tls-listen and "
        "--tls-ca");
  }
  if (files.certificate.empty()) return {};
  for (const std::string& path :
       {files.certificate, files.key, files.authorities, files.key_password}) {
    std::error_code missing;
    if (std::filesystem::is_fifo(path, missing)) return {};  // it can be read only once
  }
  NoLog log;
  const Result<tls::Credentials> credentials = tls::read_credentials(files, log);
  return credentials.ok() ? tls::Context::for_clients(*credentials).status() : credentials.status();
}

std::vector<Listening> listeners_of(const ServeOptions& options) {
  return {{"cluster-listen", options.cluster_listen},
          {"listen", options.listen},
          {"tls-listen", options.tls_listen},
          {"http-listen", options.http_listen}};
}

// What would be found too late once the node has started: it joins its cluster at once.
Status check(const Plan& plan) {
  if (Status bad = resp::Server::check(plan.front); !bad.ok()) return bad;
  if (Status bad = check_tls(plan.front); !bad.ok()) return bad;
  if (!plan.page.listen.empty()) {
    if (Status bad = http::Server::check(plan.page); !bad.ok()) return bad;
  }
  const std::vector<Listening> parts = listeners_of(plan.options);
  if (Status same = check_ports_differ(parts); !same.ok()) return same;
  for (const Listening& part : parts) {
    if (Status taken = check_port_is_free(part); !taken.ok()) return taken;
  }
  return {};
}

bool follows_files(const ServeOptions& options) {
  return !(options.password_file.empty() && options.cluster_secret_file.empty() &&
           options.tls_cert.empty() && options.tls_ca.empty());
}

// Who may come in at `node`, by --password-file and by what the cluster knows.
void let_in_users(const Node& node, Plan& plan) {
  const auto users = std::make_shared<access::Users>(node, resp::catalogue());
  plan.page.site.users = plan.front.limits.users = users;
  plan.passwords->tell(users);
}

// Null: there is to be none.
Result<std::unique_ptr<http::Server>> start_page(Node& node, resp::Server& front,
                                                 const http::ServerOptions& page) {
  if (page.listen.empty()) return std::unique_ptr<http::Server>();
  return http::Server::start(node, front, page);
}

// Null: the cluster is not to be founded from a dump. `give_up` is called if that fails.
std::unique_ptr<DumpBootstrap> found_from_dump(Node& node, const Plan& plan,
                                               const std::function<void()>& give_up) {
  const std::string& path = plan.options.found_from;
  if (path.empty()) return nullptr;
  const auto tell = [path, give_up, log = plan.options.log](std::string_view why) {
    log(Severity::kError, "bootstrapping from " + path + " failed: " + std::string(why));
    give_up();
  };
  return std::make_unique<DumpBootstrap>(
      node, DumpBootstrap::Options{
                .path = path, .time = plan.dump_time, .log = plan.options.log, .give_up = tell});
}

// Tells people where this node is.
void announce(const Node& node, const resp::Server& front, const ServeOptions& options) {
  const std::string banner = "ram " + std::string(kVersion) + ": node " + node.name() +
                             " (process " + std::to_string(getpid()) + ") serves clients on " +
                             front.address() +
                             (options.tls_listen.empty() ? "" : ", with TLS on ") +
                             front.tls_address() + " and peers on " + node.address();
  if (!write_within(kLogFlushMax, STDOUT_FILENO, log_line(Severity::kInfo, banner))) {
    options.log(Severity::kInfo, banner);
  }
}

// What those are told who asked this node to leave.
Status outcome_of_leaving(const Status& left, const ServeOptions& options) {
  if (options.leave_timeout > std::chrono::nanoseconds(0)) return left;
  return Status::unavailable(
      "stopped without leaving the cluster, because --leave-timeout is 0; the other nodes will "
      "find it unreachable");
}

// Returns only if something cannot start.
int run(Plan plan, const OptionSources& sources, const std::vector<std::string>& unknown,
        StopSignals& signals) {
  const ServeOptions& options = plan.options;
  const auto server_status = std::make_shared<SharedServerStatus>();  // shared: with both threads
  plan.options.server_status = [server_status] { return server_status->get(); };
  const auto passwords = options.password_file.empty() ? nullptr : plan.passwords;
  plan.front.limits.on_sweep = [server_status, passwords](uint64_t commands_per_second,
                                                          size_t clients) {
    server_status->set_load(commands_per_second, clients);
    if (passwords != nullptr) passwords->look();
  };
  Result<std::unique_ptr<Node>> node = Node::start(options);
  if (!node.ok()) return fail_to_start(node.status(), sources);

  LeaveRequests leave_requests([&signals] { signals.stop("command=RAM.LEAVE"); });
  plan.front.limits.leave = [&leave_requests](Callback<Status> left) {
    leave_requests.add(std::move(left));
  };
  let_in_users(**node, plan);
  if (follows_files(options)) signals.on_read_again(FollowedFiles::read_again);
  Result<std::unique_ptr<resp::Server>> front = resp::Server::start(**node, std::move(plan.front));
  if (!front.ok()) return fail_to_start(front.status(), sources);
  // To the end of the process: it tells of the departure, too.
  const Result<std::unique_ptr<http::Server>> page = start_page(**node, **front, plan.page);
  if (!page.ok()) return fail_to_start(page.status(), sources);
  if (*page != nullptr) server_status->set_http((*page)->link((*node)->address()));

  std::atomic<bool> gave_up = false;
  std::unique_ptr<DumpBootstrap> founding = found_from_dump(**node, plan, [&gave_up, &signals] {
    gave_up = true;
    signals.stop("reason=--found-from");
  });

  announce(**node, **front, options);
  // Not only once the node has a quorum: the other nodes may be started after this one.
  if (const Status sent = notify_systemd("READY=1"); !sent.ok()) {
    options.log(Severity::kWarning, sent.message());
  }
  if (!unknown.empty()) {
    options.log(Severity::kWarning,
                "ignored unknown environment variables: " + CLI::detail::join(unknown, ", ") +
                    "; they are named after the flags, as RAM_MAX_MEMORY is after --max-memory");
  }

  options.log(Severity::kInfo, "stopping " + signals.wait());
  (void)notify_systemd("STOPPING=1");
  const Status left = (*node)->stop();
  founding.reset();
  leave_requests.answer(outcome_of_leaving(left, options));
  (*front)->stop();  // which sends these answers
  const int code = left.ok() ? kDone : fail_within(kFailed, left.message());
  flush_stderr();
  // Without destructors: a name server that is silent would be waited for (net/resolver.h).
  std::_Exit(gave_up ? kFailed : code);
}

int run_serve(const OptionSources& sources, const std::vector<std::string>& unknown) {
  const MemoryRoom room = memory_room();
  if (Status small = check_address_space(room); !small.ok()) {
    return fail(kFailed, "serve", small.message());
  }
  const std::string allocator = settle_allocator();
  let_orphans_go();
  set_log_level(sources.options().log_from);
  StopSignals signals(log_to_stderr());
  Plan plan = plan_of(sources, room, allocator);
  if (Status bad = read_files(plan); !bad.ok()) return fail_to_start(bad, sources);
  if (Status bad = check(plan); !bad.ok()) return fail_to_start(bad, sources);
  for (const Listening& part : listeners_of(plan.options)) {
    // The node checks its own address, after its other options and before it joins.
    if (part.option == "cluster-listen" && !is_systemd_service()) continue;
    const Status missing = check_address_is_here(part);
    if (missing.ok()) continue;
    return fail_within(is_systemd_service() ? kTryAgain : kFailed,
                       sources.attributed(missing.message()));
  }
  return run(std::move(plan), sources, unknown, signals);
}

// What flags say is in `sources`.
int run_with_all_options(OptionSources& sources) {
  std::vector<std::string> unknown;
  Status status = read_environment(environ, sources, unknown);
  if (const std::string& file = sources.options().config; status.ok() && !file.empty()) {
    status = read_config_file(file, sources);
  }
  if (sources.is_set("log-format")) set_log_format(sources.options().log_format);
  if (!status.ok()) return fail(kWrongUsage, "serve", status.message());
  if (Status bad = check(sources.options()); !bad.ok()) return fail_to_start(bad, sources);
  return run_serve(sources, unknown);
}

}  // namespace

Verb add_serve(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("serve", "Run a node until SIGTERM or Ctrl-C");
  auto sources =
      std::make_shared<OptionSources>();  // shared: with the function that reads it later
  add_serve_flags(*app, *sources);
  return {app, [sources] { return run_with_all_options(*sources); }};
}

}  // namespace ram::cli
