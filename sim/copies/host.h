// One host of a run with copies: an IP address, a resolver, a data directory, and the process that
// runs on it. A node that moves gets a new host.
//
// One thread.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/place.h"

namespace ram::sim::copies {

// What the processes of a host are started with.
struct Launch {
  std::string name;
  std::string endpoint;  // IP:PORT at which it listens
  std::string address;   // that it advertises
  std::vector<std::string> join = {};
  bool non_voting = false;
  // Its connections come from an IP address that cannot be dialled, and it cannot reach itself.
  bool is_behind_nat = false;
  // Addresses that lead elsewhere from here, as by /etc/hosts or split DNS.
  std::map<std::string, std::string> own_view = {};
};

// What only the simulator knows of a directory that is not the current one of its node.
struct Copy {
  std::string original;  // the name of that node
  NodeId member;
  bool has_new_address = false;
  bool lists_cluster = false;
  // It has a new address, and a list of its own that leads to no original.
  bool is_barred = false;
  // The members have had the time to compare one of its processes with its original.
  bool was_exposed = false;
  // Its present process has also had the time to find that out.
  bool must_know = false;
  // Its process looks like a move, so it may join as a new member.
  bool may_join = false;
  // Since when each original has been able to expose its process, by host.
  std::map<size_t, WorldTime> watched_since = {};
};

struct Host {
  // The endpoints that are dialled while DNS fails, in this order.
  struct Fallback {
    std::string last_worked;
    std::string last_answer;
  };

  Host(Launch launch, Place& own) : options(std::move(launch)), place(own) {}

  size_t number() const { return place.number(); }
  std::string label() const {
    return (copy ? "the copy " : "") + options.name + " at " + options.endpoint;
  }
  bool runs() const { return place.lives(); }
  // Null: it is in no cluster, or does not run.
  const consensus::Replica* replica() const { return runs() ? place.core().replica() : nullptr; }
  // The cluster has registered its process, and that knows of a recent leader.
  bool is_active() const {
    if (replica() == nullptr) return false;
    const node::LocalNode& node = place.core().node();
    return node.is_member() && node.is_described() && !node.no_quorum(place.clock().now());
  }
  // In its own latest configuration.
  bool is_voter() const {
    const consensus::Server* const self =
        replica() != nullptr ? replica()->latest().find(replica()->id()) : nullptr;
    return self != nullptr && self->role == consensus::Role::kVoter;
  }

  Launch options;
  Place& place;
  std::optional<Copy> copy;  // none: it is an original
  bool has_power = true;
  bool is_cut_off = false;  // it reaches only the hosts that are cut off too
  // Of its latest process.
  WorldTime started{};
  bool is_exiting = false;
  std::set<size_t> dialled;  // the hosts that have answered a handshake, if only by a refusal
  node::Askers askers;       // for its next incarnation
  std::map<std::string, Fallback> fallbacks;  // by address
};

using Hosts = std::vector<Host*>;

}  // namespace ram::sim::copies
