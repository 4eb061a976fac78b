// Snapshot transfer (docs/internals/snapshot-transfer.md): sends snapshots to joiners and to
// members that fell behind the log, fetches one for this node, and slows writers so that transfers
// finish.
//
// It hands a complete snapshot to its owner, which installs it.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/local_node.h"
#include "node/snapshots/backpressure.h"
#include "node/snapshots/remains.h"
#include "node/snapshots/snapshot_fetch.h"
#include "node/snapshots/state_transfer.h"

namespace ram::node {

class SnapshotTransfer {
 public:
  // What it needs from the membership.
  struct Members {
    std::function<bool(NodeId)> is_leaving;
    std::function<bool(NodeId)> has_crashed;
    std::function<bool(NodeId)> is_reachable;
    // This node may be removed at any moment.
    std::function<bool()> is_about_to_exit;
    // An abandoned snapshot named a member at this address.
    std::function<void(const std::string& address)> on_seen;
  };
  struct Snapshot {
    consensus::SnapshotToken token;
    std::unique_ptr<machine::Machine> machine;
    std::unique_ptr<store::Store> store;
  };

  // `node` and `remains` outlive this object.
  SnapshotTransfer(LocalNode& node, Remains& remains, Members members);

  // The node has entered a cluster.
  void enter();
  // Ends all transfers without telling anybody.
  void stop();
  // Ends all transfers, and tells the receivers why.
  void abandon(const char* reason);
  Backpressure& backpressure() { return backpressure_; }
  const Backpressure& backpressure() const { return backpressure_; }

  // ---- receiving ----

  // The replica needs the snapshot of `token`. The next turn_fetching() asks for it.
  void want(const consensus::SnapshotToken& token, NodeId from) { fetch_.want(token, from); }
  void turn_fetching(Instant now);
  void ask_for_state(Instant now, const std::string& source, LogIndex at_least);
  // With each heartbeat.
  void keep_fetching(Instant now);
  bool is_fetching() const { return fetch_.under_way(); }
  std::string describe_fetch() const { return fetch_.describe(); }
  size_t arriving_bytes() const { return fetch_.held_bytes(); }
  uint64_t pieces_received() const { return pieces_received_; }  // of all snapshots
  // When a live node was last sending this member a snapshot.
  Instant last_served_at() const { return served_at_; }
  // In each pass. While `must_wait`, each request for more pieces is delayed.
  void pace_fetch(Instant now, bool must_wait) {
    fetch_.pace(now, must_wait ? node_.timeouts().election : Duration());
  }
  bool has_arrived() const { return fetch_.complete(); }
  // Requires: has_arrived(). Returns nothing if it is invalid, too old or not `wanted`.
  std::optional<Snapshot> take(bool wanted);

  // The state is as new as the replica's token. With a disk, the install ends once that is saved.
  void finish_install(Instant now);

  // ---- sending ----

  // In each pass. True: there is more to do at once.
  bool give_out_states();
  bool may_send_snapshots(Instant now) const;
  // With each heartbeat.
  void keep_sending(Instant now);
  void stop_sending(const char* reason) { source_.drop_all(reason, to_receivers()); }
  void report_transfers(Instant now);

  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const StateRequest& request);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StatePiece& piece);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const StateRefusal& refusal);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StateComing& coming);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const TransferReport& report);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Pace& pace);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const StableOnceTold& told);

 private:
  // A request to another node while the source is lost. The fetch is kept until that node accepts.
  struct Alternative {
    Nonce transfer;
    std::string source;
    Instant asked;
  };

  StateSource::Rules source_rules() const;
  size_t state_window_bytes() const;
  StateSource::Frozen freeze() const;
  StateSource::Send to_receivers();
  std::string next_source(Instant now);
  void broadcast_stable_index(LogIndex wanted);
  void give_up_fetching();
  bool is_source_lost(Instant now) const;
  void ask_alternative(Instant now);
  void cancel_alternative();
  // A source has accepted `transfer`. Switches to it, if it is the alternative.
  void on_offer(Instant now, Nonce transfer);

  LocalNode& node_;
  Remains& remains_;
  const Members members_;
  StateSource source_;
  SnapshotFetch fetch_;
  std::optional<Alternative> alternative_;  // only beside a fetch
  Instant served_at_{};
  uint64_t pieces_received_ = 0;
  Backpressure backpressure_;
};

}  // namespace ram::node
