#include "node/membership/administration.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "node/membership/levels.h"
#include "node/peer/member_description.h"

namespace ram::node {

using consensus::Server;

bool Administration::add(Instant now, AdminKind kind, const std::string& name, Instant deadline,
                         AdminRequests::Done done) {
  const Level level = std::max(common_level(node_.replica().latest()), kLevelServedMin);
  AdminRequests::Pending pending{.kind = kind,
                                 .level = level,
                                 .target_name = name,
                                 .deadline = deadline,
                                 .done = std::move(done),
                                 .since = now};
  if (kind == AdminKind::kLeave) pending.target = node_.id();
  if (kind == AdminKind::kRaise && pending.level <= node_.machine().level()) {
    const std::string who = level_.what_level_waits_for();
    pending.done(who.empty() ? Status() : Status::invalid("nothing to raise: " + who));
    return false;
  }
  const bool anybody = kind != AdminKind::kEvict && name.empty();
  const auto heard = [&](NodeId member) -> std::optional<Instant> {
    return member == node_.id() ? now : node_.peers().last_heard(member);
  };
  for (const Server& server : node_.replica().latest().servers) {
    const auto description = decode_description(server.description);
    if (anybody || !description || description->name != name) continue;
    if (!pending.target || kind != AdminKind::kEvict) {
      pending.target = server.id;
      continue;
    }
    // Of two members with one name, an eviction means the one that has been silent for longer. A
    // follower may not know which that is, so it tries the other if the leader refuses.
    AdminRequests::Pending other = pending;
    (heard(pending.target) <= heard(server.id) ? other : pending).target = server.id;
    pending.done = [this, other](const Status& status) {
      status.code() == Code::kInvalid ? requests_.add(other) : other.done(status);
    };
  }
  if (!anybody && !pending.target) {
    const std::string& shard = node_.options().shard;
    pending.done(Status::invalid("there is no member '" + name + "'" +
                                 (shard.empty() ? "" : " in shard " + shard) +
                                 "; `ram status` lists them"));
    return false;
  }
  requests_.add(std::move(pending));
  ask_leader(now);
  node_.wake();
  return true;
}

void Administration::ask_leader(Instant now) {
  if (requests_.empty() || !node_.leader()) return;
  requests_.ask(node_.leader(), [&](const AdminRequest& request) {
    if (node_.leads()) {
      const std::string refused = decide(now, node_.id(), request);
      if (!refused.empty()) requests_.on_refusal(request.nonce, refused);
    } else {
      node_.peers().post_to(node_.leader(), request);
    }
  });
}

void Administration::settle(Instant now) {
  requests_.settle([&](const AdminRequests::Pending& pending) {
    if (pending.kind == AdminKind::kEvict) {
      return node_.replica().committed().find(pending.target) == nullptr &&
             node_.replica().latest().find(pending.target) == nullptr;
    }
    if (pending.kind == AdminKind::kRaise) return node_.machine().level() >= pending.level;
    if (pending.kind == AdminKind::kLeave) return membership_.may_leave(now);
    // The target may have led until it died, a moment before the request.
    const bool is_led =
        node_.leads() || (node_.leader() && node_.replica().leader_heard() >= pending.since);
    return is_led && (pending.target ? node_.leader() == pending.target
                                     : pending.leader && node_.leader() != pending.leader);
  });
}

// A request may be repeated while its refusal is in flight. The repeat must be refused too, or the
// operator would see a refusal for a request that then takes effect.
std::string Administration::decide(Instant now, NodeId from, const AdminRequest& request) {
  const Duration kept = node_.timeouts().membership_request_lifetime;
  while (!refused_.empty() && (refused_.size() > kErrandsMax || now - refused_.front().at > kept)) {
    refused_.pop_front();
  }
  for (const Refused& earlier : refused_) {
    if (earlier.from == from && earlier.request.nonce == request.nonce &&
        earlier.request.kind == request.kind && earlier.request.target == request.target) {
      return earlier.reason;
    }
  }
  std::string reason = undertake(now, request).substr(0, kReasonBytesMax);
  if (reason.empty()) return reason;
  refused_.push_back({from, request, now, reason});
  return reason;
}

// Returns the reason for a refusal, or an empty string if the work has begun.
// Requires: this node is the leader.
std::string Administration::undertake(Instant now, const AdminRequest& request) {
  if (request.kind == AdminKind::kEvict) return membership_.evict(now, request.target);
  if (request.kind == AdminKind::kRaise) return level_.raise(now);
  if (request.kind == AdminKind::kLeave) return membership_.decide_leave(now, request.target);
  if (request.target && request.target != node_.id()) {
    std::string why = membership_.succession().why_not_by_request(now, request.target);
    if (!why.empty()) return why;
  }
  return membership_.transfer_to(now, request.target);
}

void Administration::on_message(Instant now, const Peer& from, const Heading& heading,
                                const AdminRequest& request) {
  if (!node_.accepts(heading) || !node_.leads()) return;
  if (node_.replica().latest().find(from.id) == nullptr) return;
  if (request.kind == AdminKind::kLeave && request.target != from.id) return;
  const std::string refused = decide(now, from.id, request);
  if (!refused.empty()) node_.peers().post_to(from.id, AdminRefusal{request.nonce, refused});
}

void Administration::on_message(Instant, const Peer& from, const Heading& heading,
                                const AdminRefusal& refusal) {
  // The present leader may have accepted what an earlier one refused.
  if (!node_.accepts(heading) || from.id != node_.leader()) return;
  requests_.on_refusal(refusal.nonce, refusal.reason);
}

}  // namespace ram::node
