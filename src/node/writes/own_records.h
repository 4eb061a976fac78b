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
#include <optional>
#include <span>
#include <utility>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "base/level.h"
#include "node/memory/memory_gate.h"
#include "node/node_core.h"
#include "owners/owners.h"
#include "ram/status.h"
#include "value/answer.h"

namespace ram::node {

class OwnRecords {
 public:
  using Done = NodeCore::WriteDone;
  // Carries a record to the leader, which stamps it: who leads, right where it lies.
  using Send = std::function<void(SharedBytes& record)>;

  OwnRecords(NodeId self, const CoreLimits& limits) : self_(self), limits_(limits) {}

  // From now on records are of `level`, which all members understand.
  void raise_to(Level level) { level_ = level; }
  // Takes a write in; kOverloaded at once if too many wait. The writes of a reservation's holder
  // (`is_reserved`) go ahead of the others.
  // `work`: as estimate_work() gives it. Writes with the same `series`, unless that is 0, are never
  // split over records: those that do not fit are withdrawn, and end with OK and no reply.
  void add(HeadroomBuffer transaction, Instant deadline, Done done, bool allow_oom = false,
           owners::Writers writers = {}, bool is_reserved = false, size_t work = 0,
           uint64_t series = 0);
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
  // behind it, or refuse it; null: there is no memory limit.
  void pack(Instant now, size_t records_max, const Send& send, const MemoryGate* gate = nullptr);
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

  // Who made that write. Requires: it is in flight.
  const owners::Writers& writers_of(Sequence sequence) const {
    return unanswered_[sequence - applied_.next()].writers;
  }
  // The reply to one of our writes, in order of their numbers.
  void on_reply(Sequence sequence, const value::Reply& reply);

  // The next of our writes was applied, but its reply is no longer known here.
  void on_reply_lost();

  // Ends what is past its deadline, and returns the next deadline, or kNever.
  Instant expire(Instant now);
  // Ends everything that still waits, as not applied.
  void fail_waiting(const Status& status);
  // Ends everything: what waits with `status`, what was sent as kUnknownOutcome.
  void fail_all(const Status& status);

  // All at or below have been applied and answered here.
  Sequence floor() const { return applied_; }
  Sequence last_sent() const { return applied_ + unanswered_.size(); }
  size_t waiting() const { return waiting_.size(); }
  size_t waiting_bytes() const { return waiting_bytes_; }
  uint64_t refused_for_memory() const { return refused_for_memory_; }  // writes, so far
  size_t in_flight_bytes() const { return record_bytes_; }
  size_t in_flight() const { return unanswered_.size(); }
  // Of the writes in flight that a gate has judged.
  const Footprint& footprint() const { return footprint_; }
  void check_invariants() const;

 private:
  // These two are constructed in their queues: a callback is slow to move twice in a row.
  struct Waiting {
    Waiting(HeadroomBuffer&& bytes, Instant until, Done&& callback)
        : transaction(std::move(bytes)), deadline(until), done(std::move(callback)) {}

    HeadroomBuffer transaction;
    Instant deadline;
    Done done;
    bool allow_oom = false;
    owners::Writers writers = {};
    bool is_reserved = false;
    size_t work = 0;
    uint64_t series = 0;
    LogIndex log_last = {};  // at its arrival
  };
  struct Unanswered {
    explicit Unanswered(Waiting&& sent)
        : deadline(sent.deadline), done(std::move(sent.done)), writers(std::move(sent.writers)) {}

    Instant deadline;
    Done done;  // empty: its caller was told already
    owners::Writers writers;
  };
  struct Record {
    Sequence last;
    SharedBytes bytes;
    Instant sent;
    Footprint footprint;
    size_t work;
  };

  // Ends the first waiting writes, as long as `gate` refuses them. Returns the footprint of the
  // next one if it may be sent.
  std::optional<Footprint> admit_next(const MemoryGate* gate);
  // Sends the first waiting write, whose footprint is `first`, and with it those that `gate`
  // admits.
  void send_next(Instant now, Footprint first, size_t transactions_max, const MemoryGate* gate,
                 const Send& send);
  void withdraw(uint64_t series);
  // Merges neighbours among the records after number `logged`, up to the size of a record.
  void merge_records_after(Sequence logged);
  Record merged(std::span<const Record> records) const;
  // The next of our writes was applied; its caller.
  Done take_applied();

  const NodeId self_;
  const CoreLimits limits_;
  Level level_ = kLevelZero;
  std::deque<Waiting> waiting_;
  size_t waiting_bytes_ = 0;
  uint64_t refused_for_memory_ = 0;
  std::deque<Unanswered> unanswered_;  // numbers applied_ + 1 and up
  std::deque<Record> records_;
  size_t record_bytes_ = 0;
  size_t work_ = 0;      // of records_, as estimated
  Footprint footprint_;  // of records_
  bool doubted_ = false;
  bool is_paused_ = false;
  bool awaits_log_ = false;  // the first waiting write, before it is refused
  LogIndex log_applied_;
  LogIndex log_last_;
  Sequence applied_;
  Instant next_deadline_ = kNever;  // none is earlier
};

}  // namespace ram::node
