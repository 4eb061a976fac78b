#include "sim/run.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/users_table.h"
#include "sim/ambush.h"
#include "sim/checkers/agreement.h"
#include "sim/checkers/claims.h"
#include "sim/checkers/durability.h"
#include "sim/checkers/guards.h"
#include "sim/checkers/held_records.h"
#include "sim/checkers/leaders.h"
#include "sim/checkers/old_data.h"
#include "sim/checkers/rooms.h"
#include "sim/checkers/stored_data.h"
#include "sim/checkers/votes.h"
#include "sim/copies/copies_run.h"
#include "sim/disk_faults.h"
#include "sim/faults.h"
#include "sim/finale.h"
#include "sim/fleet/fleet_run.h"
#include "sim/levels.h"
#include "sim/loss.h"
#include "sim/machine_faults.h"
#include "sim/operator/operator_run.h"
#include "sim/place.h"
#include "sim/raise/raise_run.h"
#include "sim/shards/shard_run.h"
#include "sim/sim_transport.h"
#include "sim/small/small_run.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/workloads/calls.h"
#include "sim/workloads/imports.h"
#include "sim/workloads/workload.h"
#include "sim/world.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

uint64_t whole_ms(Duration duration) {
  return static_cast<uint64_t>(duration / milliseconds(1));
}

Swarm swarm_for(World& world, const RunOptions& options) {
  Swarm swarm = draw_swarm(world, options.nodes, options.length);
  if (options.delay_stable) {
    for (node::CoreLimits& limits : swarm.limits) limits.stable_delay_scale = 100;
  }
  if (options.disks) draw_disks(world, swarm);
  if (options.small_rooms) draw_rooms(world, swarm);
  if (options.distant) draw_distance(world, swarm);
  if (options.machines) draw_machines(world, swarm);
  swarm.visits = options.visits;
  if (options.frozen_clocks) {
    swarm.pauses = true;
    swarm.clock_device = options.seed % 2 == 0 ? ClockDevice::kMarker : ClockDevice::kHostClock;
  }
  return swarm;
}

class Run {
 public:
  explicit Run(const RunOptions& options)
      : world_(options.seed, options.trace, options.trace_frames),
        swarm_(swarm_for(world_, options)),
        random_(world_.stream("run")),
        agreement_([this](const std::string& why) { world_.fail(why); },
                   [this](uint64_t word) { world_.trace().note(word); }),
        stage_(
            world_, swarm_, [this](Place& place) { turned(place); },
            [this](Place& place) {
              calls_.end_all_at(place);
              count_safeguards(place);
              agreement_.forget(place.id());
            }),
        claims_(stage_.places(), [this](const std::string& why) { world_.fail(why); }),
        network_(stage_.network()),
        places_(stage_.places()),
        calls_(world_, swarm_, history_),
        faults_(world_, swarm_, network_, history_, places_),
        levels_(world_, swarm_, faults_, places_),
        ambush_(world_, swarm_, network_, history_, places_, faults_),
        loss_(world_, swarm_, faults_, ambush_, agreement_, claims_, history_, places_),
        scene_{world_, swarm_, calls_, history_, {}},
        finale_(world_, swarm_, random_, places_, network_, faults_, calls_, history_, workloads_,
                dedicated_) {
    for (const auto& place : places_) scene_.places.push_back(place.get());
    make_workloads();
    if (options.collections) make_collection_workloads(options.single_tries);
  }

  // Calls end before what they point to.
  ~Run() {
    for (const auto& place : places_) {
      if (place->lives()) place->crash();
    }
  }

  RunResult go() {
    world_.line(describe(swarm_));
    start();
    advance(swarm_.length);
    finale_.check_acknowledged();
    ambush_.stop();
    levels_.stop();
    loss_.stop();
    finale_.heal();
    clients_stopped_ = true;
    finale_.end_calls();
    finale_.last_election();
    finale_.last_detour();
    finale_.last_upgrades();
    finale_.last_takeover();
    finale_.last_demotions();
    finale_.last_outage();
    finale_.last_acts();
    finale_.last_owner();
    finale_.last_ends();
    finale_.last_looks();
    finale_.last_verdict();
    expect_willing_leader(world_, stage_.places());
    check_rooms_at_rest();
    RunResult result;
    expect_guards_to_settle(world_, swarm_, places_, result.counters);
    finale_.check_histories(result.counters);
    if (!world_.failed() && !old_data_.wrong().empty()) world_.fail(old_data_.wrong());
    collect(result.counters);
    result.failure = world_.failure();
    result.trace_hash = world_.trace().hash();
    return result;
  }

 private:
  void make_workloads() {
    workloads_.push_back(make_registers(scene_));
    workloads_.push_back(make_counters(scene_));
    workloads_.push_back(make_bank(scene_));
    workloads_.push_back(make_ring(scene_));
    workloads_.push_back(make_lists(scene_));
    workloads_.push_back(make_boards(scene_));
    workloads_.push_back(make_expiring_keys(scene_));
    workloads_.push_back(make_scans(scene_));
    workloads_.push_back(make_messages(scene_));
    workloads_.push_back(make_watching(scene_));
    workloads_.push_back(make_locks(scene_));
    locks_ = workloads_.back().get();
    workloads_.push_back(make_attempts(scene_));
    bursts_ = make_bursts(scene_);
    reservations_ = make_reservations(scene_);
  }

  void make_collection_workloads(bool single_tries) {
    dedicated_.push_back(make_collections(scene_));
    dedicated_.push_back(make_queues(scene_, single_tries));
    dedicated_.push_back(make_patches(scene_));
    dedicated_.push_back(make_ranges(scene_));
    dedicated_.push_back(make_field_ttls(scene_));
    dedicated_.push_back(make_imports(scene_));
    dedicated_.push_back(make_series(scene_));
    dedicated_.push_back(make_change_pages(scene_));
  }

  Duration draw(Duration low, Duration high) {
    return Duration(static_cast<int64_t>(
        random_.between(static_cast<uint64_t>(low.count()), static_cast<uint64_t>(high.count()))));
  }

  void start() {
    const Duration spread = random_.one_in(2) ? milliseconds(10) : seconds(2);
    for (const auto& place : places_) {
      const bool founds = place->number() < swarm_.founders;
      world_.after(
          founds ? draw(milliseconds(0), spread) : draw(milliseconds(0), swarm_.length / 2),
          [&place] {
            if (!place->lives() && place->life() == 0) place->start();
          });
      for (size_t client = 0; client < swarm_.clients; ++client) {
        clients_.push_back(std::make_unique<Client>(
            Client{place.get(), world_.stream("client", place->number() * 1000 + client)}));
        think(*clients_.back());
      }
      for (size_t client = 0; client < 2 * dedicated_.size(); ++client) {
        clients_.push_back(std::make_unique<Client>(
            Client{place.get(), world_.stream("dedicated client", place->number() * 1000 + client),
                   dedicated_[client / 2].get(), /*is_dedicated=*/true}));
        think(*clients_.back());
      }
      if (!swarm_.machines.empty()) {  // so that a paused machine often holds a lock
        clients_.push_back(std::make_unique<Client>(
            Client{place.get(), world_.stream("locking client", place->number()), locks_}));
        think(*clients_.back());
      }
      if (!swarm_.reservations) continue;
      clients_.push_back(std::make_unique<Client>(Client{
          place.get(), world_.stream("reserving client", place->number()), reservations_.get()}));
      think(*clients_.back());
    }
    faults_.start();
    disk_faults_.start();
    machine_faults_.start();
    ambush_.start();
    loss_.start();
    levels_.start();
    if (!swarm_.rooms.empty()) administer();
  }

  // An operator adds users, and asks nodes that have dropped their data to save it.
  void administer() {
    if (clients_stopped_) return;
    Place& some = *places_[random_.below(places_.size())];
    if (some.lives() && random_.one_in(8)) {
      const KeyName user{std::string(kUsersTable), std::to_string(calls_.unique_value())};
      calls_.write(some, {{.edits = {{value::OperationKind::kPut, user, "on"}}}}, {},
                   [](const StoreOperation&) {});
    }
    for (const auto& place : places_) {
      if (!place->lives() || !place->has_disk() || place->slot().has_data()) continue;
      place->deliver([](node::NodeCore& core, Instant) { core.save([](const Status&) {}); });
    }
    world_.after(draw(milliseconds(1), milliseconds(200)), [this] { administer(); });
  }

  void check_rooms_at_rest() {
    if (swarm_.rooms.empty()) return;
    // Claims of the last transfers have to end first.
    const WorldTime due = world_.now() + swarm_.patience();
    while (!world_.failed() && !rooms_.look_at_rest().empty() && world_.now() < due) {
      advance(milliseconds(50));
    }
    if (world_.failed()) return;
    if (std::string wrong = rooms_.look_at_rest(); !wrong.empty()) world_.fail(std::move(wrong));
  }

  void advance(Duration span) {
    if (!world_.failed()) world_.run_until(world_.now() + span);
  }

  // ---- clients ----

  struct Client {
    Place* place;
    Random random;
    Workload* only = nullptr;  // null: it uses all workloads
    bool is_dedicated = false;
  };

  void think(Client& client) {
    const auto most = static_cast<uint64_t>(swarm_.think_max.count());
    world_.after(Duration(static_cast<int64_t>(client.random.below(most + 1))),
                 [this, &client] { act(client); });
  }

  void act(Client& client) {
    if (clients_stopped_) return;
    // With these further clients a small replication window can stay full, and the leader rightly
    // promotes nobody while a voter lags.
    if (client.is_dedicated && world_.now().time_since_epoch() >= swarm_.length) return;
    if (!client.place->lives()) {
      think(client);
      return;
    }
    if (ambush_.lull()) {
      workloads_[client.random.below(2)]->look(*client.place, client.random,
                                               [this, &client] { think(client); });
      return;
    }
    if (client.only != nullptr) {
      client.only->act(*client.place, client.random, [this, &client] { think(client); });
      return;
    }
    // Registers and counters more than the others: their checks see most; and attempts, the last of
    // them, as they need others that come between. Bursts seldom.
    const uint64_t draw = client.random.below(40);
    Workload& workload = draw == 0 && swarm_.bursts ? *bursts_
                         : draw < 20                ? *workloads_[draw % 2]
                         : draw < 36                ? *workloads_[draw % workloads_.size()]
                                                    : *workloads_.back();
    workload.act(*client.place, client.random, [this, &client] { think(client); });
  }

  // ---- looking at nodes ----

  void turned(Place& place) {
    loss_.look(place);
    agreement_.look(place.id(), place.core());
    claims_.look(world_.now(), world_.tick(), place);
    if (std::string wrong = votes_.look(place); !wrong.empty()) world_.fail(std::move(wrong));
    if (std::string wrong = held_records_.look(place); !wrong.empty())
      world_.fail(std::move(wrong));
    if (std::string wrong = durability_.look(place); !wrong.empty()) world_.fail(std::move(wrong));
    if (!swarm_.rooms.empty()) {
      if (std::string wrong = rooms_.look(place); !wrong.empty()) world_.fail(std::move(wrong));
    }
    old_data_.look(world_.now(), place);
    levels_.look(place);
    machine_faults_.look(place);
    ambush_.look();
    if (world_.events() % 8 == 0) place.core().check_invariants();
    if (world_.events() % 256 != 0) return;
    if (std::string wrong = stored_data_.look(place); !wrong.empty()) world_.fail(std::move(wrong));
  }

  void count_safeguards(const Place& place) {
    if (const consensus::Replica* replica = place.core().replica()) {
      for (size_t i = 0; i < std::size(guarded_); ++i)
        guarded_[i] += replica->counters().guarded[i];
    }
  }

  void collect(RunCounters& counters) {
    for (const auto& place : places_) {
      if (!place->lives()) continue;
      count_safeguards(*place);
      counters.moved_blocks += place->slot().compaction_status().moved_blocks;
    }
    count_basics(world_, stage_, history_, faults_, counters);
    const Agreement::Counters& agreed = agreement_.counters();
    counters.elections = agreed.elections;
    counters.entries = agreed.entries;
    counters.compactions = agreed.compactions;
    counters.states_joined = agreed.states_joined;
    counters.states_installed = agreed.states_installed;
    counters.drops = rooms_.drops();
    counters.ambushes = ambush_.plans();
    counters.upgrades = levels_.upgrades();
    counters.sources_died = ambush_.orphans();
    counters.receivers_left = loss_.counters().to_receivers;
    counters.joiners_best = loss_.counters().to_joiners;
    counters.joiners_best_targeted = loss_.counters().to_joiners_targeted;
    counters.losses = loss_.counters().losses;
    counters.recoveries = loss_.counters().asked;
    counters.resumes = durability_.resumes();
    counters.final_outages = finale_.has_lost_power() ? 1 : 0;
    disk_faults_.count(counters);
    machine_faults_.count(counters);
    counters.heal_ms = whole_ms(finale_.heal_time());
    std::copy(std::begin(guarded_), std::end(guarded_), counters.guarded);
  }

  World world_;
  const Swarm swarm_;
  Random random_;
  Agreement agreement_;
  History history_;
  Stage stage_;
  Claims claims_;
  Votes votes_{swarm_};
  HeldRecordsChecker held_records_{swarm_};
  StoredData stored_data_;
  OldData old_data_;
  SimNetwork& network_;
  Places& places_;
  Calls calls_;
  Faults faults_;
  DiskFaults disk_faults_{world_, swarm_, faults_, places_};
  MachineFaults machine_faults_{world_, swarm_, faults_, stage_};
  Durability durability_{swarm_, places_};
  Rooms rooms_{places_};
  Levels levels_;
  Ambush ambush_;
  Loss loss_;
  Scene scene_;
  std::vector<std::unique_ptr<Workload>> workloads_;  // registers, counters, and others
  std::vector<std::unique_ptr<Workload>> dedicated_;  // each has two clients on each node
  Workload* locks_ = nullptr;
  std::unique_ptr<Workload> bursts_;
  std::unique_ptr<Workload> reservations_;
  std::vector<std::unique_ptr<Client>> clients_;
  Finale finale_;
  bool clients_stopped_ = false;
  uint64_t guarded_[consensus::Counters::kNumbersEnd] = {};
};

}  // namespace

void count_basics(const World& world, Stage& stage, const History& history, const Faults& faults,
                  RunCounters& counters) {
  counters.runs = 1;
  counters.virtual_ms = whole_ms(world.now().time_since_epoch());
  counters.events = world.events();
  for (const auto& place : stage.places()) counters.visits += place->visits();
  const SimNetwork::Counters& net = stage.network().counters();
  counters.frames = net.frames;
  counters.bytes = net.bytes;
  counters.lost = net.lost;
  counters.repeated = net.repeated;
  counters.replayed = net.replayed;
  counters.cut_off = net.cut_off;
  counters.broken = net.broken;
  counters.bulk_frames = net.bulk_frames;
  const History::Counters& calls = history.counters;
  counters.reads = calls.reads;
  counters.leased = calls.leased;
  counters.waited = calls.waited;
  counters.reads_done = calls.reads_done;
  counters.writes = calls.writes;
  counters.writes_done = calls.writes_done;
  counters.writes_unknown = calls.writes_unknown;
  counters.writes_refused = calls.writes_refused;
  counters.fences_after_removal = calls.fences_after_removal;
  counters.groups = calls.groups;
  counters.groups_split = calls.groups_split;
  counters.conditions_failed = calls.conditions_failed;
  const Faults::Counters& struck = faults.counters();
  counters.crashes = struck.crashes;
  counters.leader_crashes = struck.leader_crashes;
  counters.founding_crashes = struck.founding_crashes;
  counters.reliefs = struck.reliefs;
  counters.partitions = struck.partitions;
  counters.one_way_cuts = struck.one_way_cuts;
  counters.storms = struck.storms;
  counters.pauses = struck.pauses;
  counters.drifts = struck.drifts;
  counters.transfers = struck.transfers;
  counters.evictions = struck.evictions;
  counters.leaves = struck.leaves;
  counters.writes_lost = calls.writes_lost;
  counters.quiet_ms = whole_ms(faults.quiet());
}

RunResult run(const RunOptions& options) {
  if (options.raise) return run_raise(options);
  if (options.small) return small::run_small(options);
  if (options.copies) return copies::run_copies(options);
  if (options.fleet) return run_fleet(options);
  if (options.has_operator) return run_with_operator(options);
  return options.shards ? run_shards(options) : Run(options).go();
}

}  // namespace ram::sim
