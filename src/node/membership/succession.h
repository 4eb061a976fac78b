// Which voters can take over from this leader, and in which order it tries them
// (docs/internals/membership.md). It decides only who is asked to lead, so safety does not depend
// on it.
//
// One thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/local_node.h"
#include "node/membership/admission.h"
#include "node/membership/departure.h"
#include "node/membership/hand_over.h"

namespace ram::node {

class Succession {
 public:
  // All references outlive this object.
  Succession(const LocalNode& node, const Admission& admission, const Departure& departure)
      : node_(node), admission_(admission), departure_(departure) {}

  // The leader `from` has told this node to take over.
  void on_asked_to_lead(Instant now, NodeId from);

  // ---- these require that this node leads ----

  // The best come first.
  std::vector<Successor> successors(Instant now) const;
  // Why `member`, which is another node, cannot take over. Empty: it can.
  std::string why_not(Instant now, NodeId member) const;
  // The same for an operator's request, which must also respect --avoid-leading.
  std::string why_not_by_request(Instant now, NodeId member) const;
  // Whether this leader has --avoid-leading or no guard, and should hand over to `member`.
  bool should_yield_to(Instant now, NodeId member) const;

 private:
  const char* hindrance(Instant now, const consensus::Server& server) const;
  bool may_lead(Instant now, const consensus::Server& server) const {
    return hindrance(now, server) == nullptr;
  }
  bool needs_proof_of_clock(NodeId member) const;
  bool is_near_and_guarded(NodeId member) const;

  const LocalNode& node_;
  const Admission& admission_;
  const Departure& departure_;
  // The incarnations that have handed over to this node, and until when that is remembered.
  std::map<NodeId, Instant> predecessors_;
  Instant last_asked_ = Instant::min();  // to lead, while its clock was bad
  // Until then, this node tries no successor whose clock it cannot judge.
  Instant next_unproven_ = Instant::min();
};

}  // namespace ram::node
