#include "node/peer/peers.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "node/peer/member_description.h"
#include "node/peer/standby_rotation.h"

namespace ram::node {

using consensus::Server;

namespace {

constexpr uint64_t kBeatsPerTurn = 20;
constexpr uint64_t kTrialsPerStandby = 4;

bool is_said_by_strangers(const PeerMessage& message) {
  return std::holds_alternative<JoinRequest>(message) ||
         std::holds_alternative<MembershipQuery>(message);
}

// Whether the standby `self` contacts the standby `other` in that turn (standby_rotation.h).
bool is_in_turn(const consensus::Configuration& members, NodeId self, NodeId other, uint64_t turn) {
  const size_t ring = rotating_standbys(members);
  if (ring == 0) return true;
  size_t own_place = self.value % ring;  // a joiner has none
  size_t other_place = 0;
  size_t place = 0;
  for (const Server& server : members.servers) {
    if (server.role == consensus::Role::kVoter) continue;
    if (server.id == self) own_place = place;
    if (server.id == other) other_place = place;
    ++place;
  }
  return other_place == (own_place + turn) % ring || other_place == (own_place + turn + 1) % ring;
}

}  // namespace

bool is_said_to_strangers(const PeerMessage& message) {
  return std::holds_alternative<JoinAnswer>(message) || std::holds_alternative<Removed>(message);
}

bool is_between_clusters(const PeerMessage& message) {
  return std::holds_alternative<Refounded>(message) || std::holds_alternative<ShardHint>(message) ||
         std::holds_alternative<SplitQuestion>(message) ||
         std::holds_alternative<SplitAnswer>(message) ||
         std::holds_alternative<ShardProbe>(message) ||
         std::holds_alternative<ShardProbeAnswer>(message) ||
         std::holds_alternative<ShardPublish>(message) ||
         std::holds_alternative<ShardCallMessage>(message);
}

void Peers::enter(ClusterId cluster, const consensus::Replica& replica, const Timeouts& timeouts) {
  cluster_ = cluster;
  replica_ = &replica;
  silence_ = timeouts.silence;
  probe_interval_ = timeouts.control_probe_interval;
  leaderless_silence_ = timeouts.leaderless_silence;
  is_leaderless_ = false;
  heard_.clear();
  direct_contact_.clear();
  carried_.clear();
  ways_.clear();
  carriers_.clear();
}

// ---- receiving ----

void Peers::on_message(Instant now, const Peer& from, const PeerMessage& message) {
  if (replica_ == nullptr && !resumed_incarnation_) return;
  if (const auto* const answer = std::get_if<JoinAnswer>(&message)) {
    if (answer->kind == JoinAnswer::Kind::kWait) told_to_wait_ = now;
  }
  if (replica_ == nullptr || !is_member(from.id)) {
    note_stranger(now, from);
    return;
  }
  heard_[from.id] = now;
  if (from.on_own_link && proves_direct_link(message)) direct_contact_[from.id] = now;
}

// Records a sender outside this node's configuration: a candidate that a voter with an old
// configuration must answer, a new leader, or a joiner. The table has room for as many senders as
// there can be links, so other senders cannot displace one that was just heard.
void Peers::note_stranger(Instant now, const Peer& from) {
  if (strangers_.size() >= kPeerLinksMax && !strangers_.contains(from.id)) {
    strangers_.erase(std::min_element(
        strangers_.begin(), strangers_.end(),
        [](const auto& a, const auto& b) { return a.second.heard < b.second.heard; }));
  }
  strangers_[from.id] = {from.address, now};
}

// Whether `message`, which arrived directly, proves that the direct link works. A leader needs its
// own messages to arrive, which only an answer proves. For a follower, any message is enough.
bool Peers::proves_direct_link(const PeerMessage& message) const {
  if (!replica_->is_leader()) return true;
  if (std::holds_alternative<Pong>(message)) return true;
  const auto* raft = std::get_if<RaftMessage>(&message);
  return raft != nullptr &&
         (std::holds_alternative<consensus::AppendEntriesResult>(raft->message) ||
          std::holds_alternative<consensus::RequestVoteResult>(raft->message));
}

std::optional<Peer> Peers::on_carried(Instant now, const Peer& by, const Frame& frame,
                                      Relay&& relay) {
  const NodeId source = frame.heading.source;
  const NodeId destination = frame.heading.destination;
  if (!is_member(by.id) || frame.heading.cluster != cluster_) return std::nullopt;
  if (destination != self_) {
    const bool to_stranger =
        is_said_to_strangers(frame.message) && strangers_.contains(destination);
    if (source == by.id && (is_member(destination) || to_stranger)) {
      relayed_[{source, destination}] = {.at = now};
      post(address_of(destination), destination, std::move(relay));
    }
    return std::nullopt;
  }
  if (source == self_) return std::nullopt;
  if (!is_member(source)) {
    if (!replica_->is_leader() || !is_said_by_strangers(frame.message)) return std::nullopt;
    // The stranger will repeat its request.
    if (carried_.size() >= kPeerLinksMax && !carried_.contains(source)) return std::nullopt;
  }
  // Each new carrier costs a resend. So the leader keeps a member's carrier until beat() finds it
  // silent, and the member follows the leader's choice.
  const auto current = carried_.find(source);
  const bool keeps_other = replica_->is_leader() && is_member(source) &&
                           current != carried_.end() && current->second.by != by.id;
  if (!keeps_other) {
    carried_[source] = {by.id, now};
    answer_through(now, source, by.id);
  }
  return Peer{source, address_of(source)};
}

std::vector<NodeId> Peers::beat(Instant now, bool leads) {
  ways_.clear();
  const auto is_stranger = [&](const auto& entry) { return !is_member(entry.first); };
  std::erase_if(heard_, is_stranger);
  std::erase_if(direct_contact_, is_stranger);
  std::erase_if(decoded_, is_stranger);
  std::erase_if(relayed_, [&](const auto& entry) {
    return !is_member(entry.first.first) || !is_member(entry.first.second);
  });
  std::erase_if(carried_, [&](const auto& entry) { return now - entry.second.at >= silence_; });
  for (const auto& [source, carried] : carried_) answer_through(now, source, carried.by);
  std::vector<NodeId> near, far;
  for (const Server& server : replica_->latest().servers) {
    if (server.id == self_) continue;
    (heard_directly(now, server.id) ? near : far).push_back(server.id);
    const auto* const resumed = incarnations_.find(server.id);
    const bool is_newer = resumed != nullptr && resumed->starts > starts_of(server);
    network_.locate(address_in(server), is_newer ? resumed->incarnation : incarnation_of(server));
    network_.note_described(address_in(server), incarnation_of(server));
  }
  if (leads && !near.empty()) {
    const NodeId by = trial_carrier(near);
    for (const NodeId member : far) ways_.try_emplace(member, Way{.by = by, .trial = true});
  }
  ++turn_;
  return update_carriers();
}

// The carrier rotates, in case the current one cannot reach the member either. It dials every dead
// member, so it is usually a voter. But a pod may reach only other pods.
NodeId Peers::trial_carrier(const std::vector<NodeId>& near) const {
  std::vector<NodeId> voters, standbys;
  for (const NodeId id : near) {
    const bool votes = replica_->latest().find(id)->role == consensus::Role::kVoter;
    (votes ? voters : standbys).push_back(id);
  }
  const uint64_t trial = turn_ / kBeatsPerTurn;
  if (voters.empty() || standbys.empty()) return near[trial % near.size()];
  const uint64_t by_standbys = trial / kTrialsPerStandby;
  if ((trial + 1) % kTrialsPerStandby == 0) return standbys[by_standbys % standbys.size()];
  return voters[(trial - by_standbys) % voters.size()];
}

void Peers::watch_leader(Instant now, Duration silence) {
  is_leaderless_ = silence >= leaderless_silence_ && now >= told_to_wait_ + leaderless_silence_;
  if (!is_leaderless_ || rotating_standbys(replica_->latest()) == 0) return;
  // Heartbeats can be late, and others rely on rotation_time(). So these turns follow the clock.
  const auto turns = (silence - leaderless_silence_) / rotation_turn(silence_);
  turn_ = static_cast<uint64_t>(turns) * kBeatsPerTurn;
}

std::vector<NodeId> Peers::update_carriers() {
  std::map<NodeId, NodeId> before = std::exchange(carriers_, {});
  std::vector<NodeId> rerouted;
  for (const auto& [member, way] : ways_) {
    if (way.trial || !is_member(member)) continue;
    carriers_[member] = way.by;
    if (way.by != before[member]) rerouted.push_back(member);
  }
  return rerouted;
}

// A message from `source` came through `by`. A leader uses that route only if it lacks a direct
// one.
void Peers::answer_through(Instant now, NodeId source, NodeId by) {
  const bool leads = replica_->is_leader();
  const bool straight = heard_directly(now, source);
  if (!leads || !straight) ways_[source] = {.by = by, .alone = !leads && !straight};
}

// ---- sending ----

// A standby that lags may not know yet that its leader has been promoted.
bool Peers::needs_link(const Server& member) const {
  if (member.role == consensus::Role::kVoter) return true;
  if (member.id == replica_->leader() || replica_->is_leader()) return true;
  const Server* const self = replica_->latest().find(self_);
  if (self != nullptr && self->role == consensus::Role::kVoter) return true;
  return is_leaderless_ && is_in_turn(replica_->latest(), self_, member.id, turn_ / kBeatsPerTurn);
}

void Peers::post(const std::string& address, NodeId to, const PeerMessage& message) {
  post_as(cluster_, address, to, message);
}

void Peers::post_as(ClusterId cluster, const std::string& address, NodeId to,
                    const PeerMessage& message) {
  if (address.empty() || (!may_call(address) && !is_between_clusters(message))) return;
  network_.send(address, lane_of(message), encode_frame(heading_to(cluster, to), message));
}

void Peers::ask_at_start(ClusterId cluster, const std::string& address, const Standing& question) {
  network_.send(address, lane_of(question), encode_frame(heading_to(cluster, NodeId()), question));
}

void Peers::post_as_stranger(const std::string& address, const PeerMessage& message) {
  if (!may_call(address)) return;
  const Heading heading{ClusterId(), resumed_incarnation_ ? resumed_incarnation_ : self_, NodeId()};
  network_.send(address, lane_of(message), encode_frame(heading, message));
}

void Peers::reply_as(ClusterId cluster, const std::string& address, const Heading& heading,
                     const PeerMessage& message) {
  Heading back = heading_to(cluster, heading.source);
  back.destination_incarnation = heading.source_incarnation;
  network_.send(address, lane_of(message), encode_frame(back, message));
}

void Peers::post_to(NodeId node, const PeerMessage& message, Via via) {
  const std::string address = address_of(node);
  const auto way = ways_.find(node);
  if (address.empty() && way == ways_.end()) return;
  const bool alone = way != ways_.end() && way->second.alone;
  Pieces frame = encode_frame(heading_to(cluster_, node), message);
  const bool relayed = way != ways_.end() && relay(node, message, frame);
  if (address.empty() || (relayed && alone)) return;
  if (via == Via::kQuestion) return network_.ask(address, std::move(frame));
  if (via == Via::kAnswer) return network_.answer(address, std::move(frame), probe_interval_);
  network_.send(address, lane_of(message), std::move(frame));
}

// A member that does not answer may be dead. So a trial route carries only one Raft message per
// heartbeat, which is enough to find out whether it is alive.
bool Peers::relay(NodeId node, const PeerMessage& message, Pieces frame) {
  const auto way = ways_.find(node);
  const NodeId by = way->second.by;
  if (way->second.trial) {
    if (!std::holds_alternative<RaftMessage>(message)) return false;
    ways_.erase(way);
  }
  const std::string address = address_of(by);
  if (address.empty() || bytes_of(frame) > kMessageBytesMax + kRecordBytesMax) return false;
  post(address, by, Relay{std::move(frame)});
  return true;
}

void Peers::report_relay_losses(const std::string& address) {
  for (auto& [ends, last] : relayed_) {
    if (address_of(ends.second) == address && !std::exchange(last.is_loss_reported, true)) {
      post_to(ends.first, RelayLoss{ends.second});
    }
  }
}

void Peers::carry_to_leader(NodeId source, const PeerMessage& message) {
  const NodeId leader = replica_->leader();
  if (replica_->is_leader() || !leader) return;
  Heading heading{cluster_, source, leader};
  if (source == self_) {  // a join list can name this node
    heading = heading_to(cluster_, leader);
  } else if (const auto* heard = incarnations_.find(source);
             heard != nullptr && heard->starts != 0) {
    heading.source_incarnation = heard->incarnation;
    heading.source_starts = heard->starts;
  }
  post_to(leader, Relay{encode_frame(heading, message)});
}

void Peers::connect_voters() {
  const Server* const self = replica_->latest().find(self_);
  if (self == nullptr || self->role != consensus::Role::kVoter) return;
  for (const Server& server : replica_->latest().servers) {
    if (server.id == self_ || server.role != consensus::Role::kVoter) continue;
    const std::string& address = address_in(server);
    if (address.empty()) continue;
    network_.connect(address, Lane::kControl);
    network_.connect(address, Lane::kLog);
  }
}

// ---- barred addresses ----

bool Peers::allow(const std::string& address) {
  if (!allowed_) return true;
  if (allowed_->size() < kPeerLinksMax) allowed_->insert(address);
  return allowed_->contains(address);
}

// ---- addresses and last contact ----

std::string Peers::address_of(NodeId node) const {
  for (const consensus::Configuration* members : {&replica_->latest(), &replica_->committed()}) {
    const Server* server = members->find(node);
    if (server == nullptr) continue;
    if (const std::string& address = address_in(*server); !address.empty()) return address;
  }
  const auto stranger = strangers_.find(node);
  return stranger == strangers_.end() ? "" : stranger->second.address;
}

const std::string& Peers::address_in(const Server& server) const {
  const std::string& address = announced_address(server);
  if (!allowed_ || allowed_->contains(address)) return address;
  static const std::string kUnknown;
  return kUnknown;
}

// Every message needs the address, so the decoded description is cached.
const std::string& Peers::announced_address(const Server& server) const {
  // Until a resumed member is described, its handshake overrides the configuration.
  if (const auto* heard = incarnations_.find(server.id);
      heard != nullptr && !heard->address.empty() && heard->starts > starts_of(server)) {
    return heard->address;
  }
  Decoded& decoded = decoded_[server.id];
  if (decoded.description != server.description) {
    const auto description = decode_description(server.description);
    decoded = {server.description, description ? description->address : std::string()};
  }
  return decoded.address;
}

std::vector<std::string> Peers::addresses_of_members() const {
  std::vector<std::string> addresses;
  for (const Server& server : replica_->latest().servers) {
    if (server.id != self_) addresses.push_back(address_in(server));
  }
  std::erase(addresses, "");
  return addresses;
}

std::vector<std::string> Peers::addresses_of_strangers() const {
  std::vector<std::string> addresses;
  addresses.reserve(strangers_.size());
  for (const auto& [id, stranger] : strangers_) addresses.push_back(stranger.address);
  return addresses;
}

std::optional<Instant> Peers::last_heard(NodeId member) const {
  const auto heard = heard_.find(member);
  return heard == heard_.end() ? std::nullopt : std::optional(heard->second);
}

bool Peers::is_relayed_via(NodeId member, const std::string& address) const {
  const auto carrier = carriers_.find(member);
  return carrier != carriers_.end() && address_of(carrier->second) == address;
}

bool Peers::has_log_backlog(NodeId member) {
  const auto carrier = carriers_.find(member);
  return network_.has_log_backlog(address_of(member)) ||
         (carrier != carriers_.end() && network_.has_log_backlog(address_of(carrier->second)));
}

bool Peers::has_relayed_to(NodeId member, Instant since) const {
  return std::ranges::any_of(relayed_, [&](const auto& entry) {
    return entry.first.second == member && entry.second.at >= since;
  });
}

bool Peers::heard_directly(Instant now, NodeId member) const {
  const auto heard = direct_contact_.find(member);
  return heard != direct_contact_.end() && now - heard->second < silence_;
}

}  // namespace ram::node
