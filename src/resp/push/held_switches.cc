#include "resp/push/held_switches.h"

namespace ram::resp {
namespace {

bool is_subscription_of_ioredis(const Topic& topic) {
  return topic.kind == ChannelKind::kPlain && topic.name == kSwitchMaster;
}

}  // namespace

SentinelLibrary sentinel_library_named(std::string_view name) {
  if (name.empty()) return SentinelLibrary::kUnknown;
  // A framework can add its own name, as in ioredis(bullmq).
  return name.starts_with("ioredis") ? SentinelLibrary::kIoredis : SentinelLibrary::kOther;
}

bool HeldSwitches::hold(Subscriber& subscriber, const Topic& topic, const SharedBytes& message) {
  if (!prober_ || !is_subscription_of_ioredis(topic) ||
      subscriber.state().sentinel_library == SentinelLibrary::kOther) {
    return false;
  }
  Held& held = held_[subscriber.state().id];
  held.subscriber = &subscriber;
  if (held.messages.size() == kMessagesMax) held.messages.erase(held.messages.begin());
  held.messages.push_back(message);
  return true;
}

void HeldSwitches::forget(Subscriber& subscriber, const Topic& topic) {
  if (is_subscription_of_ioredis(topic)) held_.erase(subscriber.state().id);
}

void HeldSwitches::note_loss() {
  note_change();
  loss_settles_ = sweeps_ + kSweepsAfterLoss;
}

void HeldSwitches::on_change(const SentinelView& before, const SentinelView& now) {
  const bool has_switched = before.master != now.master;
  if (has_switched) note_change();
  for (const auto& [member, peer_address] : before.peer_address) {
    const auto found = now.is_up.find(member);
    const bool is_lost = before.is_up.at(member) && (found == now.is_up.end() || !found->second);
    if (is_lost) note_loss();
    if (is_lost || (has_switched && member == before.master)) suspects_.insert(peer_address);
  }
}

void HeldSwitches::on_view(const SentinelView* view) {
  // Reconnecting clients keep asking until a node names a master.
  if (view == nullptr) return note_loss();
  if (held_.empty()) {
    suspects_.clear();
    closed_.clear();
    return;
  }
  // A member counts as up for a moment after its process has ended.
  std::set<std::string> addresses = suspects_;
  for (const auto& [member, peer_address] : view->peer_address) {
    if (view->is_up.at(member)) addresses.insert(peer_address);
  }
  prober_(addresses, [this](const PortStates& states) { on_probed(states); });
}

void HeldSwitches::on_probed(const PortStates& states) {
  const std::set<std::string> closed_before = std::exchange(closed_, {});
  bool has_ended = false;
  bool hangs = false;
  for (const auto& [address, state] : states) {
    hangs |= state == PortState::kSilent && suspects_.contains(address);
    if (state != PortState::kClosed) continue;
    closed_.insert(address);
    // A closed port counts only once, because a firewall may refuse this node permanently.
    has_ended |= !closed_before.contains(address);
  }
  suspects_.clear();
  if (has_ended) return note_loss();
  for (auto one = held_.begin(); one != held_.end();) {
    Subscriber& subscriber = *one->second.subscriber;
    if (!hangs && !is_due(subscriber.state().sentinel_library)) {
      ++one;
      continue;
    }
    for (const SharedBytes& message : one->second.messages) subscriber.tell(message);
    one = held_.erase(one);
  }
}

bool HeldSwitches::is_due(SentinelLibrary library) const {
  return sweeps_ >= change_settles_ &&
         (library != SentinelLibrary::kIoredis || sweeps_ >= loss_settles_);
}

}  // namespace ram::resp
