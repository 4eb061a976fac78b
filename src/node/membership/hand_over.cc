#include "node/membership/hand_over.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"

namespace ram::node {
namespace {

// A successor needs a round trip to acknowledge the last entry.
Duration handover_patience(HandOver::Successors successors, const Timeouts& timeouts) {
  Duration round_trip{};
  for (const Successor& next : successors) round_trip = std::max(round_trip, next.round_trip);
  return timeouts.handover + std::min(round_trip, timeouts.handover);
}

}  // namespace

bool HandOver::begin(const Context& context, NodeId to, Successors successors) {
  const consensus::Replica& replica = context.replica;
  if (under_way_ || context.now < next_) return false;
  if (!replica.barrier_committed() || replica.changing()) return false;
  const auto is_wanted = [to](const Successor& next) { return !to || next.id == to; };
  if (std::ranges::none_of(successors, is_wanted)) return false;
  under_way_ = {to, context.now, false};
  return true;
}

void HandOver::hold(SharedBytes record) {
  RAM_CHECK(under_way());
  held_bytes_ += record.size();
  if (held_bytes_ <= kHeldBytesMax) held_.push_back(std::move(record));
}

std::vector<SharedBytes> HandOver::turn(const Context& context, Successors successors) {
  const auto& [now, timeouts, replica, peers, log] = context;
  if (!under_way_ || replica.handing_to()) return {};
  // Once Raft has started the transfer, it applies its own timeout.
  const Duration waited = now - under_way_->since;
  if (!under_way_->begun && waited < handover_patience(successors, timeouts)) {
    const bool in_a_hurry = waited >= timeouts.handover_hurry;
    for (const Successor& next : successors) {
      if (under_way_->to && next.id != under_way_->to) continue;
      // A successor of a worse rank waits until the best have had their chance.
      if (!under_way_->to && !in_a_hurry && next.rank > successors.front().rank) break;
      // Prefer a voter with a direct link, which Raft's messages reach without a relay.
      if (!in_a_hurry && !peers.heard_directly(now, next.id)) continue;
      if (!replica.transfer(now, next.id)) continue;
      log.info("handing leadership over to the node at " + peers.address_of(next.id));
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
