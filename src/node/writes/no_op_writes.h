// Answers writes that change nothing without a commit, so that the polls of an idle queue cost no
// sync (docs/internals/persistence.md).
//
// While all unsent writes look like no-ops (machine/no_op_check.h), they stay in the queue, and
// share a read barrier. After it they are checked again, and answered like reads. A quorum confirms
// that barrier, never a lease, because the result of a write must not depend on a clock.
//
// As soon as one write may change something, all are sent, and share its commit. None is answered
// while an earlier write is in flight. So they keep their order, deadlines and refusals.
//
// Loop thread only.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "node/local_node.h"
#include "node/memory/memory_gate.h"
#include "node/reads/fences.h"
#include "node/report/reporter.h"
#include "node/writes/own_records.h"

namespace ram::node {

class NoOpWrites {
 public:
  // All four outlive this object.
  NoOpWrites(LocalNode& node, OwnRecords& own, FenceAsker& asker, Reporter& reporter)
      : node_(node), own_(own), asker_(asker), reporter_(reporter) {}

  // Answers the waiting writes whose barrier has passed. Returns whether the others stay unsent.
  // Requires: nothing else refuses or holds writes.
  bool answer_or_keep(const MemoryGate& gate);

 private:
  // False, with nothing done, if a waiting write needs a commit.
  bool check_waiting(const MemoryGate& gate);
  // For the waiting writes that have none.
  void ask_for_barrier();

  LocalNode& node_;
  OwnRecords& own_;
  FenceAsker& asker_;
  Reporter& reporter_;
  // Barriers are numbered from 1. One that has passed also serves the earlier ones.
  uint64_t asked_ = 0;
  uint64_t passed_ = 0;
  uint64_t failed_ = 0;
  // When it last chose a commit: the last write of that commit, and the store's revision.
  Sequence committing_;
  Revision revision_;
};

}  // namespace ram::node
