// `ram load --follow` and `--cut-over`: what each does in each state, and how it ends.
#include "cli/follow/follow.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "base/text.h"
#include "cli/client/failure.h"
#include "cli/common/interrupt.h"
#include "cli/common/output.h"
#include "cli/follow/follower.h"
#include "cli/follow/hand_over.h"
#include "cli/follow/left_behind.h"
#include "cli/follow/migration.h"

namespace ram::cli {
namespace {
namespace follow_verb {

// The fence comes first, because RAM.DROP discards the settings that it has replaced.
std::string advise_new_migration(const ImportPosition& done) {
  return "To start a new migration, " +
         (done.fences.empty()
              ? ""
              : "first unblock writes: " + lifting_commands(done.fences) + "; then ") +
         Migration::flush_advice(done) +
         ", which deletes what clients have written there since the cut-over; then run RAM.DROP "
         "ram.import in ram";
}

// A fence does not outlast a restart of the source.
bool source_takes_writes(Migration& migration, const ImportPosition& done) {
  if (migration.is_source_fenced().value_or(false)) return false;
  const Result<SourceState> state = migration.source.state();
  if (!state.ok()) return false;
  return !done.fences.empty() || state->id != done.id || state->offset != done.offset;
}

// This command's source is a master that a failover replaced before the cut-over.
int report_done_elsewhere(const Migration& migration, const ImportPosition& done,
                          const std::string& summary, bool takes_writes) {
  const MigrationOptions& options = migration.options;
  const std::string text = summary + "; its source was " + printable(done.source) +
                           ", which has replaced " + options.source;
  if (takes_writes) {
    return fail(kFailed, "load",
                text +
                    ". The former master still takes writes, which ram lacks; stop it, and move "
                    "all clients to " +
                    options.address);
  }
  return finish("load", text + ". Move all clients to " + options.address +
                            ", then stop both servers and their replicas\n");
}

int report_done(Migration& migration, const ImportPosition& done, const std::string& summary,
                bool takes_writes) {
  const MigrationOptions& options = migration.options;
  if (done.former_masters.contains(options.source) && migration.source_state.ok() &&
      migration.source_state->run_id != done.run_id) {
    return report_done_elsewhere(migration, done, summary, takes_writes);
  }
  if (!takes_writes && migration.members.slots() != kAllSlots) {
    return finish("load", summary + "; when all masters are cut over, move all clients to " +
                              options.address + ", then stop the Redis Cluster\n");
  }
  if (!takes_writes) {
    return finish("load", summary + "; move all clients to " + options.address + ", then stop " +
                              options.source + " and its replicas\n");
  }
  // A supervisor would restart a --follow that fails.
  return fail(options.cuts_over ? kFailed : kDone, "load",
              summary + ", but the source is not blocked, and ram lacks any writes that it has " +
                  "taken since. To stay on ram, stop " + options.source + " and its replicas. " +
                  advise_new_migration(done));
}

int report_done_earlier(Migration& migration, const ImportPosition& done) {
  for (const std::string& key : migration.target.damaged_keys().describe()) note("load", key);
  migration.report_losses();
  const std::string summary = "the cut-over was done earlier, and nothing was copied now";
  if (!migration.source_state.ok()) {
    note("load", "cannot check that the source takes no writes: " +
                     without_advice(migration.source_state.status().message()));
  } else if (source_takes_writes(migration, done)) {
    return report_done(migration, done, summary, /*takes_writes=*/true);
  } else if (migration.is_source_fenced().value_or(false)) {
    note("load", "the source refuses writes");
  }
  return finish("load", summary + ". " + advise_new_migration(done) + "\n");
}

std::string advise_resuming(const Migration& migration) {
  const std::string& master = migration.new_master();
  return (master.empty() ? ". To resume, run this command again"
                         : ". To resume: " + migration.options.command_after_failover(master)) +
         "; to undo: " + migration.options.abort_command;
}

// The checks that end the command before it changes anything. Empty if it may continue.
std::optional<int> refuse(Migration& migration, const std::optional<ImportPosition>& stored) {
  const MigrationOptions& options = migration.options;
  const ImportPosition position = stored.value_or(ImportPosition());
  if (position.state == MigrationState::kDone) {
    if (!migration.is_of_source(position)) {
      return fail(kFailed, "load",
                  "the cluster has completed a migration from " + printable(position.source) +
                      ", so nothing was copied. " + advise_new_migration(position));
    }
    return report_done_earlier(migration, position);
  }
  const bool is_fencing = position.state == MigrationState::kFencing;
  if (const Status& why = migration.source_state.status(); !why.ok()) {
    if (position.tables.empty() || !migration.is_of_source(position)) return fail("load", why);
    if (migration.source.master().empty()) (void)migration.check_not_replaced(position);
    const std::string advice =
        migration.new_master().empty()
            ? ". After a failover, give the new master's address. To end the migration: " +
                  options.abort_command
            : advise_resuming(migration);
    return fail("load", reworded(why, why.message() + advice));
  }
  if (Status same = migration.check_source(position); !same.ok()) return fail("load", same);
  if (Status same = migration.check_slots(); !same.ok()) {
    const std::string undo = stored ? ". To end the migration: " + options.abort_command : "";
    return fail(kWrongUsage, "load", same.message() + undo);
  }
  if (is_fencing && !options.cuts_over) {
    return fail(kFailed, "load",
                "a cut-over is running or was interrupted, so the source may refuse writes. To "
                "finish it: " +
                    options.cut_over_command + "; to undo the migration: " + options.abort_command);
  }
  return std::nullopt;
}

// Managed services refuse it. They refuse CONFIG too, whose advice would then lead nowhere.
Status check_may_replicate(const Migration& migration) {
  const Status allowed = migration.source.connect_as_replica().status();
  if (allowed.code() != Code::kInvalid) return {};
  return Status::invalid(allowed.message() + "; allow it, or stop the writes and " +
                         (migration.members.shard().empty()
                              ? "copy without --follow: " + migration.options.copy_command
                              : "load the source's RDB file"));
}

// Finds what would make the migration fail later, while any running loader still runs.
Status check_ahead(Migration& migration) {
  const MigrationOptions& options = migration.options;
  const ImportPosition position = migration.stored().value_or(ImportPosition());
  if (position.tables.empty()) {
    if (Status allowed = check_may_replicate(migration); !allowed.ok()) return allowed;
    Result<LoadTarget::Counts> sizes = migration.target.table_sizes();
    if (!sizes.ok()) return Migration::with_rights(sizes.status());
    for (const auto& [database, keys] : migration.source_state->keys) {
      if ((*sizes)[database] == 0) continue;
      return Status::invalid("table " + database +
                             " has keys, and a migration needs it empty; run FLUSHDB there");
    }
  }
  // In the state "fencing", a failure must also lift the fences, so it has to come later.
  if (position.state == MigrationState::kFencing) return {};
  if (Status same = migration.check_not_replaced(position); !same.ok()) return same;
  if (options.writers_stopped) return {};
  Status probed = migration.fence.probe(position, migration.successors.silent(), kProbeTimeout);
  if (probed.ok() || options.cuts_over) return probed;
  note("load", "warning: --cut-over would fail, because " + probed.message());
  return {};
}

// Lifts the fences, and goes back to "following" unless the source keeps its fence. Requires that
// this process holds the position, so that no cut-over can complete.
void lift_fences(Migration& migration, ImportPosition& position) {
  position.fences = migration.fence.lift(position.fences, position);
  if (std::ranges::count(position.fences, migration.options.source, &Fence::address) == 0 ||
      !migration.is_source_fenced().value_or(true)) {
    position.state = MigrationState::kFollowing;
  }
}

// Gives up the position after a failure. Returns the fences that may remain.
std::vector<Fence> withdraw(Migration& migration) {
  LoadTarget& target = migration.target;
  ImportPosition position = migration.stored().value_or(ImportPosition());
  if (position.tables.empty()) {
    if (migration.stored()) (void)migration.forget({});
    return {};
  }
  if (!position.cuts_over) return position.fences;
  if (position.state == MigrationState::kFencing) {
    // A commit of "done" may be in doubt, or another cut-over may have taken over. After this
    // commit, neither can complete. It reads the position even if memory is full.
    const Status held = target.transact({}, target.position());
    if (!held.ok() && reason_of(held) != Reason::kMemoryFull) return position.fences;
    lift_fences(migration, position);
    if (position.fences.empty()) note("load", "the source is unblocked, and takes writes");
  }
  position.cuts_over = false;
  (void)target.transact({}, position.encode());
  return position.fences;
}

int report_failure(const Migration& migration, const std::string& why,
                   const std::vector<Fence>& fences) {
  std::string text = why;
  if (!fences.empty()) {
    text += ". Writes may still be blocked; to unblock them by hand, " + lifting_commands(fences) +
            ", unless ram status shows that the migration is done";
  }
  if (migration.stored() || !migration.new_master().empty()) text += advise_resuming(migration);
  (void)fail(kFailed, "load", text);
  if (interrupt_signal() != 0) exit_by_interrupt();
  return kFailed;
}

int report_replacement(Migration& migration) {
  const ImportPosition own = migration.stored().value_or(ImportPosition());
  std::vector<Fence> fences =
      own.state == MigrationState::kFencing ? own.fences : std::vector<Fence>();
  const Result<std::optional<ImportPosition>> outcome = await_outcome(migration.target);
  if (!outcome.ok()) return report_failure(migration, outcome.status().message(), fences);
  const ImportPosition position = outcome->value_or(ImportPosition());
  if (position.state == MigrationState::kDone) {
    return report_done(migration, position, "the cut-over is complete",
                       !position.fences.empty() && source_takes_writes(migration, position));
  }
  if (position.state == MigrationState::kFencing) {
    return fail(kFailed, "load",
                "another ram load has taken over, and has not finished its cut-over, so the source "
                "may refuse writes. To finish it: " +
                    migration.options.cut_over_command +
                    "; to undo the migration: " + migration.options.abort_command);
  }
  // This process may have set a fence just after the other one had lifted it.
  if (!position.cuts_over) fences = migration.fence.lift(std::move(fences), own);
  return fail(kFailed, "load",
              (position.source.empty() ? "the migration was aborted, or its position was deleted"
                                       : "another ram load has taken over") +
                  (fences.empty() || position.cuts_over
                       ? ""
                       : "; writes may still be blocked, so " + lifting_commands(fences)));
}

// Stores that this process holds the position. A new migration has no tables until its snapshot.
Status begin(Migration& migration, Importer& importer) {
  if (!migration.stored().value_or(ImportPosition()).tables.empty()) return importer.begin();
  ImportPosition first = importer.position();
  first.tables.clear();
  return migration.target.transact({}, first.encode());
}

// Returns an ExitCode. Empty: a cut-over has lost its link and lifted its fences, so try again.
std::optional<int> attempt(const MigrationOptions& options) {
  Migration migration(options);
  if (Status opened = migration.open(); !opened.ok()) return fail("load", opened);
  if (const std::optional<int> code = refuse(migration, migration.stored())) return code;
  if (Status good = check_ahead(migration); !good.ok()) {
    return fail(kFailed, "load",
                good.message() + ". Nothing was changed" +
                    (migration.new_master().empty() ? "" : advise_resuming(migration)));
  }
  report_left_behind(options, migration.source, migration.target);
  std::unique_ptr<ReplicaLink> link = overlap_running_loader(migration.source, migration.target);
  if (interrupt_signal() != 0) exit_by_interrupt();
  // That took time, and a --follow must not stop a cut-over that has begun meanwhile.
  const Result<std::optional<ImportPosition>> latest = read_position(migration.target);
  if (!latest.ok()) return fail("load", latest.status());
  if (const std::optional<int> code = refuse(migration, *latest)) return code;
  if (Status taken = migration.take_over(); !taken.ok()) {
    return fail("load", Migration::with_rights(taken));
  }

  ImportPosition position = migration.stored().value_or(ImportPosition());
  if (position.state == MigrationState::kDone) return refuse(migration, position);
  if (!options.cuts_over) lift_fences(migration, position);
  if (position.id.empty()) migration.target.start_over();
  position.source = options.source;
  position.cuts_over = options.cuts_over;
  position.replicas = migration.options.replicas;
  position.see_replicas(migration.source_state->replicas);
  position.former_masters.erase(options.source);
  for (const auto& [address, run_id] : position.former_masters)
    position.seen_replicas.insert(address);
  position.seen_replicas.erase(options.source);
  for (const auto& [database, keys] : migration.source_state->keys)
    position.tables.insert(database);
  if (position.tables.empty()) position.tables.insert("0");
  Importer importer(migration.target, std::move(position), migration.members.slots());
  Follower follower(migration, importer);
  Status stopped = begin(migration, importer);
  const bool has_begun = stopped.ok();
  if (has_begun) {
    note("load", "to undo the migration: " + options.abort_command);
    stopped = follower.run(std::move(link));
    follower.report_damaged_keys();
  }
  if (stopped.ok()) {
    migration.report_losses();
    return report_done(migration, importer.position(),
                       "the cut-over is complete after a pause of " +
                           std::to_string(follower.pause().count()) + " ms",
                       !options.writers_stopped && !migration.is_source_fenced().value_or(true));
  }

  std::vector<Fence> fences;
  if (!migration.target.is_replaced()) fences = withdraw(migration);
  if (migration.target.is_replaced()) return report_replacement(migration);
  if (follower.has_spared_copy()) {
    return fail(
        kFailed, "load",
        stopped.message() + ", so nothing was deleted. After a failover, run this command at " +
            "the new master. Otherwise run " + options.abort_command +
            ". Then either keep the copy: stop the source, whose newer writes are lost, and "
            "move all clients to ram. Or start over: " +
            Migration::flush_advice(importer.position()) + ", and run this command again");
  }
  const bool is_following =
      migration.stored().value_or(ImportPosition()).state == MigrationState::kFollowing;
  if (has_begun && stopped.code() == Code::kUnavailable && is_following &&
      interrupt_signal() == 0) {
    note("load", stopped.message() + "; trying the cut-over again");
    return std::nullopt;
  }
  return report_failure(migration, Migration::with_rights(stopped).message(), fences);
}

}  // namespace follow_verb
}  // namespace

int follow_source(const MigrationOptions& options) {
  for (;;) {
    if (const std::optional<int> code = follow_verb::attempt(options)) return *code;
  }
}

}  // namespace ram::cli
