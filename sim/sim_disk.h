// The disk of one machine: the production Directory on a simulated file system.
//
// A job runs at one instant, and completes a little later. A crash can cut it short at any file
// operation.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "disk/jobs.h"
#include "disk/testing/simulated_file_system.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

// What a power loss does to the sectors and directory changes that were not synced.
enum class Unsynced : uint8_t { kLost, kKept, kTorn };

// The files, and what the simulator knows about them.
struct DiskImage {
  disk::SimulatedFileSystem files;
  std::string node_name;
  ClusterId cluster;  // none: no node has reported data in it
  NodeId member;      // none: no node must be able to resume from it
  bool was_harmed = false;
  bool was_renamed = false;
};

class SimDisk final : private disk::Jobs {
 public:
  using Callback = std::function<void()>;

  // `wake` asks the node's loop to call run_completions().
  SimDisk(World& world, const DiskSwarm& swarm, size_t place, std::string name, Callback wake);
  ~SimDisk() override;

  // ---- the process ----

  // The same directory until close().
  disk::Directory& open();
  void run_completions();
  // The process has died.
  void close();
  void lose_power(Unsynced unsynced);

  // ---- what the node has reported ----

  void note_member(ClusterId of_cluster, NodeId id);
  void forget_member() { image_.member = {}; }
  NodeId member() const { return image_.member; }
  ClusterId cluster() const { return image_.cluster; }
  const std::string& node_name() const { return image_.node_name; }
  void rename_node(std::string name);
  bool was_renamed() const { return image_.was_renamed; }

  // ---- faults of a running disk ----

  void stall() { is_stalled_ = true; }
  void unstall();
  // A throttled volume: each job takes this much longer. heal() does not end that.
  void set_slowdown(Duration slowdown) { slowdown_ = slowdown; }
  // A frozen volume, and a small one. heal() ends neither.
  void set_hung(bool is_hung);
  bool is_hung() const { return is_hung_; }
  void set_volume_bytes(uint64_t bytes);
  void enable_holes() { image_.files.enable_holes(); }
  bool is_small() const { return volume_bytes_ != disk::SimulatedFileSystem::kUnlimited; }
  // Simulates other programs that take all free space, and whatever the node frees.
  void fill();
  void make_room();
  void fail_next_sync();
  // Ends a stall and a full disk, and cancels a pending sync failure.
  void heal();
  bool is_healthy() const { return !is_stalled_ && !is_full_ && !is_hung_; }
  bool was_told_to_fail() const { return was_told_to_fail_; }
  // The number of file operations that change or sync something.
  uint64_t operations() const { return image_.files.operations(); }
  // After `count` more operations the next one is cut short, and `crash` must end the process.
  void cut_after(uint64_t count, Callback crash);
  // `hook` may end the process.
  void before_each_job(Callback hook) { before_job_ = std::move(hook); }

  // ---- files ----

  std::vector<std::string> files() const { return image_.files.names(); }
  // The file with this prefix and the highest number that has more than a header, if any has.
  std::string newest(const std::string& prefix) const;
  uint64_t size(const std::string& name) const { return image_.files.content(name).size(); }
  // Up to the last byte that is not zero.
  uint64_t used_bytes(const std::string& name) const;
  uint64_t used_bytes() const { return image_.files.used_bytes(); }
  void flip_bit(const std::string& name, uint64_t offset);
  void truncate(const std::string& name, uint64_t bytes);
  void remove(const std::string& name);
  // As `cp` and `mv` do.
  void replace_by_copy(const std::string& name);
  // Between these two calls, the running node has to repair the damage, and need not be able to
  // resume.
  void begin_repair();
  void end_repair() { is_in_repair_ = false; }
  // Removes all files under a running node, which then has to exit.
  void remove_all();
  void wipe();
  bool was_harmed() const { return image_.was_harmed; }
  DiskImage copy() const { return image_; }
  // Requires: the process is dead.
  void restore(DiskImage image);

 private:
  struct Job {
    Callback work;
    Callback done;
    bool is_stalled = false;
    bool is_finished = false;
  };

  void start(disk::Worker worker, Callback work, Callback done) override;
  // Takes half of a job's time. Nothing happens if the process dies meanwhile.
  void later(void (SimDisk::*step)(Job&), Job& job);
  void run(Job& job);
  void finish(Job& job);
  void note_harm(const std::string& what);

  World& world_;
  const DiskSwarm& swarm_;
  const Callback wake_;
  Random random_;
  DiskImage image_;
  std::unique_ptr<disk::Directory> directory_;
  std::array<Job, 2> jobs_;  // by worker
  uint64_t closes_ = 0;
  Duration slowdown_{};
  bool is_stalled_ = false;
  bool is_hung_ = false;
  bool is_full_ = false;
  uint64_t volume_bytes_ = disk::SimulatedFileSystem::kUnlimited;
  bool is_in_repair_ = false;
  bool was_told_to_fail_ = false;
  Callback before_job_;
  Callback on_cut_;
};

}  // namespace ram::sim
