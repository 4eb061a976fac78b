#include "node/node_core.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "base/reason.h"
#include "base/table_name.h"
#include "consensus/entry_log.h"
#include "lease/clock_watch.h"
#include "lease/times.h"
#include "node/writes/work_estimate.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

constexpr size_t kPrefetchedBytesMax = size_t{16} << 10U;

}  // namespace

NodeCore::NodeCore(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
                   channels::Subscriptions& audience, changes::Watches& watches, const Clock& clock,
                   Network& network, Log& log)
    : node_(std::move(options), slot, clock, network, log, gate.witness().devices().evidence),
      gate_(gate),
      memory_(node_.incarnation(), node_.options().memory_bytes_max, node_.options().when_full),
      touched_(gate),
      own_(node_.incarnation(), node_.options().limits),
      leadership_{ReservationGrants(node_.options().limits.held_bytes, {})},
      expiry_(node_.options().limits.expired_per_round),
      ephemeral_(node_.incarnation(), node_.options().owners, silence_marks_, log,
                 [this] { node_.wake(); }),
      listeners_(audience, watches, waiters_, forwarding_),
      subscriber_counts_(node_, audience),
      snapshots_(
          node_, remains_,
          {.is_leaving = [this](NodeId id) { return membership_.admission().leaving(id); },
           .has_crashed = [this](NodeId id) { return membership_.admission().has_crashed(id); },
           .is_reachable = [this](NodeId id) { return reporter_.is_reachable(id); },
           .is_about_to_exit = [this] { return membership_.how_far_gone() == Leaving::kNow; },
           .on_seen = [this](const std::string& address) { membership_.on_member_seen(address); }}),
      membership_(node_, snapshots_, leadership_.rounds, silence_marks_, gate, own_, memory_,
                  [this](Instant now, const consensus::Server& member) {
                    return reporter_.obstacle_of(now, member);
                  }),
      availability_(node_, membership_, snapshots_.backpressure(), network),
      level_(node_, membership_,
             [this](Instant now, SharedBytes& record) { submit_record(now, record); }),
      admin_(node_, membership_, level_),
      recovery_(node_, membership_,
                [this](Instant now, bool has_every_write) { found_anew(now, has_every_write); }),
      reporter_(node_, membership_, availability_, snapshots_, level_, gate, reads_, own_,
                leadership_.grants, memory_) {
  RAM_CHECK(node_.id() && !node_.options().name.empty());
  if (node_.options().disk != nullptr)
    persistence_ = std::make_unique<Persistence>(node_, remains_);
  node_.set_persistence(persistence_.get());
  ephemeral_.count_pauses(gate.witness());
  // Until there is a cluster, this node's own --clock-drift tells a slewed host clock from a pause.
  const machine::Parameters& own = node_.options().parameters;
  const lease::Times times =
      lease::times_of(own.leases, own.failover_after, own.clock_drift_permille);
  gate.witness().allow_slew(lease::ClockWatch(times).share());
}

NodeCore::~NodeCore() {
  listeners_.close();
  snapshots_.stop();
  own_.fail_all(Status::unavailable("the node stopped; not applied"));
  own_reservations_.fail_all(Status::unavailable("the node stopped"));
  reads_.fail_all(Status::unavailable("the node stopped"));
  waiters_.close();
  admin_.stop();
  shard_log_.stop();
  recovery_.stop();
  replication_waits_.stop();
  disk_reports_.end_waits(kNever);
  if (persistence_) persistence_->close();
}

Remains NodeCore::take_remains() {
  if (persistence_) persistence_->close();
  snapshots_.stop();
  if (node_.has_replica()) remains_.add(node_.replica().take_log());
  remains_.add(node_.replace_machine(nullptr));
  return std::exchange(remains_, Remains());
}

void NodeCore::start(Instant now) {
  reporter_.start(now);
  node_.leader_watch().restart(now);
  next_heartbeat_ = now + node_.timeouts().heartbeat;
  if (persistence_) persistence_->load();
  membership_.start(now);
  node_.wake();  // a cluster of one starts with the first pass
}

// ---- calls ----

Status NodeCore::refusal(Instant now) const {
  if (Status status = refusal_of_operators(now); !status.ok()) return status;
  return node_.awaits_raise() ? no_raise() : Status();
}

Status NodeCore::no_raise() const {
  return Status::joining("this node waits for " + level_.what_raise_waits_for());
}

Status NodeCore::refusal_of_operators(Instant now) const {
  if (membership_.spent()) {
    return Status::joining(membership_.departure().over()
                               ? "this node is stopping; use another node"
                               : "this node is about to rejoin as a new member");
  }
  if (is_frozen()) {
    if (const Status why = failure(); !why.ok()) return Status::unavailable(why.message());
    return Status::joining("this node is loading or saving its data");
  }
  if (persistence_ && membership_.restart().lacks_quorum(now)) return no_majority();
  const bool unheard = node_.no_quorum(now);
  if (!node_.has_replica() || (unheard && !node_.is_member())) {
    const std::string advice = "; `ram status` says what it waits for";
    if (membership_.restart().is_withheld()) {
      const Restart& restart = membership_.restart();
      const std::string cause =
          restart.is_withheld_copy()    ? "its data directory is a copy of a running node's"
          : restart.may_recover_alone() ? "it has moved, or its data directory is a copy"
                                        : "its --join leads to another cluster";
      const Status waits = Status::joining("this node waits for an operator, because " + cause +
                                           "; `ram status` says what to do");
      return restart.may_recover_alone() ? with_reason(Reason::kDataDirectory, waits) : waits;
    }
    if (!membership_.restart().is_over()) {
      const Rejections running = membership_.restart().rejections(now);
      return Status::joining("this node is starting from its data directory" +
                             (running.empty() ? advice : "; " + running.advice()));
    }
    return with_reason(Reason::kNotJoined,
                       Status::joining("this node is not part of a cluster yet" + advice));
  }
  if (unheard) return no_majority();
  if (!node_.slot().has_data()) return store::no_data();
  if (!node_.is_described()) {
    const Rejections running = reporter_.rejecting_voters();
    return Status::joining("this node has restarted, and waits for a leader to register that; " +
                           (running.empty() ? "`ram status` has the details" : running.advice()));
  }
  return Status();
}

void NodeCore::submit(Instant now, HeadroomBuffer transaction, Instant deadline, WriteDone done,
                      bool allow_oom, owners::Writers writers, InReservation in, Queueing queueing,
                      std::shared_ptr<const std::string> flushed_by) {
  if (in.is_prepared) done = own_reservations_.follow_commit(now, in.id, std::move(done));
  const auto write =
      std::make_shared<SingleWrite>(std::move(transaction), deadline, std::move(done));
  write->allow_oom = allow_oom;
  write->queueing = queueing;
  write->writers = std::move(writers);
  write->flushed_by = std::move(flushed_by);
  submit(now, write, in);
}

void NodeCore::submit(Instant now, const std::shared_ptr<WriteGroup>& group, InReservation in) {
  if (const Status status = refusal(now); !status.ok()) return group->fail_all(status);
  if (membership_.departure().closed()) {
    return group->fail_all(Status::unavailable("this node is leaving the cluster; not applied"));
  }
  if (is_ending_outage()) return group->fail_all(no_majority());
  node_.wake();
  next_call_deadline_ = std::min(next_call_deadline_, group->deadline);
  const bool is_reserved = own_reservations_.is_running(in.id);
  // A removal would make the attempt conflict in its own reservation.
  const bool removes_overdue = node_.slot().is_expiry_near() && !(is_reserved && in.is_prepared);
  // Another core has written them, and the walk from length to length would miss at each step.
  prefetch_for_read(group->transactions.view().substr(0, kPrefetchedBytesMax));
  estimator_.note_progress(own_.floor(), own_.last_sent() + own_.waiting());
  const store::Store& store = node_.slot().current();
  group->for_each([&](uint32_t index, std::string_view transaction) {
    if (value::encoding::has_level(transaction) &&
        value::level_of(transaction) > node_.machine().level()) {
      return group->on_failure(index, Status::invalid(level_.why_too_new(transaction)));
    }
    const WriteSurvey survey = estimator_.survey(store, transaction);
    if (survey.names_owner) {
      const Status status = ephemeral_.admit(transaction);
      if (!status.ok()) return group->on_failure(index, status);
    }
    if (removes_overdue) remove_overdue(transaction, *group, is_reserved);
    own_.add(group, index, transaction, is_reserved, survey);
  });
}

void NodeCore::wait_for_copies(Instant now, size_t wanted, Instant deadline,
                               ReplicationWaits::Done done) {
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  replication_waits_.add(node_.applied(), wanted, deadline, std::move(done));
  if (node_.has_replica()) replication_waits_.ask(node_.context(now));
  node_.wake();
}

void NodeCore::operate(Instant now, AdminKind kind, const std::string& name, Instant deadline,
                       FenceDone done) {
  const bool is_leave = kind == AdminKind::kLeave;
  // Long enough to find that there is no quorum.
  if (is_leave) deadline = now + node_.timeouts().no_quorum + node_.timeouts().removal;
  if (is_leave &&
      (!node_.has_replica() || membership_.spent() || !membership_.restart().is_over())) {
    done(Status());  // no quorum counts on this node
  } else if (const Status status = refusal_of_operators(now); !status.ok() && !is_leave) {
    done(status);
  } else if (admin_.add(now, kind, name, deadline, std::move(done))) {
    next_call_deadline_ = std::min(next_call_deadline_, deadline);
  }
}

Status NodeCore::no_majority() const {
  const Rejections running = reporter_.rejecting_voters();
  return Status::unavailable(
      "no majority of the voters can be reached; " +
      (running.empty() ? "`ram status` shows the missing nodes" : running.advice()));
}

// ---- our clock (docs/internals/read-leases.md section 7) ----

void NodeCore::look_at_clocks(const ClockReading& reading) {
  if (!node_.has_replica()) return;
  const lease::ClockFinding found = node_.leases().look_at_clocks(reading);
  if (found.kind == lease::ClockFinding::Kind::kNone) return;
  if (found.distrust() && node_.options().owners) node_.options().owners->distrust_clock();
  if (found.doubt()) ephemeral_.on_uncounted_time(reading.after, found.uncounted);
  if (found.doubt()) peer_clocks_.forget();
  // An unseen pause may lie between the last read barrier and the corrected wall clock.
  if (found.doubt() && !node_.leases().is_guarded()) node_.freshness() = {};
  node_.wake();
  const Duration lease = std::min(node_.leases().times().lease, node_.pace().lease);
  clock_report_.say(reading.after, found, lease, node_.log());
}

void NodeCore::look_for_pause(Instant now) {
  lease::PauseWitness& witness = gate_.witness();
  witness.look(now, [&](const lease::Pause& pause) {
    ephemeral_.on_uncounted_time(now, pause.missed);
    if (!node_.has_replica() || !node_.leases().times().on) return;
    node_.leases().on_pause(now);
    node_.wake();
    clock_report_.say_paused(now, pause, node_.log());
  });
  if (!node_.has_replica()) return;
  node_.leases().review_guard(now);
  if (!node_.options().wants_local_reads || node_.options().no_read_lease) return;
  clock_report_.follow_reads(now, reporter_.why_no_lease(now), node_, witness);
}

// ---- ports ----

void NodeCore::send(NodeId to, consensus::Message message) {
  if (availability_.is_silent() && availability_.withholds(to, message)) return;
  // A paused member would read the token when the log after it is gone, and so fetch two snapshots.
  // Raft repeats the offer, at the latest after Timeouts::snapshot_offer.
  if (std::holds_alternative<consensus::InstallSnapshot>(message)) {
    const Instant now = node_.replica().leader_heard();  // this node leads
    if (now - membership_.admission().last_heard(to) > node_.pace().own_pause) return;
  }
  outbox_.add(to, std::move(message));
}

// A proxy empties the link long before the member has the entry.
bool NodeCore::is_in_transit(Instant now, NodeId to) {
  return availability_.is_receiving(now, to) || node_.peers().has_log_backlog(to);
}

void NodeCore::on_install(const consensus::SnapshotToken& token, NodeId from) {
  // No truncation: who waits for what the token covers goes on waiting (R8.1).
  forget_above(token.index);
  own_.doubt();  // what the log had is gone
  snapshots_.want(token, from);
  if (persistence_ && persistence_->is_logging()) persistence_->snapshots().on_install(token);
}

void NodeCore::on_reply(Sequence sequence, const value::Reply& reply) {
  const WriteGroup& group = own_.group_of(sequence);
  ephemeral_.losses().on_reply(reply.revision, group.writers);
  if (!node_.machine().tables().flushes().empty()) [[unlikely]] {
    flush_log_.on_own_write(reply.revision, group.flushed_by.get());
  }
  if (listeners_.has_messages()) {
    held_replies_.emplace_back(sequence, reply);
  } else {
    complete_write(sequence, reply);
  }
}

void NodeCore::complete_write(Sequence sequence, const value::Reply& reply) {
  reporter_.count_write();
  // Before the reply, because this thread may then stall for longer than the write's TTL.
  node_.slot().check_expiry();
  own_.on_reply(sequence, reply);
  node_.wake_if(own_.waiting() > 0 || memory_.must_evict(node_.slot().current()));
}

// ---- time ----

void NodeCore::on_time(Instant now) {
  if (membership_.spent() && !persistence_) return;
  const bool runs = !membership_.spent() && !membership_.departure().over() && !is_frozen();
  if (runs) membership_.on_time(now);
  // Leases take no note before the turn: its time is not an early one
  // (docs/internals/read-leases.md section 7).
  if (runs && node_.has_replica() && now >= node_.replica().next_deadline())
    node_.replica().on_time(now);
  if (now >= next_call_deadline_) {
    // Who is told that its time is over may call again, with a deadline of its own.
    next_call_deadline_ = kNever;
    const Instant next_write = now < writes_wait_until() ? writes_wait_until() : own_.expire(now);
    for (const Instant next : {next_write, reads_.expire(now), admin_.expire(now),
                               replication_waits_.expire(now), disk_reports_.end_waits(now)}) {
      next_call_deadline_ = std::min(next_call_deadline_, next);
    }
  }
  if (now >= next_heartbeat_) {
    next_heartbeat_ = now + node_.timeouts().heartbeat;
    if (runs) heartbeat(now);
    flush_log_.end_minute_if_over(now);
  }
  if (now >= compactor_.next_deadline()) compactor_.on_time(now);
  node_.wake();
}

Instant NodeCore::next_deadline() const {
  const bool is_over = membership_.spent() || membership_.departure().over();
  if (is_over && !persistence_) return kNever;
  if (node_.is_woken()) return Instant::min();
  // A full disk is tried again with the heartbeats.
  if (is_over || is_frozen()) return std::min(next_heartbeat_, next_call_deadline_);
  Instant next = std::min({next_heartbeat_, next_call_deadline_, expiry_.next_look()});
  next = std::min(next, waiters_.next_deadline());
  next = std::min(next, compactor_.next_deadline());
  next = std::min(next, split_.next_deadline());
  if (membership_.founding().phase() != Phase::kMember)
    next = std::min(next, membership_.founding().next_deadline());
  if (node_.has_replica()) {
    next = std::min({next, node_.replica().next_deadline(), node_.leases().next_deadline(),
                     ephemeral_.next_deadline(), own_reservations_.next_deadline(),
                     leadership_.grants.next_deadline(), outbox_.next_deadline(),
                     availability_.next_deadline(), leadership_.rounds.next_deadline()});
  }
  return next;
}

void NodeCore::check_invariants() const {
  own_.check_invariants();
  if (persistence_) persistence_->check_invariants();
  // A reply is held only while its record is applied.
  RAM_CHECK(held_replies_.empty());
  // The table "Node states" in docs/internals/architecture.md. The replica and the leases check
  // what `installing` and `marked` forbid.
  const Departure& departure = membership_.departure();
  RAM_CHECK(departure.begun() || !departure.closed());
  RAM_CHECK(departure.begun() || !departure.over());
  RAM_CHECK(!membership_.restart().is_withheld() || !node_.has_replica());
  RAM_CHECK(node_.is_described() || node_.starts() > 0);
  RAM_CHECK(node_.is_described() || own_.in_flight() == 0);
  RAM_CHECK(!membership_.is_handing_over() || node_.has_replica());
  if (!node_.has_replica()) return;
  node_.replica().check_invariants();
  node_.leases().check_invariants();
  RAM_CHECK(node_.machine().applied() == node_.applied());
  RAM_CHECK(gate_.applied() == node_.applied() || node_.replica().installing() || !node_.applied());
  // Only a leader holds back the writes of others.
  const bool is_follower = !node_.leads() && !node_.leader_watch().is_news(node_.replica());
  RAM_CHECK(!is_follower || leadership_.grants.held().empty());
}

// ---- queries ----

std::vector<TableInfo> NodeCore::tables() const {
  std::vector<TableInfo> tables;
  const store::Store& store = node_.slot().current();
  store.for_each_table([&](const store::Table& table) {
    if (is_system_table(table.name())) return;
    tables.push_back({std::string(table.name()), store.size(table), store.ending(table),
                      store.hashes_with_field_ttls(table), store.bytes(table)});
  });
  std::sort(tables.begin(), tables.end(),
            [](const TableInfo& a, const TableInfo& b) { return a.name < b.name; });
  return tables;
}

uint64_t NodeCore::table_size(std::string_view name) const {
  store::Store& store = node_.slot().current();
  const store::Table* table = store.find_table(name);
  return table == nullptr ? 0 : store.size(*table);
}

}  // namespace ram::node
