// Faults that are aimed at the steps of a split, and at the messages between shards. None of them
// takes the quorum from a shard that may serve.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "sim/faults.h"
#include "sim/shards/deployment.h"

namespace ram::sim {

class SplitStrikes {
 public:
  SplitStrikes(World& world, const Swarm& swarm, Stage& stage, Faults& faults,
               const Deployment& deployment);

  // `place` has just taken a step of the split that creates `child`. A fault may follow, at once or
  // while the next entry is in flight.
  void aim(Place& place, size_t child);
  // In some runs, one founder misses STOP, and the parent hears no hint for a while after GRANT.
  // The founder may then get a snapshot of the open split, and the child may split again.
  void before_stop(size_t child);
  void after_grant(size_t parent);

  // Drops the messages from one shard's cluster to another's.
  void mute(size_t from, size_t to);
  void unmute_all() { muted_.clear(); }
  // Takes each sender's last message of each kind to another shard, dropped ones too. The result
  // delivers them again.
  std::function<void()> prepare_replay();

  uint64_t count() const { return count_; }

 private:
  // The sender's place and incarnation, the receiver's place, and the kind of message.
  using Route = std::tuple<size_t, NodeId, size_t, size_t>;

  bool passes(size_t from, NodeId source, size_t to, const SharedBytes& frame);
  bool may_lose(const Faults::Victims& victims) const;
  bool can_spare_one(size_t shard) const;
  void strike(Place& victim, size_t child);
  void crash(Place& place);
  void cut_off(const Place& place, Duration span);

  World& world_;
  const Swarm& swarm_;
  Stage& stage_;
  Faults& faults_;
  const Deployment& deployment_;
  Random random_;
  const uint64_t count_max_;
  const bool prolongs_splits_;
  uint64_t count_ = 0;
  std::set<std::pair<size_t, size_t>> muted_;
  std::map<Route, SharedBytes> last_frames_;
};

}  // namespace ram::sim
