// What operators asked for through this node, until the cluster has done it: to evict a member, to
// move leadership, to raise the level, or to let this node leave.
//
// The leader is asked again and again, so that a new one hears of it too. That it is done is seen
// in what this node knows anyway, its committed configuration and its leader: no answer can be
// lost. Only a refusal is a message, and the permission to leave.
//
// One thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/level.h"
#include "node/peer/peer_message.h"
#include "ram/status.h"

namespace ram::node {

class AdminRequests {
 public:
  using Done = std::function<void(const Status&)>;
  struct Pending {
    AdminKind kind = AdminKind::kEvict;
    NodeId target;  // of a transfer: none, if anybody will do
    NodeId leader;  // the first that was asked
    Level level{};  // of kRaise: that the cluster is to have
    std::string target_name;
    Instant deadline{};
    Done done;
    bool asked = false;  // somebody may do it yet
    Instant since{};
  };

  void add(Pending pending);
  // Takes out and ends what `is_done`, or was refused.
  void settle(const std::function<bool(const Pending&)>& is_done);
  void on_refusal(Nonce nonce, std::string reason) {
    refusals_.emplace_back(nonce, std::move(reason));
  }
  // Ends what is past its deadline; returns the next one, or kNever. What a leader was asked for
  // may still be done: kUnknownOutcome.
  Instant expire(Instant now);
  // As if all were past it.
  void stop();

  // For what `leader` is to be asked now. Somebody else's leadership is not moved on.
  using Ask = std::function<void(const AdminRequest& request)>;
  void ask(NodeId leader, const Ask& ask);
  bool empty() const { return open_.empty(); }

 private:
  void end_refused();

  std::map<Nonce, Pending> open_;
  Nonce last_nonce_;
  std::vector<std::pair<Nonce, std::string>> refusals_;
};

}  // namespace ram::node
