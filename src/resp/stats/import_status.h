// Import mode and the state of a live migration, as this node has applied them.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "ram/node.h"

namespace ram::resp {

inline constexpr std::string_view kMigrationStates[] = {"following", "fencing", "done"};

// A value. The texts are printable and bounded.
struct ImportStatus {
  std::string_view migration;  // one of kMigrationStates; empty: there is none
  std::string source;          // HOST:PORT
  uint64_t revision = 0;       // of the loader's position
  uint64_t table_count = 0;    // in import mode
  std::string table_names;     // such as "0, 3"; a long list ends with "and 7 more"

  // Cost: two lookups, unless a table is in import mode.
  static ImportStatus of(Node& node);
};

// Logs the changes of the ImportStatus, and notices when a migration stands still. Thread-safe.
class ImportLog {
 public:
  // `log` outlives this.
  explicit ImportLog(Log& log) : log_(log) {}

  // Call it periodically. It misses a state that begins and ends between two calls.
  void update(Node& node, Instant time);
  // Adds migration-stalled if an unfinished migration has not stored its position for some seconds.
  // A loader does so twice a second while it reaches its source. Cheap.
  void add_health_reasons(NodeStatus& status) const;

 private:
  Log& log_;
  std::mutex mutex_;
  ImportStatus logged_;
  Instant advanced_at_;  // when this node first saw the present position
  std::atomic<std::chrono::seconds> stalled_for_{std::chrono::seconds(0)};
};

}  // namespace ram::resp
