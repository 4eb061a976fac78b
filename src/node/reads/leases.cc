#include "node/reads/leases.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

using consensus::Configuration;
using consensus::Role;
using consensus::Server;

std::vector<NodeId> ids_of(const Configuration& configuration, bool voters_only) {
  std::vector<NodeId> ids;
  for (const Server& server : configuration.servers) {
    if (!voters_only || server.role == Role::kVoter) ids.push_back(server.id);
  }
  return ids;
}

bool same(const std::vector<NodeId>& ids, const Configuration& configuration, bool voters_only) {
  size_t count = 0;
  for (const Server& server : configuration.servers) {
    if (voters_only && server.role != Role::kVoter) continue;
    if (count == ids.size() || ids[count] != server.id) return false;
    ++count;
  }
  return count == ids.size();
}

bool runs_on(const lease::Kernel& kernel, const Configuration& members) {
  const auto is_there = [&](const Server& server) { return kernel.has(incarnation_of(server)); };
  return !members.servers.empty() && std::ranges::all_of(members.servers, is_there);
}

// A leader that had met no clone yet may have granted leases that rest on one kernel. Their clock
// may stand still while a clone's runs, so this leader waits as if it had moved (R12.5).
void wait_out_one_kernel(Instant now, const ReadGate& gate, lease::LeaderLease& leader) {
  const lease::Evidence evidence = gate.witness().devices().evidence;
  if (evidence == lease::Evidence::kSteady || evidence == lease::Evidence::kNamed) return;
  leader.doubt_clock(/*sound_until=*/Instant(), now);  // starts the wait on its own clock anew
  leader.wait_for_predecessor();
}

}  // namespace

Leases::Leases(NodeId self, const lease::Times& times, ReadGate& gate, bool clock_trusted,
               lease::Kernel kernel)
    : self_(self),
      times_(times),
      gate_(gate),
      kernel_(kernel),
      watch_(times),
      election_(times),
      follower_(times),
      leader_(self, times),
      guard_(gate.witness().guard(/*is_one_kernel=*/false)),
      trusted_(clock_trusted) {
  if (!trusted_) leader_.distrust_clock();
  gate_.witness().allow_slew(watch_.share());
  gate_.set_lease_end(lease::kNoLease);
  gate_.witness().adopt(guard_);
  leader_.set_guarded(is_guarded());
}

Leases::~Leases() {
  gate_.set_lease_end(lease::kNoLease);
}

// ---- what happened ----

void Leases::resume(Instant now) {
  is_described_ = false;
  // Its predecessor may have answered a leader until now.
  quiet_.answered(now);
}

void Leases::on_described(Instant now) {
  is_described_ = true;
  publish(now);
}

// A lease that rests on one kernel ends before this node acknowledges a member from elsewhere.
void Leases::follow_members(Instant now, const consensus::Replica& replica) {
  configuration_changes_ = replica.configuration_changes();
  is_one_kernel_ = runs_on(kernel_, replica.latest()) && runs_on(kernel_, replica.committed());
  review_guard(now);
}

void Leases::on_other_clock(Instant now, NodeId sender) {
  if (has_seen_clone_ || !kernel_.has(sender)) return;
  has_seen_clone_ = true;
  review_guard(now);
  if (led_ && times_.on) wait_out_one_kernel(now, gate_, leader_);
}

void Leases::review_guard(Instant now) {
  lease::Guard guard = gate_.witness().guard(is_one_kernel_);
  // A found device must not take over here. This node could then grant a lease to a member that has
  // met no clone, and so reads no device.
  if (guard == lease::Guard::kOneKernel && has_seen_clone_) guard = lease::Guard::kNone;
  if (std::exchange(guard_, guard) == guard) return;
  // The new guard does not vouch for the time before it began.
  on_pause(now);
  gate_.witness().adopt(guard_);
  leader_.set_guarded(is_guarded());
}

void Leases::follow(Instant now, const consensus::Replica& replica) {
  if (replica.configuration_changes() != configuration_changes_) [[unlikely]]
    follow_members(now, replica);
  const bool leads = replica.is_leader();
  const bool installing = replica.installing();
  if (replica.term() == term_ && leads == led_ && installing == installing_) return;
  // Until now it answered itself.
  if (led_) quiet_.answered(now);
  if (installing && !installing_) follower_.drop();
  installing_ = installing;
  const bool elected = leads && (!led_ || replica.term() != term_);
  led_ = leads;
  if (replica.term() != term_) {
    term_ = replica.term();
    follower_.enter(term_);
    echo_ = Instant::min();
    round_ = Round();
  }
  if (elected) {
    const std::vector<NodeId> voters = ids_of(replica.latest(), /*voters_only=*/true);
    leader_.begin(election_.end(now, term_, self_, quiet_, voters), election_.entered(term_));
    // No wait would help against a running twin of the only voter.
    if (!is_described_ && voters.size() > 1) leader_.wait_for_predecessor();
    if (has_seen_clone_ && times_.on) wait_out_one_kernel(now, gate_, leader_);
    membership_ = {};
  }
  publish(now);
}

void Leases::on_vote(Instant now, NodeId from, const consensus::RequestVoteResult& result,
                     Duration quiet, bool is_described) {
  if (result.pre_vote) return;
  election_.on_vote(now, result.term, from, result.granted, quiet, is_described);
}

void Leases::on_leader_news(Instant now, Term term, const LeaderNews& news) {
  if (term == term_) {
    echo_ = std::max(echo_, news.sent);
    round_ = std::max(round_, news.round);
  }
  if (!news.grant || !trusted_ || released_ || led_ || is_marked() || installing_) return;
  if (!is_guarded()) return;
  if (follower_.accept(now, term, *news.grant)) publish(now);
}

void Leases::on_member_news(Instant now, const consensus::Replica& replica, NodeId from,
                            const lease::MemberNews& news) {
  RAM_CHECK(replica.is_leader());
  leader_.on_news(now, from, news, replica.last());
  if (gate_.witness().is_watching()) is_calm_since_news_ = false;
}

lease::ClockFinding Leases::look_at_clocks(const ClockReading& reading) {
  if (!times_.on || !trusted_) return {};
  const lease::ClockFinding found = watch_.look(reading);
  if (found.doubt() || found.distrust()) doubt_clock(found.sound_until, reading.after);
  if (found.distrust()) {
    trusted_ = false;
    leader_.distrust_clock();
  }
  return found;
}

void Leases::doubt_clock(Instant sound_until, Instant now) {
  follower_.release();
  leader_.doubt_clock(sound_until, now);
  election_.doubt_clock(now);
  quiet_.answered(now);
  published_ = std::min(published_, sound_until);  // what it said of later times is not believed
  publish(now);
}

void Leases::on_pause(Instant now) {
  follower_.release();
  // A message that left before the pause may carry `now` itself.
  leader_.void_echoes(now + Duration(1));
  publish(now);
}

void Leases::release(Instant now) {
  if (std::exchange(released_, true)) return;
  follower_.release();
  publish(now);
}

void Leases::set_marked(Instant now, bool is_marked) {
  marked_ = is_marked;
  if (marked_) follower_.drop();
  publish(now);
}

bool Leases::is_marked() const {
  return marked_ || !is_described_;
}

// ---- a pass ----

LogIndex Leases::turn(Instant now, const consensus::Replica& replica, LogIndex stable) {
  RAM_CHECK(term_ == replica.term());
  RAM_CHECK(led_ == replica.is_leader());
  if (!led_) return stable;
  // Our own echo is our clock now.
  quiet_.answered(now);
  const Configuration& latest = replica.latest();
  const Configuration& committed = replica.committed();
  if (!same(membership_.voters, latest, true) || !same(membership_.latest, latest, false) ||
      !same(membership_.committed, committed, false)) {
    membership_ = {ids_of(latest, true), ids_of(latest, false), ids_of(committed, false)};
    leader_.set_membership(membership_);
  }
  if (!is_calm_since_news_) is_calm_since_news_ = gate_.witness().is_calm();
  stable = leader_.turn(now, replica.commit(), replica.barrier(), stable);
  publish(now);
  return stable;
}

// A grant is cut from our own lease, which may have ended in a pause before the member's message.
bool Leases::may_grant() const {
  return !is_marked() && is_calm_since_news_;
}

bool Leases::wants_word(Instant now, NodeId member) const {
  return times_.on && may_grant() && leader_.grant_due(now, member);
}

std::optional<lease::Grant> Leases::grant(NodeId member) {
  return may_grant() ? leader_.grant(member) : std::nullopt;
}

bool Leases::ready(Instant now) const {
  return led_ && !is_marked() && leader_.ready(now) && !gate_.is_revoked() &&
         gate_.witness().is_calm();
}

MemberNews Leases::member_news(Instant now, const consensus::Replica& replica) {
  if (echo_ != Instant::min()) quiet_.answered(now);
  MemberNews news;
  news.round = round_;
  news.lease.echo = echo_;
  news.lease.time = now;
  news.lease.verified = replica.verified();
  news.lease.epoch = follower_.epoch();
  news.lease.wants_lease =
      times_.on && is_guarded() && trusted_ && !released_ && !is_marked() && !replica.installing();
  return news;
}

bool Leases::may_remove(Instant now, NodeId member) {
  leader_.retire(member);
  return !member || !leader_.counts(now, member);
}

// ---- what readers and people may know ----

void Leases::publish(Instant now) {
  Instant end = led_ ? leader_.ready_until() : follower_.end();
  if (!trusted_ || !is_guarded() || is_marked()) end = lease::kNoLease;
  if (end == published_) return;
  if (end < published_) complete_ = std::max(complete_, std::min(published_, now));
  published_ = end;
  gate_.set_lease_end(end);
}

Instant Leases::complete_until(Instant now) const {
  if (installing_ || gate_.is_revoked()) return lease::kNoLease;
  return std::max(complete_, std::min(published_, now));
}

void Leases::check_invariants() const {
  // Readers never rely on a longer lease than this node has in its present role.
  RAM_CHECK(gate_.lease_end() <= (led_ ? leader_.ready_until() : follower_.end()));
  // R5.7, R12.3 and section 7.
  if (is_marked() || !trusted_ || !is_guarded()) RAM_CHECK(published_ == lease::kNoLease);
  // R2, R5.4 and R5.5.
  if (installing_ || released_) RAM_CHECK(follower_.end() == lease::kNoLease);
}

}  // namespace ram::node
