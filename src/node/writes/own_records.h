// The writes of this incarnation, from the mailbox to their replies
// (docs/internals/architecture.md, "the path of a write").
//
// A write waits until it is packed into a record; packing numbers it, and from then on it may take
// effect whatever becomes of us, so that it can end only with its reply or as kUnknownOutcome.
// Before, it can be withdrawn as not applied. Records are sent to the leader in order; all that is
// neither applied *here* nor in the log is sent again, from the lowest, when something may have
// been lost. Repeats have no effect (machine/sessions.h), so sending too often is only a cost.
//
// The memory limit is applied when a write is packed, in the order of arrival (memory_gate.h).
//
// Invariants: numbers are given without gaps; what was sent is answered in their order.
// One thread.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/function_ref.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "base/level.h"
#include "node/core_options.h"
#include "node/memory/memory_gate.h"
#include "node/writes/work_estimate.h"
#include "node/writes/write_group.h"
#include "owners/owners.h"
#include "ram/status.h"
#include "value/answer.h"

namespace ram::node {

class Waiters;

class OwnRecords {
 public:
  using Done = WriteDone;
  // Carries a record to the leader, which stamps it: who leads, right where it lies.
  using Send = std::function<void(SharedBytes& record)>;

  OwnRecords(NodeId self, const CoreLimits& limits) : self_(self), limits_(limits) {}
  void set_limits(const CoreLimits& limits) { limits_ = limits; }

  // From now on records are of `level`, which all members understand.
  void raise_to(Level level) { level_ = level; }
  // Takes in write number `index` of `group`, whose bytes there are `transaction`; kOverloaded at
  // once if too many wait. The writes of a reservation's holder (`is_reserved`) go ahead of the
  // others.
  // Requires: the writes of a group are added in order, and with the same `is_reserved`.
  void add(const std::shared_ptr<WriteGroup>& group, uint32_t index, std::string_view transaction,
           bool is_reserved, const WriteSurvey& survey);
  // The same for a single write.
  void add(HeadroomBuffer transaction, Instant deadline, Done done, bool allow_oom = false,
           bool is_reserved = false, Queueing queueing = {}, const WriteSurvey& survey = {});
  // Ordinary writes are numbered as they arrive; neighbours in a group may share a number.
  uint64_t last_arrival() const { return last_arrival_; }
  // Whether one of those up to `arrival` has not been packed.
  bool has_waiting(uint64_t arrival) const;
  // While paused, only reserved writes are packed. The others have no number yet, and leave no gap.
  void set_paused(bool is_paused) { is_paused_ = is_paused; }
  bool has_reserved_writes() const { return !waiting_.empty() && waiting_.front().is_reserved; }

  // Call it after applying entries. A write is refused for lack of memory only once the entries
  // that the log had at its arrival are applied: a client may know that one of them made room.
  // Returns true if a write that waited for that should be judged again.
  bool note_log(LogIndex applied, LogIndex last);

  // Whether what is in flight allows another record. `records_max`: in flight, if that is less than
  // usual.
  bool has_room(size_t records_max) const;
  // Packs what waits, while there is room, and sends it. `gate` may hold a write back, with all
  // behind it, or refuse it; null: there is no memory limit. `waiters` may hold a write back, too.
  void pack(Instant now, size_t records_max, const Send& send, const MemoryGate* gate = nullptr,
            Waiters* waiters = nullptr);
  // pack() makes only one dry run, because that can take long. True: another write waits for the
  // next pack().
  bool has_deferred_dry_run() const { return dry_runs_wanted_ > 1; }
  // Sends `transaction` at once, before all that waits.
  void send_first(Instant now, HeadroomBuffer transaction, Done done, const Send& send);
  // What is in flight may be lost.
  void doubt() { doubted_ = true; }
  // Whether it may be, and nothing was done about it yet.
  bool take_doubt() { return std::exchange(doubted_, false); }
  // Sends all of it again, but for what the log has, up to number `logged`. Short records are
  // merged first, so that they cannot overtake each other again.
  void resend(Instant now, Sequence logged, const Send& send);
  // When the oldest record in flight was last sent; kNever: nothing is in flight.
  Instant oldest_sent() const { return records_.empty() ? kNever : records_.front().sent; }

  // The group of that write. Requires: it is in flight.
  const WriteGroup& group_of(Sequence sequence) const;
  // The reply to one of our writes, in order of their numbers.
  void on_reply(Sequence sequence, const value::Reply& reply);

  // The next of our writes was applied, but its reply is no longer known here.
  void on_reply_lost();

  // Call it in each pass, before entries are applied. So the time that they take is not counted
  // against Queueing::patience.
  void note_progress(Instant now) {
    if (std::exchange(progress_, applied_) != applied_) progress_at_ = now;
  }
  // Ends what is past its deadline, and returns the next deadline, or kNever.
  Instant expire(Instant now);
  // Ends everything that still waits, as not applied.
  void fail_waiting(const Status& status);
  // The same, except for some transactions. `judge` gets all in order, and says of each whether it
  // stays.
  using Judge = FunctionRef<std::vector<bool>(std::span<const std::string_view> transactions)>;
  void fail_waiting(const Status& status, Judge judge);
  // Whether `holds` is true for all that waits. It gets consecutive writes of one group, each
  // prefixed with its length, in order.
  bool all_of_waiting(FunctionRef<bool(WriteGroup& group, std::string_view writes)> holds);
  // Ends the waiting writes of the groups that `matches` selects, without sending them.
  // Requires: `replies` has one for each, in the order of all_of_waiting().
  void answer_waiting(FunctionRef<bool(const WriteGroup&)> matches,
                      std::span<const value::Reply> replies);
  // Ends everything: what waits with `status`, what was sent as kUnknownOutcome.
  void fail_all(const Status& status);

  // All at or below have been applied and answered here.
  Sequence floor() const { return applied_; }
  Sequence last_sent() const { return applied_ + in_flight_; }
  size_t waiting() const { return waiting_count_; }
  size_t waiting_bytes() const { return waiting_bytes_; }
  uint64_t refused_for_memory() const { return refused_for_memory_; }  // writes, so far
  size_t in_flight_bytes() const { return record_bytes_; }
  size_t in_flight_work() const { return work_; }
  size_t in_flight() const { return in_flight_; }
  // Of the writes in flight that a gate has judged.
  const Footprint& footprint() const { return footprint_; }
  void check_invariants() const;

 private:
  // Consecutive writes of one group. Never empty.
  struct Run {
    std::shared_ptr<WriteGroup> group;
    uint32_t begin = 0;
    uint32_t end = 0;

    void fail(const Status& why) const;
  };
  struct Waiting : Run {
    std::string_view bytes;  // in the group, with the lengths
    bool is_reserved = false;
    WriteSurvey survey = {};  // of each write
    LogIndex log_last = {};   // at their arrival
    uint64_t arrival = 0;     // 0: they are reserved, or go ahead
  };
  // In one record, so all of their replies come together.
  struct Unanswered : Run {
    Sequence last;
    bool has_failed = false;  // the group was told already
  };
  struct Record {
    Sequence last;
    SharedBytes bytes;
    Instant sent;
    Footprint footprint;
    size_t work;
  };

  // The first waiting write.
  struct Next {
    std::string_view transaction;
    size_t bytes;  // with its length
  };
  // The bytes of a run in the record that is being packed.
  struct Piece {
    WriteGroup* group;
    std::string_view bytes;
  };

  Instant deadline_of(const WriteGroup& group) const;
  // Moves ahead_ into waiting_.
  void merge_ahead();
  Next peek_next() const;
  void pop_next(const Next& next);
  // Ends the first waiting writes, as long as `gate` refuses them. Returns whether the next one may
  // be sent, and then sets `footprint` to its own.
  bool admit_next(const MemoryGate* gate, Waiters* waiters, Footprint& footprint);
  // Sends the first waiting write, whose footprint is `next_footprint`, and with it those that
  // `gate` admits.
  void send_next(Instant now, Footprint next_footprint, size_t transactions_max,
                 const MemoryGate* gate, Waiters* waiters, const Send& send);
  // Empties pieces_, which have `bytes` together, into one buffer.
  HeadroomBuffer join_pieces(size_t bytes);
  // Removes the waiting runs that `matches` selects, and returns them.
  std::vector<Run> take_waiting(FunctionRef<bool(const Waiting&)> matches);
  // Merges neighbours among the records after number `logged`, up to the size of a record.
  void merge_records_after(Sequence logged);
  Record merged(std::span<const Record> records) const;
  // The next of our writes was applied. `reply`: null if it was lost.
  void on_applied(const value::Reply* reply);

  const NodeId self_;
  CoreLimits limits_;
  Level level_ = kLevelZero;
  std::deque<Waiting> waiting_;  // the reserved ones, those that go ahead, and the ordinary ones
  std::vector<Waiting> ahead_;  // collected, because each insertion into waiting_ takes linear time
  uint64_t last_arrival_ = 0;
  size_t waiting_count_ = 0;
  size_t waiting_bytes_ = 0;
  uint64_t refused_for_memory_ = 0;
  std::deque<Unanswered> unanswered_;  // numbers applied_ + 1 and up
  size_t in_flight_ = 0;               // the writes in unanswered_
  std::vector<Piece> pieces_;
  std::deque<Record> records_;
  size_t record_bytes_ = 0;
  size_t work_ = 0;               // of records_, as estimated
  Footprint footprint_;           // of records_
  uint32_t dry_runs_wanted_ = 0;  // in the last pack()
  bool doubted_ = false;
  bool is_paused_ = false;
  bool awaits_log_ = false;  // the first waiting write, before it is refused
  LogIndex log_applied_;
  LogIndex log_last_;
  Sequence applied_;
  Sequence progress_;  // applied_ as of progress_at_
  Instant progress_at_ = Instant::min();
  Instant next_deadline_ = kNever;  // none is earlier
};

}  // namespace ram::node
