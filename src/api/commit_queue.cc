// CommitQueue on a running node. Its decode() is in batch.cc.
#include <memory>
#include <new>
#include <utility>
#include <vector>

#include "api/batch_access.h"
#include "api/node_inside.h"
#include "api/table_access.h"
#include "ram/detail_pipeline.h"

namespace ram {
namespace {

// Memory is kept for so many writes between two calls of submit().
constexpr size_t kQueuedWritesKept = 4096;

node::NodeCore::WriteDone done_to_sink(CommitSink& sink, uint32_t tag,
                                       BatchAccess::Expected&& expected) {
  // Without `expected`, the closure is small enough that std::function allocates nothing.
  if (expected.empty()) {
    return [&sink, tag](const Status& status, const value::Reply* reply) {
      status.ok() ? BatchAccess::deliver(*reply, {}, sink, tag) : sink.push(tag, status);
    };
  }
  return [&sink, tag, expected = std::move(expected)](const Status& status,
                                                      const value::Reply* reply) {
    status.ok() ? BatchAccess::deliver(*reply, expected, sink, tag) : sink.push(tag, status);
  };
}

}  // namespace

// Hidden: as a member of CommitQueue it would be exported from the shared library.
struct [[gnu::visibility("hidden")]] CommitQueue::Inside {
  Node& node;
  CommitSink& sink;
  std::vector<node::Runtime::Write> writes = {};
  std::vector<std::pair<uint32_t, Status>> refused = {};  // by tag
};

CommitQueue::CommitQueue(Node& node, CommitSink& sink) : inside_(new Inside{node, sink}) {}

CommitQueue::~CommitQueue() = default;

void CommitQueue::add(Batch&& batch, uint32_t tag) {
  ++size_;
  const auto& node = TableAccess::inside(inside_->node);
  if (node.home.is_elsewhere()) {
    inside_->refused.emplace_back(tag, node.is_here());
    return;
  }
  node::Runtime::Write& write = inside_->writes.emplace_back();
  // In place: to move a callback that was just made waits until the batch has reached the cache.
  std::destroy_at(&write.done);
  new (&write.done) node::NodeCore::WriteDone(
      done_to_sink(inside_->sink, tag, BatchAccess::expected_of(batch, node.runtime->audience())));
  write.allow_oom = BatchAccess::allows_oom(batch);
  if (auto& writers = BatchAccess::writers_of(batch); !writers.empty()) write.writers.swap(writers);
  if (Status taken = BatchAccess::take(batch, write.transaction); !taken.ok()) {
    inside_->writes.pop_back();
    inside_->refused.emplace_back(tag, std::move(taken));
  }
}

void CommitQueue::submit(std::optional<std::chrono::nanoseconds> timeout) {
  size_ = 0;
  for (auto& [tag, why] : inside_->refused) inside_->sink.push(tag, std::move(why));
  inside_->refused.clear();
  std::vector<node::Runtime::Write>& writes = inside_->writes;
  if (writes.empty()) return;
  const auto& node = TableAccess::inside(inside_->node);
  const Instant deadline = node.deadline(timeout);
  for (node::Runtime::Write& write : writes) write.deadline = deadline;
  node.runtime->submit(writes);
  writes.clear();
  if (writes.capacity() > kQueuedWritesKept) writes.shrink_to_fit();
}

}  // namespace ram
