// Reads and writes in bulk, for the pipelines of ram's own server. Programs must not use this
// header: it can change in any release.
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
namespace value {
struct Reply;
}

inline constexpr size_t kReadableKeysMax = 64;

// Node::may_read for each of `keys`, with one reading of the clock. Bit i is the answer for
// keys[i]. It also prefetches their entries. Any thread. Requires: at most kReadableKeysMax keys.
RAM_EXPORT uint64_t readable_keys(const Node& node, std::string_view table,
                                  std::span<const std::string_view> keys, Reads reads);

// Gets one push for each write of a CommitQueue, in the node's thread or from submit().
class CommitSink {
 public:
  virtual void push(uint32_t tag, Result<BatchResult> result) = 0;
  // A short reply, which costs less to copy than its result. CommitQueue::decode() reads it.
  virtual void push(uint32_t tag, const value::Reply& reply) = 0;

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

  void add(Batch&& batch, uint32_t tag);
  // The number of writes since the last submit().
  size_t size() const { return size_; }
  // Hands them to the node at once, and in order. `timeout` is as in WriteOptions.
  void submit(std::optional<std::chrono::nanoseconds> timeout);

  // Replaces `result`, and reuses its memory.
  static void decode(const value::Reply& reply, Result<BatchResult>& result);

 private:
  struct Inside;
  const std::unique_ptr<Inside> inside_;
  size_t size_ = 0;
};

}  // namespace ram
