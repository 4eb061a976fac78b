#include "sim/shards/shard_run.h"

#include <algorithm>
#include <string>

#include "sim/checkers/claims.h"
#include "sim/checkers/false_alarms.h"
#include "sim/checkers/guards.h"
#include "sim/checkers/leaders.h"
#include "sim/disk_faults.h"
#include "sim/machine_faults.h"
#include "sim/shards/shard_disasters.h"
#include "sim/shards/shard_rescue.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// Shard c splits off a or b. Each range has one hash tag, often in its first or last slot.
std::vector<ShardLayout> draw_shards(Random& random, size_t nodes, bool has_disaster) {
  const auto border = [&random](size_t tag) {
    return static_cast<uint16_t>(random.one_in(2) ? slot_of(kHashTags[tag])
                                                  : slot_of(kHashTags[tag - 1]) + 1);
  };
  const SlotRange middle{border(1), border(2)};
  const SlotRange upper{middle.end, kSlotCount};
  const bool is_chain = random.one_in(2);
  std::vector<ShardLayout> shards = {{"a", 0, {0, middle.first}},
                                     {"b", 0, is_chain ? middle : upper},
                                     {"c", is_chain ? 1U : 0U, is_chain ? upper : middle}};
  size_t places = 0;
  for (ShardLayout& shard : shards) {
    const uint64_t dice = random.below(8);
    shard.nodes = nodes != 0 ? nodes : dice < 2 ? 1 : dice < 7 ? 3 : 4;
    // Three more nodes could start the shard anew while its survivor waits for the recovery.
    if (has_disaster) shard.nodes = std::min<size_t>(shard.nodes, 3);
    shard.first_place = places;
    places += shard.nodes;
  }
  return shards;
}

bool plays_disaster(const World& world) {
  return world.stream("shards").one_in(3);
}

bool plays_rescue(const World& world) {
  return world.stream("rescue").one_in(4);
}

Swarm draw_sharded_swarm(const World& world, const RunOptions& options) {
  Random random = world.stream("shards");
  // The first draw is that of plays_disaster().
  const bool has_disaster = random.one_in(3) || plays_rescue(world);
  const std::vector<ShardLayout> shards = draw_shards(random, options.nodes, has_disaster);
  Swarm swarm = draw_swarm(world, shards.back().first_place + shards.back().nodes, options.length);
  swarm.shards = shards;
  swarm.joiners = 0;
  swarm.limits.resize(swarm.places());
  swarm.non_voting.clear();
  swarm.levels.clear();
  swarm.lease_times.reset();
  swarm.named = swarm.founding_crashes = swarm.ambushes = swarm.reservations = false;
  swarm.evict_after = Swarm().evict_after;
  swarm.think_max /= 4;
  swarm.losses = has_disaster;
  if (swarm.losses) swarm.operations = false;
  if (random.one_in(16) && !plays_rescue(world)) {
    swarm.memory_bytes_max = random.between(1'000, 4'000);
  }
  if (options.disks) draw_disks(world, swarm);
  if (options.small_rooms) draw_rooms(world, swarm);
  if (options.distant) draw_distance(world, swarm);
  for (size_t place = 0; options.disks && place < swarm.places(); ++place)
    swarm.disks.insert(place);
  swarm.disk.moves = false;
  if (options.machines) draw_machines(world, swarm);
  swarm.visits = options.visits;
  swarm.disk.fault_every *= 3;
  return swarm;
}

class ShardRun {
 public:
  explicit ShardRun(const RunOptions& options)
      : world_(options.seed, options.trace, options.trace_frames),
        swarm_(draw_sharded_swarm(world_, options)),
        random_(world_.stream("run")),
        stage_(
            world_, swarm_, [this](Place& place) { look(place); },
            [this](Place& place) {
              calls_.end_all_at(place);
              deployment_.forget(place);
            }),
        deployment_(world_, swarm_, stage_.places(),
                    [this](Place& place, const Deployment::Cluster& cluster, ShardStep step) {
                      on_step(place, cluster, step);
                    }),
        claims_(stage_.places(), [this](const std::string& why) { world_.fail(why); }),
        clients_(scene_, deployment_),
        admin_(world_, swarm_, deployment_, [this](Place& leader, size_t child) {
          child_ = child;
          clients_.burst(child);
          strikes_.before_stop(child);
          strikes_.aim(leader, child);
        }) {
    for (const auto& place : stage_.places()) scene_.places.push_back(place.get());
    history_.anything_known = true;  // faults begin after the bootstrap
  }

  // Calls must end before the objects that they point to.
  ~ShardRun() {
    for (Place* const place : scene_.places) {
      if (place->lives()) place->crash();
    }
  }

  RunResult go() {
    world_.line(describe(swarm_));
    start();
    if (plays_disaster(world_)) disasters_.play();
    run_until([this] { return has_split_twice(); }, swarm_.length / 3);
    if (plays_rescue(world_)) {
      calm();
      settle();
      rescue_.play();
    }
    world_.line("HEAL");
    faults_.stop();
    strikes_.unmute_all();
    settle();
    clients_.stop();
    end_calls();
    check_final_state();
    expect_no_false_alarm(world_, stage_.places());
    expect_willing_leader(world_, stage_.places());
    RunResult result;
    expect_guards_to_settle(world_, swarm_, stage_.places(), result.counters);
    clients_.check_histories(result.counters);
    count(result.counters);
    result.failure = world_.failure();
    result.trace_hash = world_.trace().hash();
    return result;
  }

 private:
  // The operator starts a shard's nodes when its turn comes. Some start before their parent serves.
  void start() {
    admin_.start();
    for (Place* const place : scene_.places) {
      if (!random_.one_in(3)) continue;
      world_.after(duration_up_to(random_, seconds(4)), [place] {
        if (place->life() == 0) place->start();
      });
    }
    expect([this] { return deployment_.count(0, ShardStep::kInit) > 0; }, "init does not end");
    clients_.start();
    faults_.start();
    disk_faults_.start();
    machine_faults_.start();
  }

  void calm() {
    faults_.hold(true);
    faults_.calm();
    strikes_.unmute_all();
  }

  void look(Place& place) {
    deployment_.look(place);
    if (!place.core().membership().needs_successor())
      claims_.look(world_.now(), world_.tick(), place);
    clients_.look(place);
    machine_faults_.look(place);
    if (world_.events() % 16 == 0) place.core().check_invariants();
    if (place.has_disk() && place.core().replica() == nullptr && !place.disk().was_harmed() &&
        place.disk_status().start == node::DiskStatus::Start::kDamaged) {
      world_.fail(place.name() + " takes an intact directory for a damaged one");
    }
  }

  void on_step(Place& place, const Deployment::Cluster& cluster, ShardStep step) {
    if (step == ShardStep::kInit || step == ShardStep::kRewrite) return;
    const bool is_child = step == ShardStep::kFork || step == ShardStep::kStart;
    clients_.burst(is_child ? cluster.shard : child_);
    strikes_.aim(place, is_child ? cluster.shard : child_);
    if (step == ShardStep::kGrant) strikes_.after_grant(cluster.shard);
    if (step == ShardStep::kFinish) world_.after({}, [this] { admin_.repeat_old_requests(); });
  }

  bool has_split_twice() const {
    return std::ranges::all_of(swarm_.shards, [this](const ShardLayout& shard) {
      const Deployment::Cluster* const cluster = deployment_.serving(shard.range.first);
      return cluster != nullptr && cluster->self && cluster->self->range == shard.range &&
             !cluster->self->unswept;
    });
  }

  bool run_until(const std::function<bool()>& holds, Duration at_most) {
    const WorldTime end = world_.now() + at_most;
    while (!world_.failed() && world_.now() < end) {
      world_.run_until(world_.now() + milliseconds(50));
      if (holds()) return true;
    }
    return false;
  }

  void expect(const std::function<bool()>& holds, const std::string& otherwise) {
    if (run_until(holds, seconds(60)) || world_.failed()) return;
    world_.fail(otherwise + ": " + deployment_.unsettled() + deployment_.describe() +
                "\n  the operator last heard: " + admin_.last_refusal());
  }

  void settle() {
    int times = 0;
    const auto stays_settled = [&] {
      times = deployment_.unsettled().empty() ? times + 1 : 0;
      return times == 3;
    };
    expect(stays_settled, "not settled a minute after healing");
  }

  void end_calls() {
    expect([this] { return calls_.open() == 0; }, "calls do not end");
  }

  void restart_all() {
    settle();
    for (Place* const place : scene_.places) place->lose_power(Unsynced::kTorn);
    for (Place* const place : scene_.places) place->start();
    has_lost_power_ = true;
  }

  // The maps must follow, although no revision changes between the two.
  void change_leader_twice(size_t shard) {
    for (int i = 0; i < 2; ++i) {
      settle();
      if (world_.failed()) return;
      deployment_.leader(shard)->deliver([](node::NodeCore& core, Instant now) {
        core.operate(now, node::AdminKind::kTransfer, "", now + seconds(3), [](const Status&) {});
      });
    }
  }

  void check_final_state() {
    if (!swarm_.disks.empty() && random_.one_in(2)) restart_all();
    const bool goes_idle = random_.one_in(8);
    if (goes_idle) {
      change_leader_twice(random_.below(deployment_.size()));
      settle();
      world_.run_until(world_.now() + 2 * swarm_.parameters.owner_timeout + seconds(2));
    }
    settle();
    if (world_.failed()) return;
    clients_.check_swept();
    if (goes_idle) clients_.check_expired();
    clients_.read_all();
    end_calls();
  }

  void count(RunCounters& counters) {
    count_basics(world_, stage_, history_, faults_, counters);
    counters.split_faults = strikes_.count();
    counters.final_outages = has_lost_power_ ? 1 : 0;
    deployment_.count(counters);
    disasters_.count(counters);
    rescue_.count(counters);
    disk_faults_.count(counters);
    machine_faults_.count(counters);
  }

  World world_;
  const Swarm swarm_;
  Random random_;
  History history_;
  Stage stage_;
  Deployment deployment_;
  Claims claims_;
  Calls calls_{world_, swarm_, history_};
  Faults faults_{world_, swarm_, stage_.network(), history_, stage_.places()};
  DiskFaults disk_faults_{world_, swarm_, faults_, stage_.places()};
  MachineFaults machine_faults_{world_, swarm_, faults_, stage_};
  SplitStrikes strikes_{world_, swarm_, stage_, faults_, deployment_};
  Scene scene_{world_, swarm_, calls_, history_, {}};
  ClusterClients clients_;
  ShardOperator admin_;
  ShardDisasters disasters_{scene_, faults_, deployment_, strikes_, admin_, clients_};
  ShardRescue rescue_{scene_, faults_, deployment_, admin_, clients_, [this] { calm(); }};
  size_t child_ = 1;  // of the latest split
  bool has_lost_power_ = false;
};

}  // namespace

RunResult run_shards(const RunOptions& options) {
  return ShardRun(options).go();
}

}  // namespace ram::sim
