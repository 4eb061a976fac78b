// The data of a small cluster, its clients, and the checks of what they see.
//
// A *dataset* begins with a bootstrap, lasts through heals, and ends with its last copy. A run may
// have several, even at once, because a node that hears of no data may bootstrap. Each has its own
// history, which must be linearizable across its heals.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "sim/checkers/agreement.h"
#include "sim/checkers/claims.h"
#include "sim/run.h"
#include "sim/small/site.h"
#include "sim/workloads/workload.h"

namespace ram::sim::small {

// The size of a snapshot of this process's data, or a little more. Requires: it has a replica.
size_t snapshot_bytes(const Process& process);

class Datasets final : public Observer {
 public:
  // Both outlive this object.
  Datasets(Site& site, RunCounters& counters);

  // Requires: all processes have exited.
  void check_histories();

  void on_pass(Process& process) override;
  void on_end(Process& process) override;

 private:
  struct Dataset {
    explicit Dataset(Site& site);

    History history;
    Calls calls;
    Scene scene;
    std::vector<std::unique_ptr<Workload>> workloads;
    Agreement agreement;
    size_t ballast_written = 0;
    uint64_t revision = 0;  // the highest that any node has shown
    // Of the most advanced copy that has ended.
    FinalState final_state;
    size_t final_heals = 0;
  };
  struct Cluster {
    Dataset* dataset = nullptr;
    size_t heals = 0;  // since the bootstrap
  };

  const Cluster& cluster_of(const Process& process);
  void check_revision_after_heal(const Process& process, const Dataset& dataset);
  void think(Random& client);
  void write_ballast(Dataset& dataset, Process& process);

  Site& site_;
  RunCounters& counters_;
  Claims claims_;
  std::deque<Dataset> datasets_;
  std::map<ClusterId, Cluster> clusters_;
  std::deque<Random> clients_;
};

}  // namespace ram::sim::small
