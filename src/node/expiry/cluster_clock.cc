#include "node/expiry/cluster_clock.h"

namespace ram::node {

ElapsedMs ClusterClock::measure(Term last_term, ElapsedMs stamped, Duration raw) const {
  const ElapsedMs by_stamp = later_by(stamped, raw - stamped_at_);
  if (!last_term || last_term != told_in_) return by_stamp;
  return std::max(by_stamp, later_by(told_, raw - learned_at_));
}

}  // namespace ram::node
