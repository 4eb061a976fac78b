// What members tell each other about their disks: which are full or slow, and how far they are
// synced. A node without a disk takes part too, because its clients write to the disks of the
// others.
//
// One thread.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "node/local_node.h"
#include "node/persistence/disk_status.h"

namespace ram::node {

DiskStatus disk_status_of(const LocalNode& node, Instant now);
DiskStatus::State disk_state_of(const LocalNode& node, const consensus::Server& member,
                                Instant now);
// For the health: what is wrong and what to do, for each voter whose disk is slow.
std::vector<std::string> slow_disk_reasons(const LocalNode& node, Instant now);
// What to do about the full disk of this node, or of another.
std::string full_disk_advice(const LocalNode& node, bool is_own);

class DiskReports {
 public:
  // `node` outlives this object.
  explicit DiskReports(LocalNode& node) : node_(node) {}

  // As NodeCore::wait_for_syncs().
  void wait(bool local, size_t others, Instant deadline, SyncsDone done);
  // Ends the waits that have enough syncs or are past their deadline. Returns the next deadline.
  Instant end_waits(Instant now);

  // These require a replica.
  void turn(Instant now) {
    if (!waits_.empty() || !queries_.empty()) serve(now);
  }
  using IsReachable = FunctionRef<bool(NodeId member)>;
  void beat(Instant now, IsReachable is_reachable);
  // Not OK while a majority of the voters would need a full disk. Updated with each heartbeat.
  const Status& write_refusal() const { return write_refusal_; }
  // While writes are refused: this node's log, or one that a majority needs, has room only for
  // large deletes.
  bool needs_large_deletes() const { return needs_large_deletes_; }
  // Whether the number of full or nearly blocked disks has changed since the last call.
  bool have_full_disks_changed();
  // Whether `member` would lead better than this node, whose disk is delayed or full.
  bool has_better_disk(NodeId member) const;

  void on_message(Instant now, const Peer& from, const Heading& heading, const SyncQuery& query);
  void on_message(Instant now, const Peer& from, const Heading& heading, const DiskReport& report);

 private:
  struct Wait {
    LogIndex index;
    bool local;
    size_t others;
    Instant deadline;
    SyncsDone done;
  };
  struct Synced {
    LogIndex index;
    bool is_asked = false;
  };

  void time_own_disk(Instant now);
  DiskReport::State own_state() const;
  void serve(Instant now);
  LogIndex synced_here() const;
  size_t synced_elsewhere(LogIndex index) const;
  Status find_write_refusal(Instant now, IsReachable is_reachable) const;
  bool needs_nearly_blocked_log(IsReachable is_reachable) const;

  LocalNode& node_;
  std::vector<Wait> waits_;              // by index
  std::map<NodeId, Synced> members_;     // their answers
  std::map<NodeId, SyncQuery> queries_;  // the oldest unanswered one of each member
  std::map<NodeId, Instant> delayed_until_;
  std::map<NodeId, Instant> nearly_blocked_until_;
  // The disk's last progress at the previous heartbeat, and for how long this node has run since.
  Instant last_progress_{};
  Instant last_beat_{};
  Duration waited_{};
  bool was_full_ = false;
  size_t full_disks_ = 0;  // nearly blocked ones count twice
  Status write_refusal_;
  bool needs_large_deletes_ = false;
};

}  // namespace ram::node
