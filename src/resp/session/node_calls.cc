#include "resp/session/node_calls.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {

const Status kOkStatus;
// How many calls are prefetched, in the order in which they will be used.
constexpr size_t kCallsPrefetched = 4;

void count_shared_value(NodeCalls::Caller& caller, std::string_view value) {
  if (!value.empty() && ++caller.shared_values[value.data()] == 1)
    caller.result_bytes += value.size();
}

[[gnu::noinline]] void uncount_shared_value(NodeCalls::Caller& caller, std::string_view value) {
  if (value.empty() || --caller.shared_values[value.data()] > 0) return;
  caller.shared_values.erase(value.data());
  caller.result_bytes -= value.size();
}

}  // namespace

NodeCalls::NodeCalls(ServerState& server, const FrontOptions& options, RunQueue& run_queue,
                     std::function<void()> wake)
    : node_(server.node()),
      clock_(server.clock()),
      options_(options),
      run_queue_(run_queue),
      completions_(Completions::create(std::move(wake))),
      commits_(node_, *completions_),
      all_waiting_(server.totals().waiting_commands),
      all_writing_(server.totals().writing_bytes) {}

NodeCalls::~NodeCalls() {
  completions_->close();
}

// ---- calls ----

uint32_t NodeCalls::new_call(Caller& caller) {
  if (free_calls_.empty()) {
    calls_.emplace_back();
    free_calls_.push_back(static_cast<uint32_t>(calls_.size() - 1));
  }
  const uint32_t index = free_calls_.back();
  free_calls_.pop_back();
  if (free_calls_.size() >= kCallsPrefetched) {
    prefetch_for_write(&calls_[*(free_calls_.end() - kCallsPrefetched)], sizeof(Call));
  }
  calls_[index].caller = &caller;
  return index;
}

uint32_t NodeCalls::commit(Caller& caller, Batch& batch, size_t bytes) {
  const uint32_t index = new_call(caller);
  calls_[index].bytes = bytes;
  writing_bytes_ += bytes;
  if (!has_writes()) gathered_.first_writer = &caller;
  gathered_.has_several_writers |= gathered_.first_writer != &caller;
  gathered_.has_grown = true;
  gathered_.bytes += bytes;
  commits_.add(batch, index);
  return index;
}

uint32_t NodeCalls::begin_call(Caller& caller) {
  completions_->expect(1);
  return new_call(caller);
}

[[gnu::noinline]] Result<BatchResult>& NodeCalls::result(uint32_t index) {
  Call& call = calls_[index];
  if (call.decoded == nullptr) {
    call.decoded = std::make_unique<Decoded>();
    CommitQueue::decode(call.reply, call.answer_bytes, *call.decoded->result);
  } else if (!call.decoded->first_value.empty()) {
    const SharedBytes shared = std::exchange(call.decoded->first_value, {});
    call.decoded->result->answers.at(0).value = shared.view();
    uncount_shared_value(*call.caller, shared.view());
    call.bytes += shared.size();
    call.caller->result_bytes += shared.size();
  }
  return call.decoded->result;
}

const Result<BatchResult>& NodeCalls::peek_result(uint32_t index) {
  const Call& call = calls_[index];
  if (call.decoded != nullptr) return result(index);
  CommitQueue::decode(call.reply, call.answer_bytes, *peeked_);
  return peeked_;
}

uint64_t NodeCalls::revision(uint32_t index) const {
  const Call& call = calls_[index];
  if (call.decoded == nullptr) return call.reply.revision;
  return call.decoded->result.ok() ? call.decoded->result->revision : 0;
}

void NodeCalls::release(uint32_t index) {
  Call& call = calls_[index];
  Caller* const caller = std::exchange(call.caller, nullptr);
  if (!call.done) return;
  if (caller != nullptr) caller->result_bytes -= call.bytes;
  call.bytes = 0;
  call.done = false;
  if (call.decoded != nullptr) {
    if (caller != nullptr) uncount_shared_value(*caller, call.decoded->first_value.view());
    call.decoded.reset();
  }
  if (!call.answer_bytes.empty()) std::exchange(call.answer_bytes, {});  // frees its memory
  free_calls_.push_back(index);
}

// ---- read barriers ----

uint64_t NodeCalls::join_fence(Caller& caller, Reads reads) {
  if (!fence_wanted_) {
    fence_wanted_ = true;
    // A barrier also serves all earlier ones, so it is never weaker than one that is under way.
    if (fences_.empty()) fence_reads_ = Reads::kLocal;
    fences_.push({});
  }
  // A stale reader waits like the others, and does not change how they wait.
  if (reads != Reads::kStale) fence_reads_ = std::max(fence_reads_, reads);
  const uint64_t number = first_fence_ + fences_.size() - 1;
  Fence& fence = fences_.back();
  ++fence.uses;
  if (caller.fence_joined != number) {
    caller.fence_joined = number;
    fence.waiting.push_back(&caller);
  }
  return number;
}

const Status* NodeCalls::fence_status(uint64_t number) const {
  if (number <= fences_ok_ || number == kPassedFence) return &kOkStatus;
  const Fence& fence = fences_[number - first_fence_];
  return fence.done ? &fence.status : nullptr;
}

void NodeCalls::leave_fence(uint64_t number) {
  if (number == kPassedFence) return;
  Fence& fence = fences_[number - first_fence_];
  RAM_CHECK(fence.uses > 0);
  --fence.uses;
  drop_unused_fences();
}

void NodeCalls::drop_unused_fences() {
  // The last one may not have been requested yet, but then it is not done either.
  while (!fences_.empty() && fences_.front().done && fences_.front().uses == 0) {
    fences_.pop();
    ++first_fence_;
  }
}

void NodeCalls::forget(Caller& caller) {
  for (size_t i = 0; i < fences_.size(); ++i) std::erase(fences_[i].waiting, &caller);
}

// ---- in each turn ----

void NodeCalls::collect(Completed& completed) {
  const std::vector<ShortReply>& replies = completed.replies;
  std::string_view answer_bytes = completed.answer_bytes;
  size_t next = 0;
  const auto complete_replies = [&](size_t end) {
    for (; next < end; ++next) {
      if (next + kCallsPrefetched < replies.size()) {
        prefetch_for_write(&calls_[replies[next + kCallsPrefetched].tag], sizeof(Call));
      }
      complete(replies[next], {answer_bytes.data(), replies[next].bytes});
      answer_bytes.remove_prefix(replies[next].bytes);
    }
  };
  for (Completed::Write& write : completed.writes) {
    complete_replies(write.replies_before);
    complete(write);
  }
  complete_replies(replies.size());
  for (Completed::Call& answered : completed.calls) complete(answered);
  for (Completed::Fence& ended : completed.fences) complete(ended);
  completed.replies.clear();
  completed.answer_bytes.clear();
  completed.writes.clear();
  completed.calls.clear();
  completed.fences.clear();
}

NodeCalls::Call* NodeCalls::complete_write(uint32_t index, uint64_t revision, size_t result_bytes) {
  Call& call = calls_[index];
  writing_bytes_ -= std::exchange(call.bytes, result_bytes);
  call.done = true;
  if (call.caller == nullptr) {
    release(index);
    return nullptr;
  }
  if (TrackingState* const tracked = call.caller->client.tracked.get()) tracked->wrote(revision);
  call.caller->result_bytes += result_bytes;
  run_queue_.mark(call.caller->entry);
  return &call;
}

[[gnu::flatten]] void NodeCalls::complete(const ShortReply& reply, std::string_view answer_bytes) {
  Call* const call = complete_write(reply.tag, reply.revision, reply.bytes);
  if (call == nullptr) return;
  call->reply = reply;
  if (!answer_bytes.empty()) call->answer_bytes = answer_bytes;
}

void NodeCalls::complete(Completed::Write& write) {
  Result<BatchResult>& result = *write.result;
  Call* const call =
      complete_write(write.call, result.ok() ? result->revision : 0, write.value_bytes());
  if (call == nullptr) return;
  count_shared_value(*call->caller, write.first_value.view());
  call->decoded =
      std::make_unique<Decoded>(Decoded{std::move(result), nullptr, std::move(write.first_value)});
}

void NodeCalls::complete(Completed::Call& answered) {
  Call& call = calls_[answered.call];
  call.done = true;
  if (call.caller == nullptr) return release(answered.call);
  call.decoded = std::make_unique<Decoded>();
  call.decoded->answer = std::move(answered.answer);
  run_queue_.mark(call.caller->entry);
}

void NodeCalls::complete(Completed::Fence& ended) {
  Fence& fence = fences_[ended.number - first_fence_];
  fence.done = true;
  fence.status = std::move(ended.status);
  if (fence.status.ok()) fences_ok_ = std::max(fences_ok_, ended.number);
  for (Caller* caller : fence.waiting) run_queue_.mark(caller->entry);
  fence.waiting.clear();
  drop_unused_fences();
}

bool NodeCalls::may_gather() {
  if (!gathered_.has_several_writers || !std::exchange(gathered_.has_grown, false)) return false;
  const bool is_full = commits_.size() >= options_.gathered_writes_max ||
                       gathered_.bytes >= options_.gathered_bytes_max;
  if (is_full || fence_wanted_) return false;
  const Instant now = clock_.now();
  gathered_.until = std::min(gathered_.until, now + options_.gather_time_max);
  return now < gathered_.until;
}

void NodeCalls::submit_writes() {
  if (!has_writes()) return;
  gathered_ = {};
  completions_->expect(commits_.size());
  commits_.submit(options_.request_timeout);
}

void NodeCalls::hand_over() {
  all_waiting_.publish(waiting_);
  all_writing_.publish(writing_bytes_);
  if (!may_gather()) submit_writes();
  // Request the barrier after the commits, so that the reads do not wait one more pass of the node
  // than the writes.
  if (fence_wanted_) {
    fence_wanted_ = false;
    completions_->expect(1);
    const uint64_t number = first_fence_ + fences_.size() - 1;
    node_.fence({.reads = fence_reads_, .timeout = options_.request_timeout},
                [completions = completions_.get(), number](Status status) {
                  completions->push_fence(number, std::move(status));
                });
  }
}

}  // namespace ram::resp
