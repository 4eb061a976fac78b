// The leader's side of `ram shard`: its report, and the checks before INIT and STOP.
//
// All methods require a replica. One thread.
#pragma once

#include <string>
#include <vector>

#include "base/shard_admin.h"
#include "node/local_node.h"
#include "node/membership/admission.h"
#include "node/progress/availability.h"
#include "node/shards/hints.h"
#include "node/shards/shard_log.h"

namespace ram::node {

class ShardRequests {
 public:
  // The references outlive this object.
  ShardRequests(LocalNode& node, ShardLog& log, const ShardHints& hints, const Admission& admission,
                const Availability& availability)
      : node_(node), log_(log), hints_(hints), admission_(admission), availability_(availability) {}

  ShardReport report(Instant now) const;
  // As NodeCore::shard_admin().
  void run(Instant now, ShardRequest request, Instant deadline, FenceDone done);

 private:
  struct Copy {
    ShardCopy status;
    ShardFounder founder;
  };

  std::vector<Copy> copies(Instant now) const;
  std::string what_copy_waits_for(Instant now, const consensus::Server& server) const;
  Status check_cluster(const std::string& name, bool needs_flag) const;
  Result<ShardSelf> after_init(Instant now, const std::string& name);
  Result<ShardSelf> after_stop(Instant now, const ShardRequest& request);
  Result<std::vector<ShardFounder>> choose_founders(Instant now, const ShardRequest& request) const;
  ClusterId draw_id() { return {node_.draw_random(), node_.draw_random() | 1U}; }

  LocalNode& node_;
  ShardLog& log_;
  const ShardHints& hints_;
  const Admission& admission_;
  const Availability& availability_;
};

}  // namespace ram::node
