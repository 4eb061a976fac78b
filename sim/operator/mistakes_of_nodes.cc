// The operator's mistakes with names, addresses, flags and stops.
#include <algorithm>

#include "node/memory/growth.h"
#include "sim/operator/operator.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

// They get new names, or each gets that of the next.
void Operator::rename_nodes() {
  const Fleet::Group group = some_servers(SIZE_MAX);
  std::vector<std::string> names;
  for (const Place* place : group) names.push_back(place->name());
  if (group.size() > 1 && random_.one_in(2)) {
    std::rotate(names.begin(), names.begin() + 1, names.end());
  } else {
    for (std::string& name : names) name += "-new";
  }
  fleet_.stop(group);
  for (size_t i = 0; i < group.size(); ++i) group[i]->set_name(names[i]);
  fleet_.resume_faults();
  for (Place* place : group) {
    fleet_.start(*place);
    wait_up_to(seconds(1));
  }
}

// They trade their addresses, or get new ones. The other nodes keep their lists.
void Operator::move_nodes() {
  const Fleet::Group group = some_servers(SIZE_MAX);
  const bool trades = group.size() > 1 && random_.one_in(2);
  fleet_.stop(group);
  const std::string first = group.front()->address();
  for (size_t i = 0; i < group.size(); ++i) {
    const std::string& next = i + 1 < group.size() ? group[i + 1]->address() : first;
    group[i]->set_address(trades ? next : fleet_.new_address());
  }
  fleet_.resume_faults();
  for (Place* place : group) {
    place->set_join(fleet_.server_list());
    fleet_.start(*place);
    wait_up_to(seconds(1));
  }
}

// A node dies, and an unrelated cluster gets its address. The node may return at another one.
void Operator::reuse_address() {
  Place& dead = any_server();
  if (!fleet_.may_lose({&dead})) return;
  fleet_.kill(dead);
  Place& stranger = fleet_.take_spare(Purpose::kStranger);
  stranger.set_address(dead.address());
  stranger.set_join({});
  if (random_.one_in(2)) stranger.set_name(dead.name());
  dead.set_address(fleet_.new_address());
  dead.set_join(fleet_.server_list());
  fleet_.start(stranger);
  fleet_.resume_faults();
  wait_up_to(seconds(8));
  if (random_.one_in(2)) fleet_.start(dead);
}

void Operator::drop_join() {
  // A node without a disk that restarts without a list bootstraps its own cluster.
  const Fleet::Group group = some_servers(fleet_.is_durable() ? SIZE_MAX : 1);
  for (Place* place : group) place->set_join({});
  if (fleet_.is_durable()) fleet_.resume_faults();
  restart_each(group);
  Place& unlucky = *group.front();
  if (!fleet_.is_durable() || random_.one_in(2)) return;
  if (!fleet_.wait_until([&] { return fleet_.may_lose({&unlucky}); }, seconds(5))) return;
  fleet_.kill(unlucky);
  unlucky.disk().wipe();
  fleet_.start(unlucky);
}

// Stops a majority. Nodes with disks may also lose their data for good.
void Operator::stop_too_many() {
  Fleet::Group stopped = fleet_.running_servers();
  Place* const survivor = &any_server();
  std::erase(stopped, survivor);
  if (stopped.size() > 3 && random_.one_in(2)) stopped.pop_back();
  if (fleet_.is_durable() && random_.one_in(3)) {
    fleet_.note_lost_majority();
    for (Place* place : stopped) {
      fleet_.kill(*place);
      place->disk().wipe();
      fleet_.at(*place).left_volume.reset();
    }
  } else if (random_.one_in(2)) {
    fleet_.stop(stopped);
  } else {
    for (Place* place : stopped) fleet_.stop({place});
  }
}

// A blue/green deploy. Clean stops never cost the quorum while the successors keep up.
void Operator::replace_all() {
  const Fleet::Group blue = fleet_.servers();
  Fleet::Group green;
  while (green.size() < std::max<size_t>(3, fleet_.swarm().keep_voters)) {
    green.push_back(&fleet_.take_spare(Purpose::kServer));
  }
  for (Place* place : green) {
    place->set_join(fleet_.server_list());
    fleet_.start(*place);
  }
  fleet_.resume_faults();
  wait_up_to(seconds(3));
  if (!make_whole()) return;
  // They keep up, and the leader has had time to see that.
  const auto is_behind = [this] { return !fleet_.is_whole(); };
  fleet_.wait(2 * fleet_.election());
  if (fleet_.wait_until(is_behind, 2 * fleet_.election()) && !make_whole()) return;
  if (random_.one_in(2)) {
    fleet_.stop(blue);
  } else {
    for (Place* place : blue) fleet_.stop({place});
  }
  for (const Place* place : blue) fleet_.at(*place).purpose = Purpose::kNone;
  expect_writes("all nodes were replaced by clean stops, and the quorum is lost");
}

// One node restarts with a limit below the data, or with another eviction policy. The cluster must
// keep its limit, and all nodes must report the mistake.
void Operator::change_memory_options() {
  Place& wrong = any_server();
  if (!fleet_.is_durable() && !fleet_.may_lose({&wrong})) return;
  const size_t low = node::data_bytes(wrong.slot().current()) / 4 + 1;
  // The core works with hundredths of its limit. A real node refuses any limit below 1 MiB.
  const bool lowers = !random_.one_in(3) && low >= 100;
  if (lowers) fleet_.at(wrong).memory_limit = low;
  if (!lowers || random_.one_in(2)) {
    const bool refuses = fleet_.swarm().when_full == WhenFull::kRefuse;
    fleet_.at(wrong).when_full = refuses ? WhenFull::kAllKeysLru : WhenFull::kRefuse;
  }
  wrong.set_join(fleet_.server_list());
  random_.one_in(2) ? fleet_.kill(wrong) : fleet_.stop({&wrong});
  fleet_.start(wrong);
  const auto is_shrunk = [&](const Place* place) {
    return serves(*place) && place->core().memory().limit().bytes <= low;
  };
  const auto expect_limit_for = [&](Duration span) {
    if (fleet_.wait_until([&] { return std::ranges::any_of(fleet_.servers(), is_shrunk); }, span)) {
      fleet_.fail("one restarted node has put the memory limit below the data");
    }
  };
  expect_limit_for(seconds(3));
  const auto is_told = [&](const Place* place) {
    if (!lowers) return reports(*place, HealthCode::kOptionsDiffer);
    return reports(*place, HealthCode::kLimitTooLow);
  };
  const auto is_reported = [&] {
    // A node that has lost its member id is kept out.
    return wrong.status().waiting_for.find("--max-memory") != std::string::npos ||
           std::ranges::all_of(fleet_.running_servers(), is_told);
  };
  fleet_.expect([&] { return wrong.lives() && is_reported(); }, seconds(30),
                "a node has other memory options, and nobody reports it");
  if (fleet_.is_durable() && random_.one_in(2)) cut_power();
  fleet_.resume_faults();
  expect_limit_for(duration_up_to(random_, seconds(3)));
  advice_.follow();
}

// As many voters die as the cluster survives, and another node is told to leave. It must be
// refused, or else the others must keep their quorum.
void Operator::leave_beside_dead_voters() {
  // A copy would join under the name of a node that has left.
  if (!fleet_.all(Purpose::kCopy).empty()) return;
  const Fleet::Group servers = fleet_.running_servers();
  Fleet::Group voters = servers_with(consensus::Role::kVoter);
  Fleet::Group dead;
  while (dead.size() + 3 <= voters.size()) dead.push_back(&take_any(voters));
  if (!fleet_.is_durable() && !fleet_.may_lose(Faults::Victims(dead.begin(), dead.end()))) return;
  for (Place* place : dead) fleet_.kill(*place);
  wait_up_to(random_.one_in(2) ? milliseconds(100) : seconds(2));

  Place& leaver = take_any(voters);
  if (tell_to_leave(leaver)) {
    fleet_.wait_until([&] { return !leaver.lives(); }, seconds(20));
    fleet_.kill(leaver);  // as --leave-timeout does
  }
  expect_writes("a node was told to leave beside a dead voter, and the quorum is lost");
  for (Place* place : servers) {
    place->set_join(fleet_.server_list());
    fleet_.start(*place);
  }
}

// The voter's followers may not know that the standby is back, and the leader may not know that it
// has died again. A hand-over must not leave the cluster worse off than no hand-over would.
void Operator::stop_after_standby_restart() {
  const size_t wanted = size_t{fleet_.options().voters_max} + 1;
  for (size_t added = 0; added < kSparesForStandby && fleet_.running_servers().size() < wanted;
       ++added) {
    Place& spare = fleet_.take_spare(Purpose::kServer);
    spare.set_join(fleet_.server_list());
    fleet_.start(spare);
  }
  if (!make_whole()) return;
  fleet_.wait(2 * fleet_.election());
  Fleet::Group standbys = servers_with(consensus::Role::kStandby);
  if (standbys.empty() || !fleet_.is_whole()) return;
  Place& standby = take_any(standbys);
  fleet_.restart(standby);
  if (!fleet_.wait_until([&] { return fleet_.is_whole(); }, seconds(10))) return;
  wait_up_to(fleet_.election());
  Fleet::Group voters = servers_with(consensus::Role::kVoter);
  if (voters.size() < 3 || !fleet_.is_whole()) return;
  Place& voter = take_any(voters);
  if (!random_.one_in(4)) {
    standby.set_enabled(false);
    standby.lose_power();
  }
  wait_up_to(milliseconds(30));
  fleet_.stop({&voter});
  expect_writes("a voter has stopped right after a standby's restart, and the quorum is lost");
  fleet_.start(standby);
  fleet_.start(voter);
}

void Operator::change_options() {
  machine::Parameters options = fleet_.options();
  options.failover_after = milliseconds(random_.between(300, 1'000));
  options.owner_timeout = 2 * options.failover_after + milliseconds(random_.below(2'000));
  if (random_.one_in(3)) options.leases = !options.leases;
  if (random_.one_in(3)) options.voters_max = 5;
  if (fleet_.is_durable() && random_.one_in(2)) return adopt_options(options);
  const Fleet::Group group = some_servers(SIZE_MAX);
  for (const Place* place : group) {
    fleet_.at(*place).options = options;
    // The flag has no effect on a member of several.
    fleet_.at(*place).adopts_options = fleet_.leader()->status().members > 1 && random_.one_in(2);
  }
  if (fleet_.is_durable()) fleet_.resume_faults();
  restart_each(group);
  for (const Place* place : group) fleet_.at(*place).adopts_options = false;
}

// The manual's procedure.
void Operator::adopt_options(const machine::Parameters& options) {
  Place& last = any_server();
  const Fleet::Group servers = fleet_.running_servers();
  // A copy would join under the name of a node that has left.
  if (last.status().members != servers.size() || !fleet_.all(Purpose::kCopy).empty()) return;
  for (Place* place : servers) {
    if (place == &last) continue;
    place->set_enabled(false);
    place->deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
    fleet_.expect([&] { return !place->lives(); }, seconds(30), place->name() + " does not leave");
  }
  fleet_.expect([&] { return fleet_.is_whole() && last.status().members == 1; }, seconds(30),
                "the last node is not the only member");
  fleet_.set_options(options);
  fleet_.at(last).adopts_options = true;
  fleet_.stop({&last});
  for (Place* place : servers) place->set_join(fleet_.server_list());
  fleet_.start(last);
  fleet_.resume_faults();
  wait_up_to(seconds(2));
  for (Place* place : servers) fleet_.start(*place);
  wait_up_to(seconds(2));
  fleet_.calm();
  const auto has_adopted = [&] {
    return serves(last) && last.core().node().machine().parameters().has_options_of(options);
  };
  fleet_.expect(has_adopted, seconds(30), "the only member does not adopt its options");
  fleet_.at(last).adopts_options = false;
}

}  // namespace ram::sim
