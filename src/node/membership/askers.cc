#include "node/membership/askers.h"

#include <utility>

#include "base/limits.h"

namespace ram::node {
namespace {

// A member that is paused, or whose question is lost, still has the data.
constexpr Duration kAskerLifetime = 3 * kQuestionInterval;

}  // namespace

void Askers::on_question(Instant now, const std::string& address, std::string name) {
  if (askers_.size() >= kPeerLinksMax && !askers_.contains(address)) return;
  askers_[address] = {std::move(name), now};
}

void Askers::review(Instant now, FunctionRef<bool(const std::string& address)> is_refused) {
  std::erase_if(askers_, [&](const auto& entry) {
    return now - entry.second.asked >= kAskerLifetime || is_refused(entry.first);
  });
}

std::string Askers::objection() const {
  if (askers_.empty()) return {};
  const auto& [address, asker] = *askers_.begin();
  const std::string who = asker.name == address ? address : asker.name + " at " + address;
  return "an operator, because the node " + who +
         " has the data of a cluster and expects a member at this address, so this node does not "
         "bootstrap an empty one. To join that cluster, restart this node with --join " +
         address +
         ", and if it has no quorum, run `ram recover` there. To start empty, stop that node, "
         "remove this address from its --join, or give this node another port with "
         "--cluster-listen";
}

}  // namespace ram::node
