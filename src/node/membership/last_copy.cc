#include "node/membership/last_copy.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/limits.h"
#include "base/table_name.h"

namespace ram::node {

void LastCopy::on_joiner(Instant now, NodeId id, const MemberDescription& described) {
  if (described.non_voting || id == node_.id()) return;
  if (!joiners_.contains(id)) forget_silent_joiners(now);
  if (joiners_.size() < kPeerLinksMax || joiners_.contains(id)) {
    joiners_[id] = {described.name, now};
  }
}

void LastCopy::forget_silent_joiners(Instant now) {
  std::erase_if(joiners_, [&](const auto& entry) {
    return now - entry.second.asked > node_.timeouts().membership_request_lifetime;
  });
}

bool LastCopy::could_take_over(NodeId id) const {
  const consensus::Server* const member = node_.replica().latest().find(id);
  return member != nullptr ? may_vote(member->description) : joiners_.contains(id);
}

bool LastCopy::waits_for_joiner(Instant now) {
  // Once the wait has begun, a joiner that only stalls gets the whole --leave-timeout.
  if (!has_warned_) forget_silent_joiners(now);
  std::erase_if(joiners_, [this](const auto& entry) {
    return node_.peers().is_refused(node_.peers().address_of(entry.first));
  });
  if (joiners_.empty() || node_.has_disk()) return false;
  if (!std::exchange(has_warned_, true)) {
    node_.log().warning("this node has the last copy of the data, so it waits for " +
                        joiners_.begin()->second.name +
                        " to join and take over; do not kill it meanwhile");
  }
  return true;
}

void LastCopy::warn_of_exit(Instant now) const {
  if (!node_.leads() || node_.has_disk()) return;
  const auto has_copy = [&](const consensus::Server& server) {
    const Instant heard = node_.peers().last_heard(server.id).value_or(Instant::min());
    return server.id != node_.id() && heard > now - node_.timeouts().silence;
  };
  const consensus::Configuration& members = node_.replica().latest();
  if (members.voters() > 1 || std::ranges::any_of(members.servers, has_copy)) return;
  const store::Store& store = node_.slot().current();
  uint64_t keys = 0;
  store.for_each_table([&](const store::Table& table) {
    if (!is_system_table(table.name())) keys += store.size(table);
  });
  if (keys == 0) return;
  node_.log().warning("this node discards the last copy of " + std::to_string(keys) +
                      (keys == 1 ? " key" : " keys") +
                      "; to keep data through a stop of all nodes, use --data-dir");
}

}  // namespace ram::node
