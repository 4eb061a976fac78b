// The queue that carries the node's results from its thread to the loop thread.
//
// The node's callbacks only move their results in here. The first result wakes the loop, which
// takes all of them. A switch between threads costs more than most commands, so as many results as
// possible share one. A few short results need none: the node's thread may send them itself.
//
// The node may answer after the server is gone, so a Completions keeps itself alive with a
// shared_ptr while results are outstanding. A callback therefore needs only a plain pointer and a
// number, which std::function stores without an allocation.
//
// The push functions are thread-safe. The rest is for the loop thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/detail_pipeline.h"
#include "api/server_port.h"
#include "base/function_ref.h"
#include "base/limits.h"
#include "ram/batch.h"
#include "ram/message.h"
#include "ram/status.h"
#include "resp/protocol/reply.h"
#include "resp/registry/finish.h"

namespace ram::resp {

// Everything that was answered since the last take().
struct Completed {
  struct Write {
    uint32_t call;
    size_t replies_before;  // its place among `replies`
    std::unique_ptr<Result<BatchResult>> result;
    SharedBytes first_value = {};  // as in SharedAnswerSink

    size_t value_bytes() const;  // of the answers in `result`
  };
  struct Call {
    uint32_t call;
    AnswerFunction answer;
  };
  struct Fence {
    uint64_t number;
    Status status;
  };
  // A message for a subscription. `topic` is the subscription's number (channels.h).
  struct Heard {
    uint64_t topic;
    std::string channel;
    std::string text;
    Status ended;  // not OK: why the subscription has ended
  };
  std::vector<ShortReply> replies;
  std::string answer_bytes;   // of `replies`
  std::vector<Write> writes;  // those without a short reply
  std::vector<Call> calls;
  std::vector<Fence> fences;
  std::vector<uint64_t> lost;     // clients that may have lost their ephemeral keys
  std::vector<uint64_t> counted;  // clients, once for each subscription that all nodes now count
  std::vector<Heard> heard;

  bool empty() const {
    return replies.empty() && writes.empty() && calls.empty() && fences.empty() && lost.empty() &&
           counted.empty() && heard.empty();
  }
  // Whether there are only a few short replies and messages. Sending those takes less time than
  // waking a thread for it.
  bool is_light() const;
  void clear();
};

class Completions final : public AnswerSink, public CommitSink, public SharedAnswerSink {
 public:
  // `wake` is called from any thread when the queue stops being empty.
  static std::shared_ptr<Completions> create(std::function<void()> wake);
  // `offer` is called in place of `wake` for light results. `wake` follows if more arrive, and they
  // are no longer light. Set it before any push.
  void on_light_results(std::function<void()> offer) { offer_ = std::move(offer); }

  // Announces `count` more results.
  void expect(size_t count);

  void push(uint32_t call, Result<BatchResult> result) override;
  void push(std::span<const ShortReply> replies, std::string_view answer_bytes) override;
  void push_shared(uint32_t call, BatchResult result, SharedBytes first_value) override;
  void push(uint32_t call, AnswerFunction answer) override;
  // The caller must wake the loop soon: until then, later pushes may not.
  void push_without_waking(uint32_t call, AnswerFunction answer);
  void push_fence(uint64_t number, Status status);

  // These are not announced with expect().
  void push_lost(uint64_t client);
  void push_counted(uint64_t client);
  // Messages may wait up to a limit, and one of any size. Beyond that each subscription has a small
  // allowance, and ends when it has used it up. So a flood on one channel does not end the others.
  void push_heard(uint64_t topic, const Result<Message>& heard);
  // Lowers that limit from kMessagesWaitingBytesMax.
  void limit_messages(size_t bytes);

  // False: take() would find nothing. It becomes true before `wake` is called.
  bool has_any() const { return has_any_.load(std::memory_order_acquire); }
  // Moves the results to `out`, which must have none. Messages are moved only if `out.heard` is
  // empty.
  void take(Completed& out);
  // The same, but only if `accepts` the results.
  bool take_if(Completed& out, FunctionRef<bool(const Completed&)> accepts);

  // After this, pushes are dropped, and neither `wake` nor `offer` is called again.
  void close();

 private:
  explicit Completions(std::function<void()> wake) : wake_(std::move(wake)) {}

  // Calls `add` to append `count` results to waiting_.
  template <class Add>
  void push_expected(size_t count, Add add, bool wakes = true);
  template <class Add>
  void push_unasked(Add add);
  // `lock` holds mutex_, and may be released.
  template <class Add>
  void add_and_wake(std::unique_lock<std::mutex>& lock, Add add, bool wakes = true);

  std::atomic<bool> has_any_ = false;  // written under mutex_
  // Held while wake_ is called, so that it is never called after close(). Taken under mutex_.
  std::mutex wake_mutex_;
  std::function<void()> wake_;
  std::function<void()> offer_;
  std::mutex mutex_;
  // The rest is under mutex_.
  bool closed_ = false;
  bool is_offered_ = false;  // for waiting_, only `offer` was called
  Completed waiting_;
  size_t heard_bytes_max_ = kMessagesWaitingBytesMax;
  size_t heard_bytes_ = 0;                   // in waiting_
  std::map<uint64_t, size_t> beyond_limit_;  // bytes in waiting_, by topic; SIZE_MAX: it has ended
  size_t expected_ = 0;
  std::shared_ptr<Completions> self_;  // while expected_ > 0
  std::weak_ptr<Completions> weak_;    // for self_
};

}  // namespace ram::resp
