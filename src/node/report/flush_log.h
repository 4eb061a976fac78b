// Logs the writes that empty tables, with the revision that `ram dump --before` needs.
//
// Every node logs a flush when it applies it, so one that fails or conflicts is never logged. Only
// the node that was asked knows the client.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "machine/flush.h"
#include "node/local_node.h"

namespace ram::node {

// Such as "emptied the table jobs (3 keys)".
std::string text_of(const machine::Flush& flush);

class FlushLog {
 public:
  // Further flushes of a minute are only counted, unless one is much larger than all before it.
  static constexpr size_t kLinesPerMinute = 20;

  // `node` outlives this object.
  explicit FlushLog(const LocalNode& node) : node_(node) {}

  // A transaction of this node has ended at `revision`. `fields` name its client; null: it has
  // none.
  void on_own_write(Revision revision, const std::string* fields);
  // Requires: they are of one record from `origin`, whose on_own_write() calls have been made.
  void add(Instant now, NodeId origin, const std::vector<machine::Flush>& flushes);
  // Call it periodically.
  void end_minute_if_over(Instant now);

 private:
  std::string line_of(NodeId origin, const machine::Flush& flush) const;

  const LocalNode& node_;
  std::map<Revision, std::string> clients_;  // by the last revision of their transaction
  Instant minute_end_ = Instant::min();
  size_t lines_ = 0;
  uint64_t most_keys_ = 0;
  uint64_t unlogged_ = 0;
};

}  // namespace ram::node
