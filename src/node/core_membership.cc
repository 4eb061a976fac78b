// How a NodeCore becomes a member.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "machine/parameters.h"
#include "node/core_inside.h"
#include "node/membership/levels.h"
#include "ram/version.h"

namespace ram::node {

using consensus::Configuration;

std::string NodeCore::Inside::description() const {
  return encode_description(
      {.name = options_.name,
       .address = options_.address,
       .client = options_.client,
       .version = std::string(kVersion),
       .level = options_.level,
       .holds = options_.level < kLevelOfThis,
       .memory_bytes_max = options_.memory_bytes_max == SIZE_MAX ? 0 : options_.memory_bytes_max});
}

Founding::Self NodeCore::Inside::founding_self() const {
  Founding::Self self;
  self.id = options_.id;
  self.address = options_.address;
  self.description = description();
  self.list = options_.join;
  self.names = options_.names;
  self.expect = options_.expect;
  self.known = options_.former.members;
  self.parameters = [parameters = options_.parameters, order = options_.hash_seed](
                        ClusterId cluster, const Configuration& founders) mutable {
    parameters.cluster = cluster;
    parameters.level = common_level(founders);
    if (parameters.level != kLevelZero) parameters.order = order;
    std::string bytes;
    Writer writer(bytes);
    machine::encode(writer, parameters);
    return bytes;
  };
  self.understands = [level = options_.level](const Proposal& proposal) {
    Reader reader(proposal.parameters);
    const machine::Parameters parameters = machine::decode_parameters(reader);
    return parameters.cluster == proposal.cluster && parameters.level <= level && reader.finished();
  };
  self.voters_max = options_.parameters.voters_max;
  self.ask_every = 2 * heartbeat_of(options_.parameters.failover_after);
  self.complain_every = 10 * options_.parameters.failover_after;
  self.dead_after = std::max<Duration>(kAddressDeadAfter, 4 * options_.parameters.failover_after);
  return self;
}

consensus::ReplicaOptions NodeCore::Inside::replica_options(
    const machine::Parameters& parameters) const {
  consensus::ReplicaOptions options;
  options.election_timeout = parameters.failover_after;
  options.heartbeat = heartbeat_of(parameters.failover_after);
  options.install_timeout = 2 * parameters.failover_after;
  options.inflight_bytes_max = options_.limits.replication_bytes;
  options.message_entries_max = options_.limits.message_entries;
  options.message_bytes_max = kMessageBytesMax;
  return options;
}

OwnedKeys::Rules NodeCore::Inside::owned_rules() const {
  const Duration timeout = machine_->parameters().owner_timeout;
  const Duration heartbeat = heartbeat_of(failover_after_);
  // Before others may take their keys, timers and the word to clients take their time.
  const Duration tenure = leases_->times().shrunk(timeout) - 2 * heartbeat;
  return {.timeout = options_.mistakes.ends_owners_early ? failover_after_ : timeout,
          .tenure = options_.mistakes.owners_never_know ? timeout * 1'000 : tenure,
          .ask_every = heartbeat,
          .ignores_mark = options_.mistakes.ignores_silence_mark,
          .ignores_losses = options_.mistakes.ignores_lost_keys};
}

// Requires: the slot holds the state's store.
void NodeCore::Inside::become_member(const machine::Parameters& parameters) {
  cluster_ = parameters.cluster;
  failover_after_ = parameters.failover_after;
  if (parameters.failover_after != options_.parameters.failover_after ||
      parameters.voters_max != options_.parameters.voters_max ||
      parameters.leases != options_.parameters.leases ||
      parameters.clock_drift_permille != options_.parameters.clock_drift_permille ||
      parameters.owner_timeout != options_.parameters.owner_timeout) {
    log_.warning(
        "the cluster was founded with other parameters than this node's flags say; "
        "the cluster's hold");
  }
  admission_ = Admission({parameters.voters_max, failover_after_, options_.evict_after,
                          parameters.owner_timeout, options_.mistakes.lease.earlycfg});
  pacing_.enter({options_.limits, failover_after_, state_window_bytes()});
  source_ = StateSource(source_rules());
  cluster_clock_ = {};  // terms of another log mean nothing here
  replica_ = std::make_unique<consensus::Replica>(options_.id, replica_options(parameters),
                                                  static_cast<uint32_t>(random_.next()), *this,
                                                  *this, options_.mistakes.safeguards);
  peers_.enter(cluster_, *replica_, failover_after_);
  gate_.set_cluster(cluster_);
  const lease::Times times =
      lease::times_of(parameters.leases, failover_after_, parameters.clock_drift_permille);
  const bool trusted = clock_trusted();  // asks the one before, if there is one
  leases_.reset();                       // which closes the gate
  leases_ = std::make_unique<Leases>(options_.id, options_.lease_times.value_or(times), gate_,
                                     options_.mistakes.lease, trusted);
  owned_.enter(owned_rules());
  slot_.run_time_by(clock_, 2 * heartbeat_of(failover_after_));
  listeners_.enter(cluster_, machine_->revision());
}

void NodeCore::Inside::start_founded(Instant now) {
  const Proposal& proposal = founding_.proposal();
  Reader reader(proposal.parameters);
  const machine::Parameters parameters = machine::decode_parameters(reader);
  RAM_CHECK(reader.finished() && parameters.cluster == proposal.cluster);  // we understood it
  auto store = std::make_unique<store::Store>(options_.hash_seed);
  machine_ = std::make_unique<machine::Machine>(*store, parameters, options_.mistakes.machine);
  machine_->take_order();
  slot_.replace(std::move(store));
  become_member(parameters);
  leader_watch_.restart(now);
  replica_->found(now, proposal.members);
  log_.info("the cluster is founded; members: " + std::to_string(proposal.members.servers.size()) +
            ", with a vote: " + std::to_string(proposal.members.voters()));
}

void NodeCore::Inside::resolved(Instant now, const std::string& name,
                                std::vector<std::string> addresses) {
  if (spent()) return;
  founding_.on_resolved(now, name, std::move(addresses));
  again_ = true;
}

void NodeCore::Inside::seek_membership(Instant now) {
  LogIndex have;
  if (replica_) {
    // Until it is committed that we are a member, a change of leader may undo it.
    if (replica_->committed().find(options_.id) != nullptr) {
      departure_.on_member();
      return;
    }
    if (departure_.was_member()) {
      be_removed();
      return;
    }
    if (departure_.begun()) return;
    have = std::min(applied_, replica_->commit());
    if (!have) return;
  } else if (founding_.phase() != Phase::kFresh) {
    return;
  }
  // Of the list it may be that only this node itself answers, as where a name stands for several.
  std::vector<std::string> seen = replica_ ? where_members_may_be() : founding_.members_seen(now);
  joining_.forget_refusal(now - 4 * failover_after_);
  if (!replica_ && !fetching_.under_way() && !founding_.two_clusters(now).empty()) {
    // Once one is silent at our list, nobody that it named leads there.
    joining_.forget_members();
    return;
  }
  const std::optional<Joining::Whom> whom = joining_.next(std::move(seen), /*alone=*/!!replica_);
  if (!whom) return;
  ClusterId meant = whom->cluster;
  if (replica_) {
    meant = cluster_;
  } else if (whom->was_seen) {
    // Where others lived another cluster may be by now; one that our list leads to is meant.
    meant = founding_.is_listed(whom->address) ? ClusterId() : options_.former.cluster;
  }
  // Also while the state comes, so that the leader knows who does not get on, and who is gone.
  const JoinRequest request{description(), have, /*fetching=*/!replica_ && fetching_.under_way()};
  peers_.post_as(meant, whom->address, NodeId(), request);
}

void NodeCore::Inside::say_what_is_waited_for(Instant now) {
  if (replica_ || !joining_.may_complain(now, failover_after_)) return;
  log_.info("waiting: " + status(now).waiting_for);
}

Former NodeCore::Inside::former() const {
  return departure_.expelled() ? Former{cluster_, addresses_of_members()} : options_.former;
}

std::vector<std::string> NodeCore::Inside::addresses_of_members() const {
  std::set<std::string> addresses;
  if (!joining_.leader().empty()) addresses.insert(joining_.leader());
  for (const consensus::Server& server : replica_->latest().servers) {
    addresses.insert(peers_.address_of(server.id));
  }
  addresses.erase(options_.address);
  return {addresses.begin(), addresses.end()};
}

std::vector<std::string> NodeCore::Inside::where_members_may_be() const {
  std::vector<std::string> addresses = addresses_of_members();
  addresses.insert(addresses.end(), options_.join.begin(), options_.join.end());
  return addresses;
}

}  // namespace ram::node
