// Which incarnation speaks for a member id (docs/internals/resumed-nodes.md).
//
// A node that resumes from its disk keeps its member id, and is a new incarnation. So are a clone
// of a running node, and a node on an old copy of its directory. This node listens to one
// incarnation of each member at a time, and refuses those that may not use the id.
//
// One thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "node/local_node.h"
#include "node/membership/crash_notices.h"
#include "node/membership/membership.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class Incarnations {
 public:
  // Another incarnation has taken over `member`, so the requests of the previous one are void.
  using OnSwitch = std::function<void(Instant now, NodeId member)>;

  // All references outlive this object.
  Incarnations(LocalNode& node, Membership& membership, const CrashNotices& crashes,
               OnSwitch on_switch)
      : node_(node), membership_(membership), crashes_(crashes), on_switch_(std::move(on_switch)) {}

  // Whether any frame needs admit(). In a memory-only cluster none does.
  bool concerns(const Heading& heading) const {
    return heading.source_starts != 0 || heading.destination_incarnation || node_.starts() != 0 ||
           !node_.peers().incarnations().empty();
  }
  // False: `frame` is to be dropped. Takes a grant for another incarnation out of it. `address` is
  // that of the sender's handshake, or empty for a relayed frame.
  bool admit(Instant now, const std::string& address, Frame& frame);

  // Finds out what the committed configuration says about this incarnation. Call it with each
  // heartbeat, and in each pass until the node is described. Requires: a replica.
  void check_own(Instant now);

  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const IncarnationRefused& refusal);

 private:
  using Reason = IncarnationRefused::Reason;

  // What the leader of `term` knows about the incarnations of one member.
  struct History {
    Term term;
    LogIndex acknowledged;  // the member's match index, as of the last switch
    NodeId acknowledged_by;
  };

  bool listens_to(Instant now, const std::string& address, const Heading& heading);
  bool is_taken(Instant now, const Heading& heading) const;
  bool is_refused(const Heading& heading, const DescriptionRequest& request);
  bool fits_this_incarnation(Frame& frame) const;
  bool is_above_own_level(const Frame& frame) const;
  // Null unless this node is the leader and `member` is in the configuration.
  History* history_of(NodeId member);
  void give_up(Reason reason);

  LocalNode& node_;
  Membership& membership_;
  const CrashNotices& crashes_;
  const OnSwitch on_switch_;
  std::map<NodeId, History> histories_;
  bool has_warned_of_room_ = false;
  bool has_logged_old_leader_ = false;
};

}  // namespace ram::node
