// What must hold after each pass of a node, whatever the operator has done:
//
// - Each cluster id has one history (checkers/agreement.h), and its leases are right (claims.h).
// - No vote moves against the rules (checkers/votes.h), and nodes stay in their rooms (rooms.h).
// - A node with data never changes to another cluster, unless the operator recovers its own.
// - A process that has reported `copy` never gets a cluster's state.
// - A process that has served never stops because of another cluster.
// - A directory that nobody has harmed is never found damaged.
// - A node that resumes knows every user that it had applied and synced.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/checkers/agreement.h"
#include "sim/checkers/claims.h"
#include "sim/checkers/rooms.h"
#include "sim/checkers/votes.h"
#include "sim/operator/fleet.h"
#include "sim/operator/tallies.h"

namespace ram::sim {

class Safety {
 public:
  Safety(Fleet& fleet, const Places& places, const Tallies& tallies);

  void look(Place& place);
  // Its incarnation is about to end.
  void forget(const Place& place);
  void allow_copy_of(const Place& place) { claims_.allow_copy_of(place.member()); }
  uint64_t drops() const { return rooms_.drops(); }

 private:
  struct Seen {
    uint64_t process = 0;
    WorldTime next_status{};
    bool has_served = false;
    bool is_copy = false;
    ClusterId cluster = {};  // of the running incarnation
  };

  Agreement& agreement_of(ClusterId cluster);
  void check_status(const Place& place, Seen& seen);
  void check_entry(const Place& place);
  void check_users(const Place& place);
  void note_users(const Place& place);

  Fleet& fleet_;
  World& world_;
  const Tallies& tallies_;
  Claims claims_;
  Votes votes_;
  Rooms rooms_;
  std::map<ClusterId, Agreement> agreements_;
  std::map<size_t, Seen> seen_;                           // by place
  std::map<NodeId, std::set<std::string>> synced_users_;  // by member
};

}  // namespace ram::sim
