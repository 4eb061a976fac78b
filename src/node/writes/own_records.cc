#include "node/writes/own_records.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "machine/record.h"
#include "value/answer.h"

namespace ram::node {
namespace {

// Of estimated work. The rest of kRecordWorkBytesMax is for estimates that are too low.
constexpr size_t kRecordWorkBytesWanted = kRecordWorkBytesMax / 16;
// A node may apply all records in flight in one pass. This much takes it some tens of milliseconds.
constexpr size_t kWorkInFlightMax = kRecordWorkBytesMax;

}  // namespace

void OwnRecords::add(HeadroomBuffer transaction, Instant deadline, Done done, bool allow_oom,
                     owners::Writers writers, bool is_reserved, size_t work, uint64_t series) {
  // The writes that a reservation has paused do not keep its own write out.
  const bool is_exempt = is_reserved && !has_reserved_writes();
  if (!is_exempt &&
      (waiting_.size() >= limits_.mailbox_calls ||
       waiting_bytes_ + transaction.size() > limits_.mailbox_bytes + kTransactionBytesMax)) {
    done(Status::overloaded("too many writes are waiting on this node; try again after a pause"),
         nullptr);
    return;
  }
  waiting_bytes_ += transaction.size();
  next_deadline_ = std::min(next_deadline_, deadline);
  Waiting& write =
      is_reserved ? *waiting_.emplace(std::ranges::find(waiting_, false, &Waiting::is_reserved),
                                      std::move(transaction), deadline, std::move(done))
                  : waiting_.emplace_back(std::move(transaction), deadline, std::move(done));
  write.allow_oom = allow_oom;
  write.writers = std::move(writers);
  write.is_reserved = is_reserved;
  write.work = work;
  write.series = is_reserved ? 0 : series;
  write.log_last = log_last_;
}

bool OwnRecords::note_log(LogIndex applied, LogIndex last) {
  const bool has_moved = applied != log_applied_ || last < log_last_;
  log_applied_ = applied;
  log_last_ = last;
  return has_moved && std::exchange(awaits_log_, false);
}

bool OwnRecords::has_room(size_t records_max) const {
  const size_t bytes_max = std::min(
      limits_.bytes_in_flight, std::min(records_max, kRecordsInFlightMax) * kRecordBytesWanted);
  return records_.size() < std::min(limits_.records_in_flight, records_max) &&
         record_bytes_ < bytes_max && work_ < kWorkInFlightMax &&
         unanswered_.size() < limits_.transactions_in_flight;
}

void OwnRecords::pack(Instant now, size_t records_max, const Send& send, const MemoryGate* gate) {
  while (!waiting_.empty() && has_room(records_max)) {
    const std::optional<Footprint> first = admit_next(gate);
    if (!first) return;
    send_next(now, *first, waiting_.size(), gate, send);
  }
}

void OwnRecords::send_first(Instant now, HeadroomBuffer transaction, Done done, const Send& send) {
  waiting_bytes_ += transaction.size();
  waiting_.emplace_front(std::move(transaction), kNever, std::move(done));
  send_next(now, {}, 1, nullptr, send);
}

std::optional<Footprint> OwnRecords::admit_next(const MemoryGate* gate) {
  while (!waiting_.empty() && (!is_paused_ || waiting_.front().is_reserved)) {
    if (gate == nullptr) return Footprint();
    Waiting& write = waiting_.front();
    const auto [action, footprint] =
        gate->judge(write.transaction.view(), write.allow_oom, footprint_);
    if (action == MemoryGate::Action::kSend) return footprint;
    if (action == MemoryGate::Action::kWait) break;
    awaits_log_ = log_applied_ < std::min(write.log_last, log_last_);
    if (awaits_log_) break;
    const Done done = std::move(write.done);
    waiting_bytes_ -= write.transaction.size();
    waiting_.pop_front();
    ++refused_for_memory_;
    done(gate->refusal(action), nullptr);
  }
  return std::nullopt;
}

void OwnRecords::send_next(Instant now, Footprint first, size_t transactions_max,
                           const MemoryGate* gate, const Send& send) {
  machine::RecordWriter writer(self_, (applied_ + unanswered_.size()).next(), floor(), level_);
  Footprint all;
  size_t work = 0;
  uint64_t last_series = 0;
  for (std::optional<Footprint> next = first; next;) {
    Waiting& write = waiting_.front();
    const size_t bytes = write.transaction.size() + machine::kRecordPerTransactionBytesMax;
    const bool fits = writer.bytes() + bytes <= limits_.record_bytes &&
                      work + write.work <= kRecordWorkBytesWanted &&
                      unanswered_.size() < limits_.transactions_in_flight;
    if (writer.count() > 0 && !fits) break;
    if (writer.count() == 1) {
      const size_t rest = waiting_bytes_ + waiting_.size() * machine::kRecordPerTransactionBytesMax;
      writer.expect(std::min(rest, limits_.record_bytes));
    }
    waiting_bytes_ -= write.transaction.size();
    work += write.work;
    if (write.series != 0) last_series = write.series;
    writer.add(std::move(write.transaction));
    unanswered_.emplace_back(std::move(write));
    waiting_.pop_front();
    all.add(*next);
    footprint_.add(*next);
    next = writer.count() < transactions_max ? admit_next(gate) : std::nullopt;
  }
  records_.push_back({applied_ + unanswered_.size(), writer.finish(), now, all, work});
  record_bytes_ += records_.back().bytes.size();
  work_ += work;
  send(records_.back().bytes);
  if (last_series != 0) withdraw(last_series);
}

void OwnRecords::withdraw(uint64_t series) {
  std::vector<Done> withdrawn;
  for (Waiting& write : waiting_) {
    if (write.series != series) continue;
    waiting_bytes_ -= write.transaction.size();
    withdrawn.push_back(std::move(write.done));
  }
  std::erase_if(waiting_, [series](const Waiting& write) { return write.series == series; });
  for (const Done& done : withdrawn) done(Status(), nullptr);
}

OwnRecords::Record OwnRecords::merged(std::span<const Record> records) const {
  const Sequence first = machine::RecordReader(records.front().bytes.view()).header().first;
  // A record that was merged before may be partly applied.
  machine::RecordWriter writer(self_, first, std::min(floor(), first.previous()), level_);
  Footprint footprint;
  size_t work = 0;
  for (const Record& record : records) {
    work += record.work;
    footprint.add(record.footprint);
    machine::RecordReader reader(record.bytes.view());
    for (std::string_view transaction; reader.next(transaction);) {
      writer.add(std::string(transaction));
    }
  }
  return {records.back().last, writer.finish(), records.front().sent, footprint, work};
}

void OwnRecords::merge_records_after(Sequence logged) {
  const auto unlogged = std::ranges::upper_bound(records_, logged, {}, &Record::last);
  std::vector<Record> rest(std::make_move_iterator(unlogged),
                           std::make_move_iterator(records_.end()));
  records_.erase(unlogged, records_.end());
  for (auto begin = rest.begin(), end = begin; begin != rest.end(); begin = end) {
    size_t bytes = begin->bytes.size();
    size_t work = begin->work;
    for (++end; end != rest.end() && bytes + end->bytes.size() <= limits_.record_bytes &&
                work + end->work <= kRecordWorkBytesWanted;
         ++end) {
      bytes += end->bytes.size();
      work += end->work;
    }
    records_.push_back(end - begin == 1 ? std::move(*begin) : merged({begin, end}));
    record_bytes_ = record_bytes_ - bytes + records_.back().bytes.size();
  }
}

void OwnRecords::resend(Instant now, Sequence logged, const Send& send) {
  merge_records_after(logged);
  for (Record& record : records_) {
    record.sent = now;
    if (record.last > logged) send(record.bytes);
  }
}

OwnRecords::Done OwnRecords::take_applied() {
  RAM_CHECK(!unanswered_.empty());
  Done done = std::move(unanswered_.front().done);
  unanswered_.pop_front();
  ++applied_;
  while (!records_.empty() && records_.front().last <= applied_) {
    record_bytes_ -= records_.front().bytes.size();
    work_ -= records_.front().work;
    footprint_.add(records_.front().footprint, -1);
    records_.pop_front();
  }
  return done;
}

void OwnRecords::on_reply(Sequence sequence, const value::Reply& reply) {
  RAM_CHECK(sequence == applied_.next());
  if (const Done done = take_applied()) done(Status(), &reply);
}

void OwnRecords::on_reply_lost() {
  if (const Done done = take_applied()) {
    done(Status::unknown_outcome(
             "the write was applied, but its reply was lost: read the keys to see the result"),
         nullptr);
  }
}

Instant OwnRecords::expire(Instant now) {
  if (now < next_deadline_) return next_deadline_;
  next_deadline_ = kNever;
  std::deque<Waiting> kept;
  std::deque<Done> late;
  for (Waiting& write : waiting_) {
    if (write.deadline <= now) {
      waiting_bytes_ -= write.transaction.size();
      late.push_back(std::move(write.done));
    } else {
      next_deadline_ = std::min(next_deadline_, write.deadline);
      kept.push_back(std::move(write));
    }
  }
  waiting_.swap(kept);
  std::deque<Done> unknown;
  for (Unanswered& write : unanswered_) {
    if (!write.done) continue;
    if (write.deadline <= now) {
      unknown.push_back(std::exchange(write.done, nullptr));
    } else {
      next_deadline_ = std::min(next_deadline_, write.deadline);
    }
  }
  // Callbacks last: they may add writes.
  for (const Done& done : late) {
    done(Status::unavailable("the write could not be sent before its deadline; not applied; `ram "
                             "status` shows the leader"),
         nullptr);
  }
  for (const Done& done : unknown) {
    done(Status::unknown_outcome("no reply before the deadline; the write was sent and may yet be "
                                 "applied: read before you try again"),
         nullptr);
  }
  return next_deadline_;
}

void OwnRecords::fail_waiting(const Status& status) {
  waiting_bytes_ = 0;
  for (const Waiting& write : std::exchange(waiting_, {})) write.done(status, nullptr);
}

void OwnRecords::fail_all(const Status& status) {
  fail_waiting(status);
  for (Unanswered& write : unanswered_) {
    if (const Done done = std::exchange(write.done, nullptr)) {
      done(Status::unknown_outcome(
               "the node stopped before the reply; the write was sent and may yet "
               "be applied: read before you try again"),
           nullptr);
    }
  }
}

void OwnRecords::check_invariants() const {
  size_t bytes = 0;
  size_t work = 0;
  int64_t bound = 0;
  Sequence last = applied_;
  for (const Record& record : records_) {
    RAM_CHECK(record.last > last);
    last = record.last;
    bytes += record.bytes.size();
    work += record.work;
    bound += record.footprint.bound;
  }
  RAM_CHECK(bound == footprint_.bound);
  RAM_CHECK(bytes == record_bytes_);
  RAM_CHECK(work == work_);
  RAM_CHECK(last == applied_ + unanswered_.size());
}

}  // namespace ram::node
