#include "node/membership/askers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

// A member that is paused, or whose question is lost, still has the data.
constexpr Duration kAskerLifetime = 3 * kQuestionInterval;
constexpr Duration kLookInterval = std::chrono::milliseconds(50);

}  // namespace

bool Askers::on_time(Instant now) {
  if (now < next_look_) return false;
  // A question may wait in a socket, and takes several passes to arrive.
  if (next_look_ != Instant::min() && now - next_look_ > kLookInterval) {
    listens_until_ += now - next_look_;
  }
  next_look_ = now < listens_until_ ? std::min(now + kLookInterval, listens_until_) : kNever;
  return !is_listening();
}

void Askers::on_question(Instant now, const std::string& address, std::string name) {
  if (askers_.size() >= kPeerLinksMax && !askers_.contains(address)) return;
  askers_[address] = {std::move(name), now};
}

void Askers::review(Instant now, FunctionRef<bool(const std::string& address)> is_refused) {
  std::erase_if(askers_, [&](const auto& entry) {
    return now - entry.second.asked >= kAskerLifetime || is_refused(entry.first);
  });
}

std::string Askers::objection(const std::string& own_address) const {
  if (askers_.empty()) return {};
  const auto& [address, asker] = *askers_.begin();
  const std::string who = asker.name == address ? address : asker.name + " at " + address;
  // One of them may have died since.
  constexpr size_t kOthersNamedMax = 4;
  std::vector<std::string> others;
  for (const auto& [other, asked] : askers_) {
    if (other != address && others.size() < kOthersNamedMax) others.push_back(other);
  }
  return "an operator, because the node " + who +
         " has the data of a cluster and expects a member at " + own_address +
         ", so this node does not bootstrap an empty one. To join that cluster, restart this node "
         "with --join " +
         address +
         ", and if it has no quorum, run `ram recover` there. To start empty, give this node "
         "another port with --cluster-listen, or stop that cluster's nodes. Or remove " +
         own_address +
         " from their --join, `ram evict` a dead member that had it, and stop this node for 15 s" +
         (others.empty() ? "" : ". Other nodes that have asked: " + as_line(others));
}

}  // namespace ram::node
