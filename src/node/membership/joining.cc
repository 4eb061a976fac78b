#include "node/membership/joining.h"

#include <utility>

#include "base/limits.h"

namespace ram::node {

// ---- incoming messages ----

void Joining::on_answer(Instant now, ClusterId cluster, const std::string& from,
                        const JoinAnswer& answer, Log& log) {
  // A sender that knows no leader may belong to a cluster that has lost its quorum for good.
  if (answer.kind == JoinAnswer::Kind::kAsk && answer.address.empty() && cluster_) return;
  if (answer.kind == JoinAnswer::Kind::kRefused) {
    if (refusal_ != answer.reason) log.info("may not join yet: " + answer.reason);
    refusal_ = answer.reason;
    refused_ = now;
    leader_.clear();
    return;
  }
  want(cluster);
  add_member_address(from);
  add_member_address(answer.address);
  leader_ = answer.kind == JoinAnswer::Kind::kAsk ? answer.address : from;
  if (answer.kind == JoinAnswer::Kind::kFetch) refusal_.clear();
  if (answer.kind != JoinAnswer::Kind::kAsk) name_in_use_until_ = Instant::min();
}

Duration Joining::on_name_in_use(Instant now, const Timeouts& timeouts) {
  if (now >= name_in_use_until_) name_in_use_since_ = now;
  name_in_use_until_ = now + timeouts.membership_request_lifetime;
  return now - name_in_use_since_;
}

void Joining::on_leader(ClusterId cluster, std::string leader) {
  want(cluster);
  leader_ = std::move(leader);
}

void Joining::want(ClusterId cluster) {
  if (std::exchange(cluster_, cluster) != cluster) known_member_addresses_.clear();
}

void Joining::add_member_address(const std::string& address) {
  if (address.empty() || address == self_) return;
  if (known_member_addresses_.size() < kMembersMax) known_member_addresses_.insert(address);
}

// ---- join requests ----

std::optional<Joining::Whom> Joining::next(std::vector<std::string> seen, bool alone) {
  const size_t others_know = seen.size();
  // The nodes of the join list may be down, so other known members are tried too.
  if (!alone)
    seen.insert(seen.end(), known_member_addresses_.begin(), known_member_addresses_.end());
  ++attempts_;
  if (!leader_.empty() && attempts_ % 2 != 0) return Whom{leader_, cluster_};
  if (seen.empty()) return std::nullopt;
  const size_t place = (attempts_ / 2) % seen.size();
  return Whom{seen[place], cluster_, place < others_know};
}

void Joining::forget_refusal(Instant before) {
  if (refused_ < before) refusal_.clear();
}

bool Joining::is_wait_log_due(Instant now, const Timeouts& timeouts) {
  if (now < next_complaint_) return false;
  const bool first = next_complaint_ == Instant::min();
  next_complaint_ = now + timeouts.waiting_log_interval;
  return !first;
}

void Joining::forget_members() {
  leader_.clear();
  known_member_addresses_.clear();
}

}  // namespace ram::node
