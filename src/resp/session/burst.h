// The rules that keep an outage or a wait for memory from duplicating a client's writes.
//
// A burst is the requests of a connection since it last had nothing unanswered, no open MULTI and
// no input. Client libraries send a whole pipeline again after a timeout, and single commands after
// TRYAGAIN. So a burst that writes must not wait for long, and no write may overtake a refused one.
// docs/internals/memory.md has those rules.
//
// Libraries also send a whole pipeline again after CLUSTERDOWN or LOADING. So only a burst that
// applies no write gets those errors, and any other gets NOQUORUM (docs/internals/pipelines.md).
//
// It reads no clock and no connection. pipeline_bursts.cc passes in the events and the facts.
//
// Not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/clock.h"
#include "base/function_ref.h"
#include "resp/registry/run_memory.h"

namespace ram::resp {

class Burst {
 public:
  enum class State : uint8_t {
    // Every request may start, and may wait for memory.
    kOnTime,
    // A request has waited so long that the client may time out. A write starts only if no request
    // follows it, and the burst is then on time again. Otherwise the burst stops.
    kOverdue,
    // A write was refused, so all commands that use data are refused until the burst ends.
    kStopped,
  };

  // What the errors of an unavailable node have done to the burst. It is independent of the State.
  enum class Outage : uint8_t {
    kNone,
    // An error is held back until the writes behind its command have their results. No request
    // starts meanwhile.
    kUndecided,
    // The client may send the whole burst again, so all commands that use data are refused.
    kStopped,
  };

  // The writes that were sent behind a command that has failed.
  enum class Behind : uint8_t { kNoneApplied, kPending, kPerhapsApplied };

  // What becomes of an error after which libraries repeat a pipeline.
  enum class Error : uint8_t { kStays, kIsHeld, kBecomesNoQuorum };

  // The oldest request without a reply. Only that one can wait for memory.
  enum class Oldest : uint8_t {
    kSmall,      // has not started, and is small
    kUpload,     // has not started, and is incomplete, large, or part of a large transaction
    kPipelined,  // is queued, and later requests can start beside it
    kExclusive,  // is queued, and runs alone. If it lacks memory, it applies nothing and runs again
  };

  // What the rules need to know about the connection, at the time of a call.
  struct Facts {
    bool are_replies_off = false;   // CLIENT REPLY OFF
    bool skips_next_reply = false;  // CLIENT REPLY SKIP
    bool has_input_ended = false;   // the client has closed its sending side
    bool names_library = false;     // CLIENT SETINFO LIB-NAME
    bool is_library_safe = false;   // no error makes it repeat a write that may have been applied
    Oldest oldest = Oldest::kSmall;
    bool is_oldest_blocked = false;   // as BLPOP is
    bool is_oldest_followed = false;  // kExclusive: another request has begun to arrive
    // Commands are numbered from 1, as they are queued.
    uint64_t last_queued = 0;
    uint64_t last_answered = 0;
    uint64_t parsed_bytes = 0;  // since the connection began; the next request starts there
  };

  // More facts, for an error after which libraries repeat a pipeline. They are costly to find.
  struct Failure {
    Behind behind = Behind::kNoneApplied;
    uint64_t received_bytes = 0;       // since the connection began, including those in the kernel
    bool is_followed_by_much = false;  // more than a small request has arrived, and not started
  };

  // A request that is about to start.
  struct Request {
    enum class Kind : uint8_t {
      kNoData,       // such as PING and MULTI, or any request of a transaction that has failed
      kRead,         // also inside MULTI
      kQueuedWrite,  // inside MULTI
      kWrite,
      kExec,
    };
    Kind kind = Kind::kNoData;
    bool is_followed = false;  // another request has begun to arrive
  };

  struct Admission {
    Verdict verdict;
    // For kWaits: ask again after this time. Zero: ask again when the queue is empty.
    Duration retry_after{};
  };

  // The requests behind an upload cannot be sent before it. They arrive this soon after its end.
  static constexpr Duration kNextRequestWithin = std::chrono::milliseconds(10);

  State state() const { return state_; }
  Outage outage() const { return outage_; }
  // Whether every request may start.
  bool is_on_time() const { return state_ == State::kOnTime && outage_ == Outage::kNone; }
  bool is_stopped() const { return state_ == State::kStopped; }
  // Whether a write has been parsed. It may not have been sent.
  bool has_write() const { return first_write_ != 0; }

  // ---- events ----

  // `number` is the one that the write has or will have in the queue. Requires: !has_write().
  void on_first_write(uint64_t number) { first_write_ = number; }
  // The oldest request has waited for memory so long that its client may soon give up.
  void on_overdue(const Facts& facts);
  // The oldest request gets no memory.
  void on_memory_refused(const Facts& facts);
  // A write or a transaction has got an error, because memory was short.
  void on_write_refused(const Facts& facts);
  void on_end_of_input();
  // A write that shares its number with other commands may have been applied.
  void on_shared_write() { may_have_applied_ = true; }
  // The oldest request fails, because the node is unavailable. After kIsHeld, call it again until
  // it says otherwise; that request may have left the queue by then.
  Error on_unavailable(const Facts& facts, FunctionRef<Failure()> find_failure);
  // The oldest request gets TRYAGAIN. That word always stays, so this can only stop the burst.
  void on_try_again(const Facts& facts, FunctionRef<Failure()> find_failure);

  // ---- decisions ----

  // Whether the oldest request must get an error now, instead of waiting longer for memory.
  bool must_stop_waiting(const Facts& facts) const;
  // Whether `request` may start. A burst that is on time admits all, so its caller need not ask.
  Admission admit(const Request& request, const Facts& facts, Instant now);
  // For an upload that has just ended: how much longer to wait for a request behind it. Zero if one
  // has arrived, or if none will.
  Duration await_next_request(bool is_followed, Instant now);

 private:
  bool ignores_errors(const Facts& facts) const;
  bool sends_write(const Request& request) const;
  void end_outage(const Facts& facts);
  Admission admit_overdue_write(const Request& request, const Facts& facts, Instant now);

  uint64_t first_write_ = 0;  // its number; 0: none
  Instant alone_at_{};        // when await_next_request() stops waiting; zero: it is not waiting
  uint64_t outage_end_ = 0;   // Outage::kStopped spares the requests that start here or later
  State state_ = State::kOnTime;
  Outage outage_ = Outage::kNone;
  bool may_have_applied_ = false;  // a write; it is up to date only once a command has failed
  // The input ended while the burst was not on time. Such a client has probably timed out, unlike
  // one that closes its sending side early because it expects no replies.
  bool has_client_given_up_ = false;
};

}  // namespace ram::resp
