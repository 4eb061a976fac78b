// Decides whether a request runs on this shard, waits for a split, or is redirected.
//
// Its view may be a turn old, so it only saves work. The checks that safety depends on come later:
// when the log applies a write, and after a read or an attempt has taken its snapshot. A request
// that fails there gets its reply from here too.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/hash_slot.h"
#include "ram/node.h"
#include "resp/exec/transaction.h"
#include "resp/registry/request_slots.h"
#include "resp/session/options.h"
#include "resp/session/shard_view.h"

namespace ram::resp {

class ShardRouter {
 public:
  // The references outlive this.
  ShardRouter(const Node& node, const Clock& clock, const FrontOptions& options)
      : node_(node), clock_(clock), options_(options) {}

  // Returns the shard's range if it is not the one that was returned last.
  std::optional<SlotRange> begin_turn();
  // Brings the view up to date. The functions below answer from it.
  void refresh();

  const ShardView& view() const { return view_; }
  // Empty `slots` stand for any slot of this shard.
  bool serves(SlotRange slots) const { return !served_.empty() && covers_slots(served_, slots); }
  // Whether another shard has some of them.
  bool has_moved(SlotRange slots) const;
  // If a request for these slots has to wait for a split, returns how soon to ask again.
  std::optional<Duration> hold_time(SlotRange slots) const;
  // The reply to a request that was not served, and waits no longer.
  std::string error_for(SlotRange slots) const;
  // Passes on the encoded reply to one of several requests that have run together.
  void write_reply(const Deferred& request, std::string_view encoded, Reply& reply) const;

 private:
  const Node& node_;
  const Clock& clock_;
  const FrontOptions& options_;
  ShardView view_;
  std::pair<uint64_t, uint64_t> revisions_;  // of the table's two keys
  SlotRange served_;
  SlotRange reported_ = kAllSlots;
  Instant changed_at_{};  // when this front first saw the shard's state
};

}  // namespace ram::resp
