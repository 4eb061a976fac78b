// The passes of a NodeCore: what is done once for everything that came in.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/core_inside.h"
#include "node/persistence/persistence.h"

namespace ram::node {

using consensus::EntryKind;
using consensus::LogEntry;

namespace {

// Blocks and entries that a pass frees, beside those that writes free.
constexpr size_t kFreedPerTurn = 64;
constexpr size_t kReplyChunksFreedPerTurn = 2;  // of as many replies each
// What little is left of the store's is left to the passes that come anyway, and is sealed with a
// heartbeat: to go on at once would double the passes of a write that comes alone, and add a
// barrier of all cores to each.
constexpr size_t kLeftForLater = size_t{128} << 10;

// Entries of this size can hold enough edits to take longer than a heartbeat.
constexpr size_t kLongApplyBytes = size_t{128} << 10;

// Of a log that is `full`: half at least.
size_t kept_of(size_t full, size_t forgotten) {
  return full > 2 * forgotten ? full - forgotten : full / 2;
}

}  // namespace

void NodeCore::Inside::turn(Instant now) {
  node_.begin_pass();
  if (persistence_ && !turn_disk(now)) return;
  if (membership_.spent()) return;
  if (!node_.has_replica() && membership_.founding().started()) start_founded(now);
  if (const LogIndex from = touched_.take_put_off()) {
    stage(std::max(from, node_.replica().log().first()));
  }
  membership_.turn_leaving(now);
  if (membership_.spent()) return;
  if (node_.has_replica()) {
    if (persistence_) persistence_->connect_replica(now);
    snapshots_.turn_fetching(now);
    if (snapshots_.has_arrived()) install_snapshot(now);
    recovery_.turn(now);
    if (persistence_ && is_frozen()) return;
    follow_leadership(now);
    availability_.turn(now);
    membership_.turn_changes(now);
    if (node_.leads() && !node_.options().mistakes.forgets_transfers) {
      const auto silent = [&](NodeId receiver) {
        return membership_.admission().silent(now, receiver);
      };
      snapshots_.backpressure().turn(node_.context(now),
                                     {node_.state_bytes(), silent, &availability_.outpaced()});
    }
    if (persistence_ && !membership_.is_handing_over()) {
      persistence_->leader().release([&](SharedBytes& record) { append_record(now, record); });
    }
    turn_ephemeral(now);
    own_reservations_.expire(now);
    send_own_records(now);
    usage_sharing_.turn();
    turn_own_reservations(now);
    turn_grants(now);
    node_.replica().flush(now);
    if (persistence_) persistence_->start_jobs(now);
    membership_.turn_hand_over(now, [&](SharedBytes& record) { submit_record(now, record); });
    if (node_.options().count_downtime && is_telling_downtime()) tell_time();
    turn_leases(now);
    availability_.watch_wait(now);
    if (node_.applied() < node_.stable()) send_before_applying(now);
    apply_visible();
    forwarding_.turn();
    if (are_shards_due_) turn_shards(now);
    if (!node_.is_described()) incarnations_.check_own(now);
    node_.wake_if(own_.note_log(node_.applied(), node_.replica().last()));
    node_.wake_if(may_start_reservation());
    node_.slot().set_time(time_known());
    if (node_.machine().level() >= kLevelTwo) node_.slot().check_expiry();
    node_.freshness().look(now, node_.replica().last(), node_.applied(),
                           now < node_.leases().lease_end());
    turn_fences(now);
    admin_.settle();
    replication_waits_.turn(node_.replica());
    disk_reports_.turn(now);
    subscriber_counts_.turn(node_.context(now), node_.machine().level() != kLevelZero);
    send_messages(now);
    node_.wake_if(snapshots_.give_out_states());
    compact(now);
    if (persistence_) persistence_->save_snapshots(now);
  } else if (snapshots_.has_arrived()) {
    install_snapshot(now);
    node_.wake();
  }
  if (persistence_) persistence_->start_jobs(now);
  waiters_.turn(now, !waiters_.empty() && node_.is_idle_leader());
  give_back();
}

// What was let go of is freed in small pieces, so that nothing waits for it.
void NodeCore::Inside::give_back() {
  if (node_.has_replica()) node_.wake_if(node_.replica().give_back(kFreedPerTurn));
  if (node_.has_machine()) node_.wake_if(node_.machine().give_back(kReplyChunksFreedPerTurn));
  node_.wake_if(remains_.give_back(kFreedPerTurn));
  node_.wake_if(listeners_.give_back(kFreedPerTurn));
  const auto much_is_left = [&, needed = node_.state_bytes()] {
    return node_.slot().memory_bytes() > needed + kLeftForLater;
  };
  const auto seals = much_is_left() ? store::Seals::kIfIdle : store::Seals::kNothing;
  node_.wake_if(node_.slot().tick(kFreedPerTurn, seals) && much_is_left());
}

void NodeCore::Inside::follow_leadership(Instant now) {
  node_.leader_watch().listen(now, node_.replica(), node_.timeouts().own_pause);
  const bool lost = node_.is_member() && node_.no_quorum(now);
  if (node_.leader_watch().on_quorum(lost)) {
    reporter_.look_at_members(now);
    if (lost) {
      node_.log().error(
          "no leader for four election timeouts, and writes and reads are refused until "
          "there is one: " +
          reporter_.why_no_quorum(now));
    } else {
      node_.log().info("a majority of the voters is reachable again");
    }
  }
  if (!node_.leader_watch().is_news(node_.replica())) return;
  const bool begins = node_.leader_watch().begins(node_.replica());
  snapshots_.backpressure().on_leadership(node_.context(now), node_.leader_watch().led(), begins);
  if (begins) {
    node_.log().info("this node leads, term " + std::to_string(node_.replica().term().value));
    // All that is stable is in the log of who is elected, unless somebody told it more.
    node_.set_stable(std::min(node_.stable(), node_.log_end().last));
    level_.on_elected(now);
    failover_.on_elected(now);
    expiry_.restart();
    closing_.clear();
    forwarded_.clear();
    outbox_.restart();
  }
  if (!node_.leads() && node_.leader() && node_.leader() != node_.leader_watch().leader()) {
    node_.log().info("following the leader at " + node_.peers().address_of(node_.leader()) +
                     ", term " + std::to_string(node_.replica().term().value));
  }
  rounds_.restart();
  shard_log_.stop();
  membership_.on_leader_change(now, begins);
  availability_.on_leader_change();
  node_.leader_watch().note(node_.replica());
  reporter_.look_at_members(now);
  // What was sent to the one before may be lost.
  reads_.asker().ask_again(kNever);
  own_.doubt();
  own_reservations_.on_leader_change();
  grants_.clear();
  snapshots_.report_transfers(now);
  // What we were told counts for nobody whose log has an entry of our term.
  if (begins) log_time(now, {});
}

void NodeCore::Inside::turn_ephemeral(Instant now) {
  const char* const why_lost = !node_.clock_trusted()             ? "this node's clock misbehaves"
                               : membership_.departure().closed() ? "this node leaves"
                                                                  : nullptr;
  ephemeral_.watch(now, why_lost, reads_.asker());
  if (node_.machine().level() == kLevelZero || !node_.leader() || !node_.is_member()) return;
  if (node_.replica().installing() || membership_.is_handing_over() || !node_.is_described())
    return;
  const bool leads =
      node_.leader_watch().leads(node_.replica()) && node_.replica().barrier_committed();
  if (leads && node_.machine().served().is_shard() && !membership_.departure().closed()) {
    slot_sweep_.turn(now);
  }
  ephemeral_.turn(now, {.machine = node_.machine(),
                        .slot = node_.slot(),
                        .admission = membership_.admission(),
                        .own = own_,
                        .asker = reads_.asker(),
                        .leads_in = leads ? node_.replica().term() : Term(),
                        .leaves = membership_.departure().closed()});
}

void NodeCore::Inside::send_own_records(Instant now) {
  const auto carry = [&](SharedBytes& record) { carry_record(now, record); };
  expiry_.rest();
  own_.note_progress(now);
  if (node_.no_quorum(now)) {
    own_.fail_waiting(no_majority());
  }
  if (!disk_reports_.write_refusal().ok()) own_.fail_waiting(disk_reports_.write_refusal());
  if (!node_.leader() || !node_.is_described() || node_.machine().is_stopped()) return;
  if (own_.take_doubt()) own_.resend(now, logged(node_.incarnation()), carry);
  // A leader that is silent is not handed anything: it may be dead, and what nobody has can be
  // refused, when it turns out that there is no quorum, instead of being in doubt.
  if (node_.silence(now) >= node_.timeouts().silence) return;
  if (persistence_ && persistence_->leader().is_holding()) return;
  // Who has not learnt that it is a member may have to be added again under its id, and must have
  // no session then.
  own_.raise_to(node_.machine().level());
  if (node_.replica().installing() || membership_.is_handing_over() || !node_.is_member()) return;
  // Room is for both, what waits and what is due: neither can keep the other out.
  const size_t window = snapshots_.backpressure().window(node_.context(now));
  const bool has_room = own_.has_room(window);
  const bool is_paused =
      own_reservations_.pauses_writes() && !node_.options().mistakes.holder_ignores_reservation;
  own_.set_paused(is_paused);
  // Evictions come before a reserved attempt runs, or after its commit: it may read their keys.
  if (!own_reservations_.is_running() && !own_.has_reserved_writes()) evict_keys(now, carry);
  const bool has_writes = own_.waiting() > 0;
  const bool has_waiters = !waiters_.empty() && !node_.options().mistakes.overtakes_waiters;
  if (has_writes || (has_waiters && waiters_.has_changes())) {
    const MemoryGate gate =
        memory_.gate(node_.replica().latest(), node_.slot().current(), node_.log());
    const bool trickles = window == 0 && has_writes && node_.machine().level() >= kLevelThree &&
                          own_.has_room(1) && snapshots_.backpressure().may_trickle(now);
    own_.pack(now, trickles ? 1 : window, carry, &gate, has_waiters ? &waiters_ : nullptr);
    if (has_waiters && waiters_.has_changes() && !own_.has_deferred_dry_run()) {
      // Their pops then leave in the same message as these writes. They and their read barriers
      // ask for another pass, which only a pop that stays unsent needs.
      const bool was_woken = node_.is_woken();
      waiters_.turn(now, !has_writes && node_.is_idle_leader());
      node_.set_woken(was_woken);
      own_.pack(now, window, carry, &gate, &waiters_);
      node_.wake_if(own_.waiting() > 0);
    }
    if (trickles) snapshots_.backpressure().on_trickle(node_.context(now), own_.in_flight_bytes());
    node_.wake_if(own_.has_deferred_dry_run());
  }
  if (has_room && !is_paused) remove_due(now, carry);
}

void NodeCore::Inside::evict_keys(Instant now, const OwnRecords::Send& carry) {
  std::string eviction =
      memory_.next_eviction(node_.slot().current(), {.waiting_bytes = own_.waiting_bytes(),
                                                     .are_in_flight = own_.footprint().bound > 0,
                                                     .level = node_.machine().level()});
  if (eviction.empty()) return;
  const auto done = [this](const Status&, const value::Reply* reply) {
    memory_.on_evicted(reply);
    node_.wake();
  };
  own_.send_first(now, std::move(eviction), done, carry);
}

void NodeCore::Inside::carry_record(Instant now, SharedBytes& record) {
  if (node_.leads()) {
    submit_writes(now, node_.id(), record);
  } else {
    node_.peers().post_to(node_.leader(), RecordForward{record});
  }
}

Sequence NodeCore::Inside::logged(NodeId origin) const {
  const machine::Session* const session = node_.machine().sessions().find(origin);
  Sequence last = session == nullptr ? Sequence() : session->last();
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); log.has(index); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    const machine::RecordHeader record =
        machine::RecordReader(log.at(index).payload.view()).header();
    if (record.origin != origin || record.kind != machine::RecordKind::kTransactions) continue;
    if (record.first <= last.next()) last = std::max(last, record.last());
  }
  return last;
}

void NodeCore::Inside::submit_record(Instant now, SharedBytes& record) {
  if (!node_.leads()) return;
  if (membership_.is_handing_over()) {
    membership_.hold(record);
    return;
  }
  if (!persistence_ || !persistence_->leader().hold(now, record)) append_record(now, record);
}

void NodeCore::Inside::append_record(Instant now, SharedBytes& record) {
  machine::stamp_record(record, node_.clock().wall(), count_time());
  (void)node_.replica().submit(now, record);
}

void NodeCore::Inside::turn_leases(Instant now) {
  node_.leases().follow(now, node_.replica());
  crashes_.turn();
  node_.set_stable(node_.leases().turn(now, node_.replica(), node_.stable()));
}

bool NodeCore::Inside::has_waiting_clients() const {
  return reads_.waits_for_entries() || !listeners_.is_empty();
}

void NodeCore::Inside::send_messages(Instant now) {
  const bool has_level_three = node_.machine().level() >= kLevelThree;
  if (has_level_three && has_waiting_clients() && !node_.leads() &&
      node_.stable() < node_.replica().last()) {
    outbox_.demand_stable(node_.context(now));
  }
  ReadGate::barrier();
  outbox_.send(
      node_.context(now),
      {node_.stable(), rounds_.latest(), node_.leases(), snapshots_.backpressure(),
       node_.options().limits.stable_delay_scale, availability_.is_silent(), has_level_three});
}

// A short entry can be much work, such as a search through a long list.
bool NodeCore::Inside::is_long_apply_due() {
  const consensus::EntryLog& log = node_.replica().log();
  const store::Store& store = node_.slot().current();
  apply_estimator_.note_progress(Sequence(), Sequence());  // all earlier writes are applied
  size_t bytes = 0;
  // This node's writes were surveyed when they were submitted.
  const bool skips_own = own_.in_flight_work() < kRecordWorkWanted;
  size_t work = 0;
  for (LogIndex index = node_.applied().next(); index <= node_.stable(); ++index) {
    const LogEntry& entry = log.at(index);
    if (entry.kind != EntryKind::kRecord) continue;
    bytes += entry.payload.size();
    if (bytes >= kLongApplyBytes) return true;
    machine::RecordReader record(entry.payload.view());
    if (skips_own && record.header().origin == node_.id()) continue;
    for (std::string_view transaction; record.next(transaction);) {
      work += apply_estimator_.survey(store, transaction).work;
      if (work >= kRecordWorkWanted) return true;
    }
  }
  return false;
}

// Writers wait for a follower's acknowledgement, and that does not depend on its store. The leader
// announces a long apply, so that all nodes pause together and none takes another for silent.
void NodeCore::Inside::send_before_applying(Instant now) {
  if (node_.leads()) {
    if (node_.replica().latest().servers.size() == 1 || !is_long_apply_due()) return;
    for (const consensus::Server& server : node_.replica().latest().servers) {
      outbox_.expedite(server.id);
    }
  }
  send_messages(now);
  node_.peers().flush();
}

void NodeCore::Inside::apply_visible() {
  if (node_.replica().installing() || must_fork_) return;
  LogIndex visible = node_.stable();
  if (!node_.leads())
    visible = std::min(visible, std::max(node_.replica().commit(), node_.replica().verified()));
  if (node_.options().mistakes.lease.earlyapplied) {
    apply_up_to(std::exchange(claimed_, visible));
    gate_.publish_applied(std::max(claimed_, node_.applied()));
    return;
  }
  apply_up_to(visible);
}

void NodeCore::Inside::apply_up_to(LogIndex visible) {
  const consensus::EntryLog& log = node_.replica().log();
  while (node_.applied() < visible) {
    const LogIndex index = node_.applied().next();
    RAM_CHECK(log.has(index));
    const LogEntry& entry = log.at(index);
    SharedBytes record;
    if (entry.kind == EntryKind::kRecord) {
      record = record_of(entry);
      // Before: who finds a new end has heard of the time that it counts from.
      const machine::RecordHeader header = machine::RecordReader(record.view()).header();
      node_.slot().set_time(std::max(time_known(), header.elapsed));
      // Those of level 0 say nothing of cluster time.
      if (header.elapsed != ElapsedMs{}) node_.slot().set_wall(header.time, header.elapsed);
      // An undecodable committed entry: to go on would be to diverge.
      RAM_CHECK(touched_.is_checked(index) || machine::check_record(record.view()).ok());
      const Revision before = node_.machine().revision();
      node_.machine().apply_checked(
          index, record.view(), this, node_.incarnation(),
          ephemeral_.begin_record(header.origin, listeners_.begin(record, node_.machine())));
      listeners_.end();
      outbox_.expedite(node_.peers().incarnations().member_of(header.origin));  // its clients wait
      ephemeral_.losses().end();
      if (header.kind == machine::RecordKind::kSetShard) {
        follow_served_slots();
        if (on_shard_record(index, entry.term, before)) visible = index;
      }
      const bool keeps_marks = node_.options().mistakes.ignores_silence_mark;
      if (!keeps_marks || header.kind == machine::RecordKind::kSilence) {
        silence_marks_.on_applied(header, node_.clock());
      }
      failover_.on_applied(index, header);
    } else {
      node_.machine().apply_barrier(index);
    }
    node_.set_applied(index, entry.term);
    gate_.publish_applied(index);
    listeners_.tell();
    for (const auto& [sequence, reply] : held_replies_) complete_write(sequence, reply);
    held_replies_.clear();
  }
  listeners_.ring();
  reads_.on_applied(node_.applied());
}

void NodeCore::Inside::turn_fences(Instant now) {
  FenceAsker& asker = reads_.asker();
  if (node_.no_quorum(now)) reads_.fail_all(no_majority());
  while (node_.leader()) {
    const auto asked = asker.ask(now);
    if (!asked) break;
    if (node_.leads()) {
      rounds_.add({node_.id(), asked->nonce, asked->quorum});
    } else {
      node_.peers().post_to(node_.leader(), FenceRequest{asked->nonce, asked->quorum});
    }
  }
  if (node_.leads() && node_.replica().barrier_committed()) {
    const LogIndex index = node_.options().mistakes.lease.fallback
                               ? node_.stable()
                               : std::max(node_.stable(), node_.replica().barrier());
    const auto answer = [&](const FenceRounds::Question& question, LogIndex at) {
      if (!question.nonce) {
        membership_.tell_removed(question.asker);
      } else if (question.asker == node_.id()) {
        asker.on_answer(question.nonce, at);
      } else {
        node_.peers().post_to(question.asker, FenceAnswer{question.nonce, at});
      }
    };
    if (node_.leases().ready(now)) rounds_.answer_at_once(index, answer);
    if (rounds_.may_begin()) rounds_.begin(index);
    rounds_.answer(node_.replica().latest(), node_.id(), answer);
  }
  if (node_.options().count_downtime && may_have_missed_downtime()) return;
  asker.on_applied(node_.options().mistakes.reads_skip_the_wait ? LogIndex(UINT64_MAX)
                                                                : node_.applied());
}

void NodeCore::Inside::compact(Instant now) {
  const consensus::EntryLog& log = node_.replica().log();
  const CoreLimits& limits = node_.options().limits;
  if (log.size() <= limits.log_entries && log.bytes() <= limits.log_bytes) return;
  // Keep the newer part: a follower that lags a little needs no state.
  LogIndex start = log.start_of_newest(kept_of(limits.log_entries, limits.log_forgotten_entries),
                                       kept_of(limits.log_bytes, limits.log_forgotten_bytes));
  // And what those need to whom a state is on its way. Seldom rather than a little each time.
  if (!node_.options().mistakes.forgets_transfers) {
    start =
        std::max(std::min(start, snapshots_.backpressure()
                                     .keep_log_from(node_.context(now), node_.leader_watch().led())
                                     .previous()),
                 log.start_of_newest(limits.log_entries + limits.transfer_log_entries,
                                     limits.log_bytes + limits.transfer_log_bytes));
  }
  if (start <= log.offset()) return;
  const size_t gone_bytes = log.bytes() - log.bytes_after(start);
  if (start - log.offset() < log.size() / 16 && gone_bytes < log.bytes() / 16) return;
  const size_t keep = log.last() - start;
  const LogIndex base = std::min(node_.applied(), node_.replica().commit());
  const uint64_t above = log.last() - base;
  uint64_t trailing = keep > above ? keep - above : 0;
  if (node_.options().mistakes.lease.snapcommit) {
    trailing = std::max(trailing, node_.replica().commit() - base);
    node_.replica().compact(now, node_.replica().commit(), trailing);
    return;
  }
  node_.replica().compact(now, node_.applied(), trailing);
}

}  // namespace ram::node
