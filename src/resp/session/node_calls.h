// The requests that the connections of one front have made to the node, and their results.
//
// The requests of one turn are handed over together at its end: one commit for all writes, and one
// read barrier (fence) for all reads. The barrier is requested after the reads were parsed, so each
// of them is linearizable. Reads that are parsed later wait for a later barrier. A busy front
// may keep writes for the commit of its next turn, but never while it sleeps.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/detail_pipeline.h"
#include "ram/node.h"
#include "resp/push/completions.h"
#include "resp/push/fifo.h"
#include "resp/push/subscriber.h"
#include "resp/session/options.h"
#include "resp/session/run_queue.h"
#include "resp/session/shared_total.h"

namespace ram::resp {

class ServerState;

class NodeCalls {
 public:
  // A connection as this class sees it. The connection holds it, and only this class changes it.
  struct Caller {
    RunQueue::Entry& entry;
    const SubscriberState& client;
    uint64_t fence_joined = 0;
    size_t result_bytes = 0;  // of writes that are done and have no reply yet
    // Reference counts of shared values, by address. Each value counts once in `result_bytes`.
    std::map<const char*, size_t> shared_values = {};
  };

  // The references outlive this. `wake` is called from any thread when there is something to take
  // from completions().
  NodeCalls(ServerState& server, const FrontOptions& options, RunQueue& run_queue,
            std::function<void()> wake);
  // Answers that come later are dropped.
  ~NodeCalls();
  NodeCalls(const NodeCalls&) = delete;
  NodeCalls& operator=(const NodeCalls&) = delete;

  const std::shared_ptr<Completions>& completions() const { return completions_; }

  // ---- backpressure ----

  void on_queued() { ++waiting_; }
  void on_dequeued() { --waiting_; }
  size_t waiting_commands() const { return waiting_; }
  // Whether the server as a whole takes more commands.
  bool has_room() const {
    return waiting_ + all_waiting_.others() < options_.waiting_commands_max &&
           writing_bytes_ + all_writing_.others() < options_.writing_bytes_max;
  }

  // ---- calls, by index ----

  // An empty batch that has memory from earlier writes. Commit it, or assign it an empty one.
  Batch& spare_batch() { return spare_batch_; }
  // Leaves `batch` empty.
  uint32_t commit(Caller& caller, Batch& batch, size_t bytes);
  // Makes the writes gathered so far go to the node at the end of this turn.
  void stop_gathering() { gathered_.until = Instant::min(); }
  // Sends them now, so that they precede the effects of whatever the caller does next.
  void submit_writes();
  uint32_t begin_call(Caller& caller);
  Finish finish_of(uint32_t index) { return Finish(completions_.get(), index); }
  bool is_done(uint32_t index) const { return calls_[index].done; }
  // These four require is_done(). The result of a write, which is valid until it is released.
  Result<BatchResult>& result(uint32_t index);
  // The same, but cheaper, and valid only until the next call of this function.
  const Result<BatchResult>& peek_result(uint32_t index);
  // The first answer of an applied write, if it is a long string that those two have not copied.
  const SharedBytes* shared_answer(uint32_t index) const {
    const Decoded* const decoded = calls_[index].decoded.get();
    return decoded == nullptr || decoded->first_value.empty() ? nullptr : &decoded->first_value;
  }
  // The revision of a write that is done; 0 if it changed nothing.
  uint64_t revision(uint32_t index) const;
  // Writes the reply of a call that is no write.
  void answer(uint32_t index, Reply& reply) const { calls_[index].decoded->answer(reply); }
  // Frees the index now, or when the node has answered.
  void release(uint32_t index);

  // ---- read barriers, by number ----

  // The barrier that covers everything parsed so far. Each join needs one leave_fence().
  uint64_t join_fence(Caller& caller, Reads reads);
  // Stands for a barrier that has passed already. It needs no join.
  static constexpr uint64_t kPassedFence = UINT64_MAX;
  // Null: not done yet. A later barrier that succeeded counts too.
  const Status* fence_status(uint64_t number) const;
  void leave_fence(uint64_t number);

  // Requires: the caller has released its calls and left its barriers.
  void forget(Caller& caller);

  // ---- in each turn ----

  void begin_turn() {
    all_waiting_.refresh();
    all_writing_.refresh();
  }
  // Takes the writes, calls and barriers out of `completed`, and marks their connections.
  void collect(Completed& completed);
  // If has_writes() afterwards, the next turn must follow at once.
  void hand_over();
  bool has_writes() const { return commits_.size() > 0; }

 private:
  struct Decoded {
    Result<BatchResult> result{BatchResult()};  // of a write
    AnswerFunction answer;                      // of any other call
    SharedBytes first_value = {};               // not empty: `result` still lacks it
  };
  // A write, or a command that replies later. Thousands wait at a time, and leave the cache
  // meanwhile. So they are small, and a short reply is decoded only when it is needed.
  struct Call {
    Caller* caller = nullptr;  // null: abandoned
    bool done = false;
    size_t bytes = 0;  // of the request; when done, of the result without a shared value
    // When the call is done, its result is in `decoded`, or else in `reply` and `answer_bytes`.
    std::unique_ptr<Decoded> decoded;
    ShortReply reply;
    std::string answer_bytes;
  };
  // About the writes that are not handed over yet.
  struct Gathered {
    const Caller* first_writer = nullptr;  // only compared
    bool has_several_writers = false;
    bool has_grown = false;  // in this turn
    size_t bytes = 0;
    Instant until = kNever;
  };
  struct Fence {
    bool done = false;
    Status status;
    size_t uses = 0;  // joins that have not left
    std::vector<Caller*> waiting;
  };

  uint32_t new_call(Caller& caller);
  // Returns null if the write is abandoned.
  Call* complete_write(uint32_t index, uint64_t revision, size_t result_bytes);
  void complete(const ShortReply& reply, std::string_view answer_bytes);
  void complete(Completed::Write& write);
  void complete(Completed::Call& answered);
  void complete(Completed::Fence& ended);
  void drop_unused_fences();
  bool may_gather();

  Node& node_;
  const Clock& clock_;
  const FrontOptions& options_;
  RunQueue& run_queue_;
  const std::shared_ptr<Completions> completions_;

  std::vector<Call> calls_;
  std::vector<uint32_t> free_calls_;
  Batch spare_batch_;
  Result<BatchResult> peeked_{BatchResult()};
  CommitQueue commits_;  // not handed over yet
  Gathered gathered_;
  size_t waiting_ = 0;  // commands in the pipelines of this front
  size_t writing_bytes_ = 0;
  SharedTotal::Part all_waiting_;
  SharedTotal::Part all_writing_;

  Fifo<Fence> fences_;
  uint64_t first_fence_ = 1;           // the number of fences_.front()
  uint64_t fences_ok_ = 0;             // the largest number that succeeded
  bool fence_wanted_ = false;          // the last of fences_ has not been requested yet
  Reads fence_reads_ = Reads::kLocal;  // of the last of fences_
};

}  // namespace ram::resp
