#include "sim/small/site.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <tuple>

namespace ram::sim::small {
namespace {

constexpr Duration kTickInterval = std::chrono::milliseconds(20);
constexpr Duration kLeaveTimeout = std::chrono::seconds(5);
// A process that starts dials at once. After a cut, the links need a second or two.
constexpr Duration kMeetingAfterStart = std::chrono::milliseconds(500);
constexpr Duration kMeetingAfterCut = std::chrono::milliseconds(2'500);
constexpr size_t kTooLittleMemory = 16 << 10;

Swarm default_swarm() {
  using std::chrono::microseconds;
  Swarm swarm;
  swarm.pass_max = microseconds(100);
  swarm.timer_late = microseconds(200);
  swarm.read_step_max = microseconds(1'000);
  return swarm;
}

std::pair<size_t, size_t> pair_of(const Process& a, const Process& b) {
  return {std::min(a.number(), b.number()), std::max(a.number(), b.number())};
}

auto log_end_of(const consensus::Replica& replica) {
  return std::tuple(replica.term_at(replica.last()), replica.last());
}

}  // namespace

Site::Site(World& world, const Setup& setup)
    : world_(world),
      setup_(setup),
      random_(world.stream("site")),
      swarm_(default_swarm()),
      no_network_(world, /*ordered=*/true, {}, nullptr, nullptr, nullptr),
      links_(world, setup) {
  tick();
}

// ---- actions ----

Process& Site::start(Launch launch) {
  const size_t number = places_.size();
  swarm_.limits.emplace_back();
  if (setup_.finding != Finding::kDiscovery) swarm_.watchdogs.insert(number);
  Place::Setup where;
  where.number = number;
  where.name = launch.name;
  where.address = launch.address();
  const auto on_pass = [this, number](Place&) {
    for (Observer* const observer : observers_) observer->on_pass(processes_[number]);
  };
  const auto on_dying = [this, number](Place&) { on_ending(processes_[number]); };
  Place& place = *places_.emplace_back(
      std::make_unique<Place>(world_, no_network_, swarm_, std::move(where), on_pass, on_dying));
  Process& process = processes_.emplace_back(std::move(launch), place, world_.now());
  place.set_options([this, &process](node::CoreOptions& options) { configure(process, options); });
  place.set_network({.attach =
                         [this, &process](NodeId incarnation) {
                           owners_[incarnation] = &process;
                           process.incarnated = world_.now();
                           has_new_list_.erase(process.number());
                           return links_.attach(process, incarnation);
                         },
                     .send_crash_notice =
                         [this, &process](const std::string& address, node::Pieces notice) {
                           links_.send_crash_notice(process, address, std::move(notice));
                         }});
  std::string list;
  for (const std::string& address : process.options.join) list += " " + address;
  world_.line("START ", process.label(), process.may_vote() ? "" : ", non-voting",
              process.options.lacks_memory ? ", with too little memory" : "",
              process.options.is_unmarked ? ", unmarked" : "", "; join:", list);
  links_.listen(process);
  publish_dns_name(process);
  living_.push_back(&process);
  last_unrest_ = world_.now();
  look();
  place.start();
  return process;
}

void Site::configure(Process& process, node::CoreOptions& options) const {
  options.join = process.options.join;
  options.askers = process.askers;
  options.non_voting = process.options.non_voting;
  if (process.options.lacks_memory) options.memory_bytes_max = kTooLittleMemory;
  // Before `ram shard init`, this option changes little but that mark.
  if (process.options.is_unmarked) options.shard = "unmarked";
  // As Runtime::waits_for_join_list().
  if (setup_.finding == Finding::kDiscovery && options.join.empty()) options.expect = 1;
  // The data is a thousand times smaller than in production, and so are the pieces of a copy.
  options.limits.state_piece_bytes = 1'000;
  if (setup_.has_short_logs) options.limits.log_entries = 40;
}

void Site::publish_dns_name(const Process& process) {
  if (process.options.dns_name.empty()) return;
  const auto publish = [this, &process] {
    if (process.has_exited) return;
    const auto is_rival = [&](const Process* other) {
      return other != &process && other->address == process.address;
    };
    if (std::ranges::any_of(living_, is_rival)) last_fault_ = world_.now();
    links_.set_dns(process.address, process.endpoint);
  };
  if (setup_.dns_late_max == Duration::zero()) return publish();
  world_.after(duration_up_to(random_, setup_.dns_late_max), publish);
}

void Site::stop(Process& process) {
  if (process.has_exited || process.stopped) return;
  process.stopped = last_unrest_ = world_.now();
  for (Observer* const observer : observers_) observer->on_stop(process);
  process.place.stop();
}

void Site::crash(Process& process, bool is_host_lost) {
  if (process.has_exited) return;
  const auto shares_host = [&](const Process* other) {
    return other != &process && other->options.ip == process.options.ip;
  };
  is_host_lost = is_host_lost && std::ranges::none_of(living_, shares_host);
  if (is_host_lost) {
    world_.line("POWER LOSS at ", process.options.ip);
    links_.switch_off(process.options.ip);
  }
  last_fault_ = world_.now();
  kill(process);
}

void Site::kill(Process& process) {
  world_.line("KILL ", process.label());
  process.has_exited = true;
  process.place.crash();
}

void Site::on_ending(Process& process) {
  if (!process.place.exit_status().ok()) {
    world_.fail(process.label() + " fails: " + process.place.exit_status().message());
  }
  process.askers = process.place.core().membership().founding().askers();
  process.has_exited |= process.stopped.has_value();
  if (process.has_exited) {
    process.exited = world_.now();
    std::erase(living_, &process);
    links_.close_port(process);
    last_unrest_ = world_.now();
  }
  for (Observer* const observer : observers_) observer->on_end(process);
}

void Site::freeze(Process& process, Duration span) {
  if (!process.runs()) return;
  world_.line("FREEZE ", process.label(), " for ", span / std::chrono::milliseconds(1), " ms");
  last_fault_ = world_.now();
  process.place.pause(span);
  look();
}

void Site::cut(const std::string& from, const std::string& to) {
  world_.line("CUT ", from.empty() ? "all" : from, " > ", to.empty() ? "all" : to);
  last_fault_ = world_.now();
  links_.cut(from, to);
  look();
}

void Site::mend() {
  if (links_.has_cuts()) world_.line("MEND");
  links_.mend();
}

void Site::repair() {
  mend();
  for (Process* const process : Processes(living_)) {
    if (process->has_exited || process->runs()) continue;
    world_.line("THAW ", process->label());
    process->place.wake();
  }
}

void Site::set_join(Process& process, std::vector<std::string> list) {
  if (list == process.options.join) return;
  process.options.join = list;
  has_new_list_[process.number()] = true;
  process.place.deliver([list = std::move(list)](node::NodeCore& core, Instant) {
    core.membership().suggest_addresses(list);
  });
}

bool Site::wait_until(const std::function<bool()>& condition, Duration limit, Duration step) {
  const WorldTime end = world_.now() + limit;
  while (!condition()) {
    if (world_.failed() || world_.now() >= end) return false;
    wait(step);
  }
  return true;
}

// What Runtime does around the core.
void Site::tick() {
  for (Process* const process : Processes(living_)) {
    if (!process->runs() || !process->place.lives()) continue;
    const node::Membership& membership = process->place.core().membership();
    if (process->stopped) {
      const WorldTime since =
          leaving_since_.try_emplace(process->number(), world_.now()).first->second;
      if (world_.now() < since + kLeaveTimeout + process->extension()) continue;
      world_.line(process->label(), " exits at its --leave-timeout");
      process->place.crash();
    } else if (has_new_list_.contains(process->number()) && membership.uncommitted()) {
      process->place.reincarnate();
    }
  }
  look();
  world_.after(kTickInterval, [this] { tick(); });
}

// ---- knowledge ----

void Site::look() {
  for (const Process* const a : living_) {
    if (!a->runs() || a->stopped) last_unrest_ = world_.now();
    for (const Process* const b : living_) {
      if (a == b) break;
      if (are_connected(*a, *b)) {
        connected_since_.try_emplace(pair_of(*a, *b), world_.now());
      } else {
        connected_since_.erase(pair_of(*a, *b));
        last_unrest_ = world_.now();
      }
    }
  }
  for (Observer* const observer : observers_) observer->on_tick();
}

Process* Site::find(NodeId incarnation) const {
  const auto found = std::ranges::find_if(living_, [&](const Process* process) {
    return process->place.lives() && process->place.id() == incarnation;
  });
  return found == living_.end() ? nullptr : *found;
}

bool Site::has_restarted(NodeId incarnation) const {
  const Process& first = owner_of(incarnation);
  return std::ranges::any_of(owners_, [&](const auto& entry) {
    const auto& [id, next] = entry;
    return id != incarnation && next->exited >= first.started &&
           next->options.name == first.options.name && next->options.ip == first.options.ip;
  });
}

bool Site::are_connected(const Process& a, const Process& b) const {
  return a.runs() && b.runs() && links_.can_dial(a, b) && links_.can_dial(b, a);
}

bool Site::had_met(const Process& a, const Process& b, WorldTime time) const {
  const auto found = connected_since_.find(pair_of(a, b));
  if (found == connected_since_.end() || !are_connected(a, b)) return false;
  const bool was_cut = found->second > std::max(a.started, b.started);
  return found->second + (was_cut ? kMeetingAfterCut : kMeetingAfterStart) <= time &&
         std::max(a.incarnated, b.incarnated) + kMeetingAfterStart <= time;
}

// By the rules of a Raft election.
bool Site::has_quorum(const Processes& group, ClusterId cluster) {
  const auto can_vote = [&](const Process* process) {
    return process->replica() != nullptr && process->cluster() == cluster &&
           !process->replica()->installing();
  };
  return std::ranges::any_of(group, [&](const Process* candidate) {
    if (!can_vote(candidate) || !candidate->is_voter()) return false;
    const consensus::Configuration& members = candidate->replica()->latest();
    const auto votes = std::ranges::count_if(group, [&](const Process* voter) {
      const consensus::Server* const server =
          can_vote(voter) ? members.find(voter->place.id()) : nullptr;
      return server != nullptr && server->role == consensus::Role::kVoter &&
             log_end_of(*voter->replica()) <= log_end_of(*candidate->replica());
    });
    return static_cast<size_t>(votes) >= members.majority();
  });
}

}  // namespace ram::sim::small
