#include "node/membership/old_members.h"

#include "base/level.h"
#include "consensus/entry_log.h"
#include "node/membership/levels.h"
#include "node/persistence/persistence.h"

namespace ram::node {
namespace {

// Whether `node` is, or is about to be, a member of `cluster` below kLevelServedMin.
bool shares_old_cluster(const LocalNode& node, const Founding& founding, const std::string& address,
                        ClusterId cluster) {
  if (node.has_replica()) {
    // A node that waits for a snapshot has dropped its log, which may have had the raise.
    if (node.replica().log().offset() > node.applied()) return false;
    return cluster == node.cluster() && node.level_in_log() < kLevelServedMin;
  }
  const Persistence* const disk = node.persistence();
  if (disk != nullptr && disk->is_loading()) return false;
  if (disk == nullptr || !disk->found().has_state) return founding.is_listed(address);
  return cluster == disk->found().cluster && disk->found().level < kLevelServedMin;
}

}  // namespace

void stop_for_old_member(LocalNode& node, const Founding& founding, const std::string& address,
                         ClusterId cluster, const Standing& standing) {
  if (!standing.answer || standing.phase != Phase::kMember || !cluster) return;
  if (level_of(standing.description) >= kLevelServedMin) return;
  if (!shares_old_cluster(node, founding, address, cluster)) return;
  node.fail(too_old_to_upgrade("the member at " + address + " is below format level " +
                               number_of(kLevelServedMin) + " (" + what_runs(standing.description) +
                               ")"));
}

}  // namespace ram::node
