// Node::set_memory_limit: a row for this node in a system table (value/tables/memory_tables.h).
// Also the server's calls about compaction.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/node_inside.h"
#include "api/server_port.h"
#include "api/table_access.h"
#include "base/hex.h"
#include "base/limits.h"
#include "node/peer/member_description.h"
#include "ram/node.h"
#include "value/tables/memory_tables.h"

namespace ram {
namespace {

// Also deletes the rows of incarnations that are no longer members.
Batch limit_change(const Moment& moment, const node::NodeCore& core, size_t bytes) {
  Batch batch;
  const auto erase_if_stale = [&](std::string_view key, const Found&) {
    const auto is_its = [key](const consensus::Server& member) {
      return hex_of(node::incarnation_of(member).value) == key;
    };
    const consensus::Replica* const replica = core.replica();
    if (replica != nullptr && std::ranges::none_of(replica->latest().servers, is_its)) {
      batch.erase(value::kLimitsTable, key);
    }
  };
  uint64_t cursor = 0;
  do {
    cursor = moment.scan(value::kLimitsTable, cursor, kMembersMax, erase_if_stale);
  } while (cursor != 0);
  batch.put(value::kLimitsTable, hex_of(core.node().incarnation().value), std::to_string(bytes));
  batch.put(value::kLimitsTable, value::kLimitsChangedKey, "");
  return batch;
}

}  // namespace

void Node::set_memory_limit(size_t bytes, WriteOptions options, Callback<Status> callback) {
  if (!inside_->admits(callback)) return;
  if (Status wrong = check_options(options); !wrong.ok()) return callback(std::move(wrong));
  if (bytes < kMemoryBytesMin || (bytes > size_t{PTRDIFF_MAX} && bytes != SIZE_MAX)) {
    return callback(Status::invalid("a memory limit is at least " +
                                    std::to_string(kMemoryBytesMin) +
                                    " bytes, or SIZE_MAX for no limit"));
  }
  const Instant deadline = inside_->deadline(options.timeout);
  inside_->runtime->look([this, bytes, deadline, callback = std::move(callback)](
                             const Status& seen, const node::NodeCore* core, Instant /*now*/) {
    if (!seen.ok()) return callback(seen);
    Batch batch = limit_change(moment(), *core, bytes);
    const auto on_commit = [this, deadline, callback](const Result<BatchResult>& done) {
      if (!done.ok()) return callback(done.status());
      // The other nodes have the change in their logs, but admit writes by what they have applied.
      // They apply it as they acknowledge a later write. The limit is set even if that one fails.
      Batch later;
      later.put(value::kLimitsTable, value::kLimitsChangedKey, "");
      inside_->commit(std::move(later), deadline,
                      [callback](const Result<BatchResult>& /*result*/) { callback(Status()); },
                      {.goes_ahead = true});
    };
    // A full node can have a long queue of writes.
    inside_->commit(std::move(batch), deadline, on_commit, {.goes_ahead = true});
  });
}

Status Node::set_memory_limit(size_t bytes, WriteOptions options) {
  return inside_->wait_for<Status>(
      [&](auto callback) { set_memory_limit(bytes, options, std::move(callback)); });
}

CompactionFigures compaction_figures(const Node& node) {
  const store::CompactionStatus& status =
      TableAccess::inside(node).runtime->slot().compaction_status();
  // acquire, and first: the loop sets is_running before it resets the request.
  const bool is_requested = status.is_requested.load(std::memory_order_acquire);
  return {.is_running = is_requested || status.is_running.load(std::memory_order_relaxed),
          .spare_bytes = status.spare_bytes.load(std::memory_order_relaxed),
          .moved_blocks = status.moved_blocks.load(std::memory_order_relaxed),
          .longest_step_us = status.longest_step_us.load(std::memory_order_relaxed)};
}

void request_compaction(const Node& node) {
  node::Runtime& runtime = *TableAccess::inside(node).runtime;
  if (runtime.slot().compaction_status().is_requested.exchange(true)) return;
  runtime.look([](const Status&, const node::NodeCore*, Instant) {});  // wakes the loop
}

}  // namespace ram
