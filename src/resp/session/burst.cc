#include "resp/session/burst.h"

namespace ram::resp {

// Such a client would not notice that its writes were refused.
bool Burst::ignores_errors(const Facts& facts) const {
  return facts.are_replies_off || facts.skips_next_reply ||
         (facts.has_input_ended && !has_client_given_up_);
}

// ---- events ----

void Burst::on_overdue(const Facts& facts) {
  // Bulk loaders such as `redis-cli --pipe` name no library. They wait, and send nothing twice.
  const bool is_bulk_load = !facts.names_library && facts.oldest == Oldest::kUpload;
  if (state_ == State::kOnTime && !is_bulk_load && !ignores_errors(facts)) state_ = State::kOverdue;
}

// A pipelined command that is refused is a read. One that runs alone may be a write.
void Burst::on_memory_refused(const Facts& facts) {
  if (has_write() && facts.oldest == Oldest::kExclusive) on_write_refused(facts);
}

void Burst::on_write_refused(const Facts& facts) {
  if (outage_ == Outage::kStopped) return;  // that was the reason, and it may end sooner
  if (!ignores_errors(facts)) state_ = State::kStopped;
}

void Burst::on_end_of_input() {
  has_client_given_up_ = !is_on_time();
}

Burst::Error Burst::on_unavailable(const Facts& facts, FunctionRef<Failure()> find_failure) {
  if (outage_ == Outage::kStopped) return Error::kStays;
  if (outage_ == Outage::kNone) {
    if (facts.is_library_safe || ignores_errors(facts)) return Error::kStays;
    may_have_applied_ |= has_write() && first_write_ <= facts.last_answered;
    if (may_have_applied_) return Error::kBecomesNoQuorum;
  }
  const Failure failure = find_failure();
  // A bulk loader must go on when the quorum returns, so its later writes may yet be applied.
  const bool is_bulk_load = failure.is_followed_by_much && !facts.names_library;
  if (failure.behind == Behind::kPerhapsApplied || is_bulk_load) {
    may_have_applied_ = true;
    outage_ = Outage::kNone;
    return Error::kBecomesNoQuorum;
  }
  if (failure.behind == Behind::kPending) {
    outage_ = Outage::kUndecided;
    return Error::kIsHeld;
  }
  outage_ = Outage::kStopped;
  // The burst of a loader with a slow source may never end, so only what has arrived is refused.
  outage_end_ = facts.names_library ? UINT64_MAX : failure.received_bytes;
  return Error::kStays;
}

// go-redis repeats a pipeline whose first reply is TRYAGAIN, as after a script's conflicts.
void Burst::on_try_again(const Facts& facts, FunctionRef<Failure()> find_failure) {
  const bool is_first_write =
      first_write_ == facts.last_answered + 1 && facts.oldest == Oldest::kExclusive;
  if (is_first_write && !is_stopped()) on_unavailable(facts, find_failure);
}

// Nothing has been applied so far, so the next command counts as the first write.
void Burst::end_outage(const Facts& facts) {
  outage_ = Outage::kNone;
  if (has_write()) first_write_ = facts.last_queued + 1;
}

// ---- decisions ----

bool Burst::must_stop_waiting(const Facts& facts) const {
  // A blocked command waits only after it has run, so an error could lose what it has taken.
  if (ignores_errors(facts) || facts.is_oldest_blocked) return false;
  switch (state_) {
    case State::kOnTime:
      return false;
    case State::kStopped:
      return true;
    case State::kOverdue:
      break;
  }
  if (!has_write() || first_write_ > facts.last_queued) return false;
  const bool has_sent_write =
      first_write_ <= facts.last_answered || facts.oldest != Oldest::kExclusive;
  // Otherwise the first write itself waits to run again, and may do so only if it is alone.
  return has_sent_write || has_client_given_up_ || facts.is_oldest_followed;
}

Burst::Admission Burst::admit(const Request& request, const Facts& facts, Instant now) {
  // The queued commands get their errors first.
  if (outage_ != Outage::kNone && facts.last_answered < facts.last_queued) return {Verdict::kWaits};
  if (outage_ == Outage::kStopped && facts.parsed_bytes >= outage_end_) end_outage(facts);
  if (is_on_time()) return {Verdict::kGranted};
  // CLIENT REPLY SKIP spares only the oldest command.
  if (facts.skips_next_reply && facts.last_answered < facts.last_queued) return {Verdict::kWaits};
  if (request.kind == Request::Kind::kNoData || ignores_errors(facts)) return {Verdict::kGranted};
  if (is_stopped() || outage_ == Outage::kStopped) return {Verdict::kRefused};
  if (!sends_write(request)) return {Verdict::kGranted};
  return admit_overdue_write(request, facts, now);
}

bool Burst::sends_write(const Request& request) const {
  return request.kind == Request::Kind::kWrite ||
         (request.kind == Request::Kind::kExec && has_write());
}

Burst::Admission Burst::admit_overdue_write(const Request& request, const Facts& facts,
                                            Instant now) {
  const bool is_upload = facts.oldest == Oldest::kUpload;
  // After an upload, the end of the input arrives late even if the client has not waited at all.
  if (request.is_followed || (has_client_given_up_ && !is_upload)) {
    state_ = State::kStopped;
    return {Verdict::kRefused};
  }
  if (is_upload) {
    const Duration left = await_next_request(/*is_followed=*/false, now);
    if (left > Duration::zero()) return {Verdict::kWaits, left};
  }
  state_ = State::kOnTime;
  return {Verdict::kGranted};
}

Duration Burst::await_next_request(bool is_followed, Instant now) {
  if (alone_at_ == Instant()) alone_at_ = now + kNextRequestWithin;
  if (now < alone_at_ && !is_followed) return alone_at_ - now;
  alone_at_ = {};
  return Duration::zero();
}

}  // namespace ram::resp
