#include "node/membership/membership.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <variant>

#include "base/codec.h"
#include "machine/parameters.h"
#include "node/membership/fixed_options.h"
#include "node/membership/levels.h"
#include "node/peer/member_description.h"
#include "node/persistence/persistence.h"
#include "node/report/text.h"
#include "node/shards/copies.h"

namespace ram::node {

using consensus::Configuration;

namespace {

// The `reason` of a leader's answer to a non-voting node. One of ram 0.9.0 does not join without
// it.
constexpr std::string_view kAcceptsNonVoting = "non-voting";

template <class... Kinds>
bool is_any_of(const PeerMessage& message) {
  return (std::holds_alternative<Kinds>(message) || ...);
}

// These kinds also go to nodes outside the sender's cluster.
bool is_for_anybody(const PeerMessage& message) {
  return is_any_of<Standing, FoundingNote, JoinRequest, JoinAnswer, MembershipQuery, StateRequest,
                   StatePiece, StateRefusal, StateComing, RecoveryQuestion, Refounded>(message);
}

}  // namespace

Membership::Membership(LocalNode& node, SnapshotTransfer& snapshots, FenceRounds& rounds,
                       SilenceMarks& silence_marks, const ReadGate& gate, const OwnRecords& own,
                       const MemoryBudget& memory, ObstacleOf obstacle_of)
    : node_(node),
      snapshots_(snapshots),
      rounds_(rounds),
      silence_marks_(silence_marks),
      gate_(gate),
      own_(own),
      memory_(memory),
      obstacle_of_(std::move(obstacle_of)),
      founding_(
          founding_self(), Random(node_.draw_random()),
          [this](const std::string& address, const PeerMessage& message) {
            node_.peers().post(address, NodeId(), message);
          },
          node_.log()),
      joining_(node_.options().address),
      admission_(
          {node_.options().parameters.voters_max, node_.timeouts(), node_.options().evict_after}) {}

void Membership::enter(const machine::Parameters& parameters) {
  const CoreOptions& options = node_.options();
  admission_ = Admission(
      {.voters_max = parameters.voters_max,
       .timeouts = node_.timeouts(),
       .evict_after = options.evict_after,
       .owner_timeout = parameters.owner_timeout,
       .demote_after = node_.timeouts().demotion(options.limits.timeouts_before_demotion),
       // The cluster's --max-voters may be below this node's.
       .disk_voters_kept =
           std::max(kDiskVotersMin, std::min<size_t>(options.keep_voters, parameters.voters_max)),
       .obstacle_of = obstacle_of_,
       .rejection_at =
           [this](const std::string& address) { return node_.peers().rejection(address); },
       .marked_since =
           [this](const consensus::Server& server) {
             return silence_marks_.since(incarnation_of(server));
           },
       .log_refusal = [this](const std::string& line) { node_.log().info(line); },
       .is_proved_dead = [this](NodeId voter) { return pair_.is_proved_dead(voter); },
       .has_voted = [this](const std::string& name) { return pair_.has_voted(name); }});
}

void Membership::beat(Instant now, FunctionRef<std::string()> waiting_for) {
  if (node_.peers().is_refused_as_copy()) heed_refusal_as_copy();
  own_list_.beat();
  if (node_.has_replica()) {
    node_.peers().watch_leader(now, node_.leader_watch().observed_silence(
                                        now, node_.replica(), node_.timeouts().own_pause));
    pair_.beat(now);
  }
  if (!restart_.is_over()) restart_.beat(now, snapshots_.is_fetching());
  if (!restart_.is_starting() && !node_.options().split_from.empty()) seek_parent(now);
  if (!restart_.is_starting() && !restart_.is_survivor()) seek_membership(now);
  if (!has_met_member_ && uncommitted()) {
    // A node that rejects this one's secret may be a member too.
    has_met_member_ = std::ranges::any_of(list_.addresses(), [this](const std::string& address) {
      return !node_.peers().rejection(address).empty();
    });
  }
  if (!node_.has_replica() && joining_.is_wait_log_due(now, node_.timeouts()))
    node_.log().info("waiting: " + waiting_for());
  if (node_.has_replica() && node_.replica().committed().servers.size() > 1) {
    departure_.on_other_member();
  }
  ask_if_removed(now);
  descriptions_.ask(now);
  shared_options_.beat(now);
}

bool Membership::turn_disk(Instant now) {
  Persistence& disk = *node_.persistence();
  if (founding_.is_saving() && disk.is_synced()) founding_.on_saved();
  const bool starts_replica = !spent() && !restart_.is_over() && restart_.turn(now);
  if (restart_.own_cluster() && disk.found().is_copy && !spent()) {
    discard_data("the shard that this node has copied was recovered");
  }
  // The files of an abandoned bootstrap hold nothing but its steps.
  if (founding_.abandoned() && !std::exchange(has_closed_disk_, true) && disk.is_resumable()) {
    disk.remove_files();
  }
  return starts_replica;
}

// A message from a cluster shows that the bootstrap proposal that this node accepted has started.
// This node starts it in the next pass, and the sender repeats the message.
void Membership::look_for_cluster(const Peer& from, const Frame& frame) {
  const Heading& heading = frame.heading;
  if (!heading.cluster || heading.destination != node_.id() || is_for_anybody(frame.message))
    return;
  if (founding_.phase() != Phase::kFresh && !founding_.started() &&
      founding_.proposal().members.find(from.id) != nullptr) {
    founding_.on_cluster_seen(heading.cluster);
  }
}

// A snapshot may have become unnecessary, or this node may have become an initial member.
bool Membership::wants_snapshot(Instant now) const {
  return node_.has_replica()
             ? node_.replica().installing()
             : founding_.phase() == Phase::kFresh && founding_.two_clusters(now).empty();
}

std::string Membership::description() const {
  // A survivor with a damaged directory has a new id.
  const NodeId member = restart_.is_survivor() ? node_.persistence()->found().member : node_.id();
  return encode_description(own_description(node_, member));
}

Founding::Self Membership::founding_self() const {
  Founding::Self self;
  self.id = node_.id();
  self.address = node_.options().address;
  MemberDescription founder = own_description(node_, node_.id());
  founder.disk = node_.options().disk != nullptr;
  self.description = encode_description(founder);
  if (founder.disk) {
    self.save = [&node = node_](const FoundingNote& step) {
      node.persistence()->save_bootstrap(step);
      node.set_has_disk(true);
    };
  }
  self.list = node_.options().join;
  self.names = node_.options().names;
  for (const std::string& parent : node_.options().split_from) {
    if (std::ranges::count(self.list, parent) == 0) self.names.erase(parent);
  }
  self.may_bootstrap = node_.options().split_from.empty();
  const bool is_told_to_start_empty = founder.disk && node_.options().disk->has_set_files_aside();
  self.no_bootstrap = node_.options().no_bootstrap && !is_told_to_start_empty;
  self.expect = node_.options().expect;
  self.known = node_.options().former.members;
  self.parameters = [parameters = node_.options().parameters, order = node_.options().hash_seed](
                        ClusterId cluster, const Configuration& founders) mutable {
    parameters.cluster = cluster;
    parameters.level = common_level(founders);
    parameters.order = order;
    std::string bytes;
    Writer writer(bytes);
    machine::encode(writer, parameters);
    return bytes;
  };
  self.understands = [level = node_.options().level](const Proposal& proposal) {
    Reader reader(proposal.parameters);
    const machine::Parameters parameters = machine::decode_parameters(reader);
    return parameters.cluster == proposal.cluster && parameters.level >= kLevelServedMin &&
           parameters.level <= level && reader.finished();
  };
  self.voters_max = node_.options().parameters.voters_max;
  self.ask_every = node_.timeouts().bootstrap_interval;
  self.complain_every = node_.timeouts().waiting_log_interval;
  self.dead_after = node_.timeouts().dead_address;
  self.may_reach_itself = [this] { return node_.peers().may_lead_here(node_.options().address); };
  self.check = {
      .name = node_.options().check_before_bootstrap,
      .shard = node_.options().shard,
      .answer_lifetime = node_.timeouts().silence,
      .dead_after = node_.timeouts().dead_address,
      .is_running = [this](const std::string& at) { return node_.peers().is_running(at); },
      .is_listening = [this](const std::string& at) { return node_.peers().may_lead_here(at); }};
  self.askers = node_.options().askers;
  self.is_refused = [this](const std::string& at) { return node_.peers().is_refused(at); };
  return self;
}

void Membership::resolved(Instant now, const std::string& name, std::vector<std::string> addresses,
                          const std::vector<std::string>& ips) {
  if (spent()) return;
  list_.on_resolved(name, addresses, ips);
  own_list_.on_list_change();
  parent_search_.on_resolved(name, addresses);
  founding_.on_resolved(now, name, std::move(addresses));
  node_.wake();
}

void Membership::suggest_addresses(const std::vector<std::string>& addresses) {
  list_.replace(addresses);
  own_list_.on_list_change();
  if (restart_.is_withheld_copy()) departure_.expel();  // the next incarnation tries again
  const bool resumes_bootstrap = node_.starts() != 0 && !node_.has_replica();
  if (!restart_.is_over() || resumes_bootstrap) founding_.add_known(addresses);
}

// A node joins the cluster that its --join list leads to, or else the parent.
void Membership::seek_parent(Instant now) {
  if (!node_.has_replica()) {
    parent_search_.ask(now, node_.options().split_from);
    if (snapshots_.is_fetching()) return;
    founding_.set_may_bootstrap(now, may_bootstrap());
    const bool joins_parent = founding_.phase() == Phase::kFresh && !restart_.own_cluster() &&
                              founding_.members_seen(now).empty() &&
                              !parent_search_.parents().empty();
    if (joins_parent != node_.is_copy()) joining_.forget_members();
    node_.set_joins_parent(joins_parent);
  } else if (node_.is_copy() && (!node_.is_member() || node_.no_quorum(now))) {
    // No leader of the parent may ever tell this copy that it has been removed.
    parent_search_.ask(now, where_members_may_be());
    if (parent_search_.has_shard_started()) {
      discard_data("shard " + node_.options().shard + " has started without this copy");
    }
  }
}

// Copies for this node's shard are members of its parent. Former members may be in a child by now.
bool Membership::is_outside_own_shard(const std::string& description) const {
  const std::string& shard = node_.options().shard;
  const std::optional<MemberDescription> other = decode_description(description);
  if (shard.empty() || !other || other->shard.empty()) return false;
  if (other->is_copy) return other->shard == shard;
  return other->shard != shard && !founding_.is_listed(other->address);
}

void Membership::seek_membership(Instant now) {
  LogIndex have;
  if (node_.has_replica()) {
    // Until this node's membership is committed, a change of leader may undo it.
    if (node_.replica().committed().find(node_.id()) != nullptr) {
      departure_.on_member();
      return;
    }
    if (departure_.was_member()) {
      be_removed();
      return;
    }
    if (departure_.begun()) return;
    have = std::min(node_.applied(), node_.replica().commit());
    if (!have) return;
  } else if (founding_.phase() != Phase::kFresh) {
    return;
  }
  // This node may be the only one in its join list that answers, as when one DNS name stands for
  // several nodes.
  std::vector<std::string> seen =
      node_.has_replica() ? where_members_may_be() : founding_.members_seen(now);
  const bool joins_parent = !node_.has_replica() && node_.is_copy();
  if (joins_parent) seen = parent_search_.parents();
  joining_.forget_refusal(now - node_.timeouts().membership_request_lifetime);
  if (!node_.has_replica() && !snapshots_.is_fetching() && !founding_.two_clusters(now).empty()) {
    // Once one of the two clusters stops answering at the join list, the addresses that it named
    // must not lead this node back to it.
    joining_.forget_members();
    return;
  }
  const std::optional<Joining::Whom> whom =
      joining_.next(std::move(seen), /*alone=*/node_.has_replica());
  if (!whom) return;
  ClusterId meant = whom->cluster;
  if (node_.has_replica()) {
    meant = node_.cluster();
  } else if (restart_.own_cluster()) {
    meant = restart_.own_cluster();
  } else if (whom->was_seen) {
    // Another cluster may have taken over a former member's address. So only a listed address may
    // lead to any cluster.
    meant = joins_parent || founding_.is_listed(whom->address) ? ClusterId()
                                                               : node_.options().former.cluster;
  }
  // The request is also sent during a snapshot transfer, so that the leader can tell a stalled
  // joiner from a dead one.
  const JoinRequest request{description(), have,
                            /*fetching=*/!node_.has_replica() && snapshots_.is_fetching()};
  node_.peers().post_as(meant, whom->address, NodeId(), request);
}

Former Membership::former() const {
  if (has_discarded_ || node_.is_copy()) return {};
  return departure_.expelled() && node_.has_replica()
             ? Former{node_.cluster(), addresses_of_members()}
             : node_.options().former;
}

std::vector<std::string> Membership::addresses_of_members() const {
  std::set<std::string> addresses;
  if (!joining_.leader().empty()) addresses.insert(joining_.leader());
  for (const consensus::Server& server : node_.replica().latest().servers) {
    addresses.insert(node_.peers().address_of(server.id));
  }
  addresses.erase(node_.options().address);
  addresses.erase("");
  return {addresses.begin(), addresses.end()};
}

std::vector<std::string> Membership::where_members_may_be() const {
  std::vector<std::string> addresses = addresses_of_members();
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (node_.peers().needs_link(server)) continue;
    const std::string address = node_.peers().address_of(server.id);
    if (address != joining_.leader()) std::erase(addresses, address);
  }
  addresses.insert(addresses.end(), node_.options().join.begin(), node_.options().join.end());
  const std::vector<std::string>& parents = node_.options().split_from;
  if (node_.is_copy()) addresses.insert(addresses.end(), parents.begin(), parents.end());
  return addresses;
}

uint64_t Membership::copy_progress() const {
  if (departure_.begun()) return static_cast<uint64_t>(departure_.extension().count());
  return snapshots_.pieces_received() + node_.applied().value;
}

// Sees every question and answer of discovery, also those that another part consumes.
void Membership::watch_standing(Instant now, const Peer& from, const Heading& heading,
                                const Standing& standing) {
  const std::optional<MemberDescription> other = decode_description(standing.description);
  if (!other || from.id == node_.id()) return;
  if (node_.has_replica()) {
    if (standing.phase != Phase::kFresh) return;
    return on_stranger(now, from, *other, /*is_joining=*/static_cast<bool>(standing.question));
  }
  pair_.on_new_process(from, *other);
  // A node that restarts from its disk names its cluster, and is no member yet.
  const bool has_data =
      standing.phase == Phase::kMember || (standing.phase == Phase::kWithdrawn && heading.cluster);
  if (!has_data || is_of_other_shard(*other, node_.options().shard)) {
    return founding_.askers().forget(from.address);
  }
  if (standing.question) founding_.askers().on_question(now, from.address, other->name);
  has_met_member_ = has_met_member_ || uncommitted();
}

void Membership::on_stranger(Instant now, const Peer& from, const MemberDescription& described,
                             bool is_joining) {
  const consensus::Configuration& members = node_.replica().latest();
  // A founder that is slow to start may have asked before it accepted.
  if (members.find(from.id) != nullptr) return;
  if (is_joining && !is_of_other_shard(described, node_.options().shard))
    last_copy_.on_joiner(now, from.id, described);
  pair_.on_new_process(from, described);
  // The rest reads every description, and matters only without a leader.
  if (node_.follows_log(now)) return;
  // Without a link to the new process, it is not known yet whether a pair will heal.
  if (is_pair(members) && node_.peers().reached_at(described.address, from.id).empty()) return;
  std::erase_if(restarted_empty_,
                [&](const auto& entry) { return members.find(entry.first) == nullptr; });
  for (const consensus::Server& server : members.servers) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    if (member && (described.name == member->name || described.address == member->address)) {
      restarted_empty_[server.id] = now;
    }
  }
}

// A member that is still heard has only a namesake, however often that one asks.
bool Membership::has_restarted_empty(NodeId member) const {
  const auto found = restarted_empty_.find(member);
  if (found == restarted_empty_.end()) return false;
  const Instant heard = node_.peers().last_heard(member).value_or(Instant::min());
  return heard + node_.timeouts().leaderless_silence <= found->second;
}

// ---- messages ----

void Membership::on_message(Instant now, const Peer& from, const Heading& heading,
                            const Standing& standing) {
  if (standing.question && node_.has_replica() &&
      node_.machine().parameters().goes_on_from(heading.cluster)) {
    // Only a node that restarts from its disk names a cluster when it asks.
    node_.peers().post(from.address, from.id, Refounded{heading.cluster});
  } else if (standing.question) {
    const std::string leader_address =
        node_.has_replica() && node_.leader() && !node_.no_quorum(now)
            ? node_.peers().address_of(node_.leader())
            : "";
    Standing answer = founding_.standing(standing.question, leader_address);
    if (node_.has_replica() && node_.is_copy()) answer.description = description();
    node_.peers().post(from.address, from.id, answer);
  }
  if (standing.answer && heading.destination == node_.id()) {
    if (founding_.on_check_answer(now, from.id, heading.cluster, standing)) return;
    if (founding_.phase() == Phase::kFresh && is_outside_own_shard(standing.description)) return;
    founding_.on_standing(now, from.id, heading.cluster, standing);
    // Another cluster may have taken over a former member's address, so only listed addresses
    // count.
    if (standing.phase == Phase::kMember && !standing.leader.empty() && !restart_.own_cluster() &&
        founding_.is_listed(from.address)) {
      joining_.on_leader(heading.cluster, standing.leader);
    }
  }
}

void Membership::on_message(Instant now, const Peer& from, const Heading&,
                            const FoundingNote& note) {
  founding_.on_note(now, from.id, note);
}

void Membership::on_message(Instant now, const Peer& from, const Heading& heading,
                            const JoinRequest& request) {
  if (!node_.has_replica()) return;
  // The sender looks for this copy's own shard, and must not be led to the parent.
  if (node_.is_copy() && !heading.cluster) return;
  const MemberDescription described =
      decode_description(request.description).value_or(MemberDescription());
  // A node that restarts quickly may get a snapshot from the last leader, and is then not fresh.
  on_stranger(now, from, described, /*is_joining=*/true);
  JoinAnswer answer;
  if (const ClusterId meant = heading.cluster;
      meant && meant != node_.cluster() &&
      (request.have || !node_.machine().parameters().goes_on_from(meant))) {
    answer = {JoinAnswer::Kind::kRefused, "",
              "the node at " + node_.options().address + " is of cluster " +
                  text_of(node_.cluster()) + ", not of " + text_of(meant) +
                  ", nor of one that was recovered from it"};
  } else if (std::string why = why_shard_refuses(node_.machine(), described, memory_.limit().bytes);
             node_.leads() && !why.empty()) {
    answer = {JoinAnswer::Kind::kRefused, "", std::move(why)};
  } else if (node_.leads() && is_adopting(node_)) {
    answer = {JoinAnswer::Kind::kRefused, "",
              "the leader is adopting new options, and admits nodes after that"};
  } else if (node_.leads()) {
    // This reads every description. For a repeat, the terms of the last heartbeat will do.
    if (!admission_.has_asked(from.id)) set_entry_terms();
    answer = admission_.on_request(now, from.id, request, node_.replica());
    // A member's described address may be barred, and its original may run there.
    if (answer.kind == JoinAnswer::Kind::kFetch && node_.peers().has_bar() &&
        !node_.peers().may_call(answer.address)) {
      answer.address = node_.options().address;
    }
    snapshots_.backpressure().on_joiner(node_.context(now), from.id, request, answer);
    if (answer.kind != JoinAnswer::Kind::kRefused && !may_vote(request.description)) {
      answer.reason = kAcceptsNonVoting;
    }
  } else {
    answer.kind = JoinAnswer::Kind::kAsk;
    if (node_.leader() && !node_.no_quorum(now))
      answer.address = node_.peers().address_of(node_.leader());
    node_.peers().carry_to_leader(from.id, request);
  }
  node_.peers().post_to(from.id, answer);
}

void Membership::on_message(Instant now, const Peer& from, const Heading& heading,
                            const JoinAnswer& answer) {
  if (heading.destination != node_.id() || !heading.cluster) return;
  if (node_.has_replica() && heading.cluster != node_.cluster()) return;
  // This may be the parent's late answer to a copy. Before `ram shard init`, or after a loss of its
  // data, the parent would admit this node as one of its own.
  if (answer.kind == JoinAnswer::Kind::kAsk && !node_.options().split_from.empty() &&
      !node_.has_replica() && !node_.is_copy() &&
      std::ranges::count(founding_.members_seen(now), from.address) == 0) {
    return;
  }
  // A leader that misses the original for a moment, as after an election, must not let a copy in.
  if (answer.kind == JoinAnswer::Kind::kFetch && restart_.may_be_copy(now) &&
      joining_.was_name_lately_in_use(now)) {
    return;
  }
  joining_.on_answer(now, heading.cluster, from.address, answer, node_.log());
  if (answer.kind == JoinAnswer::Kind::kRefused) on_join_refusal(now, answer.reason);
  if (answer.kind != JoinAnswer::Kind::kFetch || answer.address.empty()) return;
  if (node_.has_replica() || snapshots_.is_fetching() || founding_.phase() != Phase::kFresh) return;
  // A second cluster may have answered since the request.
  if (!founding_.two_clusters(now).empty()) return;
  // The snapshot must also be at least as new as what this process's last incarnation served.
  snapshots_.ask_for_state(now, answer.address,
                           std::max(answer.at_least, gate_.applied_of(heading.cluster)));
}

}  // namespace ram::node
