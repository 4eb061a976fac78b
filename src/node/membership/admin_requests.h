// The pending admin requests that operators made through this node: to evict a member, to transfer
// leadership, to raise the level, or to let this node leave.
//
// Each request is repeated, so that a new leader receives it too. This node detects success from
// its own committed configuration and current leader, so there is no reply that could be lost. Only
// a refusal and the permission to leave are sent as messages.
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
    NodeId target;  // for a transfer, none means any voter
    NodeId leader;  // the first leader that was asked
    Level level{};  // for kRaise: the target level
    std::string target_name;
    Instant deadline{};
    Done done;
    bool asked = false;  // a leader was asked, so it may still take effect
    Instant since{};
  };

  void add(Pending pending);
  // Removes and completes the requests that satisfy `is_done` or were refused.
  void settle(const std::function<bool(const Pending&)>& is_done);
  void on_refusal(Nonce nonce, std::string reason) {
    refusals_.emplace_back(nonce, std::move(reason));
  }
  // Fails the requests that are past their deadline, and returns the next deadline, or kNever. A
  // request that was sent to a leader may still take effect, so it fails with kUnknownOutcome.
  Instant expire(Instant now);
  // Fails all requests, as if their deadlines had passed.
  void stop();

  // Calls `ask` for each request that is to be sent to `leader` now. A transfer without a target is
  // sent only to the first leader that was asked.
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
