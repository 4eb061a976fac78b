#include "node/shards/split.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/peer/member_description.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

// The other founders drop a pre-vote until they have forked, which is usually a moment later.
constexpr Duration kFirstCampaignGap = std::chrono::milliseconds(2);

// A recovered child may be repaired and then cancelled while one of its nodes is down. That node
// returns in doubt, and has no other node to learn it from.
bool may_be_cancelled(const LocalNode& node, const ShardLog& log, Instant now) {
  if (log.state() != ShardState::kDoubt) return log.state() == ShardState::kWaiting;
  return log.self().is_new_child() && node.no_quorum(now);
}

}  // namespace

void Split::turn(Instant now) {
  if (std::exchange(self_revision_, log_.table().self_revision) != log_.table().self_revision) {
    self_since_ = now;
  }
  if (std::exchange(logged_state_, log_.state()) != log_.state()) log_state();
  if (next_campaign_ != kNever) campaign(now);
  if (may_be_cancelled(node_, log_, now)) ask_parent(now);
  if (!log_.has_started() || !node_.leads()) return questions_.clear();
  if (log_.may_propose()) decide(now);
}

void Split::log_state() {
  if (!log_.table().self) return;
  const std::string shard = "shard " + log_.self().name;
  const SlotRange slots = node_.machine().served().range;
  if (log_.state() == ShardState::kDoubt) {
    node_.log().error(shard + " is in doubt, and serves no keys; run `ram shard repair`");
  } else if (log_.state() == ShardState::kStopped) {
    why_cancelled_.clear();
    node_.log().info(shard + " pauses writes to split off " + log_.split().name);
  } else if (log_.state() == ShardState::kWaiting) {
    node_.log().info(shard + " waits for its slots from " + log_.self().parent);
  } else if (log_.state() == ShardState::kServing) {
    node_.log().info(shard + " serves slots " + std::to_string(slots.first) + " to " +
                     std::to_string(slots.end - 1));
  }
}

// ---- as the child ----

void Split::on_forked(Instant now) {
  const std::vector<consensus::Server>& founders = node_.replica().latest().servers;
  const auto first = std::ranges::find(founders, consensus::Role::kVoter, &consensus::Server::role);
  if (first->id != node_.id()) return;
  forked_in_ = node_.replica().term();
  next_campaign_ = now;
  campaign_gap_ = kFirstCampaignGap;
}

// A successful pre-vote raises the term, which ends these retries. Restarting a real election could
// keep it from finishing.
void Split::campaign(Instant now) {
  if (node_.leader() || node_.replica().term() != forked_in_ || node_.no_quorum(now)) {
    next_campaign_ = kNever;
  } else if (now >= next_campaign_) {
    node_.replica().campaign(now);
    next_campaign_ = now + campaign_gap_;
    campaign_gap_ = std::min(2 * campaign_gap_, node_.timeouts().heartbeat);
  }
}

// Followers ask too, because each must learn of a CANCEL.
void Split::ask_parent(Instant now) {
  const bool is_ready = log_.leads();
  if (std::exchange(was_ready_, is_ready) == is_ready && now < next_question_) return;
  next_question_ = now + node_.timeouts().heartbeat_gap_min;
  const ShardSelf& self = log_.self();
  const std::vector<std::string>& listed = node_.options().split_from;
  std::set<std::string> addresses(listed.begin(), listed.end());
  if (const ShardRow* const parent = find_shard(log_.table().map, self.parent)) {
    for (const ShardMember& member : parent->members) addresses.insert(member.address);
  }
  // The parent's nodes may have moved since STOP.
  for (const ShardCaller& caller : hints_.callers()) {
    if (caller.row.name != self.parent) continue;
    for (const ShardMember& member : caller.row.members) addresses.insert(member.address);
  }
  const PeerMessage question =
      SplitQuestion{self.deployment, self.parent, log_.own_row(), self_revision_, is_ready};
  for (const std::string& address : addresses) node_.peers().post(address, NodeId(), question);
}

void Split::on_message(Instant now, const Peer&, const Heading&, const SplitAnswer& answer) {
  if (!node_.has_replica() || !may_be_cancelled(node_, log_, now)) return;
  if (answer.split_id != log_.self().split_id) return;
  // A repair of the parent rewrites this row to void the answers in flight.
  if (answer.revision != log_.table().self_revision) return;
  if (answer.is_granted) return start(now);
  membership_.discard_data("shard " + log_.self().parent + " has cancelled the split");
}

void Split::start(Instant now) {
  if (!log_.may_propose()) return;
  ShardSelf next = log_.self().in_state(ShardState::kServing);
  next.unswept = true;
  log_.propose(now, std::move(next));
}

// ---- as the parent ----

void Split::on_message(Instant now, const Peer& from, const Heading&,
                       const SplitQuestion& question) {
  if (!node_.has_replica()) return;
  if (log_.table().self &&
      (question.deployment != log_.self().deployment || question.parent != log_.self().name)) {
    return;
  }
  hints_.note_caller(now, {question.deployment, question.child, /*is_waiting=*/true});
  if (questions_.size() < kMembersMax) questions_[from.address] = question;
}

bool Split::is_undecided(const SplitQuestion& question) const {
  return log_.state() == ShardState::kStopped && log_.split().id == question.child.split_id;
}

void Split::decide(Instant now) {
  const bool is_child_ready = std::ranges::any_of(questions_, [this](const auto& asked) {
    return asked.second.is_ready && is_undecided(asked.second);
  });
  // The questions wait for GRANT.
  if (is_child_ready) return log_.propose(now, log_.self().in_state(ShardState::kGranted));
  for (const auto& asked : std::exchange(questions_, {})) {
    if (is_undecided(asked.second)) continue;
    // A deposed leader may not know the split at all.
    barriers_.add(kNever, /*quorum=*/true, [this, asked](const Status& status) {
      if (status.ok()) send_answer(asked.first, asked.second);
    });
  }
  const bool may_cancel = log_.state() == ShardState::kStopped;
  if (may_cancel && now - self_since_ > node_.timeouts().election_max) cancel(now);
}

void Split::cancel(Instant now) {
  std::vector<std::string> names;
  for (const ShardFounder& founder : log_.split().founders) {
    names.push_back(decode_description(founder.description).value_or(MemberDescription()).name);
  }
  if (why_cancelled_.empty()) {
    why_cancelled_ = "the nodes of " + log_.split().name + " (" + as_line(names) +
                     ") reported no leader within twice --failover-after; check that they run, "
                     "that they reach each other, and that their disks are not slow";
    node_.log().warning("cancelling the split: " + why_cancelled_);
  }
  log_.propose(now, log_.self().in_state(ShardState::kServing));
}

void Split::send_answer(const std::string& address, const SplitQuestion& question) {
  if (!log_.has_started() || is_undecided(question)) return;
  const ClusterId id = question.child.split_id;
  const bool is_granted = log_.self().granted() == id ||
                          std::ranges::count(log_.table().map, id, &ShardRow::split_id) > 0;
  node_.peers().post(address, NodeId(), SplitAnswer{id, question.revision, is_granted});
}

}  // namespace ram::node
