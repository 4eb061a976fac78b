#include "node/shards/shard_requests.h"

#include <algorithm>
#include <utility>

#include "node/membership/voter_rules.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

MemberDescription description_or_empty(const std::string& bytes) {
  return decode_description(bytes).value_or(MemberDescription());
}

}  // namespace

ShardReport ShardRequests::report(Instant now) const {
  ShardReport result;
  result.cluster = node_.cluster();
  result.table = log_.table();
  result.in_doubt = log_.is_in_doubt();
  result.own = log_.own_row();
  result.callers = hints_.callers();
  result.listened = hints_.listened(now);
  for (Copy& copy : copies(now)) result.copies.push_back(std::move(copy.status));
  return result;
}

std::vector<ShardRequests::Copy> ShardRequests::copies(Instant now) const {
  std::vector<Copy> found;
  if (!node_.leads()) return found;
  const auto add = [&](NodeId id, const std::string& description, std::string waits_for) {
    MemberDescription member = description_or_empty(description);
    if (!std::exchange(member.is_copy, false)) return;
    if (find_shard(log_.table().map, member.shard) != nullptr) return;  // it is being removed
    // An outpaced copy starts its snapshot again and again, which would look like progress.
    if (!waits_for.empty() && availability_.outpaced().contains(id)) {
      waits_for = "fewer writes: its link is slower than the writes";
    }
    found.push_back(
        {{member.shard, member.name, waits_for, member.client}, {id, encode_description(member)}});
  };
  for (const consensus::Server& server : node_.replica().latest().servers) {
    add(server.id, server.description, what_copy_waits_for(now, server));
  }
  for (const Admission::Candidate& joiner : admission_.candidates(node_.replica())) {
    add(joiner.id, joiner.description, joiner.waiting_for);
  }
  return found;
}

std::string ShardRequests::what_copy_waits_for(Instant now, const consensus::Server& server) const {
  const consensus::Replica& replica = node_.replica();
  if (server.role == consensus::Role::kVoter) return "another node to take over its vote";
  if (admission_.leaving(server.id)) return "its removal: it is leaving";
  if (admission_.has_crashed(server.id) ||
      admission_.stalled_for(now, server.id) > node_.timeouts().missed_heartbeats) {
    return "contact with the leader";
  }
  if (replica.committed().find(server.id) == nullptr) return "its admission";
  if (!admission_.keeps_up(server.id, replica)) {
    return std::to_string(replica.last() - replica.match(server.id)) + " entries of the log";
  }
  const MemberDescription member = description_or_empty(server.description);
  if (member.disk_pending) return "its first snapshot to be saved";
  if (!member.disk && !member.non_voting && is_durable(replica.committed())) {
    return "a restart with --data-dir, because its parent is durable";
  }
  return {};
}

void ShardRequests::run(Instant now, ShardRequest request, Instant deadline, FenceDone done) {
  if (!log_.leads()) return done(Status::unavailable("this node does not lead its shard"));
  if (request.cluster != node_.cluster()) return done(shard_has_changed());
  if (request.kind != ShardRequest::Kind::kSet) {
    if (request.change.expected != log_.table().self_revision) return done(shard_has_changed());
    if (!is_shard_name(request.name)) {
      return done(Status::invalid("a shard's name has 1 to 64 of a-z, 0-9 and '-'"));
    }
    Result<ShardSelf> next = request.kind == ShardRequest::Kind::kInit
                                 ? after_init(now, request.name)
                                 : after_stop(now, request);
    if (!next.ok()) return done(next.status());
    request.change.self = std::move(*next);
  }
  log_.submit(now, request.change, deadline, std::move(done));
}

Status ShardRequests::check_cluster(const std::string& name, bool needs_flag) const {
  if (node_.machine().tables().ordered_count() > 0) {
    return Status::invalid("a shard cannot have ordered tables; drop them first");
  }
  for (const consensus::Server& server : node_.replica().latest().servers) {
    const MemberDescription member = description_or_empty(server.description);
    if (member.is_copy || member.shard == name || (member.shard.empty() && !needs_flag)) continue;
    // Each `ram serve` has a client address or a watchdog. A ram::Server has only the first.
    const bool may_be_embedded = member.shard.empty() && member.token_hash.empty();
    if (may_be_embedded && member.client.empty()) {
      return Status::invalid("node " + member.name +
                             " is part of a program, and a program cannot "
                             "embed a node of a shard; stop it, and let it use a Redis client");
    }
    return Status::invalid(
        "node " + member.name + " runs " +
        (member.shard.empty() ? "without --shard" : "as shard " + member.shard) +
        "; restart it with --shard " + name +
        (may_be_embedded
             ? ", or stop it if it is a ram::Server: a program cannot embed a node of a shard"
             : ""));
  }
  return {};
}

Result<ShardSelf> ShardRequests::after_init(Instant now, const std::string& name) {
  if (log_.table().self) {
    return Status::invalid("this cluster is shard " + log_.self().name + " already");
  }
  if (Status status = check_cluster(name, /*needs_flag=*/false); !status.ok()) return status;
  if (!node_.options().split_from.empty() ||
      !hints_.callers(now - node_.timeouts().patience(kShardListenTime)).empty()) {
    return Status::invalid(
        "other shards know this cluster, so it is a shard that has lost its data; run `ram shard "
        "repair --accept-loss`");
  }
  if (hints_.listened(now) < kShardListenTime) {
    return Status::unavailable("the leader is listening for other shards");
  }
  ShardSelf self;
  self.deployment = draw_id();
  self.name = name;
  self.range = kAllSlots;
  self.split_id = self.cluster = node_.cluster();
  return self;
}

Result<ShardSelf> ShardRequests::after_stop(Instant now, const ShardRequest& request) {
  const ShardTable& table = log_.table();
  if (!table.self) return Status::invalid("this cluster is no shard; run `ram shard init`");
  if (log_.is_in_doubt()) return Status::invalid("the shard is in doubt; run `ram shard repair`");
  if (log_.state() != ShardState::kServing) return Status::unavailable("a split is in progress");
  ShardSelf next = log_.self();
  if (request.name == next.name || find_shard(table.map, request.name) != nullptr) {
    return Status::invalid("shard " + request.name + " exists already");
  }
  if (table.map.size() + 1 >= kShardsMax) {
    return Status::invalid("there can be at most " + std::to_string(kShardsMax) + " shards");
  }
  if (request.first == next.range.first || !next.range.contains(request.first)) {
    return Status::invalid("a split at slot " + std::to_string(request.first) +
                           " leaves an empty range: shard " + next.name + " has slots " +
                           std::to_string(next.range.first) + " to " +
                           std::to_string(next.range.end - 1));
  }
  if (Status status = check_cluster(next.name, /*needs_flag=*/true); !status.ok()) return status;
  if (node_.machine().tables().has_imports()) {
    return Status::invalid("a table is in import mode; finish the import first");
  }
  Result<std::vector<ShardFounder>> founders = choose_founders(now, request);
  if (!founders.ok()) return founders.status();
  next.state = ShardState::kStopped;
  next.split = {request.name, request.first, draw_id(), std::move(*founders), log_.own_row()};
  return next;
}

Result<std::vector<ShardFounder>> ShardRequests::choose_founders(
    Instant now, const ShardRequest& request) const {
  std::vector<ShardFounder> founders;
  std::string missing;
  for (Copy& copy : copies(now)) {
    if (copy.status.shard != request.name) continue;
    if (copy.status.waits_for.empty()) {
      founders.push_back(std::move(copy.founder));
    } else {
      missing.append("; ").append(copy.status.name).append(" waits for ");
      missing.append(copy.status.waits_for);
    }
  }
  if (founders.size() < request.nodes) {
    return Status::unavailable(std::to_string(founders.size()) + " of " +
                               std::to_string(request.nodes) + " copies for shard " + request.name +
                               " are ready" + missing);
  }
  if (std::ranges::none_of(founders, may_vote, &ShardFounder::description)) {
    return Status::unavailable("no copy without --non-voting is ready" + missing);
  }
  return founders;
}

}  // namespace ram::node
