// How a pipeline describes its connection and its requests to its Burst, which has the rules.
#include "resp/session/burst.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"

namespace ram::resp {

Burst::Oldest Pipeline::oldest_request() const {
  using enum Burst::Oldest;
  if (!queue_.empty()) return queue_[0].exclusive ? kExclusive : kPipelined;
  const Transaction* const transaction = client_.transaction.get();
  const bool is_small = held_ && parser_.size() <= kSmallItemBytes &&
                        (transaction == nullptr || transaction->bytes <= kSmallItemBytes);
  return is_small ? kSmall : kUpload;
}

Burst::Facts Pipeline::burst_facts() const {
  // Scripts that arrived together are one command in the queue.
  const bool has_several_scripts =
      deferred_scripts_ != nullptr && deferred_scripts_->scripts->commands.size() > 1;
  return {.are_replies_off = client_.replies_off,
          .skips_next_reply = client_.skip_next_reply,
          .has_input_ended = connection_.has_ended(),
          .names_library = !client_.library_name.empty(),
          .oldest = oldest_request(),
          .is_oldest_blocked = is_blocked(),
          .is_oldest_followed = unparsed_bytes() > 0 || has_several_scripts,
          .last_queued = number_,
          .last_answered = done_};
}

Burst::Request::Kind Pipeline::kind_in_burst(const Command& command) const {
  using Is = Burst::Request::Kind;
  if (client_.in_multi()) {
    // A transaction that has failed will apply nothing, and its EXEC says so.
    if (client_.transaction->is_refused) return Is::kNoData;
    if (command.is<Exec>()) return Is::kExec;
  }
  if (is_write(command)) return client_.in_multi() ? Is::kQueuedWrite : Is::kWrite;
  return command.is_data_command() || runs_script(command) ? Is::kRead : Is::kNoData;
}

Verdict Pipeline::admit_to_burst(const Command& command) {
  const Burst::Request request{.kind = kind_in_burst(command),
                               .is_followed = has_more_input() || connection_.has_kernel_input()};
  const Burst::Admission admission = burst_.admit(request, burst_facts(), front_.clock().now());
  if (admission.retry_after > Duration::zero()) connection_.wake_within(admission.retry_after);
  return admission.verdict;
}

bool Pipeline::awaits_next_request() {
  const Duration left = burst_.await_next_request(has_more_input(), front_.clock().now());
  if (left == Duration::zero()) return false;
  connection_.wake_within(left);
  return true;
}

void Pipeline::note_overdue() {
  burst_.on_overdue(burst_facts());
}

bool Pipeline::must_stop_waiting() const {
  return burst_.must_stop_waiting(burst_facts());
}

void Pipeline::note_refused() {
  burst_.on_memory_refused(burst_facts());
}

void Pipeline::note_write_refused() {
  burst_.on_write_refused(burst_facts());
}

}  // namespace ram::resp
