// Rebuilds a node's state from its data directory: the snapshot, and then the log up to the last
// applied index that it records. No reader sees the store meanwhile.
//
// The newest entries stay in memory, for lagging members. The very newest are left for the core to
// apply, so that watches can resume. It does that in one pass, so their work is bounded. After
// damage, the result is the readable prefix.
//
// One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "consensus/saved_state.h"
#include "disk/directory.h"
#include "machine/snapshot_codec.h"
#include "node/local_node.h"
#include "node/persistence/found.h"
#include "node/persistence/snapshot_schedule.h"
#include "node/snapshots/remains.h"
#include "node/writes/work_estimate.h"

namespace ram::node {

struct LoadedState {
  std::unique_ptr<store::Store> store;
  std::unique_ptr<machine::Machine> machine;
  Term applied_term;
  consensus::SavedState raft;
};

// The state of a new cluster after entry 1. Null: its parameters are those of a later version.
std::unique_ptr<machine::Machine> bootstrap_machine(store::Store& store, const FoundingNote& step);
// Whether a node of `level` cannot apply a record whose checksums are right.
bool is_of_later_version(std::string_view record, Level level);
// Applies the entry that follows the machine's last. Requires: it is of no later version.
void replay_entry(machine::Machine& machine, const consensus::LogEntry& entry);

class Replay {
 public:
  // Fills in `found`. All references outlive this object.
  Replay(LocalNode& node, Remains& remains, Found& found, SnapshotSchedule& schedule);
  Replay(const Replay&) = delete;
  // State that was not taken is freed incrementally.
  ~Replay();

  // Does a bounded amount of work, and wakes the node if there is more.
  void turn(disk::Directory& directory);
  bool is_done() const { return is_done_; }
  // The data is of a cluster level that this node does not understand.
  bool is_too_new() const { return is_too_new_; }
  size_t held_bytes() const { return state_.store->held_bytes(); }
  uint64_t starts() const { return starts_; }
  Revision snapshot_revision() const { return snapshot_revision_; }
  // Requires: is_done() and Found::has_state; once.
  LoadedState take() { return std::exchange(state_, LoadedState()); }

 private:
  void read_step(disk::LoadStep& step);
  void read_head(const disk::SnapshotHead& head);
  void read_piece(std::string_view piece);
  void read_bootstrap(std::string_view note);
  void read_entry(disk::Entry& stored);
  void read_end(disk::Contents& contents);
  void set_machine(std::unique_ptr<machine::Machine> machine);
  bool check(const consensus::LogEntry& entry);
  size_t apply_next();
  size_t estimate_next();
  void finish();
  void check_shard();
  bool is_damaged() const { return !found_.damage.empty(); }
  void on_damage(const std::string& file, const std::string& cause);

  LocalNode& node_;
  Remains& remains_;
  Found& found_;
  SnapshotSchedule& schedule_;
  LoadedState state_;
  std::unique_ptr<machine::StateLoader> snapshot_;  // while its pieces come
  std::string snapshot_file_;
  LogIndex committed_;
  LogIndex last_shard_record_;  // in the log
  WorkEstimator estimator_;
  std::deque<size_t> estimates_;  // of the entries that follow the applied one
  size_t estimated_work_ = 0;     // their sum
  Revision snapshot_revision_;
  uint64_t starts_ = 0;
  bool is_too_new_ = false;
  bool has_read_all_ = false;
  bool is_done_ = false;
};

}  // namespace ram::node
