// One process of a small cluster, from its start to its exit. It may have several incarnations.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "sim/place.h"

namespace ram::sim::small {

// What a process is started with.
struct Launch {
  std::string name;
  std::string ip;
  size_t port = 0;
  std::string dns_name = {};  // with a port; empty: it advertises its IP address
  std::vector<std::string> join = {};
  bool non_voting = false;
  bool lacks_memory = false;  // its --max-memory is below the size of the data
  // Its description lacks the mark of the rules for a pair, and it does not follow them.
  bool is_unmarked = false;

  std::string endpoint() const { return ip + ":" + std::to_string(port); }
  std::string address() const { return dns_name.empty() ? endpoint() : dns_name; }
};

struct Process {
  Process(Launch launch, Place& own, WorldTime now)
      : options(std::move(launch)),
        place(own),
        started(now),
        incarnated(now),
        askers(own.clock().now() + node::kListeningTime) {}

  size_t number() const { return place.number(); }
  // "name at IP:port"
  std::string label() const { return options.name + " at " + endpoint; }
  bool runs() const { return !has_exited && !place.paused(); }
  bool may_vote() const { return !options.non_voting; }
  bool lists(const Process& other) const {
    return std::ranges::count(options.join, other.address) > 0;
  }
  // Null: it is in no cluster, or has exited.
  const consensus::Replica* replica() const {
    return place.lives() ? place.core().replica() : nullptr;
  }
  ClusterId cluster() const { return replica() != nullptr ? place.core().cluster() : ClusterId(); }
  bool is_member() const { return replica() != nullptr && place.core().node().is_member(); }
  // In its own latest configuration.
  bool is_voter() const {
    const consensus::Server* const self =
        replica() != nullptr ? replica()->latest().find(place.id()) : nullptr;
    return self != nullptr && self->role == consensus::Role::kVoter;
  }
  bool is_fresh() const {
    return !has_exited &&
           (!place.lives() || place.core().membership().founding().phase() == node::Phase::kFresh);
  }
  // By how much it outlasts its --leave-timeout.
  Duration extension() const { return place.core().membership().departure().extension(); }
  bool serves() const { return place.lives() && place.status().state == NodeState::kOk; }

  Launch options;  // discovery changes the join list
  const std::string endpoint = options.endpoint();
  const std::string address = options.address();
  Place& place;
  const WorldTime started;
  WorldTime incarnated;
  std::optional<WorldTime> stopped;  // when it got SIGTERM
  bool has_exited = false;
  WorldTime exited = WorldTime::max();
  node::Askers askers;  // for its next incarnation
};

using Processes = std::vector<Process*>;

}  // namespace ram::sim::small
