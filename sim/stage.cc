#include "sim/stage.h"

#include <chrono>
#include <utility>

#include "base/hex.h"

namespace ram::sim {

namespace {

void set_shard_flags(const Swarm& swarm, const std::vector<std::string>& all, Place::Setup& setup) {
  const auto addresses_of = [&all](const ShardLayout& shard) {
    const auto first = all.begin() + static_cast<std::ptrdiff_t>(shard.first_place);
    return std::vector(first, first + static_cast<std::ptrdiff_t>(shard.nodes));
  };
  for (const ShardLayout& shard : swarm.shards) {
    if (!shard.has_place(setup.number)) continue;
    setup.shard = shard.name;
    setup.name = shard.name + std::to_string(setup.number - shard.first_place + 1);
    setup.join = setup.rejoin = shard.nodes == 1 ? std::vector<std::string>() : addresses_of(shard);
    if (shard.first_place != 0) setup.split_from = addresses_of(swarm.shards[shard.parent]);
  }
}

Machines make_machines(World& world, const Swarm& swarm) {
  Random random = world.stream("boots");
  Machines machines;
  for (const MachineKind& kind : swarm.machines) {
    Duration uptime = draw_uptime(random);
    std::string boot_id = hex_of(random.next());
    if (kind.is_clone) {
      // The clocks of clones are assumed to differ by more than a round trip. Neither drift nor
      // pauses may use that up.
      uptime += machines[0]->clock().now().time_since_epoch() + std::chrono::hours(1);
      boot_id = machines[0]->boot_id();
    }
    machines.push_back(std::make_unique<SimMachine>(
        world, "machine" + std::to_string(machines.size() + 1), kind, uptime, boot_id));
  }
  return machines;
}

}  // namespace

Stage::Stage(World& world, const Swarm& swarm, const Place::Listener& turned,
             const Place::Listener& dying)
    : machines_(make_machines(world, swarm)),
      network_(
          world, swarm.ordered, addresses(swarm),
          [this](size_t place, const node::Peer& from, const SharedBytes& frame) {
            places_[place]->deliver([from, frame](node::NodeCore& core, Instant now) {
              core.receive(now, from, frame);
            });
          },
          [this](size_t place, const std::string& address, Lane lane) {
            places_[place]->deliver([address, lane](node::NodeCore& core, Instant now) {
              core.link_up(now, address, lane);
            });
          },
          [this](size_t place) { return places_[place]->lives(); }) {
  network_.set_refuses(swarm.refuses_connections);
  for (size_t from = 0; from < swarm.places(); ++from) {
    for (size_t to = 0; to < swarm.places(); ++to) {
      if (swarm.far.contains(from) == swarm.far.contains(to)) continue;
      network_.set_distance(from, to, swarm.distance);
    }
  }
  const std::vector<std::string> all = addresses(swarm);
  std::vector<std::string> list(all.begin(),
                                all.begin() + static_cast<std::ptrdiff_t>(swarm.founders));
  std::vector<std::string> doors;
  if (swarm.named) {
    list = {"all:7000"};
    doors = open_doors(swarm);
    network_.add_name(list.front(), doors);
  }
  for (size_t i = 0; i < swarm.places(); ++i) {
    Place::Setup setup{.number = i,
                       .name = "node" + std::to_string(i + 1),
                       .address = all[i],
                       .join = list,
                       .rejoin = list,
                       .name_of_all = swarm.named ? list.front() : "",
                       .doors = doors,
                       .expect = swarm.named ? swarm.founders : 0};
    if (swarm.founders == 1) {
      // A cluster of one has no list. Whoever comes back must be told of the others.
      if (i == 0) setup.join = {};
      setup.rejoin = all;
      std::erase(setup.rejoin, all[i]);
    }
    set_shard_flags(swarm, all, setup);
    places_.push_back(
        std::make_unique<Place>(world, network_, swarm, std::move(setup), turned, dying));
    if (!machines_.empty()) places_.back()->move_to(*machines_[swarm.first_machines[i]]);
  }
}

std::vector<std::string> Stage::open_doors(const Swarm& swarm) {
  std::vector<std::string> doors;
  const auto open = [&doors](const std::string& host) { doors.push_back(host + ":7000"); };
  for (size_t i = 0; i < swarm.founders; ++i) {
    open("10.0.0." + std::to_string(i + 1));
    network_.add_address(doors.back(), i);
    if (i >= swarm.doors_twice) continue;
    open("10.0.1." + std::to_string(i + 1));
    network_.add_address(doors.back(), i);
  }
  for (size_t i = 0; i < swarm.doors_dead; ++i) open("10.0.2." + std::to_string(i + 1));
  return doors;
}

std::vector<std::string> Stage::addresses(const Swarm& swarm) {
  std::vector<std::string> addresses;
  for (size_t i = 0; i < swarm.places(); ++i) {
    addresses.push_back("host" + std::to_string(i + 1) + ":7000");
  }
  return addresses;
}

}  // namespace ram::sim
