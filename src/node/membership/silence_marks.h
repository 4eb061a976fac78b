// Which nodes the log marks as silent, and since when this node knows it. With these marks, the
// owner timeout and --evict-after go on counting when the leader changes.
//
// A leader logs a mark for a node that it does not hear. Any later record of that node clears the
// mark, and a node that finds itself marked sends one. Every node notes by its own clock when it
// applied the mark, so no two clocks are compared. docs/internals/membership.md, section 9, shows
// why an owner is still told first.
//
// The marks are not part of a snapshot. One thread.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "machine/record.h"

namespace ram::node {

class SilenceMarks {
 public:
  // Whether `record` clears the mark of its origin.
  static bool clears(const machine::RecordHeader& record) {
    return record.kind == machine::RecordKind::kTransactions ||
           record.kind == machine::RecordKind::kCloseSession;
  }

  // A record was applied, and is visible.
  void on_applied(const machine::RecordHeader& record, const Clock& clock) {
    if (record.kind == machine::RecordKind::kSilence) {
      marked_.try_emplace(record.origin, clock.now());
      proposed_.erase(record.origin);
    } else if (!marked_.empty() && clears(record)) {
      marked_.erase(record.origin);
    }
  }
  // A snapshot replaced records that may have set or cleared any mark. It is safe to assume that
  // this node is marked, and that no other is.
  void on_snapshot(NodeId self, Instant now) { marked_ = {{self, now}}; }

  bool is_marked(NodeId node) const { return marked_.contains(node); }
  size_t count() const { return marked_.size(); }
  std::vector<NodeId> all() const {
    std::vector<NodeId> nodes;
    nodes.reserve(marked_.size());
    for (const auto& mark : marked_) nodes.push_back(mark.first);
    return nodes;
  }
  // kNever: it is not marked.
  Instant since(NodeId node) const {
    const auto found = marked_.find(node);
    return found == marked_.end() ? kNever : found->second;
  }

  // Whether the leader of `term` should log a mark for `node`: none is applied or proposed yet.
  bool begin_marking(NodeId node, Term term) {
    if (term != proposed_in_) proposed_.clear();
    proposed_in_ = term;
    return !is_marked(node) && proposed_.insert(node).second;
  }

 private:
  std::map<NodeId, Instant> marked_;
  std::set<NodeId> proposed_;
  Term proposed_in_;
};

}  // namespace ram::node
