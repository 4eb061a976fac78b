#include "sim/place.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/hex.h"
#include "node/peer/member_description.h"
#include "node/peer/peer_message.h"
#include "sim/mutants/injected.h"

namespace ram::sim {

namespace {

constexpr std::string_view kLevels[] = {"debug", "info", "warning", "error"};

Duration random_delay(Random& random, Duration most) {
  return Duration(static_cast<int64_t>(random.below(static_cast<uint64_t>(most.count()) + 1)));
}

// Stands in for SHA-256: no simulated node tries to invert it.
std::string plain_hash(std::string_view token) {
  return hex_of(token);
}

MachineKind own_machine_kind(const Swarm& swarm, size_t place) {
  if (swarm.unguarded.contains(place)) return {Evidence::kNone};
  if (swarm.clock_device == ClockDevice::kNone) return {Evidence::kSteady};
  return {Evidence::kNamed, swarm.clock_device};
}

}  // namespace

class Place::Lines final : public Log {
 public:
  Lines(World& world, const Place& place) : world_(world), place_(place) {}
  void write(Severity severity, std::string_view line) override {
    world_.line(place_.name(), " ", kLevels[static_cast<size_t>(severity)], ": ", line);
  }
  bool enabled(Severity) const override { return world_.trace().has_text(); }

 private:
  World& world_;
  const Place& place_;
};

Place::Process::Process(NodeId own, uint64_t hash_seed)
    : id(own), slot(std::make_unique<store::Store>(hash_seed)) {
  gate.set_revoked_flag(revoked);
}

Place::Place(World& world, SimNetwork& network, const Swarm& swarm, Setup setup, Listener turned,
             Listener dying)
    : world_(world),
      network_(network),
      swarm_(swarm),
      setup_(std::move(setup)),
      turned_(std::move(turned)),
      dying_(std::move(dying)),
      random_(world.stream("place", setup_.number)),
      resolver_(world.stream("resolver", setup_.number)),
      visitor_(world.stream("visitor", setup_.number)),
      own_machine_(world, setup_.name, own_machine_kind(swarm, setup_.number),
                   draw_uptime(random_)),
      lines_(std::make_unique<Lines>(world, *this)),
      disk_(world, swarm.disk, setup_.number, setup_.name, [this] { finish_disk_jobs(); }),
      uses_disk_(swarm.disks.contains(setup_.number)),
      next_level_(swarm.levels.empty() ? kLevelOfThis : swarm.levels[setup_.number]),
      level_(next_level_) {}

Place::~Place() = default;

void Place::start() {
  if (!is_enabled_) return;
  ++processes_;
  if (!own_network_) network_.bind(number(), address());
  join_ = life_ == 0 ? setup_.join : setup_.rejoin;
  former_ = {};
  level_ = next_level_;
  disk_.close();
  live();
}

void Place::replace() {
  upgrade();
  former_ = core().membership().former();
  crash();
  level_ = next_level_;
  live();
}

void Place::reincarnate() {
  end_incarnation();
  live();
}

void Place::live() {
  ++life_;
  uint64_t drawn = random_.next() >> 1;
  // A wiped directory has no id to keep, so the bug derives one from the node's configuration.
  if (injected::bug("keepid") && disk_.files().empty()) drawn = number() + 1;
  const lease::Kernel kernel(machine_->boot_id());
  process_ = std::make_unique<Process>(kernel.draw_id(drawn == 0 ? 1 : drawn), random_.next());
  process_->missed_pauses_before = machine_->missed_pauses();
  machine_->add_process(number(), [this] { run_backlog(); });
  process_->gate.set_hash_bits(swarm_.gate_hash_bits);
  process_->gate.witness().attach(machine_->devices());
  process_->transport = own_network_
                            ? own_network_->attach(process_->id)
                            : std::make_unique<SimTransport>(network_, setup_.number, process_->id);
  process_->owners =
      std::make_shared<owners::Owners>([this] { return clock().now(); }, [this] { end_owners(); });
  node::CoreOptions options{.id = process_->id,
                            .name = name(),
                            .address = setup_.address,
                            .client = {},
                            .join = join_,
                            .names = {},
                            .expect = setup_.expect,
                            .former = former_,
                            .parameters = swarm_.parameters,
                            .evict_after = swarm_.evict_after,
                            .level = level_,
                            .memory_bytes_max = swarm_.memory_bytes_max,
                            .when_full = swarm_.when_full,
                            .non_voting = swarm_.non_voting.contains(setup_.number),
                            .seed = random_.next(),
                            .hash_seed = random_.next(),
                            .owners = process_->owners,
                            .limits = swarm_.limits[setup_.number],
                            .lease_times = swarm_.lease_times};
  exit_status_ = {};
  has_disk_ = uses_disk_;
  if (has_disk_) options.disk = &disk_.open();
  options.kernel = kernel;
  options.count_downtime = swarm_.count_downtime;
  options.shard = setup_.shard;
  options.split_from = setup_.split_from;
  options.hash_token = plain_hash;
  process_->has_watchdog = swarm_.watchdogs.contains(number());
  if (process_->has_watchdog) options.token_hash = plain_hash(token());
  if (!setup_.name_of_all.empty()) options.names = {setup_.name_of_all};
  options.rename = disk_.was_renamed();
  options.given.owner_timeout = true;
  options.keep_voters = swarm_.keep_voters;
  options.no_read_lease = swarm_.no_read_lease.contains(number());
  options.avoid_leading = swarm_.avoid_leading.contains(number());
  if (!swarm_.rooms.empty()) {
    options.share_memory = [shares = swarm_.rooms[number()]](size_t) { return shares; };
  }
  if (configure_) configure_(options);
  world_.line(name(), " starts as ", process_->id.value, ", of level ",
              static_cast<unsigned>(level_));
  world_.trace().note(process_->id.value);
  process_->core = std::make_unique<node::NodeCore>(
      std::move(options), process_->slot, process_->gate, *process_->audience, *process_->watches,
      clock(), *process_->transport, *lines_);
  deliver([](node::NodeCore& core, Instant now) { core.start(now); });
  if (has_disk_) finish_disk_jobs();  // of the incarnation before
  if (!setup_.name_of_all.empty()) resolve(world_.now());
}

void Place::resolve(WorldTime born) {
  world_.after(random_delay(resolver_, std::chrono::milliseconds(800)), [this, born, life = life_] {
    if (life != life_ || !lives() || core().cluster()) return;
    std::vector<std::string> doors = setup_.doors;
    if (world_.now() - born < std::chrono::seconds(2)) {
      std::erase_if(doors, [this](const std::string&) { return resolver_.one_in(4); });
    }
    deliver([name = setup_.name_of_all, doors](node::NodeCore& core, Instant now) {
      core.membership().resolved(now, name, doors);
    });
    resolve(born);
  });
}

void Place::end_owners() {
  const std::chrono::milliseconds delay(injected::bug("owner-late") ? 1'500 : 0);
  world_.after(delay, [this, life = life_] {
    if (life != life_ || !lives()) return;
    deliver([this](node::NodeCore& core, Instant) {
      if (process_->owners->take_ended()) core.ephemeral().end_owners();
    });
  });
}

void Place::note_use() {
  if (lives() && gate().use().mark()) deliver([](node::NodeCore&, Instant) {});
}

void Place::finish_disk_jobs() {
  deliver([this](node::NodeCore&, Instant) { disk_.run_completions(); });
}

NodeId Place::member() const {
  if (core().replica() != nullptr) return core().replica()->id();
  return has_disk_ && disk_.member() ? disk_.member() : id();
}

// Takes the node at its word: from here on it must be able to resume.
void Place::note_saved_id() {
  if (core().membership().is_loading_again()) return;
  if (core().membership().needs_successor()) return disk_.forget_member();
  if (core().membership().has_left() && disk_.files().empty()) return disk_.note_member({}, {});
  const consensus::Replica* const replica = core().replica();
  if (replica == nullptr) return;
  if (process_->is_stopping) return;
  // A node that leaves deletes its files before it is done.
  if (replica->latest().find(replica->id()) == nullptr) return disk_.forget_member();
  if (disk_.member() == replica->id() && disk_.cluster() == core().cluster()) return;
  disk_.forget_member();
  if (disk_status().state == node::DiskStatus::State::kOk) {
    disk_.note_member(core().cluster(), replica->id());
  }
}

std::string Place::token() const {
  return "watchdog's token" + hex_of(id().value);
}

// The notices travel as frames, so they too are lost, late and repeated.
void Place::revoke() {
  if (!process_->has_watchdog || core().replica() == nullptr) return;
  if (injected::bug("noteearly")) {
    world_.after(std::chrono::milliseconds(100), [this, life = life_] {
      if (life == life_ && lives()) process_->revoked = true;
    });
  } else {
    process_->revoked = true;
  }
  const Duration handshake = 2 * network_.weather().delay_max;
  for (const consensus::Server& server : core().replica()->latest().servers) {
    const auto peer = node::decode_description(server.description);
    if (!peer || server.id == member()) continue;
    const node::Heading heading{.cluster = core().cluster(),
                                .source = id(),
                                .destination = server.id,
                                .destination_incarnation = peer->incarnation};
    if (own_network_) {
      own_network_->send_crash_notice(peer->address,
                                      node::encode_frame(heading, node::CrashNotice{token()}));
      continue;
    }
    world_.after(handshake,
                 [this, heading, to = peer->address, notice = node::CrashNotice{token()}] {
                   network_.send(number(), heading.source, to, Lane::kControl,
                                 node::encode_frame(heading, notice));
                 });
  }
}

void Place::crash() {
  end_incarnation();
  disk_.close();
}

void Place::lose_power(Unsynced unsynced) {
  world_.line("POWER LOSS at ", name());
  if (lives()) {
    process_->has_watchdog = false;
    crash();
  }
  disk_.lose_power(unsynced);
  if (!machine_->has_processes()) machine_->reboot();
}

void Place::move_to(SimMachine& machine) {
  RAM_CHECK(!lives());
  machine_ = &machine;
}

void Place::stop() {
  world_.line("STOP ", name());
  process_->is_stopping = true;
  deliver([](node::NodeCore& core, Instant) { core.membership().stop(); });
}

void Place::exit() {
  if (std::exchange(process_->is_exiting, true)) return;
  exit_status_ = core().failure();
  world_.line(name(), " exits ", exit_status_.message());
  if (swarm_.disk.is_unattended && !exit_status_.ok() && !may_fail_ && !disk_.was_told_to_fail()) {
    world_.fail(name() + " exits without an I/O error: " + exit_status_.message());
  }
  world_.after(Duration(0), [this, life = life_] {
    if (life != life_ || !lives()) return;
    crash();
    if (!swarm_.disk.is_unattended) return;
    world_.after(random_delay(random_, swarm_.outage_max), [this, life] {
      if (life == life_ && !lives()) start();
    });
  });
}

void Place::end_incarnation() {
  dying_(*this);
  revoke();
  process_->owners->close();
  if (!own_network_) network_.on_crash(setup_.number);
  process_.reset();
  backlog_.clear();
  loop_backlog_.clear();
  pauses_left_ = 0;
  paused_until_ = stalled_until_ = resumed_at_ = world_.now();
  machine_->remove_process(number());
  asleep_since_.reset();
  turn_waits_ = false;
  ++timer_;
  armed_ = kNever;
}

void Place::pause(Duration span) {
  if (!lives() || paused()) return;
  paused_until_ = world_.now() + span;
  world_.at(paused_until_, [this, life = life_, until = paused_until_] {
    if (life == life_ && until == paused_until_) end_pause();
  });
}

void Place::throttle(Duration stopped, Duration running, int times) {
  pauses_left_ = times;
  if (times <= 0) return;
  pause(stopped);
  world_.after(stopped + running, [=, this] { throttle(stopped, running, pauses_left_ - 1); });
}

void Place::suspend(Duration span) {
  if (!lives() || paused()) return;
  asleep_since_ = world_.now();
  pause(span);
}

void Place::freeze(Duration span) {
  if (lives() && !paused()) machine_->pause(span);
}

void Place::stall(Duration span) {
  if (!lives() || paused() || stalled()) return;
  stalled_until_ = world_.now() + span;
  world_.at(stalled_until_, [this, life = life_, until = stalled_until_] {
    if (life == life_ && until == stalled_until_) execute([this] { end_stall(); });
  });
}

void Place::end_stall() {
  stalled_until_ = resumed_at_ = world_.now();
  std::deque<std::function<void()>> waiting;
  waiting.swap(loop_backlog_);
  for (const auto& step : waiting) execute_on_loop(step);
}

void Place::wake() {
  pauses_left_ = 0;
  stalled_until_ = world_.now();
  machine_->resume();
  end_pause();
}

void Place::end_pause() {
  paused_until_ = world_.now();
  if (asleep_since_) clock().slept(world_.now() - *asleep_since_);
  asleep_since_.reset();
  run_backlog();
}

// What cannot run yet is queued again.
void Place::run_backlog() {
  resumed_at_ = world_.now();
  std::deque<std::function<void()>> waiting;
  waiting.swap(backlog_);
  for (const auto& step : waiting) execute(step);
  if (!stalled()) end_stall();
}

void Place::execute_on_loop(const std::function<void()>& step) {
  execute([this, step] {
    if (stalled()) {
      loop_backlog_.push_back(step);
    } else {
      step();
    }
  });
}

void Place::execute(const std::function<void()>& step) {
  if (!lives()) return;
  if (paused()) {
    backlog_.push_back(step);
    return;
  }
  step();
}

void Place::run(std::function<void()> step) {
  execute(step);
}

void Place::deliver(Input input) {
  if (inside_) {  // from a callback: part of the pass that is under way
    input(core(), clock().now());
    return;
  }
  execute_on_loop([this, input = std::move(input)] { take(input); });
}

void Place::deliver_visit(Visit kind, Input input) {
  if (!swarm_.visits || inside_) return deliver(std::move(input));
  execute_on_loop([this, kind, input = std::move(input)] {
    // An audit needs a core with nothing left to do, so it begins with two passes.
    bool is_audited = may_visit(kind) && visitor_.one_in(4);
    if (is_audited) turn();
    is_audited = is_audited && may_visit(kind) && !turn_has_effects();
    if (may_visit(kind) && !visitor_.one_in(8)) {
      visit(kind, input, is_audited);
    } else {
      take(input);
    }
  });
}

bool Place::may_visit(Visit kind) const {
  if (turn_waits_) return false;
  const Instant now = clock().now();
  return kind == Visit::kWrites ? core().can_send_only(now) : core().can_ask_only(now);
}

bool Place::turn_has_effects() {
  const auto progress = [this] {
    const node::LocalNode& node = core().node();
    return std::tuple(world_.events_scheduled(), node.replica().last(), node.stable(),
                      node.applied());
  };
  bool sends = false;
  bool sends_pace = false;
  network_.set_observer([&](const SharedBytes& bytes) {
    const std::optional<node::Frame> frame = node::decode_frame(bytes);
    sends = true;
    sends_pace |= frame && std::holds_alternative<node::Pace>(frame->message);
  });
  const auto before = progress();
  inside_ = true;
  core().turn(clock().now());
  inside_ = false;
  network_.set_observer(nullptr);
  // Backpressure reacts to a leader's own write one pass later, after turn() as after a visit.
  const bool has_effects = !sends_pace && (sends || progress() != before);
  after_turn();
  return has_effects;
}

void Place::visit(Visit kind, const Input& input, bool is_audited) {
  ++visits_;
  const Instant now = clock().now();
  const node::LocalNode& node = core().node();
  const auto expect = [this](bool condition, const char* otherwise) {
    if (!condition) world_.fail("a visit at " + name() + " " + otherwise);
  };
  expect(!node.leader_watch().is_news(node.replica()), "precedes the pass for a new leader");
  const bool was_woken = node.is_woken();
  const LogIndex applied = node.applied();
  inside_ = true;
  input(core(), now);
  kind == Visit::kWrites ? core().send_only(now) : core().ask_only(now);
  inside_ = false;
  expect(node.applied() == applied, "applies an entry");
  expect(node.is_woken() || !was_woken, "cancels a pass that was due");
  // A leader's lease steps reset this time.
  expect(!node.leads() || node.leases().quiet(now) == Duration(0), "uses outdated leases");
  turned_(*this);
  if (is_audited && now < core().next_deadline()) {
    expect(!turn_has_effects(), "leaves work undone, and asks for no pass");
  } else {
    arm();
  }
}

void Place::take(const Input& input) {
  inside_ = true;
  input(core(), clock().now());
  inside_ = false;
  after_input();
}

void Place::after_input() {
  if (random_.one_in(64)) {
    inside_ = true;
    core().on_time(clock().now());
    inside_ = false;
  }
  if (swarm_.pass_max == Duration(0)) {
    turn();
    return;
  }
  if (turn_waits_) return;
  turn_waits_ = true;
  world_.after(random_delay(random_, swarm_.pass_max), [this, life = life_] {
    if (life != life_) return;
    execute_on_loop([this] {
      turn_waits_ = false;
      turn();
    });
  });
}

// As Runtime::look_at_clocks().
void Place::look_for_pause() {
  const Instant now = clock().now();
  if (now < process_->next_look) return;
  process_->next_look = now + core().node().timeouts().heartbeat;
  core().look_for_pause(now);
}

void Place::turn() {
  inside_ = true;
  look_for_pause();
  core().turn(clock().now());
  inside_ = false;
  after_turn();
}

void Place::after_turn() {
  if (!core().failure().ok()) return exit();
  turned_(*this);
  if (has_disk_) note_saved_id();
  if (process_->is_stopping &&
      (core().membership().has_left() || core().membership().needs_successor()))
    return exit();
  if (core().membership().needs_successor() || core().membership().has_left()) {
    world_.line(name(), core().membership().has_left() ? " has left" : " is spent");
    const bool left = core().membership().has_left();
    const Duration away = left ? random_delay(random_, swarm_.outage_max) : Duration(0);
    former_ = core().membership().former();
    world_.after(Duration(0), [this, life = life_, left, away] {
      if (life != life_ || !lives()) return;
      left ? crash() : end_incarnation();
      world_.after(away, [this, life, left] {
        if (life != life_ || lives()) return;
        if (left) {
          start();
        } else {
          live();
        }
      });
    });
  }
  arm();
}

void Place::arm() {
  const Instant deadline = core().next_deadline();
  if (deadline == armed_) return;
  armed_ = deadline;
  const uint64_t timer = ++timer_;
  if (deadline == kNever) return;
  // What is due already is another pass at once; a timer is as late as timers are.
  // With visits, that pass is sometimes late too, so that a write can come before it.
  const bool due = deadline <= clock().now() && !(swarm_.visits && visitor_.one_in(4));
  const WorldTime at =
      clock().when(deadline) +
      (due ? std::chrono::microseconds(1) : Duration(1) + random_delay(random_, swarm_.timer_late));
  world_.at(at, [this, timer] {
    if (timer != timer_ || !lives()) return;
    armed_ = kNever;
    deliver([](node::NodeCore& core, Instant now) { core.on_time(now); });
  });
}

}  // namespace ram::sim
