// How one loader takes a live migration over from another.
//
// A running loader rewrites the stored position twice a second, and only if it is unchanged. So it
// soon notices that it was replaced, and others can see that it runs. While it cannot reach its
// source it only reads the position, so that the nodes report that the copy is aging.
//
// Blocking; main thread only.
#pragma once

#include <memory>
#include <optional>

#include "cli/follow/import_position.h"
#include "cli/follow/replica_link.h"
#include "cli/follow/source_control.h"
#include "cli/load/load_target.h"
#include "ram/status.h"

namespace ram::cli {

// The position that is stored now, whoever holds it. Empty: there is none.
Result<std::optional<ImportPosition>> read_position(LoadTarget& target);

// Whether another process seems to hold the position. Only a commit can tell for certain.
Result<bool> seems_taken_over(LoadTarget& target);

// Call this before taking over. A running loader may be further behind than the source's backlog
// reaches. So this opens a link within the backlog, and waits until the stored position has
// reached the link's start. It also lets a running loader finish its snapshot.
//
// Returns null if no loader runs, or if anything fails.
std::unique_ptr<ReplicaLink> overlap_running_loader(SourceControl& source, LoadTarget& target);

// Call this after being replaced. It waits while the other process cuts over or aborts, and returns
// the position that is stored then. Empty: there is none.
Result<std::optional<ImportPosition>> await_outcome(LoadTarget& target);

}  // namespace ram::cli
