// The passes of a NodeCore: what is done once for everything that came in.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/core_inside.h"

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

// Of a log that is `full`: half at least.
size_t kept_of(size_t full, size_t forgotten) {
  return full > 2 * forgotten ? full - forgotten : full / 2;
}

}  // namespace

void NodeCore::Inside::turn(Instant now) {
  again_ = false;
  if (spent()) return;
  if (!replica_ && founding_.started()) start_founded(now);
  if (const LogIndex from = touched_.take_put_off()) {
    stage(std::max(from, replica_->log().first()));
  }
  turn_leaving(now);
  if (replica_) {
    if (const auto wanted = fetching_.take_wanted()) {
      if (applied_ >= wanted->token.index) {
        replica_->installed(now);
      } else {
        const std::string source = next_source(now);
        ask_for_state(now, source.empty() ? peers_.address_of(wanted->from) : source,
                      wanted->token.index);
      }
    }
    if (fetching_.complete()) finish_fetching(now);
    turn_recovery(now);
    follow_leadership(now);
    if (removal_.take_hurry()) manage(now);
    if (leads() && !options_.mistakes.forgets_transfers) {
      const auto silent = [&](NodeId receiver) { return admission_.silent(now, receiver); };
      pacing_.turn(context(now), {state_bytes(), silent});
    }
    turn_owned(now);
    send_own_records(now);
    replica_->flush(now);
    turn_hand_over(now);
    turn_leases(now);
    apply_visible();
    slot_.set_time(time_known());
    if (machine_->level() >= kLevelTwo) slot_.check_expiry();
    freshness_.look(now, replica_->last(), applied_, now < leases_->lease_end());
    turn_fences(now);
    turn_errands();
    copies_.turn(*replica_);
    headcounts_.turn(context(now), machine_->level() != kLevelZero);
    ReadGate::barrier();
    outbox_.send(context(now), {stable_, rounds_.latest(), *leases_, pacing_});
    again_ |= give_out_states();
    compact(now);
  } else if (fetching_.complete()) {
    finish_fetching(now);
    again_ = true;
  }
  give_back();
}

// What was let go of is freed in small pieces, so that nothing waits for it.
void NodeCore::Inside::give_back() {
  if (replica_) again_ |= replica_->give_back(kFreedPerTurn);
  if (machine_) again_ |= machine_->give_back(kReplyChunksFreedPerTurn);
  again_ |= remains_.give_back(kFreedPerTurn);
  again_ |= listeners_.give_back(kFreedPerTurn);
  const auto much_is_left = [&, needed = state_bytes()] {
    return slot_.memory_bytes() > needed + kLeftForLater;
  };
  const auto seals = much_is_left() ? store::Seals::kIfIdle : store::Seals::kNothing;
  again_ |= slot_.tick(kFreedPerTurn, seals) && much_is_left();
}

void NodeCore::Inside::follow_leadership(Instant now) {
  leader_watch_.listen(now, *replica_);
  const bool lost = is_member() && no_quorum(now);
  if (leader_watch_.on_quorum(lost)) {
    look_at_members(now);
    if (lost) {
      log_.error(
          "no leader for four election timeouts, and writes and reads are refused until "
          "there is one: " +
          why_no_quorum(now));
    } else {
      log_.info("a majority of the voters is there again");
    }
  }
  if (!leader_watch_.is_news(*replica_)) return;
  const bool begins = leader_watch_.begins(*replica_);
  pacing_.on_leadership(context(now), leader_watch_.led(), begins);
  if (begins) {
    log_.info("this node leads, term " + std::to_string(replica_->term().value));
    // All that is stable is in the log of who is elected, unless somebody told it more.
    stable_ = std::min(stable_, what_is_known().last);
    admission_.restart(now);
    level_watch_.hold_until(now + failover_after_);
    expiry_.restart();
    closing_.clear();
    outbox_.restart();
  }
  if (!leads() && leader() && leader() != leader_watch_.leader()) {
    log_.info("following the leader at " + peers_.address_of(leader()) + ", term " +
              std::to_string(replica_->term().value));
  }
  if (!leads()) hand_over_.end();
  rounds_.restart();
  removal_.drop();
  leader_watch_.note(*replica_);
  look_at_members(now);
  // What was sent to the one before may be lost.
  reads_.asker().ask_again(kNever);
  own_.doubt();
  report_transfers(now);
  // What we were told counts for nobody whose log has an entry of our term.
  if (begins) log_time(now, {});
}

void NodeCore::Inside::turn_owned(Instant now) {
  const char* const why_lost = !clock_trusted()      ? "this node's clock misbehaves"
                               : departure_.closed() ? "this node leaves"
                                                     : nullptr;
  owned_.watch(now, why_lost, reads_.asker());
  if (machine_->level() == kLevelZero || !leader() || !is_member()) return;
  if (replica_->installing() || hand_over_.under_way()) return;
  const bool leads = leader_watch_.leads(*replica_) && replica_->barrier_committed();
  owned_.turn(now, {.machine = *machine_,
                    .slot = slot_,
                    .admission = admission_,
                    .own = own_,
                    .asker = reads_.asker(),
                    .leads_in = leads ? replica_->term() : Term(),
                    .leaves = departure_.closed()});
}

void NodeCore::Inside::send_own_records(Instant now) {
  const auto carry = [&](SharedBytes& record) { carry_record(now, record); };
  expiry_.rest();
  if (no_quorum(now)) {
    own_.fail_waiting(no_majority());
  }
  if (!leader()) return;
  if (own_.take_doubt()) own_.resend(now, logged(options_.id), carry);
  // A leader that is silent is not handed anything: it may be dead, and what nobody has can be
  // refused, when it turns out that there is no quorum, instead of being in doubt.
  if (silence(now) >= failover_after_) return;
  // Who has not learnt that it is a member may have to be added again under its id, and must have
  // no session then.
  own_.raise_to(machine_->level());
  if (replica_->installing() || hand_over_.under_way() || !is_member()) return;
  // Room is for both, what waits and what is due: neither can keep the other out.
  const size_t window = pacing_.window(context(now));
  const bool has_room = own_.has_room(window);
  evict_keys(now, carry);
  if (own_.waiting() > 0) {
    const MemoryGate gate = memory_.gate(replica_->latest(), slot_.current(), log_);
    own_.pack(now, window, carry, &gate);
  }
  if (has_room) remove_due(now, carry);
}

void NodeCore::Inside::evict_keys(Instant now, const OwnRecords::Send& carry) {
  std::string eviction = memory_.next_eviction(
      slot_.current(),
      {.waiting_bytes = own_.waiting_bytes(), .are_in_flight = own_.footprint().bound > 0});
  if (eviction.empty()) return;
  const auto done = [this](const Status&, const value::Reply* reply) {
    memory_.on_evicted(reply);
    again_ = true;
  };
  own_.send_first(now, std::move(eviction), done, carry);
}

void NodeCore::Inside::carry_record(Instant now, SharedBytes& record) {
  if (leads()) {
    submit_record(now, record);
  } else {
    peers_.post_to(leader(), RecordForward{record});
  }
}

Sequence NodeCore::Inside::logged(NodeId origin) const {
  const machine::Session* const session = machine_->sessions().find(origin);
  Sequence last = session == nullptr ? Sequence() : session->last();
  const consensus::EntryLog& log = replica_->log();
  for (LogIndex index = applied_.next(); log.has(index); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    const machine::RecordHeader record =
        machine::RecordReader(log.at(index).payload.view()).header();
    if (record.origin != origin || record.kind != machine::RecordKind::kTransactions) continue;
    if (record.first <= last.next()) last = std::max(last, record.last());
  }
  return last;
}

void NodeCore::Inside::submit_record(Instant now, SharedBytes& record) {
  if (!leads()) return;
  if (hand_over_.under_way()) {
    hand_over_.hold(record);
    return;
  }
  machine::stamp_record(record, clock_.wall(), count_time());
  (void)replica_->submit(now, record);
}

void NodeCore::Inside::turn_leases(Instant now) {
  leases_->follow(now, *replica_);
  stable_ = leases_->turn(now, *replica_, stable_);
}

void NodeCore::Inside::apply_visible() {
  if (replica_->installing()) return;
  LogIndex visible = stable_;
  if (!leads()) visible = std::min(visible, std::max(replica_->commit(), replica_->verified()));
  if (options_.mistakes.lease.earlyapplied) {
    apply_up_to(std::exchange(claimed_, visible));
    gate_.publish_applied(std::max(claimed_, applied_));
    return;
  }
  apply_up_to(visible);
}

void NodeCore::Inside::apply_up_to(LogIndex visible) {
  const consensus::EntryLog& log = replica_->log();
  while (applied_ < visible) {
    const LogIndex index = applied_.next();
    RAM_CHECK(log.has(index));
    const LogEntry& entry = log.at(index);
    SharedBytes record;
    if (entry.kind == EntryKind::kRecord) {
      record = record_of(entry);
      // Before: who finds a new end has heard of the time that it counts from.
      const machine::RecordHeader header = machine::RecordReader(record.view()).header();
      slot_.set_time(std::max(time_known(), header.elapsed));
      // Those of level 0 say nothing of cluster time.
      if (header.elapsed != ElapsedMs{}) slot_.set_wall(header.time, header.elapsed);
      // An undecodable committed entry: to go on would be to diverge.
      RAM_CHECK(touched_.is_checked(index) || machine::check_record(record.view()).ok());
      machine_->apply_checked(
          index, record.view(), this, options_.id,
          owned_.begin_record(header.origin, listeners_.begin(record, *machine_)));
      listeners_.end();
      owned_.losses().end();
      silence_marks_.on_applied(header, clock_);
    } else {
      machine_->apply_barrier(index);
    }
    applied_ = index;
    applied_term_ = entry.term;
    gate_.publish_applied(index);
    listeners_.tell();
  }
  listeners_.ring();
  reads_.on_applied(applied_);
}

void NodeCore::Inside::turn_fences(Instant now) {
  FenceAsker& asker = reads_.asker();
  if (no_quorum(now)) reads_.fail_all(no_majority());
  while (leader()) {
    const auto asked = asker.ask(now);
    if (!asked) break;
    if (leads()) {
      rounds_.add({options_.id, asked->nonce, asked->quorum});
    } else {
      peers_.post_to(leader(), FenceRequest{asked->nonce, asked->quorum});
    }
  }
  if (leads() && replica_->barrier_committed()) {
    const LogIndex index =
        options_.mistakes.lease.fallback ? stable_ : std::max(stable_, replica_->barrier());
    const auto answer = [&](const FenceRounds::Question& question, LogIndex at) {
      if (!question.nonce) {
        tell_removed(question.asker);
      } else if (question.asker == options_.id) {
        asker.on_answer(question.nonce, at);
      } else {
        peers_.post_to(question.asker, FenceAnswer{question.nonce, at});
      }
    };
    if (leases_->ready(now)) rounds_.answer_at_once(index, answer);
    if (rounds_.may_begin()) rounds_.begin(index);
    rounds_.answer(replica_->latest(), options_.id, answer);
  }
  asker.on_applied(options_.mistakes.reads_skip_the_wait ? LogIndex(UINT64_MAX) : applied_);
}

void NodeCore::Inside::compact(Instant now) {
  const consensus::EntryLog& log = replica_->log();
  const CoreLimits& limits = options_.limits;
  if (log.size() <= limits.log_entries && log.bytes() <= limits.log_bytes) return;
  // Keep the newer part: a follower that lags a little needs no state.
  LogIndex start = log.start_of_newest(kept_of(limits.log_entries, limits.log_forgotten_entries),
                                       kept_of(limits.log_bytes, limits.log_forgotten_bytes));
  // And what those need to whom a state is on its way. Seldom rather than a little each time.
  if (!options_.mistakes.forgets_transfers) {
    start = std::max(
        std::min(start, pacing_.keep_log_from(context(now), leader_watch_.led()).previous()),
        log.start_of_newest(limits.log_entries + limits.transfer_log_entries,
                            limits.log_bytes + limits.transfer_log_bytes));
  }
  if (start <= log.offset()) return;
  const size_t gone_bytes = log.bytes() - log.bytes_after(start);
  if (start - log.offset() < log.size() / 16 && gone_bytes < log.bytes() / 16) return;
  const size_t keep = log.last() - start;
  const LogIndex base = std::min(applied_, replica_->commit());
  const uint64_t above = log.last() - base;
  uint64_t trailing = keep > above ? keep - above : 0;
  if (options_.mistakes.lease.snapcommit) {
    trailing = std::max(trailing, replica_->commit() - base);
    replica_->compact(now, replica_->commit(), trailing);
    return;
  }
  replica_->compact(now, applied_, trailing);
}

}  // namespace ram::node
