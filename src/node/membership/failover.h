// Tells the leases and the replica what the log says about failover: which pace applies, and which
// nodes have a silence mark (docs/internals/read-leases.md A4, R4.4 and R5.7).
//
// All methods require a replica. One thread.
#pragma once

#include <cstddef>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "machine/record.h"
#include "node/local_node.h"
#include "node/membership/silence_marks.h"

namespace ram::node {

class Failover {
 public:
  // The references outlive this object.
  Failover(LocalNode& node, const SilenceMarks& marks) : node_(node), marks_(marks) {}

  // The state was replaced, and the log has no entries after it.
  void restart();
  // The entries from `from` on are new. Call it before any message says that this node has them.
  void on_log_changed(LogIndex from);
  // The machine and the marks have applied the record at `index`.
  void on_applied(LogIndex index, const machine::RecordHeader& record) {
    if (marks_.count() != marks_seen_ || !own_marks_.empty() || awaits_raise_) {
      update_after(index, record);
    }
  }
  // This node has become the leader.
  void on_elected(Instant now);
  // Call it with each heartbeat.
  void beat(Instant now);

 private:
  void update_after(LogIndex index, const machine::RecordHeader& record);
  void update();
  bool is_marked() const;

  LocalNode& node_;
  const SilenceMarks& marks_;
  size_t marks_seen_ = 0;
  std::vector<LogIndex> own_marks_;  // in the log and not applied, in order
  bool awaits_raise_ = false;        // as of the last update()
};

}  // namespace ram::node
