#include "node/shards/parent_search.h"

#include <algorithm>

namespace ram::node {

void ParentSearch::ask(Instant now, const std::vector<std::string>& list) {
  std::erase_if(answers_, [&](const auto& answer) {
    return now - answer.second.at > node_.timeouts().silence;
  });
  if (calls_ &&
      (node_.has_replica() || now - calls_->last > node_.timeouts().patience(kShardCallLifetime)))
    calls_.reset();
  for (const std::string& name : list) {
    for (const std::string& address : resolved_.try_emplace(name, 1, name).first->second) {
      node_.peers().post(address, NodeId(), ShardProbe{node_.options().shard});
    }
  }
}

bool ParentSearch::has_shard_started() const {
  // The calls may be meant for an earlier node at this address, so the parent gets time to answer.
  if (answers_.empty())
    return calls_ && calls_->last - calls_->first >= node_.timeouts().patience(kShardListenTime);
  return std::ranges::any_of(answers_,
                             [](const auto& answer) { return answer.second.has_started; });
}

std::vector<std::string> ParentSearch::parents() const {
  if (has_shard_started()) return {};
  std::vector<std::string> addresses;
  addresses.reserve(answers_.size());
  for (const auto& answer : answers_) addresses.push_back(answer.first);
  return addresses;
}

void ParentSearch::on_message(Instant, const Peer& from, const Heading& heading,
                              const ShardProbe& probe) {
  if (!node_.is_member() || node_.is_copy()) return;
  const ShardTable& table = node_.machine().shards();
  const bool is_this_shard =
      table.self && table.self->name == probe.name && table.self->state != ShardState::kWaiting;
  const bool has_started = is_this_shard || find_shard(table.map, probe.name) != nullptr;
  node_.peers().reply_as(node_.cluster(), from.address, heading,
                         ShardProbeAnswer{probe.name, has_started});
}

void ParentSearch::on_message(Instant now, const Peer& from, const Heading& heading,
                              const ShardProbeAnswer& answer) {
  // An earlier node at this address may have asked members that are in another shard by now.
  if (heading.destination != node_.id()) return;
  if (answer.name != node_.options().shard || answers_.size() >= kPeerLinksMax) return;
  answers_[from.address] = {now, answer.has_started};
}

// A shard that serves names only its parent and the shards of its map, which have all started.
void ParentSearch::on_call(Instant now, const ShardCall& call) {
  if (node_.has_replica() || call.state != ShardState::kServing) return;
  if (call.called.empty() || call.called != node_.options().shard) return;
  calls_ = Calls{calls_ ? calls_->first : now, now};
}

}  // namespace ram::node
