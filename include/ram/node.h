// One member of a ram cluster, living in this process.
//
//   ram::Result<std::unique_ptr<ram::Node>> started = ram::Node::start(options);
//   if (!started.ok()) return report(started.status());
//   ram::Status ok = (*started)->wait_until_ok(std::chrono::seconds(30));
//   if (!ok.ok()) return report(ok);
//   ram::Table colors = (*started)->table("colors");
//   ram::Status set = colors.put("sky", "blue").status();
//
// Every node holds all the data, in memory. A write survives while a majority of the voters keeps
// running, or has it on disk (NodeOptions::data_dir). docs/concepts has the whole contract.
//
// Thread-safe. The destructor stops the member as stop() does, and must not run in a callback, or
// during another call of this object. Every handle may outlive the Node: its calls then fail with
// kUnavailable.
//
// A node stays in the process that started it. In one that forked from there every call fails at
// once, with kUnavailable, a Moment shows what there was at the fork, and the destructor does
// nothing: start nodes after fork() or daemon().
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/attempt.h"
#include "ram/batch.h"
#include "ram/change.h"
#include "ram/event.h"
#include "ram/export.h"
#include "ram/fallible.h"
#include "ram/message.h"
#include "ram/moment.h"
#include "ram/node_status.h"
#include "ram/options.h"
#include "ram/owner.h"
#include "ram/status.h"
#include "ram/table.h"

namespace ram {

struct TableOptions {
  bool ordered = false;  // keeps its keys in order, for range reads
};

class RAM_EXPORT Node {
 public:
  // Starts a member and its thread. It joins or bootstraps its cluster afterwards (wait_until_ok).
  //
  // A node that may bootstrap first listens for members of a cluster that had this address: for
  // 1.5 s, on loopback for 300 ms, and with port 0 not at all. This call blocks meanwhile, and up
  // to 2 s more for a bootstrap that follows. If a member asks, the node bootstraps no empty
  // cluster in its place, and NodeStatus::waiting_for says what to do.
  //
  // Errors: kInvalid, an option is out of range or the data directory is unusable; kUnavailable,
  // the address is taken or not ours, or the process may start no more threads.
  static Result<std::unique_ptr<Node>> start(NodeOptions options);

  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Leaves the cluster and stops, so that nobody waits for this node: leadership is handed over,
  // the writes under way end, and it is a member no more. Calls that come meanwhile are answered,
  // but for writes, which are refused towards the end. The last voter waits only for a node that is
  // joining, and its timeout starts anew whenever that one's copy advances, for up to 10 min.
  //
  // Otherwise it blocks for at most leave_timeout; then, as with no majority to let it go, it
  // stops all the same: kUnavailable, and the others notice by its silence. Calls under way end:
  // kUnknownOutcome where a write was sent, else kUnavailable. Calls after it fail with
  // kUnavailable. From a callback: kInvalid, and nothing happens.
  //
  // A node that can resume from its data directory stays a member, and needs no majority to stop.
  // If the node has failed (NodeOptions::on_failure), this returns the failure.
  Status stop();
  // Like stop(), but a node with a data directory also leaves the cluster, and then deletes its
  // files. The last voter keeps them. kUnavailable if stop() came first and the node stayed a
  // member. It asks the leader first. kInvalid: the others would lose their quorum, because a
  // voter is unreachable, and this node keeps running.
  Status leave();

  // Blocks until the state is kOk. Errors: kUnavailable after `timeout`, saying what it waits for.
  Status wait_until_ok(std::chrono::nanoseconds timeout);

  // Replaces NodeOptions::join. A node that is still looking for a cluster starts over with the new
  // list. A member stays in its cluster, and uses the list if it ever has to join again.
  //
  // Does not block. Errors: kInvalid, as for NodeOptions::join; kOverloaded; kUnavailable, the node
  // has stopped.
  Status set_join(std::vector<std::string> addresses);

  // A handle to the table `name` (at most 255 bytes).
  Table table(std::string_view name);
  // Declares a table, and returns its handle. Only an ordered table needs that. It may be repeated.
  //
  // Blocks. Errors: as a write; kInvalid, the table has keys and is not ordered.
  Result<Table> create_table(std::string_view name, TableOptions table, WriteOptions options = {});
  // Erases all keys of a table, which is no longer ordered afterwards. Table::clear() keeps it
  // ordered.
  //
  // Blocks. Errors: as a write.
  Status drop_table(std::string_view name, WriteOptions options = {});

  // Applies `batch` as one transaction.
  //
  // Blocks; not to be called from a callback.
  // Cost: one round trip to a majority, and one to the leader if that is another node; shared by
  // concurrent calls.
  // Not applied: kInvalid, kUnavailable, kJoining, kOverloaded, kOutOfMemory.
  // Perhaps applied: kUnknownOutcome.
  Result<BatchResult> commit(Batch batch, WriteOptions options = {});
  void commit(Batch batch, WriteOptions options, Callback<Result<BatchResult>> callback);
  // Many transactions, handed over at once and in this order; one callback each.
  struct Call {
    Batch batch;
    Callback<Result<BatchResult>> callback;
    // The timeout restarts whenever this node applies one of its own writes. So the call does not
    // fail because of the work that is queued ahead of it.
    bool restarts_timeout = false;
  };
  void commit(std::vector<Call> calls, WriteOptions options);

  // Runs `program`, which reads anything, as of one moment, and edits anything; then all of it
  // takes effect at one point, where everything that it read is still so. If something is not, it
  // runs again, after a pause that grows, until the deadline. So the moment may be an old one, of
  // before what other nodes acknowledged, but then that run has no effect. Strictly serializable.
  // Returns the revision of its edits; 0 if it changed nothing, for which nothing is sent while
  // this node holds a lease.
  //
  // `program` runs in the calling thread (the callback form: on the node's thread), once or more:
  // all that it does but through its Attempt has to bear that. If it throws, nothing is applied,
  // and the exception reaches the caller (the callback form: kInvalid). It may call this node's
  // other functions, which see nothing of its edits; their own effects last, whatever becomes of
  // this. While it runs, memory that writers give up is kept.
  //
  // To abort, `program` returns a Status or a Result<T> that is an error. Nothing is applied then,
  // and the call returns that error unchanged. It does so only when it knows that the run has read
  // current data; otherwise `program` runs again. Any other result of `program` is ignored.
  //
  // Blocks; not to be called from a callback. Cost: as commit(), for each attempt.
  // Not applied: kInvalid, it read or edited more than a batch may have; kUnavailable, also if
  // other writes came between until the deadline; kJoining, kOverloaded, kOutOfMemory. Perhaps
  // applied: kUnknownOutcome.
  Result<uint64_t> transact(const std::function<void(Attempt&)>& program,
                            WriteOptions options = {});
  void transact(std::function<void(Attempt&)> program, WriteOptions options,
                Callback<Result<uint64_t>> callback);
  template <detail::ReturnsStatus<Attempt&> Function>
  Result<uint64_t> transact(Function&& program, WriteOptions options = {}) {
    return transact_fallible(Fallible<Attempt&>(std::forward<Function>(program)).function, options);
  }
  template <detail::ReturnsStatus<Attempt&> Function>
  void transact(Function&& program, WriteOptions options, Callback<Result<uint64_t>> callback) {
    transact_fallible(Fallible<Attempt&>(std::forward<Function>(program)).function, options,
                      std::move(callback));
  }
  // For who commits what comes of it without transact(). As moment(): perhaps stale.
  Attempt attempt() const;

  // True if this node may answer a read of `keys` of `table` from its memory now: a Moment taken
  // afterwards is a linearizable read of them. It holds a read lease, and no write of them is under
  // way. False says nothing: use fence(). kLeader and kQuorum are always false, kStale true.
  //
  // Any thread. Does not block; costs a reading of the clock and some loads. It sends nothing,
  // unless a key is past its deadline: then its removal is started, which fence() waits for.
  bool may_read(std::string_view table, std::string_view key, ReadOptions options = {}) const;
  bool may_read(std::string_view table, std::span<const std::string_view> keys,
                ReadOptions options = {}) const;
  // The same for any keys of one table, as for a range or a scan; and for all tables.
  bool may_read_table(std::string_view table, ReadOptions options = {}) const;
  bool may_read_all(ReadOptions options = {}) const;

  // When it is OK, this node's memory holds every write that was acknowledged, by whichever node,
  // before the call: a Moment taken afterwards is a linearizable read.
  //
  // Blocks; not to be called from a callback. (The callback form may call back at once, in the
  // caller.)
  // Cost: nothing but may_read_all() while this node holds a lease and no write is under way; until
  // it is over if one is; else one round trip to the leader, and perhaps from there to a majority,
  // shared by concurrent calls.
  // Errors: kUnavailable, kJoining, kOverloaded.
  Status fence(ReadOptions options = {});
  void fence(ReadOptions options, Callback<Status> callback);

  // What this node has applied, at once. Without a fence before it, a stale read. Any thread.
  Moment moment() const;

  // What this node is and does, knows of the members, has applied, and what tables it has; each
  // as of one moment between two passes of its thread. Told in any state, also without a cluster.
  // members() of the leader are followed by those that want to become one (kJoining); they are not
  // counted in NodeStatus::members.
  //
  // Blocks, until the next pass; not to be called from a callback.
  // Cost: the node's thread stops for it; tables() for each table.
  // Errors: kOverloaded, too many calls wait at this node; kUnavailable, it has stopped.
  Result<NodeStatus> status() const;
  void status(Callback<Result<NodeStatus>> callback) const;
  Result<std::vector<Member>> members() const;
  void members(Callback<Result<std::vector<Member>>> callback) const;
  Result<Digest> digest() const;
  void digest(Callback<Result<Digest>> callback) const;
  Result<std::vector<TableInfo>> tables() const;
  void tables(Callback<Result<std::vector<TableInfo>>> callback) const;

  // From now on `listener` hears what happens in the cluster, as this node sees it; first, what
  // there is. Looked at with each heartbeat (a tenth of failover_after): what came and went in
  // between is not told. Called on the node's thread; must not block. It is called until the
  // Listening goes; that of on_event(), as long as the node is there.
  //
  // Does not block. Errors: kOverloaded, the node has 64 listeners, or too many calls wait at it;
  // kUnavailable, it has stopped.
  Result<Listening> listen(std::function<void(const Event&)> listener);
  Status on_event(std::function<void(const Event&)> listener);

  // One that keys can belong to, from now on (owner.h). `lost` is called at most once, when it has
  // lost what it had, on the node's thread, and must not block; then take another.
  //
  // Does not block. Errors: kUnavailable, the node is not here, or distrusts its clock.
  Result<Owner> owner(std::function<void()> lost = nullptr);

  // Publishes `text` on `channel`: Batch::publish() alone. Returns how many subscribers it reaches.
  //
  // Blocks; not to be called from a callback. Cost and errors: as commit().
  Result<uint64_t> publish(std::string_view channel, std::string_view text,
                           WriteOptions options = {});
  void publish(std::string_view channel, std::string_view text, WriteOptions options,
               Callback<Result<uint64_t>> callback);

  // From now on, and until the Subscription goes, `listener` hears each message once that is
  // published on `channel`, by whichever node, in one order for all, and when this node's memory
  // has all that was written before it. It is called on the node's thread, and must not block.
  //
  // What it hears last may be a failure, kUnavailable or kJoining: this node fell behind, was taken
  // out, or has stopped, so that messages may have been missed. Then subscribe again, once
  // wait_until_ok() says so, and look at the data anew.
  //
  // Does not block. Errors: kJoining, the node is not part of a cluster yet; kInvalid; kOverloaded,
  // it has too many subscriptions; kUnavailable, it has stopped.
  Result<Subscription> subscribe(std::string_view channel, Callback<Result<Message>> listener,
                                 ChannelKind kind = ChannelKind::kPlain);

  // From now on, and until the Watch goes, `listener` hears each change once, in order, of all
  // tables. (Table::watch: of a key, or of a prefix.) Listeners take turns on a thread that is
  // theirs alone: one may block, and call this node, but not stop it; while it takes its time the
  // others wait, and the node does not.
  //
  // What it hears last may be a failure: kUnavailable or kJoining, this node fell behind and took
  // over a whole state, was taken out, or has stopped; kOverloaded, it was so slow that changes are
  // not kept any more which it had not heard. Then watch again, after the last place, here or
  // elsewhere.
  //
  // Blocks only for a place that this node has not seen yet, for about a round trip.
  // Errors: kInvalid, what came after that place is not known here any more, or it is another
  // cluster's: take a Moment, look at all that matters, and watch after Moment::revision();
  // kJoining, the node is not part of a cluster yet; kOverloaded, it has too many watches;
  // kUnavailable.
  Result<Watch> watch(Callback<Result<Change>> listener, WatchOptions options = {});
  // Up to which this node has seen all changes: who watches after it hears all later ones.
  Place place() const;

  // How many subscribe to just that in the whole cluster; and to what anybody does. Nodes tell each
  // other with their heartbeats. Any thread; does not block.
  uint64_t subscribers(std::string_view channel, ChannelKind kind = ChannelKind::kPlain) const;
  void subscribed(
      ChannelKind kind,
      const std::function<void(std::string_view name, uint64_t subscribers)>& each) const;

  // How many other nodes hold everything that this node has applied by now (Redis' WAIT).
  // Ends at `wanted`, or at the timeout, with the number reached.
  void wait_for_copies(size_t wanted, std::chrono::nanoseconds timeout,
                       Callback<Result<size_t>> callback) const;

  // Which nodes have synced everything that this node has applied by now (Redis' WAITAOF).
  // Ends at `wanted`, or at the timeout, with what was reached.
  void wait_for_syncs(SyncedNodes wanted, std::chrono::nanoseconds timeout,
                      Callback<Result<SyncedNodes>> callback) const;

  // Writes a snapshot to this node's data directory, which shortens the log and the next start.
  // Durability does not depend on it, and the node also does it by itself.
  //
  // Blocks; not to be called from a callback. Cost: all the data is written.
  // Errors: kInvalid, there is no data directory; kUnavailable, the disk is full or not in use yet;
  // kJoining, kOverloaded.
  Status save();
  void save(Callback<Status> callback);

  // Replaces NodeOptions::memory_bytes_max of this node until it stops; SIZE_MAX means no limit.
  // The lowest limit of all members applies to the cluster.
  //
  // Blocks; not to be called from a callback. Cost: two writes.
  // Errors: kInvalid, less than 1 MiB; the others as commit().
  Status set_memory_limit(size_t bytes, WriteOptions options = {});
  void set_memory_limit(size_t bytes, WriteOptions options, Callback<Status> callback);

  // Takes the member called `name` out of the cluster: one that is dead, and will not come back.
  // (If it does, it joins anew.) It happens by itself after NodeOptions::evict_after.
  //
  // Blocks; not to be called from a callback. Cost: as a write.
  // Errors: kInvalid, there is no such member, or it is alive, or a majority of the voters that
  // would remain is not there; kUnavailable, no leader was there to ask; kUnknownOutcome, asked
  // for, not done before the deadline: it may be yet; kJoining, kOverloaded.
  Status evict(std::string_view name, WriteOptions options = {});
  void evict(std::string_view name, WriteOptions options, Callback<Status> callback);
  // Has the voter called `name` lead; no name: whoever is ready, but not who leads now. Writes wait
  // for some round trips.
  //
  // Blocks; not to be called from a callback.
  // Errors: kInvalid, there is no such voter, or it is silent or leaving; the others as above.
  Status transfer(std::string_view name = {}, WriteOptions options = {});
  void transfer(std::string_view name, WriteOptions options, Callback<Status> callback);

  // Has the cluster use at once what all its members understand, when the last older one has been
  // upgraded; it happens by itself after NodeOptions::evict_after. From then on no older version
  // can join.
  //
  // Blocks; not to be called from a callback.
  // Errors: kInvalid, somebody runs an older version, or holds it back: says who; the others as
  // above.
  Status raise(WriteOptions options = {});
  void raise(WriteOptions options, Callback<Status> callback);

  // Recovers from a permanent loss of quorum. Call it on any survivor: the one with the most data
  // continues as a cluster of one, with a new id, which the other survivors and new nodes join.
  // Refused while a leader or a majority is there, and unless `others_are_dead`: then the refusal
  // says which nodes are missing, and until when the data is complete. Writes that only the missing
  // nodes had are lost.
  //
  // Blocks, for two to four election timeouts; not to be called from a callback. Returns a report
  // for people. Errors: kInvalid, refused, with the reason; kUnknownOutcome, the best survivor
  // stopped answering and may have recovered (kUnavailable without `others_are_dead`).
  Result<std::string> recover(bool others_are_dead);
  void recover(bool others_are_dead, Callback<Result<std::string>> callback);

  // HOST:PORT where peers reach this node (the port that was picked, if 0 was asked for).
  std::string address() const;
  std::string name() const;

 private:
  friend class Table;
  friend class TableAccess;
  struct Inside;
  explicit Node(std::unique_ptr<Inside> inside);
  Result<uint64_t> transact_fallible(std::function<Status(Attempt&)> program, WriteOptions options);
  void transact_fallible(std::function<Status(Attempt&)> program, WriteOptions options,
                         Callback<Result<uint64_t>> callback);
  std::shared_ptr<Inside> inside_;  // shared with the handles
};

}  // namespace ram
