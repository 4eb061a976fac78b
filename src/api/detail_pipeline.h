// Reads and writes in bulk, for the pipelines of ram's own server. See server_port.h.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "ram/batch.h"
#include "ram/export.h"
#include "ram/options.h"
#include "ram/status.h"

namespace ram {

class Node;

inline constexpr size_t kReadableKeysMax = 64;

// Node::may_read for each of `keys`, with one reading of the clock. Bit i is the answer for
// keys[i]. It also prefetches their entries. Any thread. Requires: at most kReadableKeysMax keys.
RAM_EXPORT uint64_t readable_keys(const Node& node, std::string_view table,
                                  std::span<const std::string_view> keys, Reads reads);

// The reply to a write that was applied, in a form that costs less to copy than its result.
// CommitQueue::decode() reads it.
struct ShortReply {
  static constexpr size_t kSizeMax = 512;  // for `answers` and `bytes`

  uint64_t revision = 0;
  uint32_t tag = 0;
  uint16_t answers = 0;
  uint16_t bytes = 0;  // of the encoded answers
};

// Receives one result for each write of a CommitQueue, on the node's thread or from submit(). The
// results of applied writes arrive in order.
class CommitSink {
 public:
  virtual void push(uint32_t tag, Result<BatchResult> result) = 0;
  // `answer_bytes` has the encoded answers of all `replies`, one after the other.
  virtual void push(std::span<const ShortReply> replies, std::string_view answer_bytes) = 0;

 protected:
  ~CommitSink() = default;
};

// Node::commit for many batches, without a callback object for each. Each batch is a transaction
// of its own. Not thread-safe.
class RAM_EXPORT CommitQueue {
 public:
  // `node` outlives this. `sink` lives until it has got the result of each submitted write.
  CommitQueue(Node& node, CommitSink& sink);
  // Drops the writes that were not submitted.
  ~CommitQueue();
  CommitQueue(const CommitQueue&) = delete;
  CommitQueue& operator=(const CommitQueue&) = delete;

  // Leaves `batch` empty. It keeps some memory, so the next write is cheapest in the same object.
  void add(Batch& batch, uint32_t tag);
  // The number of writes since the last submit().
  size_t size() const { return size_; }
  // Passes the queued writes to the node together, in order. `timeout` is as in WriteOptions, and
  // restarts as with Node::Call::restarts_timeout.
  void submit(std::optional<std::chrono::nanoseconds> timeout);

  // Replaces `result`, and reuses its memory.
  static void decode(const ShortReply& reply, std::string_view answer_bytes, BatchResult& result);

 private:
  struct Inside;
  const std::unique_ptr<Inside> inside_;
  size_t size_ = 0;
};

}  // namespace ram
