// What the node answered, on its way from the node's thread to the loop's.
//
// The node's callbacks only move their result in here; the loop is woken by the first of them and
// takes all there are. A hop between threads costs more than most commands, so it is shared by as
// many as possible.
//
// The node may answer after the server is gone: while answers are outstanding a Completions keeps
// itself alive (shared_ptr for that reason). A callback so needs only a plain pointer and a number,
// which std::function stores without an allocation.
//
// The pushes are thread-safe, the rest is for the loop thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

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
    Result<BatchResult> result;
  };
  struct Call {
    uint32_t call;
    AnswerFunction answer;
  };
  struct Fence {
    uint64_t number;
    Status status;
  };
  // What a subscription heard; it has a number (channels.h).
  struct Heard {
    uint64_t topic;
    std::string channel;
    std::string text;
    Status ended;  // not OK: why it will hear no more
  };
  std::vector<Write> writes;
  std::vector<Call> calls;
  std::vector<Fence> fences;
  std::vector<uint64_t> lost;     // clients whose keys may be another's
  std::vector<uint64_t> counted;  // clients, once for each subscription that all nodes now count
  std::vector<Heard> heard;

  bool empty() const {
    return writes.empty() && calls.empty() && fences.empty() && lost.empty() && counted.empty() &&
           heard.empty();
  }
  void clear();
};

class Completions final : public AnswerSink {
 public:
  // `wake` is called from any thread, when there was nothing to take and now there is.
  static std::shared_ptr<Completions> create(std::function<void()> wake);

  // `count` more answers will come, one push for each.
  void expect(size_t count);

  void push(uint32_t call, Result<BatchResult> result);
  void push(uint32_t call, AnswerFunction answer) override;
  void push_fence(uint64_t number, Status status);

  // Nobody expects these.
  void push_lost(uint64_t client);
  void push_counted(uint64_t client);
  // kMessagesWaitingBytesMax may wait. Beyond that each subscription has a small allowance, and
  // ends when it has used it up: a flood on one channel does not end the others.
  void push_heard(uint64_t topic, const Result<Message>& heard);

  // False: take() would find nothing. It becomes true before `wake` is called.
  bool has_any() const { return has_any_.load(std::memory_order_acquire); }
  // Moves all to `out`, which has no answers; what was heard only if it has nothing of that left.
  void take(Completed& out);

  // Nobody will take any more: what comes is dropped, and `wake` is not called again.
  void close();

 private:
  explicit Completions(std::function<void()> wake) : wake_(std::move(wake)) {}

  // Adds by `add` to what waits.
  template <class Add>
  void push_one(Add add);
  template <class Add>
  void push_unasked(Add add);

  std::atomic<bool> has_any_ = false;  // written under mutex_
  std::mutex mutex_;
  // Under mutex_, wake_ while it is called as well: so that it is not called after close().
  std::function<void()> wake_;
  bool closed_ = false;
  Completed waiting_;
  size_t heard_bytes_ = 0;                   // in waiting_
  std::map<uint64_t, size_t> beyond_limit_;  // bytes in waiting_, by topic; SIZE_MAX: it has ended
  size_t expected_ = 0;
  std::shared_ptr<Completions> self_;  // while expected_ > 0
  std::weak_ptr<Completions> weak_;    // for self_
};

}  // namespace ram::resp
