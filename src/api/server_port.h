// What ram's own server and the NIF need of a node beyond include/ram. Of this layer they may
// include only this header, detail.h and detail_pipeline.h. These are not installed, and may change
// in any release.
//
// libram.so exports these functions for libram-server.so. The tests of resp link
// resp/testing/fake_node.cc instead.
//
// As thread-safe as the arguments.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/function_ref.h"
#include "base/process_memory.h"
#include "base/served_slots.h"
#include "base/shard_admin.h"
#include "base/shard_rows.h"
#include "ram/attempt.h"
#include "ram/export.h"
#include "ram/node.h"

namespace ram {

// ---- reads ----

// False: the node has dropped its data, and `moment` has only users and other definitions. Whatever
// answers from a Moment or an Attempt checks this, also after a read barrier, and fails with
// no_data_status(). Only `ram serve` ever drops its data.
RAM_EXPORT bool has_data(const Moment& moment);
RAM_EXPORT Status no_data_status();

// The row of the users' table that a login goes by. After a restart it can be newer than `moment`
// (store/logged_users.h); its revision is then UINT64_MAX. Requires: `moment` is no Attempt.
RAM_EXPORT std::optional<Found> find_user_row(const Moment& moment, std::string_view name);

// A read barrier for a login at a node without a lease. A login must also work during an outage, so
// `done` is called at once unless the node hears a leader, and after `patience` at the latest. It
// is called on any thread.
RAM_EXPORT void catch_up_for_login(Node& node, Duration patience, std::function<void()> done);

// A linearizable read of one string in a single step. Node::may_read() and a Moment give the same
// result, but each hashes the key and looks up the table.
//
// Calls `use` with the value, which is valid during that call, or does not if the key is absent.
// Returns false, and has done nothing, in all but the usual case. Then use Node::may_read().
RAM_EXPORT bool try_leased_read(const Node& node, std::string_view table, std::string_view key,
                                FunctionRef<void(std::string_view value)> use);

// A key in `table` that depends on the string at another key, such as the table's definition.
struct DependentKey {
  std::string_view first_table;
  std::string_view first_key;
  std::string_view table;
};
// Gets the first key's value, which may still be stale. Returns the key, or nullopt to give up.
using DeriveKey = FunctionRef<std::optional<std::string_view>(std::string_view first_value)>;

// As above. Both keys are read at one revision, and one check of the lease covers both. Also
// returns false if the first key is absent.
RAM_EXPORT bool try_leased_read(const Node& node, const DependentKey& key, DeriveKey derive,
                                FunctionRef<void(std::string_view value)> use);

struct LeasedLookups {
  const Moment& moment;  // taken after the check
  uint64_t readable;     // as from readable_keys(); any other key needs a read barrier
  bool counts_uses;      // LRU or LFU is on, so Moment::find() does more than Moment::peek()
};

// Checks the read lease for many keys and looks them up, with one hash of each.
//
// Sets views[i] to Moment::peek() of keys[i] if that key is readable, and calls `use` once. The
// views are valid during that call. `use` returns how many reads it has answered, for the metrics.
// Requires: at most kReadableKeysMax keys, and a view for each.
RAM_EXPORT void look_up_leased(const Node& node, std::string_view table,
                               std::span<const std::string_view> keys, Reads reads,
                               std::span<View> views,
                               FunctionRef<size_t(const LeasedLookups&)> use);

// Keeps a read that has passed its fence from showing expired hash fields, or a key that full disks
// have kept. `fields`: those that it depends on; nullopt: all.
//
// Returns true if some of them were due when the read began, `age` ago, and are still there. A
// removal is then under way, though perhaps of only some: wait for Node::fence(), and ask again.
// Errors: kUnavailable with Reason::kDisksFull, the removal has no room in the log.
RAM_EXPORT Result<bool> await_removal(const Node& node, std::string_view table,
                                      std::string_view key,
                                      std::optional<std::span<const std::string_view>> fields,
                                      Duration age);
// Whether reads have started removals of expired keys that have not ended. Only a Node::fence()
// that is asked for now waits for those.
RAM_EXPORT bool has_removals_under_way(const Node& node);

// The numbers of the records that this node has yet to apply. None, if `first` is above `last`.
struct PendingRange {
  uint64_t first = 0;
  uint64_t last = 0;
};
using EachPendingKey =
    FunctionRef<void(uint64_t number, std::string_view table, std::string_view key)>;

// Node::may_read() for more keys than can be named. Calls `each`, in order, for the keys that the
// pending records with a number above `after` may change. A Moment taken afterwards is a
// linearizable read of every key that no record of the range changes.
//
// Returns nullopt if that is not known: there is no lease, a pending record changes all keys, or it
// came before the first call. Then use Node::fence(). Requires: `reads` is not kStale.
RAM_EXPORT std::optional<PendingRange> list_pending_keys(const Node& node, Reads reads,
                                                         uint64_t after, EachPendingKey each);

// Node::may_read_table() for one range of an ordered table: only writes that can change it count.
// `rows.limit` is the most rows that the caller examines, including any that it filters out.
RAM_EXPORT bool may_read_range(const Node& node, std::string_view table, const KeyRange& keys,
                               RangeOptions rows, Reads reads);

// A key of `table`, chosen by the random number `chance`. It is valid as long as `moment`.
// Returns nullopt if a few tries find no key of this shard, or `moment` is an Attempt.
RAM_EXPORT std::optional<std::string_view> sample_key(const Moment& moment, std::string_view table,
                                                      uint64_t chance);

// A cursor from which Moment::scan() hands out `key`, if it exists, and all keys that follow it.
// Scans go in the order of scan_position(), except within one call. Requires: no Attempt.
RAM_EXPORT uint64_t scan_cursor_at(const Moment& moment, std::string_view key);
RAM_EXPORT uint64_t scan_position(const Moment& moment, std::string_view key);

// The number of keys, unless the table has changed since `moment`, or that has no data.
// Requires: `moment` is no Attempt.
RAM_EXPORT std::optional<uint64_t> known_table_size(const Moment& moment, std::string_view table);

// Whether nothing was written up to `moment`, except to put keys into kBootstrapTable. The revision
// does not show that, because it starts from the clock. Cost: a few microseconds if it is true.
// Requires: `moment` is no Attempt.
RAM_EXPORT bool is_new_cluster(const Moment& moment);

// A shorter string is cheaper to copy than to share.
inline constexpr size_t kSharedStringBytesMin = size_t{16} << 10;

// The references are valid as long as the Moment. A copy of `bytes` may outlive it.
struct LargeString {
  const SharedBytes& bytes;
  std::atomic<uint64_t>& cardinality;  // of a HyperLogLog; 0 until a reader has counted it
};
// Returns nullopt unless the key has a contiguous value of at least kLargeValueBytes, and `moment`
// is no Attempt.
RAM_EXPORT std::optional<LargeString> find_large_string(const Moment& moment,
                                                        std::string_view table,
                                                        std::string_view key);

// The number of names that Node::subscribed() would list for patterns. Cost: O(1).
RAM_EXPORT size_t subscribed_patterns(const Node& node);

struct ChangePage;  // changes/change_page.h
// As changes::fill_page(), from this node's history. It has no read barrier, and does not block.
RAM_EXPORT Status read_changes(const Node& node, ChangePage& page, size_t skipped_max,
                               FunctionRef<void(const Change&)> add);

// ---- writes ----

// A write that grows the data by fewer bytes would be neither refused nor held, if the node has a
// quorum. 0: that is not known of any write. It reflects `moment`, or a later state.
RAM_EXPORT size_t write_room(const Node& node, const Moment& moment);

// Names the command and the client for the log line that the node writes if this empties a table.
class RAM_EXPORT FlushedBy {
 public:
  // `fields`: words of the form key=value. Those of several calls are joined.
  static void add(Batch& batch, std::string fields);
  static void add(Attempt& attempt, std::string fields);
};

// Why Node::owner() fails; OK if it does not.
RAM_EXPORT Status owner_refusal(const Node& node);

// A CommitSink that also derives from this gets a long first answer without a copy.
class SharedAnswerSink {
 public:
  // As CommitSink::push(). The value of result.answers[0] is missing, and is `first_value`.
  virtual void push_shared(uint32_t tag, BatchResult result, SharedBytes first_value) = 0;

 protected:
  ~SharedAnswerSink() = default;
};

// A Consumer (ram/blocking.h) that also derives from this never waits for an element. It may end
// unserved after its first batch, so it needs no place in a queue. Its call must name no key twice.
class SingleTry {
 protected:
  ~SingleTry() = default;
};

// ---- attempts ----

// What its edits so far count towards the work limit of a transaction (docs/formats/record.md).
RAM_EXPORT size_t work_of_edits(const Attempt& attempt);

class RAM_EXPORT AttemptPortions {
 public:
  // Leaves the edits since begin_portion() out of the attempt's batch. Their keys keep the edited
  // values in the attempt, so no later edit or reply may depend on those keys. Returns false, and
  // changes nothing, if only Attempt::undo() can take the edits back.
  static bool withdraw_last(Attempt& attempt);
};

// The parts of an attempt's large values (value/staged_values.h).
class RAM_EXPORT StagedParts {
 public:
  // Whether `parts` and `bytes` fit into one transaction together with the attempt's edits. `parts`
  // is counted as for kTransactionParts. Cost: O(edits).
  static bool has_room(const Attempt& attempt, uint64_t parts, uint64_t bytes);
  static bool has_any(const Attempt& attempt);

  // Adds a part. Unless it `is_visible`, the attempt does not compute it, and so must not read the
  // value. Not applied: kInvalid, it is over a limit. Requires: it edits one hidden key.
  static Result<BatchResult> add(Attempt& attempt, Batch part, bool is_visible);

  // Returns the parts, and adds the removal of their keys to `cleanup`. Each has some of the
  // attempt's guards, so that a conflict shows early. The attempt gives up each part as it is
  // converted. Requires: it is only destroyed afterwards.
  static std::vector<Batch> batches(Attempt& attempt, Batch& cleanup);
};

// ---- memory ----

struct CompactionFigures {
  bool is_running = false;   // or about to start
  uint64_t spare_bytes = 0;  // that a pass can return to the system, as of the last heartbeat
  uint64_t moved_blocks = 0;
  uint64_t longest_step_us = 0;  // in CPU time
};
RAM_EXPORT CompactionFigures compaction_figures(const Node& node);
// Starts a pass now, or after the one that is running. Does not block.
RAM_EXPORT void request_compaction(const Node& node);

// ---- life cycle ----

// A client has used the node's data, or still listens (node/reads/client_use.h). Usually one load.
RAM_EXPORT void mark_in_use(const Node& node);

inline constexpr const char* kDestroyedInCallback =
    "a node was destroyed in one of its own callbacks, and would wait for that thread for ever; "
    "destroy it in another thread, and let callbacks capture a Table instead of a shared_ptr to it";

// Blocks through the listening time, as Node::start() does and start_shard_node() does not.
RAM_EXPORT void wait_while_listening(const Node& node);

// What a supervisor needs to tell a slow start or stop from one that is stuck.
struct CopyProgress {
  bool has_met_member = false;  // while this node had no data
  // Changes as this node's copy of the data advances; while it leaves, as a successor's does.
  uint64_t steps = 0;
};
// Blocks until the node's thread answers. Errors: as Node::status().
RAM_EXPORT Result<CopyProgress> copy_progress(const Node& node);

// The two steps of Node::leave(). OK: the others keep their quorum without this node, or have none.
// `done` is called once, on any thread.
RAM_EXPORT void ask_to_leave(const Node& node, const std::function<void(Status)>& done);
RAM_EXPORT Status leave_unasked(const Node& node);

// Whether this thread has called exit() from a callback or listener of `node`. A global Node or
// Server cannot wait for its own thread then, so it keeps running, as a local one would.
RAM_EXPORT bool exits_in_callback(const Node& node);

// ---- options ----

// The errors of start_shard_node() that do not depend on what else runs. It writes nothing.
RAM_EXPORT Status check_node_options(const NodeOptions& options, const ShardFlags& shard);

// Sets the options that are fixed at bootstrap to the cluster's values, once the node has them.
RAM_EXPORT void copy_fixed_options(const Node& node, NodeOptions& options);

// ---- shards ----

// As Node::start(). `has_password_file`: the node's server has one (net/local_peers.h).
RAM_EXPORT Result<std::unique_ptr<Node>> start_shard_node(NodeOptions options, ShardFlags shard,
                                                          ProcessMemory memory = {},
                                                          bool has_password_file = false);

// A leader answers after a read barrier. Any other report may be stale, and its `listened` is 0.
RAM_EXPORT void ask_shard_report(const Node& node,
                                 const std::function<void(Result<ShardReport>)>& done);
// As NodeCore::shard_admin().
RAM_EXPORT void send_shard_request(const Node& node, const ShardRequest& request,
                                   const std::function<void(Status)>& done);

// One atomic load. It is never wider than the slots whose keys `moment` has, so a reader calls it
// after the read gate, on the Moment that it reads. An attempt keeps the value that it began with.
RAM_EXPORT ServedSlots served_slots(const Moment& moment);

// Decodes the table as of `moment`, and adds nothing to an attempt's read set. Around a change, it
// may be one record ahead of served_slots() or behind it.
RAM_EXPORT ShardTable read_shard_table(const Moment& moment);

// Whether the attempt has read or written a key, or used a shard channel, outside the served range.
// It must not be committed then. Attempt::undo() clears this.
RAM_EXPORT bool has_unserved_key(const Attempt& attempt);

}  // namespace ram
