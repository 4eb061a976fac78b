// For tests: the replicated state of a cluster, without replication. Each transaction is applied at
// once, by the real state machine on a real store. Time advances only when the test says so.
//
// So it supports every operation on keys. fake_node.h is the node in front of it.
//
// Use it from one thread at a time, except that a Reading may use slot() concurrently.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/batch_access.h"
#include "base/clock.h"
#include "base/cluster_time.h"
#include "base/ids.h"
#include "base/shard_rows.h"
#include "changes/watches.h"
#include "channels/subscriptions.h"
#include "machine/change_sink.h"
#include "machine/machine.h"
#include "ram/batch.h"
#include "ram/node.h"
#include "ram/status.h"
#include "store/store_slot.h"

namespace ram {

class FakeCluster final : private machine::ReplySink, private machine::ChangeSink {
 public:
  FakeCluster();

  Result<BatchResult> commit(Batch batch);
  // Like commit(), for an encoded transaction (value/transaction_codec.h).
  Result<BatchResult> apply(HeadroomBuffer transaction);
  void set_shard(const ShardSelf& self, const ShardMap& rows);
  // The reply to the last transaction that was applied.
  const value::Reply& last_reply() const { return reply_; }

  // Advances the time. An expired key stays until remove_due() removes it.
  void pass(std::chrono::milliseconds time);
  // Removes the expired keys, as a leader would. Returns their number.
  size_t remove_due();

  const store::StoreSlot& slot() const { return slot_; }
  store::StoreSlot& slot() { return slot_; }
  channels::Subscriptions& audience() { return *audience_; }
  // Watches are notified at once, unless the test turns that off with tell_at_once().
  changes::Watches& watches() { return *watches_; }
  void tell_at_once(bool at_once) { tells_at_once_ = at_once; }
  void miss_changes();
  WallMs wall() const { return wall_; }
  const machine::Machine& machine() const { return machine_; }
  std::vector<TableInfo> tables() const;
  uint64_t size(std::string_view table) const;

 private:
  void on_reply(Sequence sequence, const value::Reply& reply) override;
  void on_gap(Sequence first, Sequence last) override;
  void on_published(const value::Operation& message) override;
  bool hears_deeds() const override { return machine_.key_events().any(); }
  void on_done(const value::KeyEffect& deed) override { deeds_.push_back(deed); }
  void on_changed(Revision revision, std::string_view table, std::string_view key,
                  const value::Cell& cell) override;
  void on_cleared(Revision revision, std::string_view table) override;

  store::StoreSlot slot_;
  machine::Machine machine_;
  Sequence last_;
  ElapsedMs elapsed_{1};
  WallMs wall_;
  const std::shared_ptr<channels::Subscriptions> audience_ =
      std::make_shared<channels::Subscriptions>();
  const std::shared_ptr<changes::Watches> watches_ =
      std::make_shared<changes::Watches>(size_t{1} << 20);
  bool tells_at_once_ = true;
  std::vector<value::KeyEffect> deeds_;  // of the current record, and its messages
  BatchAccess::Expected expected_;       // of the current batch
  value::Reply reply_;                   // to the last transaction applied
};

}  // namespace ram
