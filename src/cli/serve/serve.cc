// `ram serve`: the process around a server (server/service.h), until it is to stop
// (cli/serve/stop_signals.h).

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/server_port.h"
#include "base/address_list.h"
#include "base/followed_files.h"
#include "base/line_writer.h"
#include "base/log_format.h"
#include "base/memory_room.h"
#include "base/memory_shares.h"
#include "base/preview.h"
#include "base/reason.h"
#include "base/stderr_log.h"
#include "base/timeouts.h"
#include "base/watchdog.h"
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
#include "cli/serve/purger.h"
#include "cli/serve/room_watch.h"
#include "cli/serve/serve_flags.h"
#include "cli/serve/stop_signals.h"
#include "cli/serve/systemd.h"
#include "options/option_table.h"
#include "options/units.h"
#include "ram/ram.h"
#include "resp/server.h"
#include "server/io_threads.h"
#include "server/plan.h"
#include "server/port_check.h"
#include "server/service.h"

namespace ram::cli {
namespace {

constexpr std::string_view kAskedToLeave = "command=RAM.LEAVE";

// The same as fail(), of a process whose log may be blocked, and which ends all the same.
int fail_within(ExitCode code, std::string_view message) {
  write_to_stderr(failure_line("serve", message));
  flush_stderr();
  return code;
}

int fail_to_start(const Status& status, const OptionSources& sources) {
  // Like a port that is taken, an unusable data directory is no mistake in the command line.
  const bool is_usage =
      status.code() == Code::kInvalid && reason_of(status) != Reason::kDataDirectory;
  return fail_within(is_usage ? kWrongUsage : kFailed, sources.attributed(status.message()));
}

// So that nobody deploys a preview by mistake.
Status check_preview_is_local(const ServeOptions& options) {
  for (const server::Listening& part : server::listeners_of(options)) {
    if (!split_host_port(part.address) || is_on_loopback(part.address)) continue;
    return Status::invalid("--" + std::string(part.option) + ": " + part.address +
                           " is not on loopback, and this unoptimised build listens only there; "
                           "./run build makes the optimised one, build/release/ram");
  }
  return {};
}

// What each option says by itself. The node and its front check the rest.
Status check(const OptionSources& sources) {
  const ServeOptions& options = sources.options();
  for (const OptionRow& row : option_table()) {
    const auto* field = std::get_if<ListenField>(&row.field);
    if (field == nullptr || (options.*field->address).empty()) continue;
    for (const std::string& address : addresses_in(options.*field->address)) {
      // With an empty item, the message shows the list as it was probably meant.
      const std::string& typed = address.empty() ? options.*field->address : address;
      if (Status bad = check_client_address(typed); !bad.ok()) {
        return Status::invalid("--" + std::string(row.name) + ": " + bad.message());
      }
    }
  }
  if (options.shard.empty() && !options.split_from.empty()) {
    return Status::invalid("split-from: the new shard has no name; add --shard NAME");
  }
  if (!options.shard.empty() && !options.found_from.empty()) {
    return Status::invalid(
        "bootstrap-from: a shard cannot bootstrap from a file; run ram shard init, "
        "and then ram load");
  }
  if (options.data_dir.empty() && (options.rename || options.adopt_options)) {
    return Status::invalid(
        std::string(options.rename ? "rename" : "adopt-options") +
        ": it applies only to a node that resumes from its disk; add --data-dir");
  }
  if (options.https_only && sources.is_set("https-only") &&
      (options.http_listen.empty() || options.tls_cert.empty())) {
    return Status::invalid(
        "https-only: HTTPS needs a port and a certificate; add --http-listen, --tls-cert and "
        "--tls-key");
  }
  if (Status bad = kIsPreview ? check_preview_is_local(options) : Status(); !bad.ok()) return bad;
  return check_ranges(options);
}

// The options as far as this machine allows.
ServeOptions fit_to_machine(const OptionSources& sources, const MemoryRoom& room) {
  ServeOptions options = sources.options();
  options.log = log_to_stderr();
  options.io_threads = server::io_threads_of(options, server::Resources::of_this_process());
  if (const Status few = make_room_for_clients(options.clients_max, options.io_threads);
      !few.ok()) {
    options.log(Severity::kWarning, few.message());
  }
  if (options.no_bootstrap && options.data_dir.empty()) {
    options.log(Severity::kWarning,
                "--no-bootstrap is set without --data-dir, so this node can only join a running "
                "cluster; if all nodes have the flag, none starts again after a full stop. Add "
                "--data-dir, or drop the flag");
  }
  if (options.stay_while_needed && options.leave_timeout <= std::chrono::nanoseconds(0)) {
    options.log(Severity::kWarning,
                "--stay-while-needed has no effect, because --leave-timeout is 0; raise that");
  }
  options.memory_bytes_max_is_set = sources.is_set("max-memory");
  if (options.memory_bytes_max_is_set || !options.non_voting) {
    options.memory_bytes_max = fit_memory_limit(options.memory_bytes_max,
                                                options.memory_bytes_max_is_set, room, options.log);
    const uint64_t needed = least_room(options.memory_bytes_max);
    if (sources.is_set("watch-history") && needed <= room.bytes &&
        options.watch_history_bytes > room.bytes - needed) {
      options.log(Severity::kWarning,
                  "--watch-history does not fit beside --max-memory in this node's memory; omit "
                  "it, so that the history fits itself to that memory, or the kernel may kill it");
    }
  }
  options.given = {.failover_after = sources.is_set("failover-after"),
                   .owner_timeout = sources.is_set("owner-timeout"),
                   .voters_max = sources.is_set("max-voters"),
                   .leases = sources.is_set("leases"),
                   .clock_drift = sources.is_set("clock-drift")};
  if (sources.is_set("request-timeout")) options.client_timeout = options.request_timeout;
  if (sources.is_set("script-timeout")) options.script_timeout = options.script_limit;
  return options;
}

// The plan of any server, and what only a process of its own can offer.
Result<server::Plan> plan_of(ServeOptions options, const std::string& allocator) {
  if (!options.shard.empty()) {
    options.redis_cluster = true;
    options.redis_roles = RedisRoles::kLeader;
  }
  ServerOptions for_server = static_cast<const ServerOptions&>(options);
  for_server.log_from = Severity::kDebug;  // the log itself knows from which level on
  Result<server::Plan> plan = server::make_plan(std::move(for_server));
  if (!plan.ok()) return plan;
  resp::FrontOptions& limits = plan->front.limits;
  limits.allocator = allocator;
  limits.bootstraps_from_dump = !options.found_from.empty();
  limits.shard = options.shard;
  plan->shard = {options.shard, options.split_from};

  // CONFIG shows the values that are in effect.
  options.advertise_client = plan->options.advertise_client;
  options.clients_max = limits.clients_max;
  options.request_timeout = limits.patience();
  options.script_limit = limits.script_timeout;
  limits.program = std::make_shared<LiveOptions>(std::move(options));
  return plan;
}

// The result has no time if there is no file, and none is needed.
Result<BootstrapFile> check_found_from(const ServeOptions& options) {
  const BootstrapFile missing{.path = options.found_from};
  if (options.found_from.empty()) return missing;
  // A directory in use needs the file only to repeat an unfinished load, and it is checked then.
  if (!options.data_dir.empty() && ::access((options.data_dir + "/manifest").c_str(), F_OK) == 0) {
    return missing;
  }
  Result<BootstrapFile> file = check_bootstrap_file(options.found_from);
  if (file.ok()) return file;
  const std::string why =
      "--bootstrap-from: " + options.found_from + ": " + file.status().message();
  if (options.join.empty()) return Status::invalid(why);
  // Found out later, it would keep all founders waiting.
  if (::access(options.found_from.c_str(), F_OK) == 0) {
    return Status::invalid(why + "; to join an existing cluster, leave the flag out");
  }
  // Where the cluster is there, the file is not needed any more.
  options.log(Severity::kError, why);
  return missing;
}

bool follows_files(const ServeOptions& options) {
  return !(options.password_file.empty() && options.cluster_secret_file.empty() &&
           options.tls_cert.empty() && options.tls_ca.empty());
}

// Null: the cluster is not to be founded from a dump. `give_up` is called if that fails.
std::unique_ptr<DumpBootstrap> found_from_dump(Node& node, const ServeOptions& options,
                                               const BootstrapFile& file, LiveOptions& live,
                                               const std::function<void()>& give_up) {
  const std::string& path = options.found_from;
  if (path.empty()) return nullptr;
  const auto tell = [path, give_up, log = options.log](std::string_view why) {
    log(Severity::kError, "bootstrapping from " + path + " failed: " + std::string(why));
    give_up();
  };
  return std::make_unique<DumpBootstrap>(
      node, DumpBootstrap::Options{
                .file = file,
                .log = options.log,
                .give_up = tell,
                .on_unused = [&live] { live.on_bootstrap_file_unused(); },
                .relies_on_clock = options.revisions_from_clock && options.data_dir.empty()});
}

// Tells people where this node is.
void announce(const Node& node, const resp::Server& front, const ServeOptions& options) {
  const std::string banner = name_and_version() + ": node " + node.name() + " (process " +
                             std::to_string(getpid()) + ") serves clients on " + front.address() +
                             (options.tls_listen.empty() ? "" : ", with TLS on ") +
                             front.tls_address() + " and peers on " + node.address();
  if (!write_within(kLogFlushMax, STDOUT_FILENO, formatted_line(Severity::kInfo, banner))) {
    options.log(Severity::kInfo, banner);
  }
}

void warn_of_unknown_variables(const std::vector<std::string>& unknown,
                               const ServeOptions& options) {
  if (unknown.empty()) return;
  options.log(Severity::kWarning,
              "ignored unknown environment variables: " + CLI::detail::join(unknown, ", ") +
                  "; they are named after the flags, as RAM_MAX_MEMORY is after --max-memory");
}

// Those of this machine that the node cannot listen on. `with_peers`: the peer address too.
Status check_addresses_are_here(const ServeOptions& options, bool with_peers) {
  for (const server::Listening& part : server::listeners_of(options)) {
    if (part.option == "cluster-listen" && !with_peers) continue;
    if (Status missing = server::check_address_is_here(part); !missing.ok()) return missing;
  }
  return {};
}

// --check-config. A node may be running with these options, so its ports and its directory are in
// use.
int check_config(const OptionSources& sources, const std::vector<std::string>& unknown) {
  set_log_level(std::max(sources.options().log_from, Severity::kWarning));
  const ServeOptions options = fit_to_machine(sources, memory_room());
  warn_of_unknown_variables(unknown, options);
  Status status = check_found_from(options).status();
  if (status.ok()) {
    const Result<server::Plan> plan = plan_of(options, "");
    status = plan.ok() ? server::check_node(*plan) : plan.status();
  }
  if (status.ok()) status = check_addresses_are_here(options, /*with_peers=*/true);
  if (!status.ok()) return fail_to_start(status, sources);
  flush_stderr();
  return finish("serve", "the configuration is valid\n");
}

// What those are told who asked this node to leave.
Status outcome_of_leaving(const Status& left, const ServeOptions& options) {
  if (options.leave_timeout > std::chrono::nanoseconds(0)) return left;
  return Status::unavailable(
      "stopped without leaving the cluster, because --leave-timeout is 0; the other nodes will "
      "find it unreachable");
}

// Returns the reason to stop.
std::string follow_room_until_stop(RoomWatch& room, StopSignals& signals,
                                   const ServeOptions& options) {
  while (!signals.wait_for(kRoomReadInterval)) {
    // A process that is out of descriptors would find no limit.
    if (!std::ifstream("/dev/null").is_open()) continue;
    if (!room.on_reading(memory_room().bytes)) continue;
    options.log(Severity::kInfo,
                "this node's memory has been resized to " + format_size(room.bytes()));
  }
  return signals.wait();
}

// Returns only if something cannot start.
int run(server::Plan plan, const ServeOptions& options, const BootstrapFile& file,
        const OptionSources& sources, const std::vector<std::string>& unknown, StopSignals& signals,
        RoomWatch& room) {
  std::atomic<ExitCode> failure_code = kFailed;
  plan.options.on_failure = [&failure_code, &signals](const Status& why) {
    if (why.code() == Code::kUnavailable) failure_code = kIoError;
    signals.stop("reason=failure");
  };
  LeaveRequests shutdown_requests([&signals] { signals.stop("command=SHUTDOWN"); });
  plan.front.limits.shut_down = [&shutdown_requests](Callback<Status> stopped) {
    shutdown_requests.add(std::move(stopped));
  };
  LeaveRequests leave_requests([&signals] { signals.stop(kAskedToLeave); });
  plan.front.limits.leave = [&leave_requests](Callback<Status> left) {
    leave_requests.add(std::move(left));
  };
  const auto live = std::static_pointer_cast<LiveOptions>(plan.front.limits.program);
  if (follows_files(options)) signals.on_read_again(FollowedFiles::read_again);
  const Result<std::unique_ptr<server::Service>> service = server::Service::start(std::move(plan));
  if (!service.ok()) return fail_to_start(service.status(), sources);
  Node& node = (*service)->node();
  resp::Server& front = (*service)->front();

  std::atomic<bool> gave_up = false;
  std::unique_ptr<DumpBootstrap> founding =
      found_from_dump(node, options, file, *live, [&gave_up, &signals] {
        gave_up = true;
        signals.stop("reason=--bootstrap-from");
      });

  announce(node, front, options);
  warn_of_unknown_variables(unknown, options);
  if (has_service_manager() && wait_until_serving(node, front, signals)) {
    if (const Status sent = notify_systemd("READY=1"); !sent.ok()) {
      options.log(Severity::kWarning, sent.message());
    }
  }

  const std::string reason = follow_room_until_stop(room, signals, options);
  options.log(Severity::kInfo, "stopping " + reason);
  (void)notify_systemd("STOPPING=1");
  front.redirect_clients();
  const auto deadline = std::chrono::steady_clock::now() + options.leave_timeout;
  const Status left = stop_under_systemd(node, options.leave_timeout, [&] {
    return reason == kAskedToLeave ? leave_unasked(node) : node.stop();
  });
  // The others still count on the lease of a node that ran out of time, until they get its notice.
  if (left.ok() && std::chrono::steady_clock::now() < deadline) watchdog::dismiss();
  founding.reset();
  // Leaving fails if the node has stopped as a member, because a signal came first.
  leave_requests.answer(outcome_of_leaving(leave_unasked(node), options));
  shutdown_requests.answer(left);
  // This sends these answers. The web server stays until the process ends, to report the departure.
  front.stop();
  const int code = left.ok() ? kDone : fail_within(failure_code, left.message());
  flush_stderr();
  // Without destructors: a name server that is silent would be waited for (net/resolver.h).
  std::_Exit(gave_up && code == kDone ? kFailed : code);
}

int run_serve(const OptionSources& sources, const std::vector<std::string>& unknown) {
  const MemoryRoom room = memory_room();
  if (Status small = check_address_space(room); !small.ok()) {
    return fail(kFailed, "serve", small.message());
  }
  // Before the allocator starts the first thread.
  const Status watched =
      watchdog::start(Timeouts(sources.options().failover_after).short_pace.lease);
  const std::string allocator = settle_allocator();
  let_orphans_go();
  set_log_level(sources.options().log_from);
  StopSignals signals(log_to_stderr());
  const ServeOptions options = fit_to_machine(sources, room);
  if (!watched.ok()) {
    options.log(Severity::kWarning,
                "cannot start the watchdog process (" + watched.message() +
                    "): if this node crashes, writes pause until its lease ends");
  }
  const Result<BootstrapFile> dump = check_found_from(options);
  if (!dump.ok()) return fail_to_start(dump.status(), sources);
  Result<server::Plan> plan = plan_of(options, allocator);
  if (!plan.ok()) return fail_to_start(plan.status(), sources);
  Purger purger;
  RoomWatch room_watch(room.bytes);
  plan->memory = {
      .room = room.bytes,
      .current_room = &room_watch.bytes(),
      .is_history_given = sources.is_set("watch-history"),
      .watch_allocator = [&purger](Instant now, size_t allowed) { purger.look(now, allowed); }};
  plan->front.limits.memory_room = room.bytes;
  plan->front.limits.current_room = &room_watch.bytes();
  plan->front.limits.share_memory(plan->front.limits.memory_bytes_max);
  // The node checks its own address, after its other options and before it joins.
  if (const Status missing = check_addresses_are_here(options, is_systemd_service());
      !missing.ok()) {
    return fail_within(is_systemd_service() ? kTryAgain : kFailed,
                       sources.attributed(missing.message()));
  }
  return run(std::move(*plan), options, *dump, sources, unknown, signals, room_watch);
}

// What flags say is in `sources`.
int run_with_all_options(OptionSources& sources, bool only_checks) {
  std::vector<std::string> unknown;
  Status status = read_environment(environ, sources, unknown);
  if (const std::string& file = sources.options().config; status.ok() && !file.empty()) {
    status = read_config_file(file, sources);
  }
  if (status.ok()) status = check_unknown_variables(unknown, sources);
  if (sources.is_set("log-format")) set_log_format(sources.options().log_format);
  if (!status.ok()) return fail(kWrongUsage, "serve", status.message());
  if (Status bad = check(sources); !bad.ok()) return fail_to_start(bad, sources);
  if (only_checks) return check_config(sources, unknown);
  const int code = run_serve(sources, unknown);
  watchdog::dismiss();
  return code;
}

}  // namespace

Verb add_serve(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("serve", "Run a node until SIGTERM or Ctrl-C");
  auto sources =
      std::make_shared<OptionSources>();  // shared: with the function that reads it later
  add_serve_flags(*app, *sources);
  const std::string help =
      "Check the flags, the environment and the files, and exit.\n"
      "A node that is running is not disturbed";
  const CLI::Option* const only_checks = app->add_flag("--check-config", help);
  return {app, [sources, only_checks] {
            return run_with_all_options(*sources,
                                        only_checks->count() > 0 && only_checks->as<bool>());
          }};
}

}  // namespace ram::cli
