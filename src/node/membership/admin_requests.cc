#include "node/membership/admin_requests.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"

namespace ram::node {
namespace {

std::string what_may_be(const AdminRequests::Pending& pending) {
  switch (pending.kind) {
    case AdminKind::kEvict:
      return pending.target_name +
             " was still a member, and may still be removed, once a majority of the remaining "
             "voters is reachable";
    case AdminKind::kTransfer:
      return "leadership had not moved, but may still move";
    case AdminKind::kRaise:
      return "the format level had not risen, but may still rise, once no membership change is "
             "pending";
    case AdminKind::kLeave:
      break;
  }
  return {};
}

Status undone(const AdminRequests::Pending& pending) {
  if (pending.kind == AdminKind::kLeave) {
    return Status::invalid(
        "no leader has confirmed that the others keep a quorum without this node, so it stays; "
        "check `ram status`, and try again");
  }
  if (!pending.asked) {
    return Status::unavailable(
        "not done: there is no leader to ask; `ram status` shows the missing nodes");
  }
  return Status::unknown_outcome("not done in time: " + what_may_be(pending) +
                                 "; check with `ram status`");
}

}  // namespace

void AdminRequests::add(Pending pending) {
  if (open_.size() >= kErrandsMax) {
    pending.done(
        Status::overloaded("too many membership operations are in progress on this node (at most " +
                           std::to_string(kErrandsMax) + "); try again when some are done"));
    return;
  }
  ++last_nonce_;
  open_.emplace(last_nonce_, std::move(pending));
}

void AdminRequests::settle(const std::function<bool(const Pending&)>& is_done) {
  if (open_.empty() && refusals_.empty()) return;
  std::vector<Done> done;
  std::erase_if(open_, [&](auto& entry) {
    if (!is_done(entry.second)) return false;
    done.push_back(std::move(entry.second.done));
    return true;
  });
  for (const Done& each : done) each(Status());
  end_refused();  // last, because a refusal does not undo what has been done
}

void AdminRequests::end_refused() {
  for (const auto& [nonce, reason] : std::exchange(refusals_, {})) {
    const auto found = open_.find(nonce);
    if (found == open_.end()) continue;
    const Done done = std::move(found->second.done);
    open_.erase(found);
    done(Status::invalid(reason));
  }
}

Instant AdminRequests::expire(Instant now) {
  Instant next = kNever;
  std::vector<Pending> late;
  std::erase_if(open_, [&](auto& entry) {
    if (entry.second.deadline > now) {
      next = std::min(next, entry.second.deadline);
      return false;
    }
    late.push_back(std::move(entry.second));
    return true;
  });
  for (const Pending& pending : late) pending.done(undone(pending));
  return next;
}

void AdminRequests::stop() {
  for (auto& [nonce, pending] : std::exchange(open_, {})) pending.done(undone(pending));
}

void AdminRequests::ask(NodeId leader, const Ask& ask) {
  for (auto& [nonce, pending] : open_) {
    if (!pending.leader) pending.leader = leader;
    const bool moved = pending.kind == AdminKind::kTransfer && leader != pending.leader;
    if (moved && !pending.target) continue;
    pending.asked = true;
    ask({nonce, pending.kind, pending.target});
  }
}

}  // namespace ram::node
