// A state on its way to this node (state_transfer.h), from one member at a time: what is asked for
// again, and when it is given up.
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
  // What is given up goes to `slot` and `remains`, which free it in small pieces.
  SnapshotFetch(size_t window_bytes, Peers& peers, store::StoreSlot& slot, Remains& remains,
                Log& log)
      : window_bytes_(window_bytes), peers_(peers), slot_(slot), remains_(remains), log_(log) {}

  // The engine needs the state of `token`, which `from` named.
  struct Wanted {
    consensus::SnapshotToken token;
    NodeId from;
  };
  void want(const consensus::SnapshotToken& token, NodeId from) { wanted_ = {token, from}; }
  std::optional<Wanted> take_wanted() { return std::exchange(wanted_, std::nullopt); }

  // Asks the node at `source` for a state as of `at_least` or later. Requires: nothing is under
  // way.
  void begin(Instant now, Nonce transfer, const std::string& source, LogIndex at_least,
             machine::StateLoader::Order order);
  bool under_way() const { return fetch_.has_value(); }
  // One of `sources`, another each time; empty: there are none.
  std::string next_of(const std::vector<std::string>& sources);

  // ---- what arrives ----

  // False: it is to be given up. `loaded` sees each piece that was taken in, in order.
  bool on_piece(Instant now, const Peer& from, const StatePiece& piece,
                const StateReceiver::Take& loaded);
  void on_word(Instant now, Nonce transfer);
  bool is(Nonce transfer) const { return fetch_ && fetch_->receiver.nonce() == transfer; }
  // With each heartbeat. False: it does not come, and is to be given up.
  bool beat(Instant now, const Timeouts& timeouts);

  // From now on, a request for more pieces leaves only after `delay`. Sends one that is due.
  void pace(Instant now, Duration delay);
  size_t held_bytes() const { return fetch_ ? fetch_->store->held_bytes() : 0; }
  // Of any transfer.
  Instant last_piece_at() const { return last_piece_at_; }

  // ---- its end ----

  // All of it is here.
  bool complete() const { return fetch_ && fetch_->loader->complete(); }
  // Requires: under_way().
  const StateOrigin& origin() const { return fetch_->receiver.origin(); }
  LogIndex at_least() const { return fetch_->receiver.at_least(); }
  const std::string& source() const { return fetch_->source; }
  std::string describe() const;  // for people
  // Requires: complete(), once.
  std::unique_ptr<machine::Machine> take_machine() { return fetch_->loader->take(); }
  // It is taken in: the store of that machine.
  std::unique_ptr<store::Store> end();
  void give_up();

 private:
  struct Fetch {
    StateReceiver receiver;
    std::string source;  // its address
    std::unique_ptr<store::Store> store;
    std::unique_ptr<machine::StateLoader> loader;
    Instant delayed_since = kNever;  // a request; kNever: none is delayed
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
  Instant last_piece_at_{};
};

}  // namespace ram::node
