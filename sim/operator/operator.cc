#include "sim/operator/operator.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

template <class Item>
void keep_some(std::vector<Item>& items, size_t count, Random& random) {
  for (size_t i = 0; i + 1 < items.size(); ++i) {
    std::swap(items[i], items[i + random.below(items.size() - i)]);
  }
  items.resize(std::min(count, items.size()));
}

}  // namespace

Operator::Plan Operator::draw_plan(Random& random, const Swarm& swarm) {
  const size_t successors = std::max<size_t>(3, swarm.keep_voters);
  const auto copy = random.one_in(2) ? &Operator::start_copy : &Operator::recover_copy;
  const auto fill = random.one_in(2) ? &Operator::fill_with_log : &Operator::fill_with_data;
  Plan plan = {
      {"start a copy", copy, 1, /*needs_disks=*/true, /*needs_peers=*/true},
      {"run nodes alone", nullptr, 0, /*needs_disks=*/true, /*needs_peers=*/true},
      {"rename nodes", &Operator::rename_nodes, 0, /*needs_disks=*/true},
      {"move nodes", &Operator::move_nodes, 0, /*needs_disks=*/true},
      {"trade volumes", &Operator::trade_volumes, 0, /*needs_disks=*/true, /*needs_peers=*/true},
      {"reuse an address", &Operator::reuse_address, 1, /*needs_disks=*/false,
       /*needs_peers=*/true},
      {"drop --join", &Operator::drop_join, 0, /*needs_disks=*/false, /*needs_peers=*/true},
      {"omit volumes", &Operator::omit_volumes, 0, /*needs_disks=*/true},
      {"stop too many", &Operator::stop_too_many, 0, /*needs_disks=*/false, /*needs_peers=*/true},
      {"replace all nodes", &Operator::replace_all, successors},
      {"change fixed options", &Operator::change_options},
      {"change memory options", &Operator::change_memory_options, 0, /*needs_disks=*/false,
       /*needs_peers=*/true},
      {"leave beside dead voters", &Operator::leave_beside_dead_voters, 0, /*needs_disks=*/false,
       /*needs_peers=*/true},
      {"stop after a standby's restart", &Operator::stop_after_standby_restart, kSparesForStandby,
       /*needs_disks=*/true, /*needs_peers=*/true},
      {"harm files", &Operator::harm_files, 0, /*needs_disks=*/true},
      {"wipe a running node", &Operator::wipe_running_node, 0, /*needs_disks=*/true,
       /*needs_peers=*/true},
      {"throttle the disks", &Operator::throttle_disks, 0, /*needs_disks=*/true},
      {"ignore a hung disk", &Operator::hang_disk, 0, /*needs_disks=*/true},
      {"leave TTLs on full disks", &Operator::expire_on_full_disks, 0, /*needs_disks=*/true},
      {"fill small disks", fill, 0, /*needs_disks=*/true}};
  std::erase_if(plan, [&](const Mistake& mistake) {
    return (mistake.needs_disks && swarm.disks.empty()) ||
           (mistake.needs_peers && swarm.founders < 3);
  });
  // Copies have the most variants.
  const bool insists = plan.front().make == copy && random.one_in(6);
  const Mistake first = plan.front();
  keep_some(plan, random.between(1, 3), random);
  if (insists && std::ranges::count(plan, copy, &Mistake::make) == 0) plan.front() = first;
  return plan;
}

void Operator::add_transfer(Plan& plan, Random& random) {
  plan.insert(plan.begin() + static_cast<ptrdiff_t>(random.below(plan.size() + 1)),
              {"act during a transfer", &Operator::act_during_transfer, kSparesForStandby,
               /*needs_disks=*/false, /*needs_peers=*/true});
}

Operator::Operator(Fleet& fleet, Advice& advice, Safety& safety, Tallies& tallies)
    : fleet_(fleet),
      world_(fleet.world()),
      advice_(advice),
      safety_(safety),
      tallies_(tallies),
      random_(world_.stream("mistakes")) {}

// ---- the first start ----

void Operator::bootstrap(bool is_alone) {
  const Fleet::Group servers = fleet_.servers();
  for (Place* place : servers) {
    if (is_alone || servers.size() == 1) place->set_join({});
    fleet_.start(*place);
  }
  const auto is_up = [this](const Place* place) {
    return serves(*place) && (!fleet_.is_durable() || place->disk().member());
  };
  fleet_.expect([&] { return std::ranges::all_of(servers, is_up); }, seconds(30), "no bootstrap");
  if (world_.failed()) return;
  fleet_.set_cluster(any_server().core().cluster());
  if (fleet_.is_durable() && random_.one_in(3)) fleet_.set_no_bootstrap();
  if (is_alone) start_alone_then_together();
}

// If several sole members start with the same join list and reach each other, at most one serves.
void Operator::start_alone_then_together() {
  world_.line("MISTAKE: run nodes alone");
  wait_up_to(seconds(2));
  Fleet::Group servers = fleet_.servers();
  keep_some(servers, servers.size(), random_);
  if (random_.one_in(2)) fleet_.stop(servers);
  const Duration gap = random_.one_in(2) ? milliseconds(20) : seconds(3);
  for (Place* place : servers) {
    place->set_join(fleet_.server_list());
    fleet_.restart(*place);
    wait_up_to(gap);
  }
  const auto serve_twice = [&] {
    return std::ranges::count_if(servers, [](const Place* place) { return serves(*place); }) > 1;
  };
  if (fleet_.wait_until(serve_twice, seconds(12)))
    fleet_.fail("two clusters serve behind one list");
}

// ---- mistakes ----

bool Operator::make(const Mistake& mistake) {
  if (!make_whole()) return false;
  if (mistake.needs_peers && fleet_.leader()->core().replica()->committed().voters() < 3)
    return false;
  world_.line("MISTAKE: ", mistake.name);
  (this->*mistake.make)();
  return true;
}

// The effects of earlier mistakes often remain.
bool Operator::make_whole() {
  fleet_.calm();
  // Delayed frames arrive first.
  fleet_.wait(fleet_.swarm().rough.late > 0 ? fleet_.swarm().rough.late_max : Duration());
  const auto is_whole = [this] { return fleet_.is_whole(); };
  if (fleet_.wait_until(is_whole, seconds(10))) return true;
  advice_.follow();
  return fleet_.wait_until(is_whole, seconds(10));
}

Place& Operator::any_server() {
  const Fleet::Group servers = fleet_.running_servers();
  return *servers[random_.below(servers.size())];
}

Fleet::Group Operator::some_servers(size_t most) {
  Fleet::Group servers = fleet_.running_servers();
  keep_some(servers, random_.between(1, std::max<size_t>(std::min(most, servers.size()), 1)),
            random_);
  return servers;
}

Fleet::Group Operator::servers_with(consensus::Role role) const {
  const Place* const leader = fleet_.leader();
  Fleet::Group group = fleet_.running_servers();
  std::erase_if(group, [&](const Place* place) {
    const consensus::Server* const server =
        leader != nullptr ? leader->core().replica()->committed().find(place->member()) : nullptr;
    return server == nullptr || server->role != role;
  });
  return group;
}

Place& Operator::take_any(Fleet::Group& group) {
  Place* const taken = group[random_.below(group.size())];
  std::erase(group, taken);
  return *taken;
}

bool Operator::tell_to_leave(Place& leaver) {
  const auto outcome = std::make_shared<std::optional<Status>>();
  const auto had_quorum = std::make_shared<bool>(true);
  if (leaver.lives()) {
    leaver.deliver([&leaver, outcome, had_quorum](node::NodeCore& core, Instant now) {
      core.operate(now, node::AdminKind::kLeave, {}, kNever,
                   [&leaver, &core, outcome, had_quorum](const Status& status) {
                     *outcome = status;
                     if (status.ok()) *had_quorum = !core.node().no_quorum(leaver.clock().now());
                   });
    });
    fleet_.expect([&] { return outcome->has_value(); }, seconds(30), "`ram leave` gets no answer");
  }
  world_.line("ram leave at ", leaver.name(), ": ", outcome->value_or(Status()).message());
  if (!outcome->has_value() || !(*outcome)->ok() || !*had_quorum || !leaver.lives()) return false;
  leaver.set_enabled(false);
  leaver.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
  return true;
}

void Operator::restart_each(const Fleet::Group& group) {
  for (Place* place : group) {
    const auto is_safe = [&] { return fleet_.is_durable() || fleet_.may_lose({place}); };
    if (!fleet_.wait_until(is_safe, seconds(5))) return;
    fleet_.restart(*place);
    wait_up_to(seconds(1));
  }
}

// ---- checks ----

void Operator::expect_writes(const std::string& otherwise) {
  const WorldTime since = world_.now();
  fleet_.expect([&] { return tallies_.has_written(fleet_.cluster(), since); }, seconds(30),
                otherwise);
}

bool Operator::test_failures_survived() {
  fleet_.faults().hold(true);
  uint64_t claimed = 0;
  const auto is_ok = [&](const Place* place) {
    const NodeStatus status = place->status();
    claimed = std::max(claimed, status.failures_survived);
    return status.health == Health::kOk && !place->paused() &&
           place->core().cluster() == fleet_.cluster();
  };
  const auto is_any_unwell = [&] {
    claimed = 0;
    return !std::ranges::all_of(fleet_.running_servers(), is_ok);
  };
  if (fleet_.wait_until(is_any_unwell, 2 * fleet_.election())) return false;
  if (world_.failed() || claimed == 0 || fleet_.leader() == nullptr) return false;
  Fleet::Group voters = fleet_.running();
  const consensus::Configuration members = fleet_.leader()->core().replica()->committed();
  std::erase_if(voters, [&](const Place* place) {
    const consensus::Server* const server = members.find(place->member());
    return place->core().cluster() != fleet_.cluster() || server == nullptr ||
           server->role != consensus::Role::kVoter;
  });
  keep_some(voters, claimed, random_);
  // Nodes that are down must not come to help.
  Fleet::Group absent = voters;
  for (Place* place : fleet_.servers()) {
    if (!place->lives() && place->is_enabled()) absent.push_back(place);
  }
  for (Place* place : absent) fleet_.kill(*place);
  fleet_.calm();
  expect_writes("all nodes were ok and claimed to survive " + std::to_string(claimed) +
                " failures, but writes do not resume");
  for (Place* place : absent) fleet_.start(*place);
  return true;
}

void Operator::cut_power() {
  const Fleet::Group servers = fleet_.running_servers();
  for (Place* place : servers) place->lose_power(Unsynced::kTorn);
  for (Place* place : servers) fleet_.start(*place);
}

}  // namespace ram::sim
