// Notifies the listeners at this node: subscribers to messages and keyspace events
// (channels/subscriptions.h), watches (changes/watches.h) and blocking calls
// (node/blocking/waiters.h).
//
// Listeners hear of a record once it is visible to readers. If the node skips records, because it
// installs a snapshot or joins another cluster, subscriptions and watches end with the reason.
//
// One thread.
#pragma once

#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/hash_slot.h"
#include "base/ids.h"
#include "changes/watches.h"
#include "channels/subscriptions.h"
#include "machine/change_sink.h"
#include "machine/machine.h"
#include "node/blocking/waiters.h"
#include "node/listeners/delta_history.h"
#include "node/listeners/paged_history.h"
#include "ram/status.h"

namespace ram::node {

class PublishForwarding;

class Listeners final : public machine::ChangeSink {
 public:
  // The arguments outlive this.
  Listeners(channels::Subscriptions& audience, changes::Watches& watches, Waiters& waiters,
            PublishForwarding& forwarding)
      : audience_(audience),
        watches_(watches),
        waiters_(waiters),
        forwarding_(forwarding),
        paged_(watches.history()),
        deltas_(watches.history()) {}

  bool is_empty() const { return waiters_.empty() && audience_.is_empty() && watches_.is_empty(); }
  bool has_waiters_or_watches() const { return !waiters_.empty() || !watches_.is_empty(); }

  // Subscriptions and watches may use a share of the memory limit.
  void set_memory_limit(size_t bytes) {
    audience_.set_memory_limit(bytes);
    watches_.set_memory_limit(bytes);
  }

  // ---- changes of the whole state ----

  // This node has become a member of `cluster`, with a store at `revision`.
  void enter(ClusterId cluster, Revision revision);
  // Call this before the new cluster's store becomes visible. Then a reader that sees that store,
  // and afterwards asks for the node's position, does not get a position in the former cluster.
  void prepare_to_enter() { watches_.history().forget_cluster(); }
  // The node has installed a snapshot at `revision`, and skipped the entries before it.
  void on_state(ClusterId cluster, Revision revision);
  // This node continues without the other members, after a loss of quorum.
  void on_recovery();
  // The row `self` of a shard may have changed.
  void follow_shard(const machine::Machine& machine);
  // This incarnation has ended.
  void close();

  // ---- applying a record ----

  // `machine` is about to apply `record`. Returns the sink for its changes, or null if there is no
  // listener.
  machine::ChangeSink* begin(const SharedBytes& record, const machine::Machine& machine);
  // While the log is replayed from disk, subscribers receive nothing.
  void set_replaying(bool is_replaying) { is_replaying_ = is_replaying; }
  // The record has been applied.
  void end();
  // The record is visible: delivers its messages and events. Requires: `record` is still alive.
  void tell();
  bool has_messages() const { return !deeds_.empty(); }
  // Wakes the watches for all records that became visible in this pass.
  void ring() { watches_.ring(); }

  // Compaction has moved blocks of the key's tree, and will free those of `old`.
  void on_tree_moved(std::string_view table, std::string_view key, const tree::Version& old,
                     const tree::Version& moved) {
    paged_.on_moved(table, key, old, moved);
  }

  // ---- the watch history's memory ----

  // The real bytes that the history holds, with what it pins and what give_back() has yet to free.
  size_t history_bytes() const { return watches_.history().real_bytes(); }
  // The part of history_bytes() that is log records, which the log may hold too.
  size_t history_pinned_record_bytes() const { return watches_.history().pinned_record_bytes(); }
  // Bounds history_bytes(), at once and until the next call. The newest record's changes are kept.
  void bound_history(size_t real_bytes) { watches_.history().bound(real_bytes); }
  // Frees at most `count` allocations that the history has released. Returns true if more remain.
  bool give_back(size_t count) { return watches_.history().give_back(count); }

 private:
  void on_published(const value::Operation& message) override;
  bool hears_deeds() const override;
  void on_done(const value::KeyEffect& deed) override;
  void on_changed(Revision revision, std::string_view table, std::string_view key,
                  const value::Cell& cell) override;
  void on_series_stored(const value::Cell& cell) override { paged_.on_series_stored(cell); }
  void on_cleared(Revision revision, std::string_view table) override;

  channels::Subscriptions& audience_;
  changes::Watches& watches_;
  Waiters& waiters_;
  PublishForwarding& forwarding_;
  PagedHistory paged_;
  DeltaHistory deltas_;
  bool is_replaying_ = false;
  bool is_shard_ = false;  // the shard table has `self`
  bool has_other_shards_ = false;
  bool has_unserved_keys_ = false;  // listeners do not hear of changes to those keys
  SlotRange served_ = kAllSlots;
  SlotRange owned_ = kAllSlots;                // with the slots of a granted child
  const machine::Machine* machine_ = nullptr;  // applies the current record
  const SharedBytes* record_ = nullptr;
  std::vector<value::KeyEffect> deeds_;  // its events and messages, not delivered yet
};

}  // namespace ram::node
