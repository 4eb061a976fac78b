// Keeps a moved node to its own join list (docs/internals/identity.md, "A moved node follows its
// own list").
//
// A directory that starts at a new address, with a list that names none of its stored addresses,
// may be a restored backup whose original cluster still runs. So the node calls only its list, the
// nodes that call it, and the nodes that those name. All other addresses are *barred*: they get the
// question of its start, and nothing else. The bar ends when the list leads to a stored address.
//
// One thread.
#pragma once

#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "node/local_node.h"
#include "node/membership/join_list.h"
#include "node/peer/peer_message.h"

namespace ram::node {

struct Found;

// The stored addresses of the other members, and of a cluster that was recovered from theirs.
std::vector<std::string> stored_addresses(const Found& found);

class OwnList {
 public:
  // Both outlive this object.
  OwnList(LocalNode& node, const JoinList& list) : node_(node), list_(list) {}

  bool has_bar() const { return node_.peers().has_bar(); }

  // Decides whether there is a bar.
  void on_loaded(const Found& found);
  // The list or its DNS answers have changed. That can only end the bar.
  void on_list_change();
  // With each heartbeat.
  void beat();
  // Sees each frame while there is a bar, and may change it. `asked` is the address at which the
  // start asked the question that the frame answers, or empty. False: the frame is to be dropped.
  bool admit(Instant now, const std::string& address, Frame& frame, const std::string& asked);

  // A cluster with a quorum has lately answered at a barred address.
  bool is_left_out(Instant now) const { return has_bar() && now < left_out_until_; }
  // The last barred address at which one has answered.
  const std::string& answered_at() const { return answered_at_; }
  // These two are for operators: the cause of the bar, and the step that ends it.
  std::string cause() const;
  std::string way_in() const;

 private:
  bool is_stored(const std::string& address) const;
  bool lists_stored_address() const;
  void allow_list();
  void allow(const std::string& address);
  void on_named(const std::string& address);
  void on_quorum_at(Instant now, const std::string& address);
  void end_bar();

  LocalNode& node_;
  const JoinList& list_;
  ClusterId cluster_;
  std::vector<std::string> stored_;  // of the other members
  std::string former_;
  std::string answered_at_;
  Instant left_out_until_ = Instant::min();
};

}  // namespace ram::node
