// Decides for each command of a file whether it is loaded, into which table, and in which form.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "cli/load/load_deadlines.h"
#include "cli/load/load_sink.h"
#include "cli/load/load_survey.h"
#include "cli/load/load_transaction.h"
#include "cli/load/load_users.h"
#include "ram/status.h"

namespace ram::cli {

// FLUSHALL, FLUSHDB and SWAPDB, which can be loaded only after a survey.
bool changes_whole_tables(resp::Words words);

class Feed {
 public:
  // The pointers outlive the Feed.
  struct Options {
    const Survey* survey = nullptr;  // null: the input can be read only once
    uint64_t first = 1;              // the number of the first command that was asked for
    uint64_t from = 1;               // the number of the first that the cluster does not have
    bool takes_users = false;
    LastUsers* last_users = nullptr;  // null: no user is kept for the end
    SlotRange slots = kAllSlots;      // keys of other slots are skipped
  };

  Feed(LoadSink& sink, Options options);

  // With a survey, commands of transactions that are never executed must not be passed. Errors:
  // those of the sink.
  Status take(FileCommand command, bool in_dump);

  // Call it after the last command. Errors: those of the sink, and of `proceed`.
  Status apply_deadlines(FunctionRef<Status()> proceed) { return deadlines_.apply(proceed); }
  bool postpones_deadlines() const { return !deadlines_.empty(); }
  uint64_t skipped_users() const { return skipped_users_; }
  // The keys of a dump or an RDB file that were sent.
  uint64_t keys() const { return keys_; }
  // The keys, also of a log, whose deadline had passed when it was sent.
  uint64_t expired_keys() const {
    return expired_keys_ + (has_expired_ ? 1 : 0) + deadlines_.expired_keys();
  }

 private:
  // `command` has its table in the cluster by now.
  Status translate(const FileCommand& command, bool in_dump);
  // `next`: the number of the command with which a load resumes after this one.
  Status send_logged(FileCommand command, bool in_dump, uint64_t next);
  Status send(const FileCommand& command, bool in_dump, uint64_t next);
  // Requires: `words` are of a dump or an RDB file (resp/rdb/key_commands.h).
  void count_keys(resp::Words words);
  Status flush_temporary_tables(uint64_t number);

  LoadSink& sink_;
  const Options options_;
  const bool is_snapshot_;  // no command changes a key that an earlier one has finished
  PostponedDeadlines deadlines_;
  uint64_t skipped_users_ = 0;
  uint64_t keys_ = 0;
  uint64_t expired_keys_ = 0;  // before the last key, which these two describe
  bool has_expired_ = false;
  int64_t live_fields_ = 0;
};

}  // namespace ram::cli
