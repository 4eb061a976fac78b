#include "node/shards/hints.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

namespace ram::node {
namespace {

// `ram shard repair` gives up after a minute.
constexpr Duration kShardListenTimeMax = std::chrono::seconds(30);
constexpr Duration kHintWarningInterval = std::chrono::minutes(1);
// The revision in a map may lag by this much, and a repair still jumps far enough above it.
constexpr uint64_t kMapRevisionLagMax = uint64_t{1} << 30U;

bool differ_beyond_version(ShardRow one, const ShardRow& other) {
  one.version = other.version;
  return one != other;
}

}  // namespace

void ShardHints::beat(Instant now) {
  leads_since_ = log_.leads() ? std::min(leads_since_, now) : kNever;
  if (log_.is_in_doubt()) return;
  std::erase_if(calls_, [&](const auto& call) {
    return now - call.second.at > node_.timeouts().patience(kShardListenTime);
  });
  if (!log_.leads() || log_.state() != ShardState::kGranted) return;
  // Clients wait for FINISH, and the child's first hint may be lost.
  const PeerMessage hint = own_hint(/*is_reply=*/false);
  for (const ShardFounder& founder : log_.split().founders) {
    const std::string address = node_.peers().address_of(founder.id);
    if (!address.empty()) node_.peers().post(address, NodeId(), hint);
  }
}

void ShardHints::turn(Instant now) {
  if (!log_.has_started() || !log_.leads()) return heard_.clear();
  if (!heard_.empty() && log_.may_propose()) log_news(now, std::exchange(heard_, {}));
  if (now >= next_send_ || differ_beyond_version(log_.own_row(), sent_)) send(now);
}

ShardHint ShardHints::own_hint(bool is_reply) const {
  return {log_.self().deployment, is_reply, log_.own_row(), log_.table().map};
}

// A follower only notes the caller, so it needs no map.
void ShardHints::send(Instant now) {
  next_send_ = now + kShardHintInterval;
  sent_ = log_.own_row();
  const PeerMessage full = own_hint(/*is_reply=*/false);
  const PeerMessage brief = ShardHint{log_.self().deployment, /*is_reply=*/false, sent_, {}};
  // These lead to the parent even after all nodes of both shards have moved.
  const std::vector<std::string>& listed = node_.options().split_from;
  std::set<std::string> unmapped(listed.begin(), listed.end());
  for (const ShardRow& row : log_.table().map) {
    for (const ShardMember& member : row.members) {
      node_.peers().post(member.address, NodeId(), member.id == row.leader ? full : brief);
      unmapped.erase(member.address);
    }
  }
  for (const std::string& address : unmapped) node_.peers().post(address, NodeId(), full);
}

// A shard that has moved may know only this follower. The leader contacts that shard once it has
// logged the shard's row. The hint is marked as a reply, so that it is neither answered nor
// forwarded again.
void ShardHints::pass_to_leader(ShardHint hint) {
  if (std::exchange(hint.is_reply, true) || node_.leads() || !node_.leader()) return;
  if (!is_news(hint.sender) || log_.own_row().supersedes(hint.sender)) return;
  const std::string leader = node_.peers().address_of(node_.leader());
  if (!leader.empty()) node_.peers().post(leader, NodeId(), hint);
}

void ShardHints::on_message(Instant now, const Peer& from, const Heading&, const ShardHint& hint) {
  if (!node_.has_replica() || hint.sender.cluster == node_.cluster()) return;
  if (log_.table().self && hint.deployment != log_.self().deployment) {
    return warn_of(now, from, hint.sender,
                   "which belongs to another `ram shard init`; stop one of the deployments");
  }
  note_caller(now, {hint.deployment, hint.sender, /*is_waiting=*/false});
  pass_to_leader(hint);
  if (!log_.has_started() || !log_.leads()) return;
  if (!hint.is_reply) node_.peers().post(from.address, NodeId(), own_hint(/*is_reply=*/true));
  if (hint.sender.epoch < log_.self().epoch && log_.own_row().supersedes(hint.sender)) {
    warn_of(
        now, from, hint.sender,
        "whose slots a repair has taken back; if it runs, save its keys with `ram dump --stale`");
  }
  merge_row(heard_, hint.sender);
  for (const ShardRow& row : hint.map) merge_row(heard_, row);
}

void ShardHints::warn_of(Instant now, const Peer& from, const ShardRow& row, const char* why) {
  if (now < next_warning_) return;
  next_warning_ = now + kHintWarningInterval;
  node_.log().warning("ignoring shard " + row.name + " at " + from.address + ", " + why);
}

void ShardHints::log_news(Instant now, const ShardMap& heard) {
  const ShardRow own = log_.own_row();
  // Old and superseded rows drop out here, so a late hint undoes no repair.
  ShardMap rows = log_.table().map;
  merge_row(rows, own);
  for (const ShardRow& row : heard) merge_row(rows, row);
  // Granted slots are not served. A shard among them may be a child of the child.
  const SlotRange served = node_.machine().served().range;
  const ClusterId child = log_.self().granted();
  ShardSelf next = log_.self();
  if (child && std::ranges::count(rows, child, &ShardRow::split_id) > 0) {
    next = next.in_state(ShardState::kServing);
    next.range = served;
    next.unswept = true;
  }
  ShardMap news;
  for (const ShardRow& row : rows) {
    const bool is_twin = row.first == own.first || row.name == own.name;
    const bool is_rival = is_twin ? row.cluster != own.cluster && row.is_newer_than(own)
                                  : served.contains(row.first) || row.supersedes(own);
    if (is_rival) {
      node_.log().error("another cluster claims slot " +
                        std::to_string(std::max(row.first, own.first)) + " as shard " + row.name +
                        ", so this shard stops serving");
      if (next.state != ShardState::kDoubt) next = next.in_state(ShardState::kDoubt);
    }
    if (!is_twin && !next.range.contains(row.first) && is_news(row)) news.push_back(row);
  }
  if (next != log_.self()) {
    log_.propose(now, std::move(next), std::move(news));
  } else if (!news.empty()) {
    log_.propose(now, std::nullopt, std::move(news));
  }
}

bool ShardHints::is_news(const ShardRow& row) const {
  const ShardRow* const known = find_shard(log_.table().map, row.name);
  if (known == nullptr) return true;
  return row.is_newer_than(*known) &&
         (differ_beyond_version(row, *known) ||
          row.version.revision - known->version.revision >= kMapRevisionLagMax);
}

void ShardHints::note_caller(Instant now, const ShardCaller& caller) {
  if (calls_.size() >= kPeerLinksMax && !calls_.contains(caller.row.split_id)) return;
  Call& call = calls_[caller.row.split_id];
  if (!call.caller.row.is_newer_than(caller.row)) call.caller = caller;
  call.at = now;
}

std::vector<ShardCaller> ShardHints::callers(Instant since) const {
  std::vector<ShardCaller> found;
  for (const auto& [split_id, call] : calls_) {
    if (call.at >= since) found.push_back(call.caller);
  }
  return found;
}

Duration ShardHints::listened(Instant now) const {
  // Zero means that this node does not lead.
  if (!log_.leads()) return {};
  const Duration led = std::max(now - std::min(now, leads_since_), Duration(1));
  // The `ram` command compares the result with kShardListenTime, and knows no --failover-after.
  if (led >= std::min(node_.timeouts().patience(kShardListenTime), kShardListenTimeMax)) return led;
  return std::min(led, kShardListenTime - Duration(1));
}

}  // namespace ram::node
