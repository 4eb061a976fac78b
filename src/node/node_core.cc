#include "node/node_core.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/table_name.h"
#include "consensus/entry_log.h"
#include "node/core_inside.h"
#include "value/transaction_codec.h"

namespace ram::node {

NodeCore::Inside::Inside(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
                         channels::Audience& audience, changes::Watches& watches,
                         const Clock& clock, Network& network, Log& log)
    : options_(std::move(options)),
      slot_(slot),
      gate_(gate),
      clock_(clock),
      log_(log),
      random_(options_.seed),
      peers_(options_.id, network),
      founding_(
          founding_self(), Random(random_.next()),
          [this](const std::string& address, const PeerMessage& message) {
            peers_.post(address, NodeId(), message);
          },
          log),
      joining_(options_.address),
      failover_after_(options_.parameters.failover_after),
      memory_(options_.id, options_.memory_bytes_max, options_.when_full, options_.mistakes.memory),
      touched_(gate, options_.mistakes.lease),
      own_(options_.id, options_.limits),
      reads_(options_.mistakes.lease),
      expiry_(options_.limits.expired_per_round),
      owned_(options_.id, options_.owners, silence_marks_, log, [this] { again_ = true; }),
      listeners_(audience, watches, options_.mistakes),
      headcounts_(audience),
      source_(source_rules()),
      fetching_({state_window_bytes(), options_.mistakes.machine}, peers_, slot, remains_, log),
      pacing_({options_.limits, options_.parameters.failover_after}),
      admission_({options_.parameters.voters_max, options_.parameters.failover_after,
                  options_.evict_after}),
      level_watch_(options_.evict_after) {
  RAM_CHECK(options_.id && !options_.name.empty());
}

NodeCore::Inside::~Inside() {
  listeners_.close();
  source_.drop_all();
  give_up_fetching();
  own_.fail_all(Status::unavailable("the node stopped; not applied"));
  reads_.fail_all(Status::unavailable("the node stopped"));
  errands_.stop();
  if (recovery_) end_recovery(Status::unavailable("the node stopped"));
  copies_.stop();
}

Remains NodeCore::Inside::take_remains() {
  source_.drop_all();
  give_up_fetching();
  if (replica_) remains_.add(replica_->take_log());
  remains_.add(std::move(machine_));
  return std::exchange(remains_, Remains());
}

void NodeCore::Inside::start(Instant now) {
  started_ = now;
  leader_watch_.restart(now);
  next_heartbeat_ = now + heartbeat_of(failover_after_);
  founding_.start(now);
  again_ = true;  // a cluster of one starts with the first pass
}

// ---- calls ----

Duration NodeCore::Inside::silence(Instant now) const {
  return leader_watch_.silence(now, *replica_);
}

bool NodeCore::Inside::no_quorum(Instant now) const {
  return replica_ && silence(now) >= 4 * failover_after_;
}

Status NodeCore::Inside::refusal(Instant now) const {
  if (spent()) return Status::joining("this node is about to start anew");
  const bool unheard = no_quorum(now);
  if (!replica_ || (unheard && !is_member())) {
    return Status::joining(
        "this node is not part of a cluster yet; `ram status` says what it waits for");
  }
  if (unheard) return no_majority();
  return Status();
}

void NodeCore::Inside::submit(Instant now, Parcel transaction, Instant deadline, WriteDone done,
                              bool allow_oom, owners::Writers writers) {
  if (const Status status = refusal(now); !status.ok()) {
    done(status, nullptr);
    return;
  }
  if (departure_.closed()) {
    done(Status::unavailable("this node is leaving the cluster; not applied"), nullptr);
    return;
  }
  if (const std::string why = why_too_new(transaction.view()); !why.empty()) {
    done(Status::invalid(why), nullptr);
    return;
  }
  if (const Status status = owned_.admit(transaction.view()); !status.ok()) {
    done(status, nullptr);
    return;
  }
  again_ = true;
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  if (slot_.is_expiry_near()) remove_overdue(transaction.view(), deadline);
  own_.add(std::move(transaction), deadline, std::move(done), allow_oom, std::move(writers));
}

void NodeCore::Inside::wait_for_copies(Instant now, size_t wanted, Instant deadline,
                                       Copies::Done done) {
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  copies_.add(applied_, wanted, deadline, std::move(done));
  if (replica_) copies_.ask(context(now));
  again_ = true;
}

Status NodeCore::Inside::no_majority() {
  return Status::unavailable(
      "no majority of the voters can be reached; `ram status` shows who is missing");
}

// ---- our clock (docs/internals/read-leases.md section 7) ----

void NodeCore::Inside::look_at_clocks(const ClockReading& reading) {
  if (!leases_) return;
  const lease::ClockFinding found = leases_->look_at_clocks(reading);
  if (found.kind == lease::ClockFinding::Kind::kNone) return;
  if (found.doubt()) owned_.lose_all("the clock may have stood still");
  again_ = true;
  clock_report_.say(reading.after, found, leases_->times().lease, log_);
}

// ---- ports ----

void NodeCore::Inside::send(NodeId to, consensus::Message message) {
  outbox_.add(to, std::move(message));
}

void NodeCore::Inside::on_log_changed(LogIndex from) {
  if (options_.mistakes.lease.latestage) {
    touched_.put_off(from);
    return;
  }
  stage(from);
}
void NodeCore::Inside::on_committed(LogIndex) {}

void NodeCore::Inside::on_install(const consensus::SnapshotToken& token, NodeId from) {
  // No truncation: who waits for what the token covers goes on waiting (R8.1).
  forget_above(options_.mistakes.lease.snapcut ? LogIndex() : token.index);
  if (options_.mistakes.lease.snapcut) reads_.on_applied(applied_);
  own_.doubt();  // what the log had is gone
  fetching_.want(token, from);
}

void NodeCore::Inside::on_reply(Sequence sequence, const value::Reply& reply) {
  ++writes_done_;
  owned_.losses().on_reply(reply.revision, own_.next_writers());
  own_.on_reply(sequence, reply);
  again_ |= own_.waiting() > 0 || memory_.must_evict(slot_.current());
}

void NodeCore::Inside::on_gap(Sequence, Sequence) {
  own_.doubt();
}

// ---- time ----

void NodeCore::Inside::on_time(Instant now) {
  if (spent()) return;
  founding_.on_time(now);
  // Leases take no note before the turn: its time is not an early one
  // (docs/internals/read-leases.md section 7).
  if (replica_ && now >= replica_->next_deadline()) replica_->on_time(now);
  if (now >= next_call_deadline_) {
    // Who is told that its time is over may call again, with a deadline of its own.
    next_call_deadline_ = kNever;
    for (const Instant next :
         {own_.expire(now), reads_.expire(now), errands_.expire(now), copies_.expire(now)}) {
      next_call_deadline_ = std::min(next_call_deadline_, next);
    }
  }
  if (now >= next_heartbeat_) {
    next_heartbeat_ = now + heartbeat_of(failover_after_);
    heartbeat(now);
  }
  again_ = true;
}

Instant NodeCore::Inside::next_deadline() const {
  if (spent() || departure_.over()) return kNever;
  if (again_) return Instant::min();
  Instant next = std::min({next_heartbeat_, next_call_deadline_, expiry_.next_look()});
  if (founding_.phase() != Phase::kMember) next = std::min(next, founding_.next_deadline());
  if (replica_) {
    next = std::min(
        {next, replica_->next_deadline(), leases_->next_deadline(), owned_.next_deadline()});
  }
  return next;
}

void NodeCore::Inside::check_invariants() const {
  own_.check_invariants();
  if (!replica_) return;
  replica_->check_invariants();
  RAM_CHECK(machine_->applied() == applied_);
  RAM_CHECK(gate_.applied() == applied_ || replica_->installing() || !applied_ ||
            options_.mistakes.lease.earlyapplied);
}

// ---- the public face ----

NodeCore::NodeCore(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
                   channels::Audience& audience, changes::Watches& watches, const Clock& clock,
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
void NodeCore::resolved(Instant now, const std::string& name, std::vector<std::string> addresses) {
  inside_->resolved(now, name, std::move(addresses));
}
void NodeCore::submit(Instant now, Parcel transaction, Instant deadline, WriteDone done,
                      bool allow_oom, owners::Writers writers) {
  inside_->submit(now, std::move(transaction), deadline, std::move(done), allow_oom,
                  std::move(writers));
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
  return inside_->memory_.own_limit(inside_->slot_.current());
}
bool NodeCore::clock_trusted() const {
  return inside_->clock_trusted();
}
Duration NodeCore::heartbeat() const {
  return heartbeat_of(inside_->failover_after_);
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
  return inside_->spent();
}
bool NodeCore::uncommitted() const {
  return inside_->uncommitted();
}
void NodeCore::end_owners() {
  inside_->owned_.end_owners();
}
void NodeCore::leave() {
  inside_->leave();
}
bool NodeCore::left() const {
  return inside_->departure_.over();
}
void NodeCore::recover(Instant now, bool others_are_dead,
                       std::function<void(Result<std::string>)> done) {
  inside_->recover(now, others_are_dead, std::move(done));
}
Former NodeCore::former() const {
  return inside_->former();
}
Remains NodeCore::take_remains() {
  return inside_->take_remains();
}
void NodeCore::take_over(Remains remains) {
  inside_->remains_ = std::move(remains);
}
void NodeCore::evict(Instant now, const std::string& name, Instant deadline, FenceDone done) {
  inside_->operate(now, ErrandKind::kEvict, name, deadline, std::move(done));
}
void NodeCore::transfer(Instant now, const std::string& name, Instant deadline, FenceDone done) {
  inside_->operate(now, ErrandKind::kTransfer, name, deadline, std::move(done));
}
void NodeCore::raise(Instant now, Instant deadline, FenceDone done) {
  inside_->operate(now, ErrandKind::kRaise, {}, deadline, std::move(done));
}
NodeStatus NodeCore::status(Instant now) const {
  return inside_->status(now);
}
std::vector<Member> NodeCore::members(Instant now) const {
  return inside_->members(now);
}
Digest NodeCore::digest() const {
  return inside_->digest();
}
const consensus::Replica* NodeCore::replica() const {
  return inside_->replica_.get();
}
ClusterId NodeCore::cluster() const {
  return inside_->cluster_;
}
Level NodeCore::level() const {
  return inside_->machine_ ? inside_->machine_->level() : kLevelZero;
}
LogIndex NodeCore::applied() const {
  return inside_->applied_;
}
NodeId NodeCore::removing() const {
  return inside_->removal_.member();
}
Revision NodeCore::inherited() const {
  return inside_->others_.inherited();
}
Instant NodeCore::complete_until(Instant now) const {
  return inside_->replica_ ? inside_->has_all_until(now) : lease::kNoLease;
}
void NodeCore::check_invariants() const {
  inside_->check_invariants();
}

std::vector<TableInfo> NodeCore::tables() const {
  std::vector<TableInfo> tables;
  const store::Store& store = inside_->slot_.current();
  store.for_each_table([&](const store::Table& table) {
    if (is_system_table(table.name())) return;
    tables.push_back({std::string(table.name()), store.size(table), store.ending(table)});
  });
  std::sort(tables.begin(), tables.end(),
            [](const TableInfo& a, const TableInfo& b) { return a.name < b.name; });
  return tables;
}

uint64_t NodeCore::table_size(std::string_view name) const {
  store::Store& store = inside_->slot_.current();
  const store::Table* table = store.find_table(name);
  return table == nullptr ? 0 : store.size(*table);
}

}  // namespace ram::node
