// How a pipeline describes its connection and its requests to its Burst, which has the rules.
#include <algorithm>
#include <string>
#include <string_view>

#include "resp/session/burst.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"
#include "resp/session/request_group.h"

namespace ram::resp {
namespace {

constexpr std::string_view kPipelineStopped =
    "TRYAGAIN this pipeline was stopped because it lacked memory; this command was not applied. "
    "Send the failed commands again in their order, or give the node more memory";

bool says_unavailable(std::string_view reply) {
  return reply.starts_with("-CLUSTERDOWN ") || reply.starts_with("-LOADING ");
}

bool says_try_again(std::string_view reply) {
  return reply.starts_with("-TRYAGAIN ");
}

std::string as_no_quorum(std::string_view line) {
  return "NOQUORUM this command was not applied, but other writes of its pipeline may have been:" +
         std::string(line.substr(line.find(' ')));
}

// Their callers share one connection, so a stopped burst would fail unrelated commands. ioredis
// also relies on CLUSTERDOWN to retry a single command. A framework can append its own name.
bool never_repeats_applied_writes(std::string_view library) {
  return library.starts_with("ioredis") || library.starts_with("node-redis") ||
         library.starts_with("Lettuce") || library.starts_with("SE.Redis");
}

// Null: the write has no result yet.
Burst::Behind outcome_of(const Result<BatchResult>* result) {
  using enum Burst::Behind;
  if (result == nullptr) return kPending;
  // One that is too large may run again on another route.
  const bool has_failed = !result->ok() && !result->status().perhaps_applied() &&
                          result->status().code() != Code::kInvalid;
  return has_failed ? kNoneApplied : kPerhapsApplied;
}

}  // namespace

bool Pipeline::is_administrative_write(const Command& command) {
  return command.name == "acl|setuser" || command.name == "acl|deluser" ||
         command.name == "config|set";
}

Burst::Oldest Pipeline::oldest_request() const {
  using enum Burst::Oldest;
  if (!queue_.empty()) return queue_[0].exclusive ? kExclusive : kPipelined;
  const Transaction* const transaction = client_.transaction.get();
  const bool is_small = held_ && parser_.size() <= kSmallItemBytes &&
                        (transaction == nullptr || transaction->queued_bytes() <= kSmallItemBytes);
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
          .is_library_safe = never_repeats_applied_writes(client_.library_name),
          .oldest = oldest_request(),
          .is_oldest_blocked = is_blocked(),
          .is_oldest_followed = unparsed_bytes() > 0 || has_several_scripts,
          .last_queued = number_,
          .last_answered = done_,
          .parsed_bytes = parsed_};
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

std::string_view Pipeline::refusal() const {
  if (is_stopped_by_outage()) return outage_error_;
  return burst_.is_stopped() ? kPipelineStopped : kNoClientMemory;
}

// ---- errors after which libraries repeat a pipeline ----

// Only plain writes and pipelined blocks are sent while another command is queued. `first` is a
// place in the queue, and blocks_ has exactly the blocks from there on.
Burst::Behind Pipeline::writes_behind(size_t first) {
  using enum Burst::Behind;
  if (group_ != nullptr && !group_->replies.empty()) return kPerhapsApplied;
  NodeCalls& calls = front_.calls();
  Burst::Behind all = kNoneApplied;
  for (size_t i = first, block = 0; i < queue_.size() && all != kPerhapsApplied; ++i) {
    const Queued& queued = queue_[i];
    if (queued.kind == Kind::kWrite) {
      const bool is_done = calls.is_done(queued.call);
      if (is_done && calls.shared_answer(queued.call) != nullptr) return kPerhapsApplied;
      all = std::max(all, outcome_of(is_done ? &calls.peek_result(queued.call) : nullptr));
    } else if (queued.kind == Kind::kBlock && !queued.exclusive) {
      all = std::max(all, outcome_of(blocks_[block++].execution->commit_result()));
    }
  }
  return all;
}

Burst::Failure Pipeline::burst_failure(size_t first_behind) {
  const size_t unread = connection_.kernel_input_bytes();
  return {.behind = writes_behind(first_behind),
          .received_bytes = input_.end() + unread,
          // The rest of an open transaction fails with this command.
          .is_followed_by_much = following_bytes() + unread > kSmallItemBytes &&
                                 !(queue_.empty() && client_.in_multi())};
}

void Pipeline::note_script_replies(const Transaction& scripts,
                                   std::span<const std::string> replies) {
  for (size_t i = 0; i < replies.size(); ++i) {
    if (says_unavailable(replies[i]) || says_try_again(replies[i])) continue;
    if (is_write(scripts.commands[i].command())) return burst_.on_shared_write();
  }
}

void Pipeline::review_error(size_t begin) {
  const std::string_view error = std::string_view(output_.tail()).substr(begin);
  const bool is_unavailable = says_unavailable(error);
  // A healthy cluster says TRYAGAIN too, and only this library repeats a pipeline after it.
  const bool is_repeated = says_try_again(error) && client_.library_name.starts_with("go-redis");
  if (!is_unavailable && !is_repeated) return;
  if (is_stopped_by_outage() || client_.skips_this_reply) return;
  const size_t end = error.find("\r\n");
  outage_error_ = error.substr(1, end - 1);
  const auto failure = [this] { return burst_failure(/*first_behind=*/1); };
  if (!is_unavailable) return burst_.on_try_again(burst_facts(), failure);
  switch (burst_.on_unavailable(burst_facts(), failure)) {
    case Burst::Error::kStays:
      return;
    case Burst::Error::kIsHeld:
      return output_.truncate(begin);
    case Burst::Error::kBecomesNoQuorum:
      output_.tail().replace(begin + 1, end - 1, as_no_quorum(outage_error_));
  }
}

bool Pipeline::release_held_error() {
  const auto failure = [this] { return burst_failure(/*first_behind=*/0); };
  const Burst::Error error = burst_.on_unavailable(burst_facts(), failure);
  if (error == Burst::Error::kIsHeld) return false;
  const std::string line =
      error == Burst::Error::kStays ? outage_error_ : as_no_quorum(outage_error_);
  Reply(output_.tail(), client_.version).error(line);
  front_.stats().count_error_code(line);
  return true;
}

}  // namespace ram::resp
