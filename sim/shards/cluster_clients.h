// The clients of a run with shards. Each starts at any node, and follows the redirects of the
// nodes' maps.
//
// Besides the checks of slot_history.h, locks and field TTLs: redirects do not loop, a blocked call
// ends when its slot leaves, and the sweep removes exactly the keys outside the range, unseen by
// watchers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "sim/shards/slot_history.h"

namespace ram::sim {

// The hash tags of all keys but locks and hashes with field TTLs, in the order of their slots.
inline constexpr std::array<const char*, 3> kHashTags = {"{3}", "{2}", "{1}"};

class ClusterClients {
 public:
  ClusterClients(const Scene& scene, const Deployment& deployment);

  void start();
  void stop() { is_stopped_ = true; }
  // Makes some extra calls for the slots of `shard` within the next round trips.
  void burst(size_t shard);
  // Call after each pass.
  void look(Place& place);
  // The slots that no shard serves now may have lost data, so they continue with new keys. So do
  // the slots in `also`.
  void on_loss(SlotRange also = {});

  // These require a settled deployment without open calls.
  void read_all();
  void check_swept();
  // Also requires that the owner timeout and all TTLs have passed.
  void check_expired();

  void check_histories(RunCounters& counters) const;

 private:
  class IdleWaiter;
  struct Listener {
    uint64_t life = 0;
    bool is_watching = false;
    ram::Watch watch;
    std::shared_ptr<IdleWaiter> waiter;
  };

  Place* route(uint16_t slot);
  void act(size_t tag);
  void write_constant(Place& place, size_t tag);
  void block(Place& place, size_t tag);
  Listener& listener_at(const Place& place);

  const Scene& scene_;
  const Deployment& deployment_;
  Random random_;
  std::deque<SlotHistory> histories_;
  std::array<SlotHistory*, kHashTags.size()> current_{};
  // For each tag, the cluster that has acknowledged a key which no client removes.
  std::array<ClusterId, kHashTags.size()> has_constant_{};
  std::map<size_t, Listener> listeners_;  // by place
  const std::unique_ptr<Workload> locks_;
  const std::unique_ptr<Workload> field_ttls_;
  uint64_t losses_ = 0;
  uint64_t redirects_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ram::sim
