// Replicates the source into the cluster, reconnects when the link fails, and cuts over.
//
// It regularly takes a *sample* of the source's replication offset. The lag is the time until the
// cluster has committed the stream up to a sample. A cut-over has these steps:
//
// 1. Reach a sample with little lag, and compare the numbers of keys there.
// 2. Check that no failover has replaced the source. Store the state "fencing" with each server's
//    settings, and fence the servers.
// 3. Take the last sample, and reach it.
// 4. Check that the fence has held, and that no replica was promoted before it was fenced. End
//    import mode, and store the state "done".
//
// Main thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/follow/follow.h"
#include "cli/follow/importer.h"
#include "cli/follow/migration.h"
#include "cli/follow/replica_link.h"
#include "cli/follow/replication_reader.h"
#include "cli/follow/source_control.h"
#include "cli/follow/source_fence.h"
#include "cli/follow/successor_search.h"
#include "cli/load/load_target.h"
#include "ram/status.h"

namespace ram::cli {

class Follower {
 public:
  Follower(Migration& migration, Importer& importer)
      : options_(migration.options),
        source_(migration.source),
        fence_(migration.fence),
        successors_(migration.successors),
        target_(migration.target),
        importer_(importer) {}

  // Returns OK only after a cut-over. In the state "fencing" it does not reconnect, because writes
  // must not wait for that: it fails with kUnavailable, and the caller must lift the fences.
  // `link` may be null, or start before the position.
  Status run(std::unique_ptr<ReplicaLink> link);
  // Prints the keys that were not loaded, except those that it has printed already.
  void report_damaged_keys();
  // From the fence to the end of import mode.
  std::chrono::milliseconds pause() const { return pause_; }
  // Whether run() has failed because a new snapshot would replace a newer or much larger copy.
  bool has_spared_copy() const { return has_spared_copy_; }

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Sample {
    Time taken;
    SourceState state;
    bool is_last = false;  // the source was fenced before
  };

  bool is_in(MigrationState state) const { return importer_.position().state == state; }
  // These fail with kUnavailable if a new connection to the source may help.
  Result<SourceState> source_state();
  Result<std::unique_ptr<ReplicaLink>> connect();
  Status follow(std::unique_ptr<ReplicaLink> link);
  Result<uint64_t> synchronize(ReplicationReader& reader, uint64_t asked_offset);
  Status may_replace_copy(const std::string& new_id);
  Status check_not_older(const SourceState& state);
  Status start_over(const std::string& new_id);
  Result<size_t> next_bytes(ReplicaLink& link, std::span<char> to);
  Status commit();
  Status hold_position();
  Status check_complete() const;
  Status check_damaged_keys();
  Status take_sample(bool is_last);
  Status pass_samples();
  Status compare_key_counts(const SourceState& state);
  Status fence();
  Status check_fence();
  Status finish_cut_over();
  void report();

  const MigrationOptions& options_;
  SourceControl& source_;
  SourceFence& fence_;
  SuccessorSearch& successors_;
  LoadTarget& target_;
  Importer& importer_;

  enum class Phase : uint8_t { kConnecting, kAwaitingSnapshot, kLoadingSnapshot, kStreaming };
  Phase phase_ = Phase::kConnecting;
  std::string run_id_;                      // of the source, when the link was made
  std::vector<std::string> reported_keys_;  // sorted
  std::deque<Sample> samples_;              // not reached yet, the oldest first
  Time next_sample_;
  Time next_report_;
  Time next_hold_;
  std::optional<std::chrono::milliseconds> lag_;  // of the last sample that was reached
  Time fenced_at_;
  uint64_t unsaved_writes_ = 0;  // of the source, when its writers were taken to be stopped
  std::chrono::milliseconds pause_{};
  bool has_searched_ = false;  // for a successor, since the link was made
  bool has_spared_copy_ = false;
};

}  // namespace ram::cli
