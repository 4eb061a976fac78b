// The operator's mistakes with names, addresses, flags and stops.
#include <algorithm>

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
