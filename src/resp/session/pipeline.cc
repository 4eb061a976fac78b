#include "resp/session/pipeline.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "resp/registry/key_words.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/front.h"
#include "resp/session/tracking_barrier.h"

namespace ram::resp {
namespace {

// Its entries in the queues of the pipeline and of the node.
constexpr size_t kQueuedCommandBytes = 256;

Words fill_words(std::string_view* words, const char* input, std::span<const Span> spans) {
  for (size_t i = 0; i < spans.size(); ++i) words[i] = {input + spans[i].offset, spans[i].size};
  return {words, spans.size()};
}

// Out of line, so that the usual case saves no registers.
[[gnu::cold, gnu::noinline]] Words grow_and_fill_words(std::vector<std::string_view>& words,
                                                       const char* input,
                                                       std::span<const Span> spans) {
  words.resize(spans.size());
  return fill_words(words.data(), input, spans);
}

}  // namespace

Pipeline::Pipeline(Front& front, Connection& connection, Client& client, Input& input,
                   ReplyBuffer& output)
    : front_(front),
      connection_(connection),
      client_(client),
      input_(input),
      output_(output),
      is_shard_(!front.options().shard.empty()),
      parser_(front.options().parser) {}

Pipeline::~Pipeline() {
  if (route_fence_ != 0) front_.calls().leave_fence(route_fence_);
  execution_.reset();
  for (size_t i = 0; i < queue_.size(); ++i) release(queue_[i]);
}

void Pipeline::run(bool may_parse) {
  budget_ = front_.options().commands_per_turn;
  keys_budget_ = front_.options().keys_per_turn;
  bytes_budget_ = front_.options().turn_bytes_max;
  stalled_ |= !may_parse;
  drain();
  while (may_parse && !connection_.is_in_line() && parse()) {
    if (!connection_.is_in_line()) drain();
    if (!stalled_) break;  // the input has no more requests
  }
  stalled_ |= connection_.is_in_line();
  if (scripts_ != nullptr) hand_over_scripts();
  input_.release_to(queue_.empty() ? parsed_ : queue_.front().begin);
  if (queue_.empty()) end_burst_if_over();
}

// The kernel is asked only where that matters, because it takes a system call.
inline void Pipeline::end_burst_if_over() {
  if (unparsed_bytes() > 0 || client_.in_multi() || parser_.is_skipping()) return;
  if (!burst_.is_on_time() && connection_.has_kernel_input()) return;
  burst_ = {};
  connection_.grant()->set_writes(false);
}

void Pipeline::skip_answered(size_t bytes) {
  parser_.restart();
  admitted_ = 0;
  parsed_ += bytes;
  input_.release_to(parsed_);
  stalled_ = unparsed_bytes() > 0;
  end_burst_if_over();
}

[[gnu::noinline]] void Pipeline::update_context() {
  const FrontOptions& options = front_.options();
  context_.node = &front_.node();
  context_.clock = &front_.clock();
  context_.version = client_.version;
  context_.reads = client_.reads;
  context_.no_touch = client_.no_touch;
  context_.is_shard = is_shard_ && !client_.is_restoring;  // a restore needs no served slot
  context_.is_redis_cluster = options.redis_cluster;
  context_.user_name = connection_.login().claimed().name;
  context_.client_address = client_.address;
  context_.client_name = client_.name;
  context_.owner = connection_.owner();
  context_.reply_bytes_max = options.reply_bytes_max;
  context_.keys_per_turn = options.keys_per_turn;
  context_.turn_bytes_max = options.turn_bytes_max;
  is_context_stale_ = false;
}

void Pipeline::block(std::unique_ptr<BlockedCommand> command) {
  command->count_in(front_.blocked_clients());
  blocked_ = std::move(command);
}

void Pipeline::cancel_blocked() {
  const bool waits_for_keys = blocked_->waits_for_keys();
  blocked_.reset();
  // As in Redis. Clients such as ioredis stop a waiting worker by closing their sending side, and
  // would report a reply as a failure.
  if (waits_for_keys) return;
  reply([](Reply& to) {
    to.error("UNBLOCKED the connection is closing, so this command and all later ones are dropped");
    return true;
  });
}

size_t Pipeline::count_partial_reply() const {
  return (slow_ != nullptr ? std::max(slow_->progress.bytes, slow_->meter.bytes()) : 0) +
         (execution_ != nullptr ? execution_->executor().bytes() : 0);
}

void Pipeline::release_memory() {
  queue_.release();
  words_.release();
  arguments_.release();
  blocks_.release();
}

// ---- the queue ----

bool Pipeline::only_awaits_writes() const {
  constexpr size_t kWritesMax = 4;
  if (unparsed_bytes() > 0 || execution_ != nullptr || group_ != nullptr) return false;
  if (queue_.size() > kWritesMax) return false;
  for (size_t i = 0; i < queue_.size(); ++i) {
    const Queued& write = queue_[i];
    if (write.kind != Kind::kWrite) return false;
    // One that has changed nothing may yet call the node.
    if (write.is_unconfirmed && front_.calls().is_done(write.call) &&
        front_.calls().revision(write.call) == 0) {
      return false;
    }
  }
  return true;
}

// An empty pipeline may always take one command.
bool Pipeline::has_room() {
  if (queue_.size() >= front_.options().waiting_commands_per_client_max) return false;
  if (queue_.empty()) return true;
  if (charged_ >= front_.memory().window()) return false;
  if (front_.calls().has_room()) return true;
  front_.run_queue().wait_for_room(connection_.run_entry());
  return false;
}

bool Pipeline::must_wait(const Command& command, Words words) {
  const bool reads = command.is<ReadHandler>();
  const PendingKeys& others = reads ? writes_ : reads_;
  if (!others.has_any(done_)) return false;
  bool waits = false;
  for_each_key(command, words, [&](std::string_view key) { waits |= others.may_have(key); });
  return waits;
}

[[gnu::flatten]] void Pipeline::on_enqueued(Words words) {
  queue_.prefetch_space();
  Queued& queued = queue_.back();
  queued.asked = client_.active_at;
  queued.slots = slots_;
  queued.charge = static_cast<uint32_t>(kCopiesOfRequest * std::max(parser_.size(), admitted_) +
                                        kQueuedCommandBytes);
  charged_ += queued.charge;
  ++number_;
  front_.calls().on_queued();
  if (queued.kind != Kind::kCall) {
    PendingKeys& keys = queued.kind == Kind::kRead ? reads_ : writes_;
    keys.begin(number_, done_);
    for_each_key(*queued.command, words, [&keys](std::string_view key) { keys.add(key); });
  }
  if (queued.words > 0) {
    for (const Span span : parser_.words()) words_.push(span);
  } else {
    arguments_.emplace(*queued.command, words);
    arguments_.prefetch_space();
  }
  solo_ = queued.exclusive;
}

void Pipeline::release(const Queued& queued) {
  if (queued.kind == Kind::kRead || queued.kind == Kind::kBlock) {
    if (queued.fence != 0) front_.calls().leave_fence(queued.fence);
  } else {
    front_.calls().release(queued.call);
  }
  front_.calls().on_dequeued();
}

[[gnu::flatten]] void Pipeline::dequeue() {
  const Queued& queued = queue_.front();
  release(queued);
  charged_ -= queued.charge;
  if (queued.exclusive) {
    solo_ = false;
    blocked_.reset();
  }
  queued.words > 0 ? words_.pop(queued.words) : arguments_.pop();
  queue_.pop();
  ++done_;
}

Words Pipeline::words_of(const Queued& queued) {
  if (queued.words == 0) return {};
  return words_at(queued.begin, {&words_.front(), queued.words});
}

Words Pipeline::words_at(uint64_t begin, std::span<const Span> spans) {
  std::vector<std::string_view>& words = front_.scratch();
  const char* const input = input_.from(begin).data();
  if (words.size() < spans.size()) return grow_and_fill_words(words, input, spans);
  return fill_words(words.data(), input, spans);
}

}  // namespace ram::resp
