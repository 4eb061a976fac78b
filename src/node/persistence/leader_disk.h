// What a leader does while its own disk is slow or full: it holds back the records for which the
// log has no room, and hands over to a voter that is up to date, and has a better disk.
//
// One thread.
#pragma once

#include <cstddef>
#include <deque>

#include "base/bytes.h"
#include "base/function_ref.h"
#include "node/local_node.h"

namespace ram::node {

class DiskReports;
class Membership;

class LeaderDisk {
 public:
  // `node` outlives this object, and has a Persistence.
  explicit LeaderDisk(LocalNode& node) : node_(node) {}

  // True: `record` must wait, and is held. Beyond a bound, its origin has to send it again.
  bool hold(Instant now, const SharedBytes& record);
  bool is_holding() const { return !held_.empty(); }
  // Passes on the held records that have room, in their order.
  void release(FunctionRef<void(SharedBytes& record)> submit);
  // With each heartbeat of a leader.
  void beat(Instant now, Membership& membership, const DiskReports& reports);

 private:
  bool has_room(const SharedBytes& record) const;

  LocalNode& node_;
  std::deque<SharedBytes> held_;
  size_t held_bytes_ = 0;
  Term held_in_;
  Instant held_since_{};
  Duration backoff_{};
  Instant next_hand_over_ = Instant::min();
};

}  // namespace ram::node
