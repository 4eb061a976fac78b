// CommitQueue on a running node. Its decode() is in batch.cc.
#include <memory>

#include "api/detail_pipeline.h"
#include "api/node_inside.h"
#include "api/table_access.h"
#include "api/write_grouper.h"

namespace ram {

// Hidden: as a member of CommitQueue it would be exported from the shared library.
struct [[gnu::visibility("hidden")]] CommitQueue::Inside {
  Inside(Node & to, CommitSink & sink)
      : node(to), grouper(TableAccess::inside(to).runtime->audience(), sink) {}

  Node& node;
  WriteGrouper grouper;
};

CommitQueue::CommitQueue(Node& node, CommitSink& sink)
    : inside_(std::make_unique<Inside>(node, sink)) {}

CommitQueue::~CommitQueue() = default;

void CommitQueue::add(Batch& batch, uint32_t tag) {
  ++size_;
  const auto& node = TableAccess::inside(inside_->node);
  if (node.home.is_elsewhere()) return inside_->grouper.refuse(batch, tag, node.is_here());
  inside_->grouper.add(batch, tag);
}

void CommitQueue::submit(std::optional<std::chrono::nanoseconds> timeout) {
  size_ = 0;
  WriteGrouper::Groups& groups = inside_->grouper.finish();
  if (groups.empty()) return;
  const auto& node = TableAccess::inside(inside_->node);
  const Instant deadline = node.deadline(timeout);
  for (const auto& group : groups) {
    group->deadline = deadline;
    group->queueing.patience = timeout.value_or(node.request_timeout);
  }
  node.runtime->submit(groups);
  groups.clear();
}

}  // namespace ram
