// Who listens at this node: to messages and to events of keys (channels/subscriptions.h), and to
// all that changes (changes/watches.h, node/blocking/waiters.h).
//
// They are told what a record says when it is visible. Where something was missed, since a state
// took the place of entries, or the cluster is another, all of them end, and hear why.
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

  // Subscriptions and watches may take a share of it.
  void set_memory_limit(size_t bytes) {
    audience_.set_memory_limit(bytes);
    watches_.set_memory_limit(bytes);
  }

  // ---- a state ----

  // This node is a member of `cluster` from now on, with a state as of `revision`.
  void enter(ClusterId cluster, Revision revision);
  // Call this before the store of the cluster to enter becomes visible. Then a reader that sees
  // that store, and afterwards asks for the node's position, is not told the former cluster.
  void prepare_to_enter() { watches_.history().forget_cluster(); }
  // A newer one, as of `revision`, took the place of entries.
  void on_state(ClusterId cluster, Revision revision);
  // This node goes on without the others.
  void on_recovery();
  // The row `self` of a shard may have changed.
  void follow_shard(const machine::Machine& machine);
  // This incarnation is over.
  void close();

  // ---- a record ----

  // `record` is about to be applied by `machine`. Who is to hear of it meanwhile; null: nobody is.
  machine::ChangeSink* begin(const SharedBytes& record, const machine::Machine& machine);
  // While the log is replayed from the disk, subscribers are told nothing.
  void set_replaying(bool is_replaying) { is_replaying_ = is_replaying; }
  // It was applied.
  void end();
  // And is visible. `record` is still there.
  void tell();
  bool has_messages() const { return !deeds_.empty(); }
  // So are all that were visible in this pass.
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
  // Bounds history_bytes(), at once and until the next call. The newest record's changes stay.
  void bound_history(size_t real_bytes) { watches_.history().bound(real_bytes); }
  // Frees at most `count` allocations that the history has released. True: there are more.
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
  bool has_unserved_keys_ = false;  // nobody hears of their changes
  SlotRange served_ = kAllSlots;
  SlotRange owned_ = kAllSlots;                // with the slots of a granted child
  const machine::Machine* machine_ = nullptr;  // of the record at hand
  const SharedBytes* record_ = nullptr;
  std::vector<value::KeyEffect> deeds_;  // in it, messages too, and not told yet
};

}  // namespace ram::node
