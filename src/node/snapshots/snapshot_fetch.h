// Receives a snapshot (state_transfer.h) from one member at a time. Decides when to repeat a
// request, and when to abandon the transfer.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "consensus/message.h"
#include "machine/snapshot_codec.h"
#include "node/peer/peers.h"
#include "node/snapshots/remains.h"
#include "node/snapshots/state_transfer.h"
#include "store/store_slot.h"

namespace ram::node {

class SnapshotFetch {
 public:
  // An abandoned snapshot goes to `slot` and `remains`, which free it incrementally.
  SnapshotFetch(size_t window_bytes, Peers& peers, store::StoreSlot& slot, Remains& remains,
                Log& log)
      : window_bytes_(window_bytes), peers_(peers), slot_(slot), remains_(remains), log_(log) {}

  // Raft needs the snapshot of `token`, which `from` sent.
  struct Wanted {
    consensus::SnapshotToken token;
    NodeId from;
  };
  void want(const consensus::SnapshotToken& token, NodeId from) { wanted_ = {token, from}; }
  std::optional<Wanted> take_wanted() { return std::exchange(wanted_, std::nullopt); }

  // Asks the node at `source` for a snapshot as of `at_least` or later. Requires: !under_way().
  void begin(Instant now, Nonce transfer, const std::string& source, LogIndex at_least);
  bool under_way() const { return fetch_.has_value(); }
  // Returns a different one of `sources` each time, or an empty string if there are none.
  std::string next_of(const std::vector<std::string>& sources);

  // ---- incoming messages ----

  // Returns false if the transfer must be abandoned. `loaded` sees each accepted piece, in order.
  bool on_piece(Instant now, const Peer& from, const StatePiece& piece,
                const StateReceiver::Take& loaded);
  // on_piece() has returned false because the snapshot's level is below kLevelStoredMin.
  bool is_too_old() const { return fetch_ && fetch_->loader->is_too_old(); }
  void on_word(Instant now, Nonce transfer);
  bool is(Nonce transfer) const { return fetch_ && fetch_->receiver.nonce() == transfer; }
  // Call it with each heartbeat. Returns false if the transfer has stalled and must be abandoned.
  bool beat(Instant now, const Timeouts& timeouts);

  // From now on, a request for more pieces leaves only after `delay`. Sends one that is due.
  void pace(Instant now, Duration delay);
  size_t held_bytes() const { return fetch_ ? fetch_->store->held_bytes() : 0; }

  // ---- completion ----

  // The whole snapshot has arrived.
  bool complete() const { return fetch_ && fetch_->loader->complete(); }
  // Requires: under_way().
  const StateOrigin& origin() const { return fetch_->receiver.origin(); }
  Nonce nonce() const { return fetch_->receiver.nonce(); }
  LogIndex at_least() const { return fetch_->receiver.at_least(); }
  const std::string& source() const { return fetch_->source; }
  // The source has answered; and when it last did so.
  bool is_accepted() const { return heard() > fetch_->receiver.begun(); }
  Instant heard() const { return fetch_->receiver.heard(); }
  std::string describe() const;  // for operators
  // Requires: complete(), once.
  std::unique_ptr<machine::Machine> take_machine() { return fetch_->loader->take(); }
  // Ends the transfer, and returns the store of the machine from take_machine().
  std::unique_ptr<store::Store> end();
  void give_up();

 private:
  struct Fetch {
    StateReceiver receiver;
    std::string source;  // its address
    std::unique_ptr<store::Store> store;
    std::unique_ptr<machine::StateLoader> loader;
    Instant delayed_since = kNever;  // since when a request is delayed; kNever: none is
  };

  const size_t window_bytes_;  // in flight
  Peers& peers_;
  store::StoreSlot& slot_;
  Remains& remains_;
  Log& log_;
  std::optional<Wanted> wanted_;
  std::optional<Fetch> fetch_;
  uint64_t sources_tried_ = 0;
  Duration delay_{};
};

}  // namespace ram::node
