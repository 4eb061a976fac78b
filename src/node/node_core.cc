#include "node/node_core.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "base/table_name.h"
#include "consensus/entry_log.h"
#include "node/core_inside.h"
#include "node/persistence/persistence.h"
#include "node/writes/work_estimate.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

constexpr size_t kPrefetchedBytesMax = size_t{16} << 10U;

}  // namespace

NodeCore::Inside::Inside(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
                         channels::Subscriptions& audience, changes::Watches& watches,
                         const Clock& clock, Network& network, Log& log)
    : node_(std::move(options), slot, clock, network, log),
      gate_(gate),
      memory_(node_.incarnation(), node_.options().memory_bytes_max, node_.options().when_full,
              node_.options().mistakes.memory),
      touched_(gate, node_.options().mistakes.lease,
               node_.options().mistakes.machine.shards.untouched),
      own_(node_.incarnation(), node_.options().limits, node_.options().mistakes),
      grants_(node_.options().limits.held_bytes),
      reads_(node_.options().mistakes.lease),
      expiry_(node_.options().limits.expired_per_round),
      ephemeral_(node_.incarnation(), node_.options().owners, silence_marks_, log,
                 [this] { node_.wake(); }),
      listeners_(audience, watches, waiters_, forwarding_, node_.options().mistakes),
      subscriber_counts_(audience),
      snapshots_(
          node_, remains_,
          {.is_leaving = [this](NodeId id) { return membership_.admission().leaving(id); },
           .is_about_to_exit = [this] { return membership_.how_far_gone() == Leaving::kNow; },
           .on_seen = [this](const std::string& address) { membership_.on_member_seen(address); }}),
      membership_(node_, snapshots_, rounds_, silence_marks_, gate, own_, memory_),
      availability_(node_, membership_, snapshots_.backpressure(), network),
      level_(node_, membership_,
             [this](Instant now, SharedBytes& record) { submit_record(now, record); }),
      admin_(node_, membership_, level_),
      recovery_(node_, membership_, [this](Instant now) { found_anew(now); }),
      reporter_(node_, membership_, availability_, snapshots_, level_, gate, reads_, own_, grants_,
                memory_) {
  RAM_CHECK(node_.id() && !node_.options().name.empty());
  if (node_.options().disk != nullptr)
    persistence_ = std::make_unique<Persistence>(node_, remains_);
  node_.set_persistence(persistence_.get());
  if (node_.options().mistakes.speculates_out_of_turn) waiters_.speculate_out_of_turn();
}

NodeCore::Inside::~Inside() {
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

Remains NodeCore::Inside::take_remains() {
  if (persistence_) persistence_->close();
  snapshots_.stop();
  if (node_.has_replica()) remains_.add(node_.replica().take_log());
  remains_.add(node_.replace_machine(nullptr));
  return std::exchange(remains_, Remains());
}

void NodeCore::Inside::start(Instant now) {
  reporter_.start(now);
  node_.leader_watch().restart(now);
  next_heartbeat_ = now + node_.timeouts().heartbeat;
  if (persistence_) persistence_->load();
  membership_.start(now);
  node_.wake();  // a cluster of one starts with the first pass
}

// ---- calls ----

Status NodeCore::Inside::refusal(Instant now) const {
  if (membership_.spent())
    return Status::joining("this node is about to rejoin as a new incarnation");
  if (persistence_ && is_frozen()) {
    const Status failure = persistence_->failure();
    if (!failure.ok()) return Status::unavailable(failure.message());
    return Status::joining("this node is loading or saving its data");
  }
  if (persistence_ && membership_.restart().lacks_quorum(now)) return no_majority();
  const bool unheard = node_.no_quorum(now);
  if (!node_.has_replica() || (unheard && !node_.is_member())) {
    return Status::joining(
        membership_.restart().is_over()
            ? "this node is not part of a cluster yet; `ram status` says what it waits for"
            : "this node is starting from its data directory; `ram status` says what it waits for");
  }
  if (unheard) return no_majority();
  if (!node_.is_described()) {
    return Status::joining("this node has restarted, and waits for a leader to register that");
  }
  return Status();
}

void NodeCore::Inside::submit(Instant now, const std::shared_ptr<WriteGroup>& group,
                              InReservation in) {
  if (const Status status = refusal(now); !status.ok()) return group->fail_all(status);
  if (membership_.departure().closed()) {
    return group->fail_all(Status::unavailable("this node is leaving the cluster; not applied"));
  }
  if (node_.options().count_downtime && is_ending_outage()) return group->fail_all(no_majority());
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

void NodeCore::Inside::wait_for_copies(Instant now, size_t wanted, Instant deadline,
                                       ReplicationWaits::Done done) {
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  replication_waits_.add(node_.applied(), wanted, deadline, std::move(done));
  if (node_.has_replica()) replication_waits_.ask(node_.context(now));
  node_.wake();
}

void NodeCore::Inside::operate(Instant now, AdminKind kind, const std::string& name,
                               Instant deadline, FenceDone done) {
  if (const Status status = refusal(now); !status.ok()) {
    done(status);
  } else if (admin_.add(now, kind, name, deadline, std::move(done))) {
    next_call_deadline_ = std::min(next_call_deadline_, deadline);
  }
}

Status NodeCore::Inside::no_majority() {
  return Status::unavailable(
      "no majority of the voters can be reached; `ram status` shows the missing nodes");
}

// ---- our clock (docs/internals/read-leases.md section 7) ----

void NodeCore::Inside::look_at_clocks(const ClockReading& reading) {
  if (!node_.has_replica()) return;
  const lease::ClockFinding found = node_.leases().look_at_clocks(reading);
  if (found.kind == lease::ClockFinding::Kind::kNone) return;
  if (found.doubt()) ephemeral_.lose_all("the clock may have stood still");
  node_.wake();
  clock_report_.say(reading.after, found, node_.leases().times().lease, node_.log());
}

// ---- ports ----

void NodeCore::Inside::send(NodeId to, consensus::Message message) {
  if (availability_.is_silent() && availability_.withholds(to, message)) return;
  outbox_.add(to, std::move(message));
}

void NodeCore::Inside::on_log_changed(LogIndex from) {
  failover_.on_log_changed(from);
  if (node_.options().mistakes.lease.latestage) {
    touched_.put_off(from);
    return;
  }
  stage(from);
}
void NodeCore::Inside::on_committed(LogIndex) {}

void NodeCore::Inside::on_install(const consensus::SnapshotToken& token, NodeId from) {
  // No truncation: who waits for what the token covers goes on waiting (R8.1).
  forget_above(node_.options().mistakes.lease.snapcut ? LogIndex() : token.index);
  if (node_.options().mistakes.lease.snapcut) reads_.on_applied(node_.applied());
  own_.doubt();  // what the log had is gone
  snapshots_.want(token, from);
  if (persistence_ && persistence_->is_logging()) persistence_->snapshots().on_install(token);
}

void NodeCore::Inside::on_reply(Sequence sequence, const value::Reply& reply) {
  ephemeral_.losses().on_reply(reply.revision, own_.writers_of(sequence));
  if (listeners_.has_messages()) {
    held_replies_.emplace_back(sequence, reply);
  } else {
    complete_write(sequence, reply);
  }
}

void NodeCore::Inside::complete_write(Sequence sequence, const value::Reply& reply) {
  reporter_.count_write();
  own_.on_reply(sequence, reply);
  node_.wake_if(own_.waiting() > 0 || memory_.must_evict(node_.slot().current()));
}

void NodeCore::Inside::on_gap(Sequence, Sequence) {
  own_.doubt();
}

// ---- time ----

void NodeCore::Inside::on_time(Instant now) {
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
  }
  node_.wake();
}

Instant NodeCore::Inside::next_deadline() const {
  const bool is_over = membership_.spent() || membership_.departure().over();
  if (is_over && !persistence_) return kNever;
  if (node_.is_woken()) return Instant::min();
  // A full disk is tried again with the heartbeats.
  if (persistence_ && (is_over || is_frozen()))
    return std::min(next_heartbeat_, next_call_deadline_);
  Instant next = std::min({next_heartbeat_, next_call_deadline_, expiry_.next_look()});
  next = std::min(next, waiters_.next_deadline());
  next = std::min(next, split_.next_deadline());
  if (membership_.founding().phase() != Phase::kMember)
    next = std::min(next, membership_.founding().next_deadline());
  if (node_.has_replica()) {
    next =
        std::min({next, node_.replica().next_deadline(), node_.leases().next_deadline(),
                  ephemeral_.next_deadline(), own_reservations_.next_deadline(),
                  grants_.next_deadline(), outbox_.next_deadline(), availability_.next_deadline()});
  }
  return next;
}

void NodeCore::Inside::check_invariants() const {
  own_.check_invariants();
  if (!node_.has_replica()) return;
  node_.replica().check_invariants();
  RAM_CHECK(node_.machine().applied() == node_.applied());
  RAM_CHECK(gate_.applied() == node_.applied() || node_.replica().installing() ||
            !node_.applied() || node_.options().mistakes.lease.earlyapplied);
}

// ---- the public face ----

NodeCore::NodeCore(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
                   channels::Subscriptions& audience, changes::Watches& watches, const Clock& clock,
                   Network& network, Log& log)
    : inside_(std::make_unique<Inside>(std::move(options), slot, gate, audience, watches, clock,
                                       network, log)) {}
NodeCore::~NodeCore() = default;

void NodeCore::start(Instant now) {
  inside_->start(now);
}
void NodeCore::receive(Instant now, const Peer& from, SharedBytes frame) {
  inside_->receive(now, from, std::move(frame));
}
void NodeCore::link_up(Instant now, const std::string& address) {
  inside_->link_up(now, address);
}
void NodeCore::on_crash_notice(Instant now, std::string_view token) {
  inside_->crashes().on_notice(now, token);
}
void NodeCore::resolved(Instant now, const std::string& name, std::vector<std::string> addresses) {
  inside_->membership().resolved(now, name, std::move(addresses));
}
void NodeCore::submit(Instant now, HeadroomBuffer transaction, Instant deadline, WriteDone done,
                      bool allow_oom, owners::Writers writers, InReservation in,
                      Queueing queueing) {
  if (in.is_prepared) done = inside_->follow_commit(now, in.id, std::move(done));
  const auto write =
      std::make_shared<SingleWrite>(std::move(transaction), deadline, std::move(done));
  write->allow_oom = allow_oom;
  write->queueing = queueing;
  write->writers = std::move(writers);
  inside_->submit(now, write, in);
}
void NodeCore::submit(Instant now, const std::shared_ptr<WriteGroup>& group) {
  inside_->submit(now, group);
}
void NodeCore::reserve(Instant now, Reserve call) {
  inside_->reserve(now, std::move(call));
}
Instant NodeCore::writes_wait_until() const {
  return inside_->writes_wait_until();
}
void NodeCore::release(Nonce reservation) {
  inside_->release(reservation);
}
void NodeCore::fence(Instant now, Instant deadline, Trust trust, FenceDone done) {
  inside_->fence(now, deadline, trust, std::move(done));
}
void NodeCore::wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done) {
  inside_->wait_applied(now, index, deadline, std::move(done));
}
void NodeCore::look_at_clocks(const ClockReading& reading) {
  inside_->look_at_clocks(reading);
}
size_t NodeCore::own_memory_limit() const {
  return inside_->memory().own_limit(inside_->node().slot().current());
}
bool NodeCore::clock_trusted() const {
  return inside_->node().clock_trusted();
}
Duration NodeCore::heartbeat() const {
  return inside_->node().timeouts().heartbeat;
}
void NodeCore::wait_for_copies(Instant now, size_t wanted, Instant deadline,
                               std::function<void(size_t)> done) {
  inside_->wait_for_copies(now, wanted, deadline, std::move(done));
}
void NodeCore::on_time(Instant now) {
  inside_->on_time(now);
}
Instant NodeCore::next_deadline() const {
  return inside_->next_deadline();
}
void NodeCore::turn(Instant now) {
  inside_->turn(now);
}
bool NodeCore::spent() const {
  return inside_->membership().needs_successor();
}
void NodeCore::suggest_addresses(const std::vector<std::string>& addresses) {
  inside_->membership().suggest_addresses(addresses);
}
bool NodeCore::uncommitted() const {
  return inside_->membership().uncommitted();
}
void NodeCore::end_owners() {
  inside_->end_owners();
}
void NodeCore::leave() {
  inside_->membership().leave();
}
bool NodeCore::left() const {
  return inside_->membership().has_left();
}
void NodeCore::stop() {
  inside_->membership().stop();
}
bool NodeCore::stays_member() const {
  return inside_->membership().departure().stays_member();
}
void NodeCore::recover(Instant now, bool others_are_dead,
                       std::function<void(Result<std::string>)> done) {
  inside_->recovery().recover(now, others_are_dead, std::move(done));
}
Former NodeCore::former() const {
  return inside_->membership().former();
}
Remains NodeCore::take_remains() {
  return inside_->take_remains();
}
void NodeCore::take_over(Remains remains) {
  inside_->take_over(std::move(remains));
}
void NodeCore::evict(Instant now, const std::string& name, Instant deadline, FenceDone done) {
  inside_->operate(now, AdminKind::kEvict, name, deadline, std::move(done));
}
void NodeCore::transfer(Instant now, const std::string& name, Instant deadline, FenceDone done) {
  inside_->operate(now, AdminKind::kTransfer, name, deadline, std::move(done));
}
void NodeCore::raise(Instant now, Instant deadline, FenceDone done) {
  inside_->operate(now, AdminKind::kRaise, {}, deadline, std::move(done));
}
NodeId NodeCore::incarnation() const {
  return inside_->node().incarnation();
}
bool NodeCore::is_described() const {
  return inside_->node().is_described();
}
NodeStatus NodeCore::status(Instant now) const {
  return inside_->reporter().status(now);
}
std::vector<Member> NodeCore::members(Instant now) const {
  return inside_->reporter().members(now);
}
Digest NodeCore::digest() const {
  return inside_->reporter().digest();
}
const consensus::Replica* NodeCore::replica() const {
  return inside_->node().has_replica() ? &inside_->node().replica() : nullptr;
}
ClusterId NodeCore::cluster() const {
  return inside_->node().cluster();
}
Level NodeCore::level() const {
  return inside_->node().has_machine() ? inside_->node().machine().level() : kLevelZero;
}
LogIndex NodeCore::applied() const {
  return inside_->node().applied();
}
NodeId NodeCore::removing() const {
  return inside_->membership().removing();
}
Revision NodeCore::inherited() const {
  return inside_->recovery().inherited();
}
Instant NodeCore::complete_until(Instant now) const {
  return inside_->node().has_replica() ? inside_->node().has_all_until(now) : lease::kNoLease;
}
NodeCore::HeldRecords NodeCore::held_records() const {
  return inside_->held_records();
}
void NodeCore::check_invariants() const {
  inside_->check_invariants();
}

std::vector<TableInfo> NodeCore::tables() const {
  std::vector<TableInfo> tables;
  const store::Store& store = inside_->node().slot().current();
  store.for_each_table([&](const store::Table& table) {
    if (is_system_table(table.name())) return;
    tables.push_back({std::string(table.name()), store.size(table), store.ending(table)});
  });
  std::sort(tables.begin(), tables.end(),
            [](const TableInfo& a, const TableInfo& b) { return a.name < b.name; });
  return tables;
}

uint64_t NodeCore::table_size(std::string_view name) const {
  store::Store& store = inside_->node().slot().current();
  const store::Table* table = store.find_table(name);
  return table == nullptr ? 0 : store.size(*table);
}

}  // namespace ram::node
