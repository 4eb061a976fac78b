// The status of a node at one moment, for the web page, /metrics and the probes.
//
// Requests that come close together share a snapshot. So the threads of the node and of its RESP
// server are asked at most a few times a second, whatever the HTTP load.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "net/clock_boot.h"
#include "ram/node.h"
#include "resp/admin/metrics.h"
#include "resp/server.h"
#include "resp/session/shard_view.h"
#include "resp/stats/command_stats.h"
#include "resp/stats/import_status.h"
#include "resp/stats/rate_history.h"
#include "resp/stats/slow_log.h"

namespace ram::http {

struct StatusSnapshot {
  struct Sample {
    const resp::Metric* metric;
    resp::Value value;
  };
  struct Counted {
    const resp::Command* command;
    resp::CommandCounts counts;
  };

  Instant at{};
  WallMs wall{};
  NodeStatus node;
  resp::ShardView shard;
  resp::ImportStatus import_status;
  std::vector<Member> members;
  std::vector<Sample> metrics;
  std::vector<Counted> commands;              // those that were called
  std::vector<resp::RateSample> rates;        // the oldest first
  std::vector<resp::SlowLog::Entry> slowest;  // a few recent commands, the slowest first
  uint64_t tables = 0;
  uint64_t keys = 0;
  std::vector<TableInfo> largest_tables;  // a few, the largest first
};

// Thread-safe.
class StatusCollector {
 public:
  // `node` and `front` outlive this object, and `front` keeps running until it is destroyed.
  StatusCollector(const Node& node, resp::Server& front) : node_(node), front_(front) {}
  // Waits for the collection that is in progress.
  ~StatusCollector();
  StatusCollector(const StatusCollector&) = delete;
  StatusCollector& operator=(const StatusCollector&) = delete;

  // Blocks. Errors: kUnavailable, no answer within two seconds; kOverloaded.
  Result<std::shared_ptr<const StatusSnapshot>> collect();

 private:
  // The steps of one round, in order. Each starts the next from the thread that runs its callback.
  void ask_node();
  void ask_members();
  void ask_tables();
  void ask_front();
  void end(const Status& status);

  const Node& node_;
  resp::Server& front_;
  const net::BootClock clock_;

  // Only the thread that runs the current step uses these.
  std::shared_ptr<StatusSnapshot> next_;
  Instant tables_due_{};
  uint64_t tables_ = 0;
  uint64_t keys_ = 0;
  std::vector<TableInfo> largest_tables_;

  std::mutex mutex_;
  std::condition_variable ended_;
  bool asking_ = false;
  Instant asked_at_{};
  uint64_t rounds_ = 0;  // completed rounds
  Status status_;        // of the last round
  std::shared_ptr<const StatusSnapshot> last_;
};

}  // namespace ram::http
