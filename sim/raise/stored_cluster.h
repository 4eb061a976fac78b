// The data directories that a cluster of level 3 or 4 has left behind, drawn from the seed.
//
// No node of this build serves at those levels, so the files are written with the disk and machine
// layers. All directories hold a prefix of one log. A majority of the voters has all committed
// entries, other members may be behind, and some have an uncommitted tail. Each directory begins
// with a snapshot of its own age, or with the bootstrap step.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/level.h"
#include "base/random.h"
#include "consensus/configuration.h"
#include "consensus/message.h"
#include "machine/parameters.h"
#include "sim/checkers/model.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "store/reading.h"

namespace ram::disk {
class Directory;
}

namespace ram::sim {

class StoredCluster {
 public:
  // Writes the directory of each place. Requires: no node runs.
  StoredCluster(Random random, const Swarm& swarm, Places& places);

  Level level() const { return parameters_.level; }
  ClusterId cluster() const { return parameters_.cluster; }
  const consensus::Server& member_at(size_t place) const { return members_.servers[place]; }

  // What is wrong with the stored writes in `reading`, or an empty string. Requires: the node has
  // applied an entry that a later leader has logged.
  std::string check(const store::Reading& reading) const;

 private:
  // A transaction of the log. It also puts a key that is named after its index.
  struct Write {
    LogIndex index;
    size_t stream_length = 0;  // afterwards
  };

  void draw_members(const Swarm& swarm, const Places& places);
  void draw_log();
  void log_write(Term term, std::vector<Edit> edits, size_t stream_length);
  void write_directory(Place& place, const disk::Sizes& sizes, LogIndex last_index);
  void save_bootstrap(disk::Directory& directory) const;
  void save_snapshot(disk::Directory& directory, LogIndex index) const;
  // Entry 1 is the bootstrap, which no log holds.
  const consensus::LogEntry& at(LogIndex index) const { return log_[index.value - 2]; }
  LogIndex last() const { return LogIndex(log_.size() + 1); }

  Random random_;
  machine::Parameters parameters_;
  consensus::Configuration founders_;
  consensus::Configuration members_;  // by place
  LogIndex members_since_{1};
  std::vector<consensus::LogEntry> log_;
  std::vector<Write> writes_;
  LogIndex committed_;
};

}  // namespace ram::sim
