// Sends the writes of `ram load` to a node, in batches of a few hundred. Each write is applied
// exactly once, despite failures.
//
// A batch is one transaction. It also stores the load's resume position in a key of a
// separate table, and applies only if that key is unchanged. So the cluster itself records the
// progress: a batch with an unknown outcome can be sent again, and a killed load resumes where it
// stopped.
//
// Writes that the node refuses permanently are counted, and the load continues. The counts are
// stored with the position, so the run that finishes the load reports all of them. A live migration
// stores the keys of such writes instead (load_damaged_keys.h).
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "base/load_table.h"
#include "cli/client/resp_client.h"
#include "cli/load/load_damaged_keys.h"
#include "cli/load/load_sink.h"
#include "ram/status.h"
#include "resp/registry/command.h"

namespace ram::cli {

// The table of resume positions. They have no TTL, because a cache would evict them first and lose
// the progress.
inline constexpr std::string_view kPositions = kLoadTable;
// The position of a live migration. A cluster has one at a time.
inline constexpr std::string_view kImportPositions = kFollowTable;
inline constexpr std::string_view kImportPositionKey = "position";

// The key in kPositions of a cluster that has these slots (load_positions.h).
std::string position_key(SlotRange range, const std::string& source);

class LoadTarget final : public LoadSink {
 public:
  using Connect = std::function<Result<RespClient>()>;
  // A position that is encoded only if a batch ends there.
  using LazyPosition = std::function<std::string()>;
  using Tell = std::function<void(const std::string& why)>;

  // `patience` is how long to wait for an unreachable node or a lost quorum. `tell` is called when
  // such a wait is more than brief.
  LoadTarget(Connect connect, std::chrono::milliseconds patience, Tell tell)
      : connect_(std::move(connect)), patience_(patience), tell_(std::move(tell)) {}

  // For a shard. `connect` is then called again after any temporary failure.
  void set_shard(SlotRange range) { shard_ = range; }
  // Calls `connect` again, once.
  Status reconnect();
  // Runs one command that is safe to retry. If the node refuses it permanently, the result is OK
  // and `reply` has the error.
  Status run(std::string_view table, resp::Words words, RespValue& reply);

  // An error from any function below means that the load cannot continue.
  //
  // Call this first. `source` identifies the input. Afterwards position() is `from` if that is not
  // empty, else the position where an earlier load of this source stopped, else `first`.
  Status begin(const std::string& source, const std::string& from, const std::string& first);
  Status write(std::string_view table, resp::Words words, std::string position,
               std::string origin) override;
  void leave_out(const std::string& what, uint64_t count, std::string position,
                 std::string_view origin) override;
  Status amend(std::string_view table, resp::Words words) override;
  Status flush() override;
  // Call this last. It deletes the stored position.
  Status end();
  // How many keys each table of the cluster has now.
  Result<Counts> table_sizes();
  bool may_change_deadline(std::string_view table, std::string_view key) override;
  Result<std::vector<int64_t>> deadlines(std::string_view table,
                                         const std::vector<std::string_view>& keys) override;
  Result<std::vector<RespValue>> read_all(std::string_view table, const Reads& reads) override;

  // For a shard without `self`, in place of begin() and end(). It writes nothing: the first batch
  // stores the position, at the key `source`, and position() is empty until then. Returns the
  // number of the command at which to load the keys of `slots`.
  Result<uint64_t> begin_restore(const std::string& source, SlotRange slots);

  // For a live migration, in place of begin(). It writes nothing, and position() is empty if none
  // is stored. Batches then write to tables in import mode, and end between groups of writes unless
  // a group is too large. After any temporary failure, `connect` is called again.
  Status begin_import();
  // Makes the next batch of any other loader fail, and reads the position again. Requires: it
  // exists.
  Status take_over();
  // As write(). With a `refusal`, the write is not sent, and the keys that it changes are damaged.
  Status import_write(std::string_view table, resp::Words words, LazyPosition position,
                      std::optional<Refusal> refusal = std::nullopt);
  // As leave_out(), for one item that has no key.
  void import_loss(const std::string& what, LazyPosition position);
  // The writes since the last call belong together, and `position` follows them.
  Status end_group(LazyPosition position);
  // Commits `commands` with `position`, all or nothing, ahead of the waiting writes. If there are
  // some, `position` must be position().
  struct TableCommand {
    std::string_view table;
    std::vector<std::string_view> words;
  };
  Status transact(const std::vector<TableCommand>& commands, const std::string& position);
  // Forgets the waiting writes, and what was not taken.
  void start_over();
  // Whether a batch has failed because another process had changed the position.
  bool is_replaced() const { return is_replaced_; }

  // Everything before this position is in the cluster, or counted in not_taken().
  std::string position() const { return mark_.substr(0, mark_.find(' ')); }
  // The key that has the position.
  const std::string& key() const { return key_; }
  uint64_t taken() const { return taken_; }
  // Counts of skipped and refused items, by kind and reason. Includes earlier runs of this load.
  const Counts& not_taken() const { return not_taken_; }
  // As of position(). They are not among not_taken().
  const DamagedKeys& damaged_keys() const { return damaged_; }
  // Both together, by kind and reason.
  Counts all_losses() const;
  // A line for each of the first such items that have an origin. Covers only this run.
  const std::vector<std::string>& examples() const { return examples_; }

 private:
  struct Write {
    std::string table;
    std::string name;
    std::string bytes;  // as it is sent
    std::string origin;
    LazyPosition position = {};  // where to resume after it
    size_t words = 0;
    bool is_counted = true;
    bool ends_group = false;
    std::optional<Refusal> refusal = {};
    std::optional<std::vector<DamagedKeys::Write>> instead = {};  // because of damaged keys
  };
  using Replies = std::vector<RespValue>;
  // kAgain is a temporary failure, and kOver a permanent one. why_ has the reason.
  enum class Verdict : uint8_t { kDone, kAgain, kOver };

  Status insist(FunctionRef<Verdict()> attempt);
  Verdict send(const std::string& requests, size_t count, Replies& replies);
  // The connection has failed, or cannot be made.
  Verdict lose_node(const Status& why);
  // Returns kDone if the reply is a success, or an error of the command itself.
  Verdict judge(const RespValue& reply);

  Status read_mark(RespValue& found);
  Status add_write(std::string_view table, resp::Words words, LazyPosition position,
                   std::string origin);
  Status enqueue(Write write);
  // Sets Write::instead, and advances damaged_ and not_taken_ past the waiting writes.
  Status follow_damage();
  bool is_full() const;
  // After the node has refused the transaction as a whole, probably for its size.
  Status flush_in_halves();
  Verdict commit(const std::string& next_mark);
  Verdict read_refusal(const Replies& replies, const std::vector<size_t>& positions);
  void count(const Write& write, const RespValue& reply);
  void count_all_as_taken();
  void count_not_taken(std::string_view what, uint64_t count, std::string_view origin);
  std::string new_mark() const;
  void go_on_from(std::string mark);

  const Connect connect_;
  const std::chrono::milliseconds patience_;
  const Tell tell_;
  std::unique_ptr<RespClient> node_;
  bool is_refused_ = false;  // the last transaction as a whole, for the reason in why_
  bool answered_ = false;    // until then, the address may not be a ram node
  Status why_;
  bool imports_ = false;
  bool is_replaced_ = false;
  std::string_view positions_ = kPositions;  // the table of key_
  std::optional<SlotRange> shard_;
  std::string key_;
  // The value at key_: the position, a space, and random digits that change with each write. Then a
  // line "COUNT WHAT" for each kind of item that was not loaded before that position. In a shard,
  // the digits are followed by a slash and the end of its range. A live migration adds the lines of
  // DamagedKeys::encode().
  std::string mark_;
  LazyPosition reached_ = [] { return std::string(); };  // the position after all queued writes
  std::vector<Write> waiting_;
  size_t waiting_bytes_ = 0;
  size_t waiting_words_ = 0;
  uint64_t taken_ = 0;
  Counts not_taken_;
  DamagedKeys damaged_;
  std::vector<std::string> examples_;
};

}  // namespace ram::cli
