// Bounds the memory that COPY, RESTORE and the STORE commands take for results that are not
// committed yet. The node's memory gate (node/memory/memory_gate.h) sees only what is finished.
//
// A transaction is refused while it runs, once its results are so large that the gate would refuse
// them. All transactions of a node also share one total. One that exceeds the total gives up its
// results and runs again *in turn*: such runs follow each other, and the total does not stop them.
// So no transaction fails for the results of another.
#pragma once

#include <atomic>
#include <cstddef>
#include <mutex>
#include <string>

#include "ram/node.h"

namespace ram::resp {

// One for each node. Thread-safe.
class ResultMemory {
 public:
  size_t bytes() const { return bytes_; }

 private:
  friend class ResultShare;

  std::atomic<size_t> bytes_ = 0;
  std::mutex turn_;
};

// One worker's share of the ResultMemory. Use it only on that worker's thread.
class ResultShare {
 public:
  // The references outlive this. With `takes_turn`, it blocks while another share has the turn.
  ResultShare(const Node& node, ResultMemory& all, bool takes_turn)
      : node_(node), all_(all), turn_(all.turn_, std::defer_lock) {
    if (takes_turn) turn_.lock();
  }
  ResultShare(const ResultShare&) = delete;
  ResultShare& operator=(const ResultShare&) = delete;
  ~ResultShare() { begin_run(0); }

  // Gives back what the last run took. `memory_limit` is the cluster's, and may be stale; 0: none.
  void begin_run(size_t memory_limit);
  // While this is set, as for a script with that flag, results are counted but not refused.
  void allow_oom(bool allows) { allows_oom_ = allows; }

  // Counts more bytes of a result. After it has returned false, the run must not commit.
  bool take(size_t bytes) {
    bytes_ += bytes;
    return bytes_ <= granted_ || grow();
  }
  // The error line of such a run; empty if there is none.
  const std::string& refusal() const { return refusal_; }
  // Whether the run was stopped only for the results of others, and so has to run again in turn.
  bool needs_turn() const { return needs_turn_; }
  // Whether other workers see results of this one in the total.
  bool is_counted() const { return counted_ > 0; }

 private:
  // The total is updated in steps of this size, so small results never touch it.
  static constexpr size_t kStepBytes = size_t{1} << 20;

  bool grow();
  bool fits_alone() const;
  bool fits_beside(size_t of_others) const;

  const Node& node_;
  ResultMemory& all_;
  std::unique_lock<std::mutex> turn_;
  size_t memory_limit_ = 0;
  size_t bytes_ = 0;
  size_t granted_ = kStepBytes;
  size_t counted_ = 0;  // in the total
  bool allows_oom_ = false;
  bool needs_turn_ = false;
  std::string refusal_;
};

}  // namespace ram::resp
