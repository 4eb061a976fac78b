#include "node/writes/own_records.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/codec.h"
#include "base/limits.h"
#include "base/raw_writer.h"
#include "machine/record.h"
#include "node/blocking/waiters.h"
#include "value/answer.h"

namespace ram::node {
namespace {

// Work includes the answers, which every node keeps until their origin has them. So a small room,
// which lowers the bytes in flight, lowers this too.
size_t work_in_flight_max(const CoreLimits& limits) {
  constexpr size_t kLeast = size_t{1} << 20U;
  return std::clamp(2 * std::min(limits.bytes_in_flight, kWorkInFlightMax), kLeast,
                    kWorkInFlightMax);
}

}  // namespace

void OwnRecords::Run::fail(const Status& why) const {
  for (uint32_t index = begin; index < end; ++index) group->on_failure(index, why);
}

void OwnRecords::add(const std::shared_ptr<WriteGroup>& group, uint32_t index,
                     std::string_view transaction, bool is_reserved, const WriteSurvey& survey) {
  const size_t length_bytes = varint_bytes(transaction.size());
  const std::string_view bytes(transaction.data() - length_bytes,
                               length_bytes + transaction.size());
  // The writes that a reservation has paused do not keep its own write out.
  const bool is_exempt = is_reserved && !has_reserved_writes();
  if (!is_exempt &&
      (waiting_count_ >= limits_.mailbox_calls ||
       waiting_bytes_ + transaction.size() > limits_.mailbox_bytes + kTransactionBytesMax)) {
    return group->on_failure(
        index, Status::overloaded("too many writes are waiting on this node (at most " +
                                  std::to_string(limits_.mailbox_calls) + ", and " +
                                  std::to_string(limits_.mailbox_bytes >> 20U) +
                                  " MiB); try again after a pause"));
  }
  ++waiting_count_;
  waiting_bytes_ += bytes.size();
  if (!waiting_.empty()) {
    Waiting& last = waiting_.back();
    if (last.group == group && last.end == index && last.survey == survey) {
      ++last.end;
      last.bytes = {last.bytes.data(), last.bytes.size() + bytes.size()};
      return;
    }
  }
  next_deadline_ = std::min(next_deadline_, group->deadline);
  Waiting run{{group, index, index + 1}, bytes, is_reserved, survey, log_last_};
  if (is_reserved) {
    waiting_.insert(std::ranges::find(waiting_, false, &Waiting::is_reserved), std::move(run));
  } else if (group->queueing.goes_ahead) {
    ahead_.push_back(std::move(run));
  } else {
    run.arrival = ++last_arrival_;
    waiting_.push_back(std::move(run));
  }
}

void OwnRecords::merge_ahead() {
  if (ahead_.empty()) return;
  waiting_.insert(std::ranges::upper_bound(waiting_, uint64_t{0}, {}, &Waiting::arrival),
                  std::make_move_iterator(ahead_.begin()), std::make_move_iterator(ahead_.end()));
  ahead_.clear();
}

bool OwnRecords::has_waiting(uint64_t arrival) const {
  const auto first = std::ranges::upper_bound(waiting_, uint64_t{0}, {}, &Waiting::arrival);
  return first != waiting_.end() && first->arrival <= arrival;
}

void OwnRecords::add(HeadroomBuffer transaction, Instant deadline, Done done, bool allow_oom,
                     bool is_reserved, Queueing queueing, const WriteSurvey& survey) {
  const std::shared_ptr<WriteGroup> write =
      std::make_shared<SingleWrite>(std::move(transaction), deadline, std::move(done));
  write->allow_oom = allow_oom;
  write->queueing = queueing;
  add(write, 0, Reader(write->transactions.view()).bytes(), is_reserved, survey);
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
         record_bytes_ < bytes_max && work_ < work_in_flight_max(limits_) &&
         in_flight_ < limits_.transactions_in_flight;
}

void OwnRecords::pack(Instant now, size_t records_max, const Send& send, const MemoryGate* gate,
                      Waiters* waiters) {
  merge_ahead();
  dry_runs_wanted_ = 0;
  while (!waiting_.empty() && has_room(records_max)) {
    Footprint first;
    if (!admit_next(gate, waiters, first)) return;
    send_next(now, first, waiting_count_, gate, waiters, send);
  }
}

void OwnRecords::send_first(Instant now, HeadroomBuffer transaction, Done done, const Send& send) {
  auto write = std::make_shared<SingleWrite>(std::move(transaction), kNever, std::move(done));
  const std::string_view bytes = write->transactions.view();
  ++waiting_count_;
  waiting_bytes_ += bytes.size();
  waiting_.push_front({{std::move(write), 0, 1}, bytes});
  send_next(now, {}, 1, nullptr, nullptr, send);
}

[[gnu::always_inline]] inline OwnRecords::Next OwnRecords::peek_next() const {
  const std::string_view bytes = waiting_.front().bytes;
  Reader in(bytes);
  const std::string_view transaction = in.bytes();
  return {transaction, bytes.size() - in.rest().size()};
}

[[gnu::always_inline]] inline void OwnRecords::pop_next(const Next& next) {
  --waiting_count_;
  waiting_bytes_ -= next.bytes;
  Waiting& run = waiting_.front();
  run.bytes.remove_prefix(next.bytes);
  if (++run.begin == run.end) waiting_.pop_front();
}

bool OwnRecords::admit_next(const MemoryGate* gate, Waiters* waiters, Footprint& footprint) {
  while (!waiting_.empty() && (!is_paused_ || waiting_.front().is_reserved)) {
    const Waiting& run = waiting_.front();
    const Next next = peek_next();
    if (waiters != nullptr && waiters->holds(next.transaction, run.arrival, applied_)) break;
    if (gate == nullptr) return true;
    const bool allow_oom = run.group->allow_oom;
    const int64_t overhead = run.survey.growth_overhead;
    MemoryGate::Verdict verdict =
        overhead == 0 ? gate->judge(next.transaction, allow_oom, footprint_)
                      : gate->judge(next.transaction, std::ssize(next.transaction) + overhead,
                                    allow_oom, footprint_);
    if (verdict.action == MemoryGate::Action::kNeedsDryRun) [[unlikely]] {
      if (++dry_runs_wanted_ > 1) break;
      verdict = gate->judge_by_dry_run(next.transaction, footprint_);
    }
    if (verdict.action == MemoryGate::Action::kSend) {
      footprint = verdict.footprint;
      return true;
    }
    if (verdict.action == MemoryGate::Action::kWait) break;
    awaits_log_ = log_applied_ < std::min(run.log_last, log_last_);
    if (awaits_log_) break;
    const Run refused{run.group, run.begin, run.begin + 1};
    pop_next(next);
    ++refused_for_memory_;
    refused.fail(gate->refusal(verdict.action));
  }
  return false;
}

void OwnRecords::send_next(Instant now, Footprint next_footprint, size_t transactions_max,
                           const MemoryGate* gate, Waiters* waiters, const Send& send) {
  machine::RecordWriter writer(self_, last_sent().next(), floor(), level_);
  Footprint all;
  uint32_t count = 0;
  size_t bytes = 0;
  size_t work = 0;
  uint64_t last_series = 0;
  const size_t work_wanted = std::min(kRecordWorkWanted, work_in_flight_max(limits_) / 2);
  do {
    const Waiting& run = waiting_.front();
    const Next next = peek_next();
    const bool fits = writer.bytes() + bytes + next.bytes <= limits_.record_bytes &&
                      work + run.survey.work <= work_wanted &&
                      in_flight_ < limits_.transactions_in_flight;
    if (count > 0 && !fits) break;
    if (count == 0 || unanswered_.back().group != run.group ||
        unanswered_.back().end != run.begin) {
      unanswered_.push_back({{run.group, run.begin, run.begin}, last_sent()});
      pieces_.push_back({run.group.get(), run.bytes.substr(0, 0)});
      if (run.group->series != 0) last_series = run.group->series;
    }
    ++unanswered_.back().end;
    ++unanswered_.back().last;
    ++in_flight_;
    if (waiters != nullptr) waiters->on_sent(next.transaction, last_sent());
    std::string_view& piece = pieces_.back().bytes;
    piece = {piece.data(), piece.size() + next.bytes};
    ++count;
    bytes += next.bytes;
    work += run.survey.work;
    all.add(next_footprint);
    footprint_.add(next_footprint);
    pop_next(next);
  } while (count < transactions_max && admit_next(gate, waiters, next_footprint));
  writer.set(join_pieces(bytes), count);
  records_.push_back({last_sent(), writer.finish(), now, all, work});
  record_bytes_ += records_.back().bytes.size();
  work_ += work;
  send(records_.back().bytes);
  if (last_series == 0) return;
  const auto is_of_series = [last_series](const Waiting& run) {
    return run.group->series == last_series;
  };
  for (const Run& withdrawn : take_waiting(is_of_series)) withdrawn.fail(Status());
}

HeadroomBuffer OwnRecords::join_pieces(size_t bytes) {
  HeadroomBuffer& first = pieces_.front().group->transactions;
  if (pieces_.size() == 1 && first.size() == bytes) {
    pieces_.clear();
    return std::exchange(first, {});
  }
  std::string joined;
  joined.reserve(HeadroomBuffer::kRoom + bytes);
  joined.resize(HeadroomBuffer::kRoom);
  for (const Piece& piece : pieces_) {
    joined += piece.bytes;
    HeadroomBuffer& source = piece.group->transactions;
    if (piece.bytes.end() == source.view().end()) std::exchange(source, {});  // frees it
  }
  pieces_.clear();
  return {std::move(joined), HeadroomBuffer::kRoom};
}

std::vector<OwnRecords::Run> OwnRecords::take_waiting(FunctionRef<bool(const Waiting&)> matches) {
  merge_ahead();
  std::vector<Run> taken;
  for (const Waiting& run : waiting_) {
    if (!matches(run)) continue;
    waiting_count_ -= run.end - run.begin;
    waiting_bytes_ -= run.bytes.size();
    taken.push_back({run.group, run.begin, run.end});
  }
  std::erase_if(waiting_, matches);
  return taken;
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
                work + end->work <= kRecordWorkWanted;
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

const WriteGroup& OwnRecords::group_of(Sequence sequence) const {
  if (sequence <= unanswered_.front().last) return *unanswered_.front().group;
  return *std::ranges::lower_bound(unanswered_, sequence, {}, &Unanswered::last)->group;
}

void OwnRecords::on_applied(const value::Reply* reply) {
  RAM_CHECK(in_flight_ > 0);
  --in_flight_;
  ++applied_;
  Unanswered& run = unanswered_.front();
  WriteGroup& group = *run.group;
  const uint32_t index = run.begin++;
  const bool has_failed = run.has_failed;
  std::shared_ptr<WriteGroup> finished;
  if (run.begin == run.end) {
    finished = std::move(run.group);
    unanswered_.pop_front();
    while (!records_.empty() && records_.front().last <= applied_) {
      record_bytes_ -= records_.front().bytes.size();
      work_ -= records_.front().work;
      footprint_.add(records_.front().footprint, -1);
      records_.pop_front();
    }
  }
  if (has_failed) return;
  if (reply != nullptr) {
    group.on_reply(index, *reply);
  } else {
    group.on_failure(
        index,
        Status::unknown_outcome(
            "the write was applied, but its reply was lost: read the keys to see the result"));
  }
  if (finished != nullptr) group.flush();
}

void OwnRecords::on_reply(Sequence sequence, const value::Reply& reply) {
  RAM_CHECK(sequence == applied_.next());
  on_applied(&reply);
}

void OwnRecords::on_reply_lost() {
  on_applied(nullptr);
}

Instant OwnRecords::deadline_of(const WriteGroup& group) const {
  const Duration patience = group.queueing.patience;
  if (patience <= Duration::zero()) return group.deadline;
  return std::max(group.deadline, std::min(progress_at_, kNever - patience) + patience);
}

Instant OwnRecords::expire(Instant now) {
  note_progress(now);
  if (now < next_deadline_) return next_deadline_;
  next_deadline_ = kNever;
  std::vector<Run> late =
      take_waiting([this, now](const Waiting& run) { return deadline_of(*run.group) <= now; });
  for (const Waiting& run : waiting_)
    next_deadline_ = std::min(next_deadline_, deadline_of(*run.group));
  std::vector<Run> unknown;
  for (Unanswered& run : unanswered_) {
    if (run.has_failed) continue;
    run.has_failed = deadline_of(*run.group) <= now;
    if (run.has_failed) {
      unknown.push_back({run.group, run.begin, run.end});
    } else {
      next_deadline_ = std::min(next_deadline_, deadline_of(*run.group));
    }
  }
  // Callbacks last: they may add writes.
  for (const Run& run : late) {
    run.fail(
        Status::unavailable("the write could not be sent before its deadline; not applied; `ram "
                            "status` shows the leader"));
  }
  for (const Run& run : unknown) {
    run.fail(
        Status::unknown_outcome("no reply before the deadline; the write was sent and may yet be "
                                "applied: read before you try again"));
  }
  return next_deadline_;
}

void OwnRecords::fail_waiting(const Status& status) {
  for (const Run& run : take_waiting([](const Waiting&) { return true; })) run.fail(status);
}

void OwnRecords::fail_waiting(const Status& status, Judge judge) {
  merge_ahead();
  std::vector<Waiting> writes;
  std::vector<std::string_view> transactions;
  while (!waiting_.empty()) {
    const Next next = peek_next();
    Waiting& one = writes.emplace_back(waiting_.front());
    one.end = one.begin + 1;
    one.bytes = one.bytes.substr(0, next.bytes);
    transactions.push_back(next.transaction);
    pop_next(next);
  }
  const std::vector<bool> stays = judge(transactions);
  std::vector<Run> refused;
  for (size_t i = 0; i < writes.size(); ++i) {
    if (stays[i]) {
      ++waiting_count_;
      waiting_bytes_ += writes[i].bytes.size();
      waiting_.push_back(std::move(writes[i]));
    } else {
      refused.push_back({writes[i].group, writes[i].begin, writes[i].end});
    }
  }
  for (const Run& run : refused) run.fail(status);
}

bool OwnRecords::all_of_waiting(FunctionRef<bool(WriteGroup&, std::string_view)> holds) {
  merge_ahead();
  return std::ranges::all_of(waiting_,
                             [&](const Waiting& run) { return holds(*run.group, run.bytes); });
}

void OwnRecords::answer_waiting(FunctionRef<bool(const WriteGroup&)> matches,
                                std::span<const value::Reply> replies) {
  size_t next = 0;
  for (const Run& run : take_waiting([&](const Waiting& one) { return matches(*one.group); })) {
    RAM_CHECK(run.end - run.begin <= replies.size() - next);
    for (uint32_t index = run.begin; index < run.end; ++index) {
      run.group->on_reply(index, replies[next++]);
    }
    run.group->flush();
  }
  RAM_CHECK(next == replies.size());
}

void OwnRecords::fail_all(const Status& status) {
  fail_waiting(status);
  for (Unanswered& run : unanswered_) {
    if (std::exchange(run.has_failed, true)) continue;
    run.fail(
        Status::unknown_outcome("the node stopped before the reply; the write was sent and may yet "
                                "be applied: read before you try again"));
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
  RAM_CHECK(last == last_sent());
  Sequence numbered = applied_;
  for (const Unanswered& run : unanswered_) {
    RAM_CHECK(run.begin < run.end);
    numbered = numbered + (run.end - run.begin);
    RAM_CHECK(run.last == numbered);  // no gaps
  }
  RAM_CHECK(numbered == last);
  RAM_CHECK(std::ranges::is_partitioned(waiting_, &Waiting::is_reserved));
  RAM_CHECK(std::ranges::is_sorted(waiting_, {}, &Waiting::arrival));
  size_t waiting = 0;
  size_t waiting_bytes = 0;
  const auto count = [&](const Waiting& run) {
    waiting += run.end - run.begin;
    waiting_bytes += run.bytes.size();
  };
  std::ranges::for_each(waiting_, count);
  std::ranges::for_each(ahead_, count);
  RAM_CHECK(waiting == waiting_count_);
  RAM_CHECK(waiting_bytes == waiting_bytes_);
}

}  // namespace ram::node
