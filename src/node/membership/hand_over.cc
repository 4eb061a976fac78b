#include "node/membership/hand_over.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"

namespace ram::node {

using consensus::Server;

bool HandOver::begin(const Context& context, NodeId to, MayLead may_lead) {
  const consensus::Replica& replica = context.replica;
  if (under_way_ || context.now < next_) return false;
  if (!replica.barrier_committed() || replica.changing()) return false;
  const auto& servers = replica.latest().servers;
  if (std::none_of(servers.begin(), servers.end(), [&](const Server& server) {
        return (!to || server.id == to) && may_lead(server);
      })) {
    return false;
  }
  under_way_ = {to, context.now, false};
  return true;
}

void HandOver::hold(SharedBytes record) {
  RAM_CHECK(under_way());
  held_bytes_ += record.size();
  if (held_bytes_ <= kHeldBytesMax) held_.push_back(std::move(record));
}

std::vector<SharedBytes> HandOver::turn(const Context& context, MayLead may_lead) {
  const auto& [now, timeouts, replica, peers, log] = context;
  if (!under_way_ || replica.handing_to()) return {};
  // Once Raft has started the transfer, it applies its own timeout.
  if (!under_way_->begun && now - under_way_->since < timeouts.handover) {
    const consensus::Configuration members = replica.latest();
    const bool in_a_hurry = now - under_way_->since >= timeouts.handover_hurry;
    for (const Server& server : members.servers) {
      if (under_way_->to && server.id != under_way_->to) continue;
      // Prefer a voter with a direct link, which Raft's messages reach without a relay.
      if (!in_a_hurry && !peers.heard_directly(now, server.id)) continue;
      if (!may_lead(server) || !replica.transfer(now, server.id)) continue;
      log.info("handing leadership over to the node at " + peers.address_of(server.id));
      under_way_->begun = true;
      break;
    }
    return {};
  }
  log.info("leadership could not be handed over; this node remains the leader");
  under_way_.reset();
  next_ = now + timeouts.handover_retry;
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

void HandOver::end() {
  under_way_.reset();
  held_.clear();
  held_bytes_ = 0;
}

}  // namespace ram::node
