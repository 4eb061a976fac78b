#include "runtime/runtime.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/host.h"
#include "base/limits.h"
#include "base/named_thread.h"
#include "base/own_descriptors.h"
#include "base/platform.h"
#include "base/reason.h"
#include "base/timeouts.h"
#include "base/watchdog.h"
#include "net/address.h"
#include "net/clock_boot.h"
#include "net/loop.h"
#include "net/timer.h"
#include "node/membership/voter_rules.h"
#include "node/node_core.h"
#include "node/writes/write_group.h"
#include "options/option_table.h"
#include "ram/version.h"
#include "runtime/data_directory.h"
#include "runtime/directory.h"
#include "runtime/listening.h"
#include "runtime/node_options.h"
#include "runtime/node_thread.h"
#include "runtime/peer_links.h"
#include "runtime/runtime_log.h"
#include "store/store.h"
#include "tls/live_context.h"
#include "tls/sha256.h"

namespace ram::node {
namespace {

// Vectors that a burst has grown beyond this give their memory back.
constexpr size_t kCallsKept = 16'384;
// How long after the listening time calls still wait for a bootstrap that is near.
constexpr Duration kBootstrapPatience = std::chrono::seconds(2);
// More than this is worth a wake-up, and would keep an I/O thread from its clients.
constexpr size_t kVisitWritesMax = 4;
constexpr size_t kVisitBytesMax = size_t{16} << 10U;

uint64_t entropy() {
  uint64_t word = 0;
  while (word == 0) {  // 0 means "none"
    word = platform::random_word();
  }
  return word;
}

// Nodes are compared by address, and each takes the others' addresses from its own join list.
std::vector<std::string> canonical(const std::vector<std::string>& list) {
  std::vector<std::string> addresses;
  for (const std::string& item : list) {
    std::string address = net::Address::parse(item)->canonical().text();
    if (std::ranges::find(addresses, address) == addresses.end()) {
      addresses.push_back(std::move(address));
    }
  }
  return addresses;
}

// The address to which other nodes send clients; empty if no client could dial it. `peers` is the
// address at which peers dial this node.
std::string client_address(const std::string& given, const net::Address& peers) {
  if (given.empty()) return {};
  net::Address address = *net::Address::parse(given);
  if (address.port == 0) return {};
  if (is_wildcard(address.host)) address.host = peers.host;
  return address.text();
}

net::PeerSecurityOptions security_of(const NodeOptions& options, bool has_password_file = false) {
  return {.files = {.certificate = options.tls_cert,
                    .key = options.tls_key,
                    .authorities = options.tls_ca,
                    .secrets = options.cluster_secret_file,
                    .secrets_text = options.cluster_secret,
                    .key_password = options.tls_key_password_file},
          .secret_optional = options.cluster_secret_optional,
          .tls_required = options.cluster_tls_required,
          .insecure = options.insecure,
          .has_password_file = has_password_file};
}

// A server uses these files for its clients, even if its peers do not.
bool ignores_tls_files(const NodeOptions& options) {
  const tls::Files files = security_of(options).files;
  if (options.server_status || files.has_secrets()) return false;
  if (tls::peers_show_certificates(files, options.cluster_secret_optional)) return false;
  return !files.certificate.empty() || !files.key.empty() || !files.authorities.empty();
}

// A node that has yet to resume from its disk is a member, although its role is kJoining.
bool is_outsider(const NodeStatus& status) {
  return status.role == NodeRole::kJoining && !status.disk.loading &&
         status.disk.start != DiskStart::kResumed;
}

// `failures` has the resolver's message for each address.
std::string describe_unresolved(const std::map<std::string, std::string>& failures) {
  if (failures.empty()) return {};
  std::string names;
  for (const auto& [address, why] : failures)
    names.append(names.empty() ? "" : ", ").append(address);
  return "DNS to answer for " + names + " (" + failures.begin()->second + ")";
}

MemoryShares shares_of(const NodeOptions& options, const ProcessMemory& memory, uint64_t room,
                       size_t limit) {
  MemoryShares shares =
      room == 0 ? MemoryShares::of_embedded_node(limit) : MemoryShares::of_server(room, limit);
  const size_t usual = NodeOptions().watch_history_bytes;
  const bool is_given = memory.is_history_given || options.watch_history_bytes != usual;
  shares.history = is_given ? MemoryShares::kAny : std::min(shares.history, 4 * usual);
  return shares;
}

Status check_may_start(const NodeOptions& options, const ShardFlags& shard) {
  if (Status status = check_options(options); !status.ok()) return status;
  if (Status status = check_split_from(shard.split_from); !status.ok()) return status;
  return net::Loop::check_room();
}

// A demotion counts only once it is committed.
bool counts_as_voter(const node::LocalNode& local) {
  if (!local.has_replica()) return false;
  const auto votes_in = [&local](const consensus::Configuration& members) {
    const consensus::Server* const self = members.find(local.id());
    return self != nullptr && self->role == consensus::Role::kVoter;
  };
  return votes_in(local.replica().latest()) || votes_in(local.replica().committed());
}

}  // namespace

// ---- life ----

Result<std::unique_ptr<Runtime>> Runtime::start(NodeOptions options, ShardFlags shard,
                                                ProcessMemory memory, bool has_password_file) {
  return start(std::move(options), net::read_clocks, std::move(shard), std::move(memory),
               has_password_file);
}

Result<std::unique_ptr<Runtime>> Runtime::start(NodeOptions options, ReadClocks read_clocks,
                                                ShardFlags shard, ProcessMemory memory,
                                                bool has_password_file) {
  keep_standard_descriptors();
  if (Status status = check_may_start(options, shard); !status.ok()) return status;
  std::unique_ptr<Runtime> runtime(new Runtime(std::move(options), std::move(read_clocks)));
  runtime->shard_ = std::move(shard);
  runtime->has_password_file_ = has_password_file;
  runtime->room_ = memory.room;
  runtime->memory_ = std::move(memory);
  if (Status status = runtime->open_clock_device(); !status.ok()) return status;
  if (Status status = runtime->open_data_directory(); !status.ok()) return status;
  if (Status status = runtime->listen(); !status.ok()) return status;
  Result<SizedThread> thread = try_named_thread("ram-node", [&self = *runtime] { self.run(); });
  if (!thread.ok()) return thread.status();
  runtime->thread_ = *std::move(thread);
  return runtime;
}

Status Runtime::check(const NodeOptions& options, const ShardFlags& shard) {
  if (Status status = check_may_start(options, shard); !status.ok()) return status;
  if (const auto device = ClockDevice::open(options.clock_device); !device.ok()) {
    return device.status();
  }
  if (!options.data_dir.empty()) {
    if (Status status = DataDirectory::check(options); !status.ok()) return status;
  }
  const std::unique_ptr<Log> log = make_log(options);
  net::Loop loop;
  return net::PeerSecurity::open(loop, *log, security_of(options)).status();
}

void Runtime::copy_fixed_options(NodeOptions& options) const {
  const std::lock_guard lock(parameters_mutex_);
  if (!parameters_) return;
  options.failover_after = parameters_->failover_after;
  options.owner_timeout = parameters_->owner_timeout;
  options.voters_max = parameters_->voters_max;
  options.leases = parameters_->leases;
  options.clock_drift = parameters_->clock_drift_permille / 1000.0;
}

Runtime::Runtime(NodeOptions options, ReadClocks read_clocks)
    : options_(std::move(options)),
      read_clocks_(std::move(read_clocks)),
      hash_seed_(entropy()),
      log_(make_log(options_)),
      loop_(std::make_unique<net::Loop>()),
      mailbox_(kMailboxCallsMax, kMailboxBytesMax, [this] { loop_->wake(); }),
      slot_(std::make_unique<store::Store>(hash_seed_)),
      watches_(std::make_shared<changes::Watches>(options_.watch_history_bytes)),
      owners_(std::make_shared<owners::Owners>([] { return net::BootClock().now(); },
                                               [this] { loop_->wake(); }, entropy() >> 1)) {
  if (const std::atomic<bool>* flag = watchdog::revoked()) gate_.set_revoked_flag(*flag);
}

Runtime::~Runtime() {
  (void)stop();
}

Status Runtime::open_clock_device() {
  Result<std::unique_ptr<ClockDevice>> opened = ClockDevice::open(options_.clock_device);
  if (!opened.ok()) return opened.status();
  clock_device_ = std::move(*opened);
  gate_.witness().attach(clock_device_->devices());
  if (gate_.witness().is_watching()) {
    log_->info("local reads are guarded against pauses of this virtual machine by " +
               gate_.witness().devices().description);
  }
  return {};
}

Status Runtime::open_data_directory() {
  if (options_.data_dir.empty()) return {};
  if (is_own_file(options_.data_dir + "/lock")) {
    return with_reason(Reason::kDataDirectory,
                       Status::invalid("data-dir: the data directory " + options_.data_dir +
                                       " is in use by another node of this process; give each "
                                       "node its own directory"));
  }
  auto opened = DataDirectory::open(options_, [this] { loop_->wake(); });
  if (!opened.ok()) return opened.status();
  data_ = std::move(*opened);
  if (const std::string why = data_->why_unsafe(); !why.empty()) log_->warning(why);
  if (options_.name.empty()) name_ = data_->stored_name();
  for (const char* file : {"/dump.rdb", "/appendonlydir", "/appendonly.aof"}) {
    const std::string path = options_.data_dir + file;
    if (data_->stored_name().empty() && ::access(path.c_str(), F_OK) == 0) {
      log_->warning("ram does not load " + path + " by itself; use `ram load` or --bootstrap-from");
    }
  }
  return {};
}

Status Runtime::listen() {
  const auto on_frame = [this](const Peer& from, SharedBytes frame) {
    news_ = true;
    core_->receive(loop_->now(), from, std::move(frame));
  };
  const auto on_link_up = [this](const std::string& address, Lane lane) {
    news_ = true;
    core_->link_up(loop_->now(), address, lane);
  };
  const auto on_crash_notice = [this](std::string_view token) {
    news_ = true;
    core_->crash_notices().on_notice(loop_->now(), token);
  };
  Result<std::unique_ptr<net::PeerSecurity>> security =
      net::PeerSecurity::open(*loop_, *log_, security_of(options_, has_password_file_));
  if (!security.ok()) return security.status();
  if (ignores_tls_files(options_)) {
    log_->warning(
        "this node does not use TLS, because only some of tls_cert, tls_key and tls_ca are set; "
        "set all three, or cluster_secret_file");
  }
  links_ = std::make_unique<PeerLinks>(*loop_, *log_, entropy(), options_.failover_after,
                                       PeerLinks::Events{on_frame, on_link_up, on_crash_notice},
                                       PeerLinks::kUnusedMax, std::move(*security));
  const Result<net::Address> listen = net::Address::parse(options_.cluster_listen);
  RAM_CHECK(listen.ok());  // check_options
  if (Status status = links_->listen(*listen); !status.ok()) return status;
  net::Address advertised = *listen;
  advertised.port = links_->port();
  if (!options_.advertise.empty()) advertised = *net::Address::parse(options_.advertise);
  address_ = advertised.canonical().text();
  client_address_ = client_address(options_.advertise_client, advertised);
  if (allows_unauthenticated_peers(options_)) {
    log_->warning("--insecure: anyone who can reach " + address_ +
                  ", the peer address, can join, read and change everything; use "
                  "--cluster-secret-file to authenticate peers");
  }
  // No cluster can expect a member at a port that the kernel has just picked.
  if (listen->port != 0) {
    const bool is_local = listen->is_loopback() && advertised.is_loopback();
    listening_time_ = is_local ? kListeningTimeOnLoopback : kListeningTime;
    const bool resumes = data_ && !data_->stored_name().empty();
    calls_wait_for_listening_ = !resumes && !waits_for_join_list() && !options_.non_voting &&
                                !options_.no_bootstrap && shard_.split_from.empty();
  }
  if (name_.empty()) name_ = options_.name.empty() ? advertised.text() : options_.name;
  return {};
}

Status Runtime::stop() {
  shut_down(/*leaves=*/false);
  return left_;
}

Status Runtime::leave() {
  shut_down(/*leaves=*/true);
  if (!left_.ok() || !stayed_member_) return left_;
  std::string why = "it found no leader to remove it";
  if (!leaves_) why = "it was already stopping";
  if (options_.leave_timeout <= Duration::zero()) why = "--leave-timeout is 0";
  return Status::unavailable("stopped without having left, because " + why +
                             "; this node is still a member, and keeps its data directory");
}

void Runtime::retire() {
  listeners_.clear();
  log_.reset();
  options_ = {};
  slot_.replace(std::make_unique<store::Store>(hash_seed_));
  retired_epoch_ = store::epochs.advance();
}

bool Runtime::free_data() {
  if (store::epochs.passed() < retired_epoch_) return false;
  while (slot_.tick(SIZE_MAX)) continue;
  return true;
}

Status Runtime::stopped(std::string_view outcome) const {
  const std::string why = shows_failure_ ? ": " + failure_ : "";
  return Status::unavailable("the node has stopped" + why + std::string(outcome));
}

void Runtime::shut_down(bool leaves) {
  std::call_once(stopped_, [this, leaves] {
    if (!thread_.joinable()) return;
    RAM_CHECK(!on_own_thread());
    leaves_ = leaves;
    if (options_.leave_timeout <= Duration::zero()) {
      loop_->stop();
    } else {
      // This bypasses the mailbox, which may be full.
      leave_until_.store(after(options_.leave_timeout));
      loop_->wake();
    }
    thread_.join();
    stop_telling();
  });
}

void Runtime::depart() {
  if (leaves_) {
    core_->membership().leave();
  } else {
    core_->membership().stop();
  }
}

bool Runtime::stop_if_failed() {
  if (has_failed_) return true;
  Status failure = core_->failure();
  if (failure.ok()) return false;
  has_failed_ = true;
  left_ = std::move(failure);
  failure_ = left_.message();
  shows_failure_ = true;
  log_->error("this node stops: " + left_.message());
  loop_->stop();
  return true;
}

void Runtime::run() {
  is_node_thread = true;
  thread_id_.store(std::this_thread::get_id());
  timer_ = std::make_unique<net::Timer>(*loop_);
  timer_->start(loop_->now(), [this] { news_ = true; });
  loop_->on_wake([] {});  // waking is enough: each pass empties the mailbox
  loop_->on_pass([this] { pass(); });
  loop_->accept_visits();
  if (is_server()) loop_->make_visits();
  audience_->set_wake([this] { loop_->wake(); });
  make_core();
  loop_->run();
  if (left_.ok()) core_->membership().last_copy().warn_of_exit(loop_->now());
  stayed_member_ =
      data_ && (leave_deadline_ == kNever || core_->membership().departure().stays_member());

  // Close the mailbox first, because callbacks of the core's calls may try to submit new calls.
  std::vector<Call> left;
  mailbox_.close(left);
  for (Call& call : left) refuse(call, status_of(Pushed::kClosed));
  for (OkWait& wait : std::exchange(ok_waits_, {})) {
    wait.done(stopped());
  }
  for (Alarm& alarm : std::exchange(alarms_, {})) {
    alarm.done(stopped());
  }
  directory_.reset();
  owners_->close();
  audience_->close(stopped());
  watches_->history().close(stopped());
  core_.reset();  // the core reports that it is in no cluster
  audience_->close(stopped());
  watches_->history().close(stopped());
  links_.reset();
  timer_.reset();
  data_.reset();
  if (has_failed_ && options_.on_failure) options_.on_failure(left_);
  // From Node::stop(), kInvalid would mean that the node still runs.
  if (has_failed_) left_ = Status::unavailable(left_.message());
  // The system may reuse the id for another thread.
  thread_id_.store(std::thread::id());
}

void Runtime::make_core() {
  const size_t memory_limit =
      core_ ? core_->memory().own_limit(slot_.current()) : initial_memory_limit(options_);
  Remains remains;
  Askers askers = listening_time_ == Duration() ? Askers() : Askers(loop_->now() + listening_time_);
  if (core_) {
    askers = core_->membership().founding().askers();
    // The owners' keys belong to the previous incarnation, whose keys the other nodes release.
    owners_->lose_all();
    clock_trusted_ = core_->node().clock_trusted();
    remains = core_->take_remains();
  }
  directory_.reset();
  core_.reset();  // destroy the previous core first: both write to the slot
  CoreOptions core;
  core.kernel = lease::Kernel(platform::has_lease_clock() ? boot_id() : "");
  core.id = core.kernel.draw_id(entropy());
  core.name = name_;
  core.address = address_;
  core.client = client_address_;
  core.join = canonical(join_);
  join_changed_ = false;
  core.shard = shard_.name;
  core.split_from = canonical(shard_.split_from);
  for (const auto* list : {&core.join, &core.split_from}) {
    for (const std::string& name : Directory::names_in(*list)) core.names.insert(name);
  }
  std::vector<std::string> names(core.names.begin(), core.names.end());
  if (!options_.check_before_bootstrap.empty()) {
    core.check_before_bootstrap = canonical({options_.check_before_bootstrap}).front();
    if (!core.names.contains(core.check_before_bootstrap)) {
      names.push_back(core.check_before_bootstrap);
    }
  }
  // A core that expects a founder, and has no address to ask, bootstraps nothing.
  core.expect = waits_for_join_list() ? 1 : options_.expect;
  core.former = former_;
  core.askers = std::move(askers);
  core.parameters.failover_after = options_.failover_after;
  core.parameters.voters_max = static_cast<uint32_t>(options_.voters_max);
  core.parameters.leases = options_.leases;
  core.parameters.clock_drift_permille =
      static_cast<uint32_t>(std::lround(options_.clock_drift * 1000));
  core.parameters.owner_timeout = std::max<Duration>(
      options_.owner_timeout, Timeouts(options_.failover_after).owner_timeout_min);
  core.evict_after = options_.evict_after;
  if (options_.hold_level) {
    core.level = std::min(core.level, Level{static_cast<uint8_t>(*options_.hold_level)});
  }
  core.memory_bytes_max = memory_limit;
  core.when_full = options_.when_full;
  core.non_voting = options_.non_voting;
  core.no_read_lease = options_.no_read_lease;
  core.wants_local_reads = options_.reads == Reads::kLocal;
  core.avoid_leading = options_.avoid_leading;
  core.revisions_from_clock = options_.revisions_from_clock;
  if (options_.stay_while_needed) core.stay_max = options_.leave_timeout;
  if (data_) core.disk = &data_->directory();
  core.count_downtime = options_.count_downtime;
  core.no_bootstrap = options_.no_bootstrap;
  core.rename = options_.rename;
  core.keep_voters = options_.keep_voters;
  core.adopt_options = options_.adopt_options;
  core.given = options_.given;
  // A node with little memory for data also gets a small log. One record always fits.
  core.limits.log_bytes = std::clamp(options_.memory_bytes_max / 2, kRecordBytesMax, kLogBytesMax);
  core.limits.transfer_log_bytes =
      std::clamp(options_.memory_bytes_max, kRecordBytesMax, kTransferLogBytesMax);
  core.share_memory = [this](size_t limit) { return shares_of(options_, memory_, room_, limit); };
  if (is_server()) core.fitting_bytes = largest_limit(room_);
  // The calls of a program that embeds the node do not mark it as used.
  if (is_server()) core.limits.idle_after = Outbox::kIdleAfter;
  core.on_enter = [this](const machine::Parameters& parameters) {
    links_->adopt_failover_after(parameters.failover_after);
    const std::lock_guard lock(parameters_mutex_);
    parameters_ = parameters;
  };
  core.owners = owners_;
  core.server_status = options_.server_status;
  core.cpu_time = net::thread_cpu_time;
  core.clock_trusted = clock_trusted_;
  core.seed = entropy();
  core.hash_seed = hash_seed_;
  core.hash_token = tls::sha256_hex;
  if (watchdog::revoked() != nullptr) core.token_hash = core.hash_token(watchdog::token());
  links_->become(core.id, address_, name_);
  core_ = std::make_unique<NodeCore>(std::move(core), slot_, gate_, *audience_, *watches_,
                                     loop_->clock(), *links_, *log_);
  core_->take_over(std::move(remains));
  core_->start(loop_->now());
  const auto resolved = [this](const std::string& name, std::vector<std::string> addresses,
                               const std::vector<std::string>& ips) {
    core_->membership().resolved(loop_->now(), name, std::move(addresses), ips);
    news_ = true;
  };
  directory_ = std::make_unique<Directory>(*loop_, *log_, names, resolved);
  news_ = true;
}

// An incarnation keeps one join list for life. To the other nodes, a new list is a restart.
void Runtime::adopt_join_list() {
  if (join_changed_ && core_->membership().uncommitted() && leave_deadline_ == kNever) make_core();
}

// ---- passes ----

void Runtime::pass() {
  const bool owners_ended = owners_->take_ended();
  mailbox_.take(taken_);
  loop_->count_events(taken_.size());
  if (data_ && data_->finish_jobs()) news_ = true;
  const Instant now = look_at_clocks();
  for (Call& call : taken_) feed(now, call);
  if (owners_ended) {
    core_->ephemeral().end_owners();
    news_ = true;
  }
  if (leave_deadline_ == kNever && leave_until_.load() != kNever) {
    leave_deadline_ = leave_until_.load();
    depart();
    news_ = true;
  }
  taken_.clear();
  if (taken_.capacity() > kCallsKept) std::vector<Call>().swap(taken_);

  // Timeouts use the time up to which input was dispatched, so a long pass does not make peers look
  // silent.
  const Instant heard_until = loop_->dispatched_until();
  if (heard_until >= core_->next_deadline()) {
    core_->on_time(heard_until);
    news_ = true;
  }
  if (!std::exchange(news_, false) && !audience_->has_waiters()) return;
  core_->turn(now);
#if defined(RAM_TEST_SWITCHES)
  // Once per heartbeat, because it walks all waiting writes.
  if (now - core_->node().timeouts().heartbeat >= invariants_checked_) {
    invariants_checked_ = now;
    core_->check_invariants();
  }
#endif
  if (stop_if_failed()) return;
  if (memory_.current_room != nullptr && *memory_.current_room != room_) {
    room_ = *memory_.current_room;
    core_->on_resize(largest_limit(room_));
  }
  if (memory_.watch_allocator) memory_.watch_allocator(now, core_->node().shares().allocator);
  watchdog_.turn(now, *core_, *links_, *log_);
  if (directory_ && core_->cluster() && core_->node().is_described()) directory_->slow_down();
  if (core_->membership().needs_successor()) {
    log_->info("this node restarts as a new incarnation");
    former_ = core_->membership().former();
    make_core();
    if (leave_deadline_ != kNever) depart();
  }
  adopt_join_list();
  turn_ok_waits(now);
  ring_alarms(now);
  tell_listeners(now);
  turn_leaving(now);
  arm_timer(now);
}

// A visit with writes may run callbacks, and those of a program may rely on their thread.
bool Runtime::may_visit(size_t writes, size_t bytes) const {
  return is_server() && writes <= kVisitWritesMax && bytes <= kVisitBytesMax;
}

void Runtime::try_visit(FunctionRef<void()> work) {
  loop_->try_visit([&] {
    const std::thread::id owner = thread_id_.exchange(std::this_thread::get_id());
    work();
    thread_id_.store(owner);
  });
}

void Runtime::visit() {
  try_visit([this] { send_as_visitor(); });
  mailbox_.announce();  // whatever is left
}

void Runtime::send_as_visitor() {
  const Instant now = look_at_clocks();
  if (!news_ && core_->can_send_only(now)) {
    mailbox_.take_unannounced(taken_);
    for (Call& call : taken_) feed(now, call);
    if (!taken_.empty()) {
      visits_.fetch_add(1, std::memory_order_relaxed);
      core_->send_only(now);
      news_ = false;
    }
    taken_.clear();
  }
  // If the core has work left, the timer is due at once, and that wakes the owner.
  arm_timer(now);
}

bool Runtime::ask_as_visitor(Instant deadline, Trust trust, FenceDone& done) {
  const bool is_busy =
      net::Loop::any_runs_on_this_thread() && net::Loop::visitor_of_this_thread() == nullptr;
  if (is_busy || on_own_thread()) return false;
  bool has_asked = false;
  try_visit([&] {
    const Instant now = loop_->now();
    // The barrier must not overtake earlier calls. And a check of the clocks may run callbacks.
    if (news_ || !mailbox_.is_empty() || are_clocks_due(now) || !core_->can_ask_only(now)) return;
    visits_.fetch_add(1, std::memory_order_relaxed);
    core_->fence(now, deadline, trust, std::move(done));
    core_->ask_only(now);
    arm_timer(now);
    has_asked = true;
  });
  return has_asked;
}

NodeStatus Runtime::status(Instant now) const {
  NodeStatus status = core_->status(now);
  if (data_) data_->report_sync_times(status.disk);
  if (const std::string why = links_->reload_failure(); !why.empty()) {
    add_health_reason(status, HealthCode::kReloadFailed, why, tls::kReloadAdvice);
  }
  const auto add = [&status](const std::string& line) {
    if (!line.empty() && !status.waiting_for.empty()) status.waiting_for += "; ";
    status.waiting_for += line;
  };
  std::map<std::string, std::string> unresolved = links_->unresolved();
  if (directory_)
    unresolved.insert(directory_->unresolved().begin(), directory_->unresolved().end());
  if (status.role == NodeRole::kJoining) {
    if (waits_for_join_list() && core_->membership().uncommitted())
      status.waiting_for = "a join list";
    add(links_->refusals());
  } else if (!unresolved.empty()) {
    // The join list may name nodes that are gone for good.
    const std::vector<std::string> members = core_->node().peers().addresses_of_members();
    std::erase_if(unresolved,
                  [&](const auto& name) { return std::ranges::count(members, name.first) == 0; });
  }
  const std::string dns = describe_unresolved(unresolved);
  add(dns);
  // The core knows only that nothing answers.
  const auto joining = std::ranges::find(status.reasons, HealthCode::kJoining, &HealthReason::code);
  if (!dns.empty() && joining != status.reasons.end()) joining->text += "; waiting: " + dns;
  return status;
}

void Runtime::tell_listeners(Instant now) {
  if (listeners_.empty() || now < next_look_) return;
  listeners_taken_ -=
      std::erase_if(listeners_, [](const Listener& listener) { return listener.ear->has_ended(); });
  next_look_ = now + Timeouts(options_.failover_after).heartbeat;
  const NodeStatus status = core_->status(now);
  const std::vector<Member> members = core_->reporter().members(now);
  for (Listener& listener : listeners_) {
    for (const Event& event : listener.watch.look(status, members)) listener.ear->hear(event);
  }
}

Instant Runtime::leave_deadline() const {
  if (leave_deadline_ == kNever) return kNever;
  return leave_deadline_ + core_->membership().departure().extension();
}

void Runtime::turn_leaving(Instant now) {
  if (leave_deadline_ == kNever) return;
  const bool late = now >= leave_deadline();
  if (!late && !core_->membership().has_left()) return;
  const bool stays_member = core_->membership().departure().stays_member();
  const DiskInfo disk = core_->status(now).disk;
  if (stays_member && late && disk.state == DiskState::kPending && disk.damaged_files > 0) {
    left_ = Status::unavailable(
        "stopped before its missing or damaged files were saved again, because --leave-timeout is "
        "over; this node may not be able to restart from " +
        options_.data_dir);
    log_->error(left_.message());
    loop_->stop();
  } else if (stays_member) {
    log_->info("stopped; this node stays a member, and keeps its data in " + options_.data_dir);
    loop_->stop();
  } else if (core_->membership().has_left() || is_outsider(core_->status(now))) {
    log_->info(core_->node().has_replica() ? "left the cluster"
                                           : "stopped; this node is in no cluster");
    loop_->stop();
  } else if (!data_ && core_->status(now).members == 1) {
    left_ = Status::unavailable(
        "stopped with the only copy of the data, because no other node joined within "
        "--leave-timeout; restore a dump with --bootstrap-from");
    log_->error(left_.message());
    loop_->stop();
  } else if (!data_ && core_->node().has_replica() && core_->node().no_quorum(now) &&
             !node::is_durable(core_->node().replica().latest())) {
    left_ = Status::unavailable(
        "stopped without having left, because there was no quorum within --leave-timeout; this "
        "node's copy of the data is gone. If no other node has one, restore a dump with "
        "--bootstrap-from");
    log_->error(left_.message());
    loop_->stop();
  } else {
    left_ = Status::unavailable(
        std::string("stopped without having left: this node was not removed within "
                    "--leave-timeout, since that needs a majority of the ") +
        (counts_as_voter(core_->node())
             ? "other voters; they still count it as a voter until it comes back or is evicted"
             : "voters; it has no vote, and stays in their list of members until it comes back or "
               "is evicted"));
    log_->warning(left_.message());
    loop_->stop();
  }
}

bool Runtime::are_clocks_due(Instant now) const {
  return now < clocks_read_ || now - core_->node().timeouts().heartbeat >= clocks_read_;
}

// Runs at each heartbeat of the core, and whenever the clock has gone back. Returns the time after
// the check.
Instant Runtime::look_at_clocks() {
  constexpr Duration kBetweenEvidence = std::chrono::seconds(1);
  const Instant now = loop_->now();
  if (!are_clocks_due(now)) return now;
  clocks_read_ = now;
  core_->look_at_clocks(read_clocks_());
  if (now < evidence_read_ || now - evidence_read_ >= kBetweenEvidence) {
    evidence_read_ = now;
    gate_.witness().set_evidence(clock_device_->evidence());
  }
  core_->look_for_pause(now);
  return loop_->now();
}

void Runtime::feed(Instant now, Call& call) {
  if (auto* look = std::get_if<Look>(&call)) return (*look)(Status(), core_.get(), now);
  news_ = true;
  if (auto* group = std::get_if<std::shared_ptr<WriteGroup>>(&call)) {
    return core_->submit(now, *group);
  }
  auto& write = std::get<Write>(call);
  core_->submit(now, std::move(write.transaction), write.deadline, std::move(write.done),
                write.allow_oom, std::move(write.writers), write.in, write.queueing,
                std::move(write.flushed_by));
}

bool Runtime::is_listening() const {
  const Founding& founding = core_->membership().founding();
  if (founding.phase() == Phase::kFresh && core_->membership().has_met_member()) return false;
  return founding.askers().is_listening() || founding.is_near();
}

void Runtime::turn_ok_waits(Instant now) {
  if (ok_waits_.empty()) return;
  const NodeStatus status = this->status(now);
  std::vector<OkWait> waits = std::exchange(ok_waits_, {});
  for (OkWait& wait : waits) {
    if (status.state == NodeState::kOk || (wait.ends_with_listening && !is_listening())) {
      wait.done(Status());
    } else if (now >= wait.deadline) {
      const std::string why = status.waiting_for.empty() ? "" : "; " + status.waiting_for;
      wait.done(Status::unavailable("the node is " + std::string(state_name(status.state)) + why));
    } else {
      ok_waits_.push_back(std::move(wait));
    }
  }
}

void Runtime::ring_alarms(Instant now) {
  if (alarms_.empty()) return;
  const auto due = std::partition(alarms_.begin(), alarms_.end(),
                                  [now](const Alarm& alarm) { return alarm.when > now; });
  std::vector<Alarm> ringing(std::make_move_iterator(due), std::make_move_iterator(alarms_.end()));
  alarms_.erase(due, alarms_.end());
  for (Alarm& alarm : ringing) alarm.done(Status());
}

void Runtime::arm_timer(Instant now) {
  Instant next = std::max(core_->next_deadline(), now);
  for (const OkWait& wait : ok_waits_) next = std::min(next, wait.deadline);
  for (const Alarm& alarm : alarms_) next = std::min(next, alarm.when);
  next = std::min(next, leave_deadline());
  if (next == kNever) {
    timer_->cancel();
  } else {
    timer_->restart(next);
  }
}

// ---- calls of other threads ----

void Runtime::refuse(Call& call, const Status& why) {
  if (auto* look = std::get_if<Look>(&call)) return (*look)(why, nullptr, Instant());
  if (auto* write = std::get_if<Write>(&call)) return write->done(why, nullptr);
  std::get<std::shared_ptr<WriteGroup>>(call)->fail_all(why);
}

template <class Done, class Use>
Runtime::Call Runtime::input(Done done, Use use) {
  return [this, done = std::move(done), use = std::move(use)](const Status& status, const NodeCore*,
                                                              Instant now) mutable {
    if (!status.ok()) return done(status);
    news_ = true;
    use(now, std::move(done));
  };
}

Status Runtime::status_of(Pushed pushed) const {
  switch (pushed) {
    case Pushed::kYes:
      return {};
    case Pushed::kFull:
      return Status::overloaded(
          "too many calls wait at this node (at most " + std::to_string(kMailboxCallsMax) +
          ", and " + std::to_string(kMailboxBytesMax >> 20U) + " MiB); try again after a pause");
    case Pushed::kClosed:
      return stopped("; not applied");
  }
  return {};
}

void Runtime::push(Call call, size_t bytes) {
  const Status status = status_of(mailbox_.push(call, bytes));
  if (!status.ok()) refuse(call, status);
}

namespace {

thread_local const Runtime::ReservedWrites* innermost_reserved_writes = nullptr;

// For a call that nobody waits for.
void ignore(const Status& /*refusal*/) {}

}  // namespace

Runtime::ReservedWrites::ReservedWrites(const Runtime& runtime, InReservation in)
    : runtime_(runtime), in_(in), outer_(std::exchange(innermost_reserved_writes, this)) {}

Runtime::ReservedWrites::~ReservedWrites() {
  innermost_reserved_writes = outer_;
}

InReservation Runtime::ReservedWrites::of_this_thread(const Runtime& runtime) {
  for (const ReservedWrites* at = innermost_reserved_writes; at != nullptr; at = at->outer_) {
    if (&at->runtime_ == &runtime) return at->in_;
  }
  return {};
}

void Runtime::reserve(ReserveCall call) {
  FenceDone done = std::exchange(call.done, nullptr);
  push(input(std::move(done), [this, call](Instant now, FenceDone then) mutable {
    call.done = std::move(then);
    core_->reserve(now, std::move(call));
  }));
}

void Runtime::release(Nonce reservation) {
  push(input(ignore, [this, reservation](Instant, auto) { core_->release(reservation); }));
}

void Runtime::submit(Write write) {
  write.in = ReservedWrites::of_this_thread(*this);
  const size_t bytes = write.transaction.size();
  push(std::move(write), bytes);
}

void Runtime::submit(std::span<Write> writes) {
  size_t bytes = 0;
  const InReservation in = ReservedWrites::of_this_thread(*this);
  for (Write& write : writes) {
    write.in = in;
    bytes += write.transaction.size();
  }
  // In `ram serve`, a thread without a loop is a worker, which would only wait for the reply.
  const bool visits =
      may_visit(writes.size(), bytes) && !in.id && !net::Loop::any_runs_on_this_thread();
  const Announce when = visits ? Announce::kLater : Announce::kNow;
  const Status status = status_of(mailbox_.push_all(writes, bytes, writes.size(), when));
  if (!status.ok()) {
    for (const Write& write : writes) write.done(status, nullptr);
  } else if (visits) {
    visit();
  }
}

void Runtime::submit(std::span<std::shared_ptr<WriteGroup>> groups) {
  size_t bytes = 0;
  size_t calls = 0;
  for (const auto& group : groups) {
    bytes += group->transactions.size();
    calls += group->count;
  }
  net::Loop* const visitor =
      may_visit(calls, bytes) ? net::Loop::visitor_of_this_thread() : nullptr;
  if (visitor != nullptr) visitor->after_pass([this] { visit(); });
  const Announce when = visitor != nullptr ? Announce::kLater : Announce::kNow;
  const Status status = status_of(mailbox_.push_all(groups, bytes, calls, when));
  if (status.ok()) return;
  for (const auto& group : groups) group->fail_all(status);
}

void Runtime::fence(Instant deadline, Trust trust, FenceDone done) {
  if (ask_as_visitor(deadline, trust, done)) return;
  push(input(std::move(done), [this, deadline, trust](Instant now, FenceDone then) {
    core_->fence(now, deadline, trust, std::move(then));
  }));
}

void Runtime::wait_applied(LogIndex index, Instant deadline, FenceDone done) {
  push(input(std::move(done), [this, index, deadline](Instant now, FenceDone then) {
    core_->wait_applied(now, index, deadline, std::move(then));
  }));
}

void Runtime::wait_for_copies(size_t wanted, Instant deadline,
                              std::function<void(Result<size_t>)> done) {
  push(input(std::move(done), [this, wanted, deadline](Instant now, auto then) {
    core_->wait_for_copies(now, wanted, deadline, std::move(then));
  }));
}

void Runtime::wait_for_syncs(SyncedNodes wanted, Instant deadline,
                             Callback<Result<SyncedNodes>> done) {
  push(input(std::move(done), [this, wanted, deadline](Instant, const auto& then) {
    core_->wait_for_syncs(wanted.local, wanted.others, deadline, [then](bool local, size_t others) {
      then(SyncedNodes{local, others});
    });
  }));
}

void Runtime::save(FenceDone done) {
  if (options_.data_dir.empty()) {
    return done(Status::invalid("this node is memory-only; start it with a data directory"));
  }
  push(input(std::move(done), [this](Instant, FenceDone then) {
    if (!core_->cluster()) return then(Status::joining("this node has no data to save yet"));
    core_->save(std::move(then));
  }));
}

void Runtime::shard_report(Instant deadline, Callback<Result<ShardReport>> done) {
  // A callback of the core must not call the core, so this takes another pass.
  const auto report = [this, done = std::move(done)](const Status& barrier) {
    look([done, is_current = barrier.ok()](const Status& status, const NodeCore* core, Instant at) {
      if (!status.ok()) return done(status);
      ShardReport found = core->shard_report(at);
      if (!is_current) found.listened = {};
      done(std::move(found));
    });
  };
  look([this, deadline, report](const Status& status, const NodeCore* core, Instant at) {
    if (status.ok() && core->shard_report(at).listened > Duration()) {
      return fence(deadline, Trust::kQuorum, report);
    }
    report(Status::unavailable("this node does not lead"));
  });
}

void Runtime::shard_admin(ShardRequest request, Instant deadline, FenceDone done) {
  push(input(std::move(done),
             [this, request = std::move(request), deadline](Instant now, FenceDone then) {
               core_->shard_admin(now, request, deadline, std::move(then));
             }));
}

void Runtime::when_ok(Instant deadline, FenceDone done) {
  push(input(std::move(done), [this, deadline](Instant, FenceDone then) {
    ok_waits_.push_back({deadline, std::move(then)});
  }));
}

void Runtime::when_listened(FenceDone done) {
  if (!calls_wait_for_listening_) return done(Status());
  push(input(std::move(done), [this](Instant, FenceDone then) {
    const Instant end = core_->membership().founding().askers().listens_until();
    ok_waits_.push_back({end + kBootstrapPatience, std::move(then), /*ends_with_listening=*/true});
  }));
}

void Runtime::wake_at(Instant when, FenceDone done) {
  push(input(std::move(done), [this, when](Instant, FenceDone then) {
    alarms_.push_back({when, std::move(then)});
  }));
}

void Runtime::operate(AdminKind kind, std::string_view name, Instant deadline, FenceDone done) {
  push(input(std::move(done),
             [this, kind, member = std::string(name), deadline](Instant now, FenceDone then) {
               core_->operate(now, kind, member, deadline, std::move(then));
             }));
}

void Runtime::recover(bool others_are_dead, std::function<void(Result<std::string>)> done) {
  push(input(std::move(done), [this, others_are_dead](Instant now, auto then) {
    core_->recovery().recover(now, others_are_dead, std::move(then));
  }));
}

Status Runtime::set_join(std::vector<std::string> addresses) {
  NodeOptions changed = options_;
  changed.join = addresses;
  if (Status status = check_options(changed); !status.ok()) return status;
  Call call = Look([this, list = std::move(addresses)](const Status& status, auto, auto) {
    if (!status.ok() || list == join_) return;
    join_ = list;
    core_->membership().suggest_addresses(canonical(join_));
    join_changed_ = news_ = true;
  });
  return status_of(mailbox_.push(call, 0));
}

Result<std::shared_ptr<Listening::Inside>> Runtime::listen(
    std::function<void(const Event&)> listener) {
  Status status = Status::overloaded("this node has reached its limit for listeners, " +
                                     std::to_string(kListenersMax) +
                                     "; let one listener forward to the others");
  if (listeners_taken_.fetch_add(1) < kListenersMax) {
    auto ear = std::make_shared<Listening::Inside>(std::move(listener));
    Call call = input(ignore, [this, ear](Instant now, auto) {
      listeners_.push_back({ear, {}});
      next_look_ = now;
    });
    status = status_of(mailbox_.push(call, 0));
    if (status.ok()) return ear;
  }
  listeners_taken_.fetch_sub(1);
  return status;
}

Result<Watch> Runtime::watch(changes::Topic topic, const std::optional<Place>& after,
                             changes::Watches::Listener listener) {
  const std::lock_guard lock(delivery_mutex_);
  if (is_delivery_stopped_) return stopped();
  if (!delivery_thread_.joinable()) {
    Result<SizedThread> thread = try_named_thread("ram-watch", [this] {
      delivery_thread_id_.store(std::this_thread::get_id());
      watches_->deliver_until_stopped();
      delivery_thread_id_.store(std::thread::id());
    });
    if (!thread.ok()) return thread.status();
    delivery_thread_ = *std::move(thread);
  }
  return watches_->watch(std::move(topic), after, std::move(listener));
}

// Requires: the history is closed.
void Runtime::stop_telling() {
  {
    const std::lock_guard lock(delivery_mutex_);
    is_delivery_stopped_ = true;
  }
  watches_->stop();
  if (delivery_thread_.joinable()) delivery_thread_.join();
}

Runtime::Call Runtime::input(WaiterCall call) {
  return [this, call = std::move(call)](const Status& status, const NodeCore*, Instant now) {
    if (!status.ok()) return call(status, nullptr, now);
    news_ = true;
    call(status, &core_->waiters(), now);
  };
}

void Runtime::add_waiter(WaiterCall call) {
  push(input(std::move(call)));
}

void Runtime::change_waiter(WaiterCall call) {
  Call item = input(std::move(call));
  if (const Status status = status_of(mailbox_.force(item)); !status.ok()) refuse(item, status);
}

void Runtime::look(Look look) {
  push(std::move(look));
}

Instant Runtime::now() const {
  return loop_->now();
}

Instant Runtime::after(Duration timeout) const {
  const Instant start = now();
  if (timeout >= kNever - start) return kNever;
  return start + std::max(timeout, Duration::zero());
}

}  // namespace ram::node
