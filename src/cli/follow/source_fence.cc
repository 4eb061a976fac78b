#include "cli/follow/source_fence.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/text.h"
#include "cli/client/client_address.h"
#include "cli/client/failure.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {
namespace fencing {

// With more, min-replicas-to-write 1000 would be no fence.
constexpr size_t kReplicasMax = 900;

bool has(const std::vector<std::string>& list, const std::string& item) {
  return std::ranges::find(list, item) != list.end();
}

// Whether the password of a local source would cross the network unencrypted.
bool leaves_host(const MigrationOptions& options, const std::string& address) {
  return options.has_plain_password && is_here(options.source) && !is_here(address);
}

Status of_source(const Status& why) {
  if (why.code() != Code::kInvalid) return why;
  return Status::invalid("the source cannot be blocked: " + why.message() +
                         "; stop its writers, and add --writers-stopped");
}

std::string of_replica(const std::string& address, const Status& why) {
  return "the replica " + address + " cannot be blocked: " + without_advice(why.message()) + "; ";
}

Status replicas_failed(const std::string& problems) {
  if (problems.empty()) return {};
  return Status::invalid(problems +
                         "fix that, or list the replicas to block with --block-replicas "
                         "HOST:PORT,... or --block-replicas none");
}

}  // namespace fencing
}  // namespace

// Any client that may run PSYNC can announce any address.
Status check_may_log_in(const MigrationOptions& options, const std::string& address) {
  const bool is_named = options.replicas && fencing::has(*options.replicas, address);
  if (options.replicas && !is_named && address != options.source) {
    return Status::invalid("--block-replicas does not name it");
  }
  if (fencing::leaves_host(options, address) && !is_named) {
    return Status::invalid(
        "the password of a local source goes to another host only if --block-replicas names it");
  }
  return {};
}

const Fence* find_fence(const std::vector<Fence>& fences, const std::string& address,
                        const std::string& run_id) {
  auto found = run_id.empty() ? fences.end() : std::ranges::find(fences, run_id, &Fence::run_id);
  // A fence outlasts a restart if CONFIG REWRITE has saved it, which Sentinel runs.
  if (found == fences.end()) found = std::ranges::find(fences, address, &Fence::address);
  if (found == fences.end()) found = std::ranges::find(fences, "", &Fence::run_id);
  return found == fences.end() ? nullptr : &*found;
}

std::string lifting_commands(const std::vector<Fence>& fences) {
  std::string text;
  for (const Fence& fence : fences) {
    text.append(text.empty() ? "on " : "; on ").append(fence.address);
    text.append(fence.run_id.empty() ? " and its replicas run " : " run ");
    text.append(fence.before.command());
  }
  return printable(text);
}

Result<SourceFence::Server> SourceFence::inspect(const std::string& address,
                                                 std::chrono::milliseconds timeout) const {
  // The user has named a former master as the source, so --block-replicas need not name it.
  const bool is_named =
      former_masters_.contains(address) && !fencing::leaves_host(options_, address);
  if (Status allowed = check_may_log_in(options_, address); !allowed.ok() && !is_named)
    return allowed;
  SourceControl control(address, options_.connect_to_source, timeout);
  Result<SourceState> state = control.any_state();
  if (!state.ok()) return state.status();
  Result<WriteSettings> settings = control.settings();
  if (!settings.ok()) return settings.status();
  return Server{std::move(control), std::move(*state), std::move(*settings)};
}

Status SourceFence::probe(const ImportPosition& position, const std::set<std::string>& silent,
                          std::chrono::milliseconds timeout) {
  former_masters_ = position.former_masters;
  Result<SourceState> state = source_.state();
  if (!state.ok()) return state.status();
  state_ = std::move(*state);
  Result<WriteSettings> settings = source_.settings();
  if (!settings.ok()) return fencing::of_source(settings.status());
  settings_ = std::move(*settings);
  if (Status probed = probe_replicas(timeout); !probed.ok()) return probed;
  probe_former_masters(silent);
  if (!options_.replicas) probe_disconnected(position.seen_replicas, silent);
  return {};
}

bool SourceFence::will_fence(const std::string& run_id) const {
  return run_id == state_.run_id || std::ranges::any_of(replicas_, [&](const Server& one) {
           return one.state.run_id == run_id;
         });
}

// Sentinel makes a replaced master a replica some seconds later, and may promote it again.
void SourceFence::probe_former_masters(const std::set<std::string>& silent) {
  for (const auto& [address, run_id] : former_masters_) {
    if (address == options_.source) continue;
    Result<Server> server = silent.contains(address) ? Status::unavailable("it does not answer")
                                                     : inspect(address, kProbeTimeout);
    if (server.ok() && will_fence(server->state.run_id)) continue;
    if (server.ok() && server->state.run_id != run_id && server->state.master != options_.source &&
        !state_.has_history(server->state.id) && !state_.has_history(server->state.previous_id)) {
      server = Status::invalid("the server at that address shares no history with the source");
    }
    if (server.ok()) {
      print_once("the cut-over will also block the former master " + printable(address));
      replicas_.push_back(std::move(*server));
    } else {
      print_once("warning: the cut-over will not block the former master " + printable(address) +
                 ": " + without_advice(server.status().message()) +
                 "; keep it stopped, because a failover could make it take writes again");
    }
  }
}

// Sentinel prefers a connected replica, but promotes such a one if it must.
void SourceFence::probe_disconnected(const std::set<std::string>& seen,
                                     const std::set<std::string>& silent) {
  for (const std::string& address : seen) {
    const auto is_there = [&](const Server& one) { return one.control.address() == address; };
    if (address == options_.source || fencing::has(state_.replicas, address) ||
        former_masters_.contains(address) || std::ranges::any_of(replicas_, is_there)) {
      continue;
    }
    Result<Server> replica = silent.contains(address) ? Status::unavailable("it does not answer")
                                                      : inspect(address, kProbeTimeout);
    if (!replica.ok() || !state_.has_history(replica->state.id)) {
      print_once("warning: the replica " + printable(address) +
                 " has disconnected, so the cut-over will not block it; make sure that it has not "
                 "been promoted, and keep it stopped");
    } else if (!will_fence(replica->state.run_id)) {
      replicas_.push_back(std::move(*replica));
    }
  }
}

Status SourceFence::probe_replicas(std::chrono::milliseconds timeout) {
  replicas_.clear();
  std::vector<std::string> addresses = options_.replicas.value_or(std::vector<std::string>());
  std::vector<std::string> listed;
  const auto discover = [&](const std::vector<std::string>& found) {
    for (const std::string& address : found) {
      listed.push_back(address);
      if (!options_.replicas && !fencing::has(addresses, address)) addresses.push_back(address);
    }
  };
  discover(state_.replicas);
  std::string problems;
  for (size_t i = 0; i < addresses.size(); ++i) {
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): discover() grows the vector
    const std::string address = addresses[i];
    if (i == fencing::kReplicasMax)
      return fencing::replicas_failed("there are too many replicas; ");
    print_once("logging in to the replica " + address + ", which the cut-over will block");
    Result<Server> replica = inspect(address, timeout);
    if (!replica.ok()) {
      problems += fencing::of_replica(address, replica.status());
      continue;
    }
    const SourceState& state = replica->state;
    const auto is_same = [&](const Server& one) { return one.state.run_id == state.run_id; };
    if (state.run_id == state_.run_id && options_.replicas) {
      problems += fencing::of_replica(address, Status::invalid("it is the source itself"));
    } else if (state.run_id == state_.run_id) {
      print_once(address + " is the source itself; a replica that announces it is not blocked");
    } else if (!state.is_replica || (state.has_master_link && !state_.has_history(state.id))) {
      problems += fencing::of_replica(address, Status::invalid("it does not replicate the source"));
    } else if (std::ranges::none_of(replicas_, is_same)) {
      discover(state.replicas);
      replicas_.push_back(std::move(*replica));
    }
  }
  if (options_.replicas && problems.empty()) report_unfenced(listed);
  return fencing::replicas_failed(problems);
}

// A named replica may be listed under another address, and the loader must not log in there to
// find out. So it compares the numbers.
void SourceFence::report_unfenced(const std::vector<std::string>& listed) {
  const ptrdiff_t aliases = std::ranges::count_if(replicas_, [&](const Server& one) {
    return one.state.has_master_link && !fencing::has(listed, one.control.address());
  });
  ptrdiff_t unfenced = -aliases;
  std::string names;
  for (const std::string& address : listed) {
    if (options_.replicas && fencing::has(*options_.replicas, address)) continue;
    if (former_masters_.contains(address)) continue;
    ++unfenced;
    names += (names.empty() ? "" : ", ") + address;
  }
  if (unfenced <= 0) return;
  print_once("as --block-replicas asks, the cut-over will not block " +
             (aliases == 0 ? "" : std::to_string(unfenced) + " of ") + names +
             "; such a replica takes writes if it is promoted");
}

void SourceFence::print_once(const std::string& line) {
  if (fencing::has(printed_, line)) return;
  printed_.push_back(line);
  note("load", line);
}

std::vector<Fence> SourceFence::add_to(std::vector<Fence> fences) const {
  const std::vector<Fence> earlier = fences;
  const auto add = [&](const std::string& address, const std::string& run_id, WriteSettings now) {
    if (now.is_fence()) {
      const Fence* const known = find_fence(earlier, address, run_id);
      if (known == nullptr) return;  // it is not this migration's fence, so it is never lifted
      now = known->before;
    }
    // After a failover, the address may have passed to another of the servers.
    const auto is_same = [&](const Fence& one) { return !run_id.empty() && one.run_id == run_id; };
    if (std::erase_if(fences, is_same) == 0) {
      std::erase_if(fences, [&](const Fence& one) { return one.address == address; });
    }
    fences.push_back({address, run_id, std::move(now)});
  };
  add(source_.address(), state_.run_id, settings_);
  for (const Server& replica : replicas_) {
    add(replica.control.address(), replica.state.run_id, replica.settings);
  }
  return fences;
}

Status SourceFence::block_replicas() {
  for (Server& replica : replicas_) {
    const Status fenced = replica.control.configure(replica.settings.fence());
    if (fenced.ok()) continue;
    return fencing::replicas_failed(fencing::of_replica(replica.control.address(), fenced));
  }
  return {};
}

Status SourceFence::fence_source() {
  return fencing::of_source(source_.configure(settings_.fence()));
}

// Returns the run id of the server at `address`, which has no fence of `fences` afterwards.
Result<std::string> SourceFence::lift_at(const std::string& address,
                                         const std::vector<Fence>& fences) const {
  Result<Server> server = inspect(address, SourceControl::kTimeout);
  if (!server.ok()) return server.status();
  const Fence* const fence = find_fence(fences, address, server->state.run_id);
  if (fence != nullptr && server->settings.is_fence()) {
    if (Status lifted = server->control.configure(fence->before); !lifted.ok()) return lifted;
  }
  return server->state.run_id;
}

std::vector<Fence> SourceFence::lift(std::vector<Fence> fences, const ImportPosition& position) {
  if (fences.empty()) return {};
  former_masters_ = position.former_masters;
  // The source comes first, because its clients wait. A failover may have changed its address.
  const Result<std::string> at_source = lift_at(source_.address(), fences);
  if (fences.front().run_id.empty() && at_source.ok()) {
    // Version 0.4 did not store the replicas.
    if (const Status found = probe(position, {}); !found.ok()) {
      note("load", found.message());
      return fences;
    }
    fences = add_to(std::move(fences));
  }
  std::vector<Fence> remaining;
  for (const Fence& fence : fences) {
    if (at_source.ok() && *at_source == fence.run_id) continue;
    const Result<std::string> found =
        fence.address == source_.address() ? at_source : lift_at(fence.address, fences);
    Status lifted = found.status();
    if (found.ok() && *found != fence.run_id &&
        std::ranges::count(fences, *found, &Fence::run_id) > 0) {
      lifted = Status::unavailable("that address has passed to another server");
    }
    if (lifted.ok()) continue;
    note("load", "cannot unblock writes to " + printable(fence.address) + ": " +
                     without_advice(lifted.message()));
    remaining.push_back(fence);
  }
  return remaining;
}

}  // namespace ram::cli
