#include "resp/session/node_calls.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {

const Status kOkStatus;

size_t bytes_of(const Result<BatchResult>& result) {
  size_t bytes = 0;
  if (!result.ok()) return bytes;
  for (const Answer& answer : result->answers) bytes += answer.value ? answer.value->size() : 0;
  return bytes;
}

// Whether the next write of the same index can decode its result into this one, whose memory is
// too little to free.
bool is_worth_keeping(const NodeCalls::Call& call) {
  constexpr size_t kAnswersKeptMax = 4;
  return call.result_bytes == 0 && call.result.ok() && call.result->steps.empty() &&
         call.result->answers.capacity() <= kAnswersKeptMax;
}

}  // namespace

NodeCalls::NodeCalls(ServerState& server, const FrontOptions& options, RunQueue& run_queue,
                     std::function<void()> wake)
    : node_(server.node()),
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
  calls_[index].caller = &caller;
  return index;
}

uint32_t NodeCalls::commit(Caller& caller, Batch&& batch, size_t bytes) {
  const uint32_t index = new_call(caller);
  calls_[index].bytes = bytes;
  writing_bytes_ += bytes;
  commits_.add(std::move(batch), index);
  return index;
}

uint32_t NodeCalls::begin_call(Caller& caller) {
  completions_->expect(1);
  return new_call(caller);
}

void NodeCalls::release(uint32_t index) {
  Call& call = calls_[index];
  if (call.caller != nullptr) call.caller->result_bytes -= call.result_bytes;
  call.caller = nullptr;
  if (!call.done) return;
  // A large old value is freed now, not when the index is used again.
  if (!is_worth_keeping(call)) call.result = BatchResult();
  call.result_bytes = 0;
  call.done = false;
  call.answer = nullptr;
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
  if (number <= fences_ok_) return &kOkStatus;
  const Fence& fence = fences_[number - first_fence_];
  return fence.done ? &fence.status : nullptr;
}

void NodeCalls::leave_fence(uint64_t number) {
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
  for (Completed::Write& write : completed.writes) complete(write);
  for (Completed::Call& answered : completed.calls) complete(answered);
  for (Completed::Fence& ended : completed.fences) complete(ended);
  completed.writes.clear();
  completed.calls.clear();
  completed.fences.clear();
}

void NodeCalls::complete(Completed::Write& write) {
  Call& call = calls_[write.call];
  writing_bytes_ -= std::exchange(call.bytes, 0);
  call.done = true;
  if (call.caller == nullptr) return release(write.call);
  if (write.result != nullptr) {
    call.result = std::move(*write.result);
  } else {
    CommitQueue::decode(write.reply, call.result);
  }
  TrackingState* const tracked = call.caller->client.tracked.get();
  if (tracked != nullptr && call.result.ok()) tracked->wrote(call.result->revision);
  call.result_bytes = bytes_of(call.result);
  call.caller->result_bytes += call.result_bytes;
  run_queue_.mark(call.caller->entry);
}

void NodeCalls::complete(Completed::Call& answered) {
  Call& call = calls_[answered.call];
  call.done = true;
  if (call.caller == nullptr) return release(answered.call);
  call.answer = std::move(answered.answer);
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

void NodeCalls::hand_over() {
  all_waiting_.publish(waiting_);
  all_writing_.publish(writing_bytes_);
  if (commits_.size() > 0) {
    completions_->expect(commits_.size());
    commits_.submit(options_.request_timeout);
  }
  // After the commits, so that the reads do not wait for a pass of the node more than the writes.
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
