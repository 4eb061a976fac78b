#include "node/shards/contacts.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/text.h"

namespace ram::node {
namespace {

// A change that is made at each shard in turn is complete well within this time.
constexpr Duration kDiffersAfter = std::chrono::seconds(10);

bool serves_in(ShardState state) {
  return state == ShardState::kServing || state == ShardState::kStopped ||
         state == ShardState::kGranted;
}

// Where an operator reaches the leader of `row`.
std::string operator_address(const ShardRow& row) {
  const auto leader = std::ranges::find(row.members, row.leader, &ShardMember::id);
  if (leader == row.members.end() || leader->client.empty()) return "ADDRESS";
  return printable(leader->client);
}

// `call` is that shard's recent call, or null.
void add_silence(const ShardRow& row, const ShardCall* call, NodeStatus& status) {
  const auto add = [&](const std::string& what, const std::string& advice) {
    add_health_reason(status, HealthCode::kShardSilent, "shard " + row.name + what, advice);
  };
  if (call != nullptr && call->state == ShardState::kDoubt) {
    add(" is in doubt, and serves no keys",
        "run `ram shard repair " + operator_address(call->row) + "`");
  } else if (call != nullptr && call->state == ShardState::kNone) {
    add(" has lost its data, and serves no keys",
        "fill it from a dump with `ram shard restore`, or serve its slots empty with "
        "`ram shard repair --accept-loss " +
            operator_address(call->row) + "`");
  } else if (row.members.empty()) {
    add(" has not been restored", "start its nodes, and repeat `ram shard restore`");
  } else {
    add(" is silent, so its keys may be unavailable, and it may miss published messages",
        "check its nodes with `ram shard status`, and then the network and the cluster secret; if "
        "it has moved, run `ram shard repair --also ITS-ADDRESS` here");
  }
}

}  // namespace

void ShardContacts::beat(Instant now) {
  if (now >= next_call_ && log_.leads()) send(now);
  std::erase_if(heard_, [&](const auto& heard) {
    return now - heard.second.at > node_.timeouts().patience(kShardCallLifetime) &&
           std::ranges::count(log_.table().map, heard.first, &ShardRow::cluster) == 0;
  });
  watch_map(now);
}

// ---- sending ----

ShardCallMessage ShardContacts::own_call(Instant now) {
  ShardCallMessage message;
  message.call.row = log_.own_row();
  message.call.state = log_.state();
  if (log_.table().self) {
    message.call.deployment = log_.self().deployment;
    message.digest = digest_.of(node_, memory_.policy());
  }
  const NodeStatus status = reporter_.status(now);
  message.term = node_.replica().term();
  message.health = status.health;
  message.health_reason = health_reason(status.reasons).substr(0, kShardHealthReasonBytesMax);
  for (const Member& member : reporter_.members(now)) {
    if (member.state == MemberState::kJoining || !member.copy_for.empty()) continue;
    message.nodes.push_back({member.name, member.client, member.server ? member.server->http : "",
                             member.version, member.state, member.leader});
  }
  return message;
}

void ShardContacts::send(Instant now) {
  next_call_ = now + kShardHintInterval;
  ShardCallMessage message = own_call(now);
  heard_[node_.cluster()] = {message, now};

  std::map<std::string, std::string> called;  // by address; the first name stays
  const auto add = [&called](const ShardRow& row) {
    for (const ShardMember& member : row.members) called.emplace(member.address, row.name);
  };
  // The members compare the leader's digest, because their own eviction policy may differ.
  for (const std::string& address : node_.peers().addresses_of_members()) called[address];
  std::ranges::for_each(log_.table().map, add);
  for (const std::string& address : node_.options().split_from) {
    called.emplace(address, log_.table().self ? log_.self().parent : "");
  }
  // The first shard has no --split-from, and loses its map with its data.
  if (log_.is_in_doubt()) {
    for (const ShardCaller& caller : hints_.callers()) add(caller.row);
  }
  for (const auto& [address, name] : called) {
    message.call.called = name;
    if (address != node_.options().address) node_.peers().post(address, NodeId(), message);
  }
}

// ---- receiving ----

void ShardContacts::on_message(Instant now, const Peer&, const Heading&,
                               const ShardCallMessage& message) {
  if (!node_.has_replica()) return;
  const std::optional<ShardSelf>& self = log_.table().self;
  if (!self && node_.options().shard.empty()) return;
  const ShardCall& call = message.call;
  if (heard_.size() >= kPeerLinksMax && !heard_.contains(call.row.cluster)) return;
  Heard& heard = heard_[call.row.cluster];
  heard.message = message;
  heard.at = now;
  if (self && call.deployment != self->deployment && serves_in(call.state) &&
      call.called == self->name) {
    heard.rival_until = now + node_.timeouts().patience(kShardCallLifetime);
  }
}

void ShardContacts::on_hint(Instant now, const ShardHint& hint) {
  const auto watched = watched_.find(hint.sender.name);
  if (watched == watched_.end() || !log_.table().self) return;
  // A cluster that a repair has replaced does not speak for its shard.
  const ShardRow* const known = find_shard(log_.table().map, hint.sender.name);
  if (hint.deployment == log_.self().deployment && known != nullptr &&
      hint.sender.epoch >= known->epoch) {
    watched->second.hinted = now;
  }
}

// Other shards know only the members of a shard that has started, and none of its copies.
void ShardContacts::watch_map(Instant now) {
  if (!log_.has_started() || !node_.is_member() || node_.is_copy()) return watched_.clear();
  const ShardMap& map = log_.table().map;
  std::erase_if(watched_,
                [&map](const auto& one) { return find_shard(map, one.first) == nullptr; });
  const auto digest_of = [&](ClusterId cluster) -> std::optional<uint64_t> {
    const Heard* const heard = call_of(cluster);
    if (heard == nullptr || !is_recent(now, *heard)) return std::nullopt;
    return serves_in(heard->message.call.state) ? heard->message.digest : std::nullopt;
  };
  const std::optional<uint64_t> own = digest_of(node_.cluster());
  for (const ShardRow& row : map) {
    Watched& watched = watched_.try_emplace(row.name, Watched{now}).first->second;
    const std::optional<uint64_t> other = digest_of(row.cluster);
    const bool differs = own && other && own != other;
    watched.differs_since = differs ? std::min(watched.differs_since, now) : kNever;
  }
}

bool ShardContacts::is_recent(Instant now, const Heard& heard) const {
  return now - heard.at < node_.timeouts().shard_silence;
}

const ShardContacts::Heard* ShardContacts::call_of(ClusterId cluster) const {
  const auto found = heard_.find(cluster);
  return found == heard_.end() ? nullptr : &found->second;
}

// A shard that was recovered, or has lost its data, calls with a cluster id that differs from the
// one in the map.
const ShardContacts::Heard* ShardContacts::newest_call_as(const std::string& name) const {
  const Heard* newest = nullptr;
  for (const auto& [cluster, heard] : heard_) {
    const ShardCall& call = heard.message.call;
    const bool is_foreign =
        log_.table().self && call.deployment && call.deployment != log_.self().deployment;
    if (call.row.name != name || is_foreign) continue;
    if (newest == nullptr || heard.at > newest->at) newest = &heard;
  }
  return newest;
}

// ---- reporting ----

std::vector<ShardCall> ShardContacts::calls(Instant now) const {
  std::vector<ShardCall> found;
  for (const auto& [cluster, heard] : heard_) {
    if (cluster == node_.cluster() ||
        now - heard.at > node_.timeouts().patience(kShardCallLifetime))
      continue;
    found.push_back(heard.message.call);
    found.back().is_rival = now < heard.rival_until;
  }
  return found;
}

void ShardContacts::report(Instant now, NodeStatus& status) const {
  ShardMap rows = log_.table().map;
  for (const ShardCall& call : calls(now)) {
    if (!log_.table().self && serves_in(call.state)) merge_row(rows, call.row);
    if (!call.is_rival) continue;
    add_health_reason(
        status, HealthCode::kShardRival,
        "shard " + call.row.name + " at " + operator_address(call.row) +
            " serves in another deployment, and takes this node for one of its own shard " +
            log_.own_row().name,
        "both may serve the same slots, so stop the wrong side. If `ram shard init` ran here by "
        "mistake, dump this shard, restart it empty, and repair it (docs/operating/shards.md)");
  }
  for (const ShardRow& row : rows) report_shard(now, row, status);
}

void ShardContacts::report_shard(Instant now, const ShardRow& row, NodeStatus& status) const {
  OtherShard shard;
  shard.name = row.name;
  shard.first_slot = row.first;
  shard.end_slot = row.end;
  const auto watched = watched_.find(row.name);
  if (watched != watched_.end()) {
    shard.silent =
        row.members.empty() || now - watched->second.hinted >= node_.timeouts().shard_silence;
    shard.differs = watched->second.differs_since <= now - node_.timeouts().patience(kDiffersAfter);
  }
  const Heard* const heard = shard.silent ? newest_call_as(row.name) : call_of(row.cluster);
  const ShardCall* call = nullptr;
  if (heard == nullptr) {
    for (const ShardMember& member : row.members) {
      shard.nodes.push_back(
          {"", member.client, "", "", MemberState{member.state}, member.id == row.leader});
    }
  } else {
    shard.nodes = heard->message.nodes;
    shard.term = heard->message.term.value;
    if (is_recent(now, *heard)) call = &heard->message.call;
  }
  if (call != nullptr) {
    const bool serves = serves_in(call->state);
    shard.health = serves ? heard->message.health : Health::kDown;
    shard.health_reason = serves ? heard->message.health_reason : "it serves no keys";
  }
  if (shard.silent) add_silence(row, call, status);
  if (shard.differs) {
    add_health_reason(status, HealthCode::kShardDiffers,
                      "the users, functions or settings of shard " + row.name +
                          " differ from those of this shard",
                      "`ram shard status` names them; repeat the last change with `ram shard "
                      "each`. Only if this shard has missed no change, run `ram shard sync " +
                          log_.own_row().name + "`");
  }
  status.other_shards.push_back(std::move(shard));
}

}  // namespace ram::node
