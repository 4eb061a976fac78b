// `ram load --abort`.
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/reason.h"
#include "cli/common/output.h"
#include "cli/follow/follow.h"
#include "cli/follow/migration.h"

namespace ram::cli {
namespace {
namespace aborting {

// This does not commit the position, so it also works when memory is full.
Status end_import_mode(LoadTarget& target) {
  RespValue reply;
  const std::array<std::string_view, 2> end = {"RAM.IMPORT", "END"};
  if (Status ended = target.run(kImportPositions, end, reply); !ended.ok()) return ended;
  return reply.kind == RespValue::Kind::kError ? Status::unavailable(reply.text) : Status();
}

int refuse_after_cut_over(Migration& migration, const ImportPosition& position) {
  // A client may have begun import mode since.
  if (Status ended = end_import_mode(migration.target); !ended.ok()) {
    return fail("load", Migration::with_rights(ended));
  }
  const std::string lift = position.fences.empty() ? "" : lifting_commands(position.fences) + "; ";
  const std::string pipe =
      migration.members.slots() == kAllSlots
          ? "ram dump to redis-cli --pipe"
          : "ram dump --stale at this shard's leader, which has only its slots, to redis-cli "
            "--pipe at that master. Repeat this for each master";
  return fail(kFailed, "load",
              "the cut-over is complete, and cannot be aborted: no table is in import mode, so the "
              "cluster may have taken writes since. To go back, first read Back to Redis in "
              "docs/operating/migrate-from-redis.md: only an RDB file keeps tables other than 0 to "
              "15. If a pipe loses nothing that you need, stop all writers; " +
                  lift +
                  "run FLUSHALL and FUNCTION FLUSH on the source, whose data is old; and pipe the "
                  "output of " +
                  pipe);
}

// Where the writes after the position may be.
std::string describe_source(const Migration& migration, const ImportPosition& position) {
  const Result<SourceState>& state = migration.source_state;
  if (const std::string& master = migration.source.master(); !master.empty()) {
    return "is now a replica of " + master + ", which may have such writes";
  }
  if (!state.ok()) return "cannot be asked; it or a promoted replica may have such writes";
  if (state->id != position.id) return "has restarted or failed over, and may have such writes";
  if (state->offset <= position.offset)
    return "was at that offset, but may take writes from now on";
  return "is ahead, at offset " + std::to_string(state->offset);
}

std::string describe_copy(const Migration& migration, const ImportPosition& position) {
  if (position.tables.empty()) return "nothing was copied";
  const std::string flush = Migration::flush_advice(position);
  if (position.id.empty()) return "the copy is incomplete, so " + flush;
  const bool is_whole = migration.target.all_losses().empty();
  return (is_whole ? "the copy is complete" : "the copy has all other data") +
         (" up to offset " + std::to_string(position.offset)) +
         (position.writes > 0 ? ", has a part of the next transaction" : "") +
         ", and lacks every later write. The source " + describe_source(migration, position) +
         ". To keep the copy and lose those writes, stop all Redis servers of the source and move "
         "all clients to " +
         migration.options.address + "; otherwise " + flush;
}

}  // namespace aborting
}  // namespace

int abort_migration(const MigrationOptions& options) {
  Migration migration(options);
  if (Status opened = migration.open(); !opened.ok()) return fail("load", opened);
  ImportPosition position = migration.stored().value_or(ImportPosition());
  bool holds_position = false;
  if (migration.stored() && position.state != MigrationState::kDone) {
    if (Status same = migration.check_source(position); !same.ok()) return fail("load", same);
    // After the takeover, a running cut-over cannot complete. Only then is it safe to lift the
    // fence. If memory is full, the cut-over cannot complete either.
    const Status taken = migration.take_over();
    holds_position = taken.ok();
    if (!holds_position && reason_of(taken) != Reason::kMemoryFull) {
      return fail("load", Migration::with_rights(taken));
    }
    position = migration.stored().value_or(ImportPosition());
  }
  if (position.state == MigrationState::kDone) {
    return aborting::refuse_after_cut_over(migration, position);
  }

  for (const std::string& key : migration.target.damaged_keys().describe()) note("load", key);
  migration.report_losses();
  const std::string outcome =
      position.source.empty()
          ? "the cluster has no migration to abort, and no table is in import mode now"
          : "the migration is aborted; " + aborting::describe_copy(migration, position);
  const std::vector<Fence> remaining = migration.fence.lift(position.fences, position);
  Status ended;
  if (holds_position) ended = migration.forget({{kImportPositions, {"RAM.IMPORT", "END"}}});
  if (!holds_position || reason_of(ended) == Reason::kMemoryFull) {
    ended = aborting::end_import_mode(migration.target);
    if (ended.ok()) ended = migration.target.end();
  }
  if (migration.target.is_replaced()) {
    return fail(kFailed, "load", "another ram load has taken over; run this command again");
  }
  if (!ended.ok()) return fail("load", Migration::with_rights(ended));

  const int told = finish("load", outcome + "\n");
  if (!remaining.empty()) {
    return fail(
        kFailed, "load",
        "writes may still be blocked; unless the server is gone, " + lifting_commands(remaining));
  }
  if (migration.source_state.ok() && migration.is_source_fenced().value_or(false)) {
    return fail(
        kFailed, "load",
        "the source still refuses writes, and its earlier settings are not known; to unblock "
        "them, run CONFIG SET min-replicas-to-write 0 on it and its replicas");
  }
  return told;
}

}  // namespace ram::cli
