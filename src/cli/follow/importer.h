// Turns a source's snapshot and replication stream into the writes of a LoadTarget, and keeps the
// position and the tables' import mode in step with them.
//
// Each write carries the position right after it, so a migration resumes exactly wherever a batch
// has ended. Batches end between the source's transactions, unless one is too large.
//
// An error means that the migration cannot continue. Blocking; not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash_slot.h"
#include "cli/follow/import_position.h"
#include "cli/load/load_damaged_keys.h"
#include "cli/load/load_source.h"
#include "cli/load/load_target.h"
#include "ram/status.h"

namespace ram::cli {

class Importer {
 public:
  // `slots` are those of both the source and the target.
  Importer(LoadTarget& target, ImportPosition position, SlotRange slots)
      : target_(target), position_(std::move(position)), slots_(slots) {}

  SlotRange slots() const { return slots_; }
  // After all writes that the target was given, committed or not.
  const ImportPosition& position() const { return position_; }
  // Whether a flush now would split a transaction of the source.
  bool is_in_transaction() const { return in_multi_ || position_.writes > 0; }

  // Puts the position's tables into import mode. Fails if one has keys and is not in it already.
  Status begin();
  // Deletes all that was imported.
  Status begin_snapshot();
  Status take_from_snapshot(const SourceCommand& command);
  // The stream follows from here: after the snapshot, or again from position().
  Status begin_stream(std::string id, std::string run_id, uint64_t offset);
  // The next commit between two transactions stores them.
  Status see_replicas(const std::vector<std::string>& listed);
  // `offset` is that of the command's end. If the position has no id afterwards, the command cannot
  // be replayed, and a new snapshot is needed.
  Status take_from_stream(const SourceCommand& command, uint64_t offset);

  // Commits the waiting writes, and then the new state. kDone also ends import mode, atomically.
  Status set_state(MigrationState state, std::vector<Fence> fences);

 private:
  Status begin_tables(bool flushes);
  Status take(const SourceCommand& command);
  Status take_part(resp::Words words);
  Status restore(resp::Words words);
  Status flush_tables(bool all);
  Status write(resp::Words words);
  // Skips a command that cannot be run, and marks the keys that it may have changed as damaged.
  Status refuse(resp::Words words, const std::string& why);
  Status lose_key(std::string_view key, Refusal refusal);
  Status enqueue(resp::Words words, std::optional<Refusal> refusal);
  Status use_table(std::string_view table);
  void leave_out(const std::string& what);
  // Counts a write. Returns false if the target has it from an earlier connection.
  bool is_new();
  // The position as it is now, at a cost that does not depend on its tables. It refers to this.
  LoadTarget::LazyPosition lazy_position() const;

  LoadTarget& target_;
  ImportPosition position_;
  const SlotRange slots_;
  std::string selected_ = "0";
  bool in_multi_ = false;
  uint64_t writes_ = 0;  // since the position's offset, on this connection
};

}  // namespace ram::cli
