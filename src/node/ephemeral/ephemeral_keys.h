// Removes ephemeral keys whose owner (ram/owner.h) is gone. Each node removes the keys of its own
// owners that have ended. The leader also removes the keys of the owners at unreachable nodes. A
// node notifies its owners of the loss before any other node may remove their keys (owner_lease.h).
//
// The removals are ordinary writes (sweep.h). They are sent one at a time, so each is computed from
// the result of the previous one.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "lease/pause_witness.h"
#include "machine/machine.h"
#include "node/ephemeral/loss_watch.h"
#include "node/ephemeral/owner_lease.h"
#include "node/ephemeral/sweep.h"
#include "node/membership/admission.h"
#include "node/membership/silence_marks.h"
#include "node/reads/fences.h"
#include "node/writes/own_records.h"
#include "owners/owners.h"
#include "ram/status.h"
#include "store/store_slot.h"

namespace ram::node {

class EphemeralKeys {
 public:
  // `owners` may be null if the node never has owners. `again` makes the node run another pass.
  EphemeralKeys(NodeId self, std::shared_ptr<owners::Owners> owners, const SilenceMarks& marks,
                Log& log, std::function<void()> again);
  ~EphemeralKeys();
  EphemeralKeys(const EphemeralKeys&) = delete;
  EphemeralKeys& operator=(const EphemeralKeys&) = delete;

  // Owner::holds() counts the time that the host's clock shows as missed. `witness` outlives this.
  void count_pauses(const lease::PauseWitness& witness);

  struct Rules {
    Duration timeout{};    // cluster-wide: the keys of a node that is silent this long are removed
    Duration lease{};      // how long local owners keep their keys after a proof of contact
    Duration ask_every{};  // the interval between requests for such a proof
  };
  // Call it when this node becomes a member of a cluster with these rules.
  void enter(const Rules& rules) { rules_ = rules; }

  // ---- the owners at this node ----

  // Call it once in each pass. `why_lost` is the reason why the owners cannot keep their keys, or
  // null if there is none.
  void watch(Instant now, const char* why_lost, FenceAsker& asker);
  void lose_all(const std::string& why);
  // This node's clock may have stood still for `gap`. That counts like a pause of the process.
  void on_uncounted_time(Instant now, Duration gap);
  // Ends the owners of keys in stopped or unserved slots. Call it before a read barrier passes the
  // change: a split's child counts the owner timeout from its election, so no later proof holds.
  void follow_shard(const machine::Machine& machine);
  // When the owners lose their keys unless a leader answers first; kNever if there are no owners.
  Instant next_deadline() const;

  // Whether a write may be accepted. Returns kInvalid if it names an owner that does not exist at
  // this node, because nothing would ever remove that key.
  Status admit(std::string_view transaction) const;

  // Returns the sink for a record of `origin` that is about to be applied. The sink forwards every
  // change to `next`. Both may be null.
  machine::ChangeSink* begin_record(NodeId origin, machine::ChangeSink* next) {
    return lease_.is_held() ? losses_.begin(origin, next) : next;
  }
  LossWatch& losses() { return losses_; }

  // ---- removing the keys of ended owners ----

  // Some local owners have ended, and all their writes have been submitted.
  void end_owners();
  // The owners of this earlier incarnation have died with it, so their keys need no timeout.
  void on_owners_dead(NodeId origin) {
    if (!origin || origin == self_) return;
    dead_origin_ = origin;
    is_due_ = true;
  }
  // Call it with each heartbeat, to check for more keys to remove.
  void beat() { is_due_ = true; }

  struct Surroundings {
    const machine::Machine& machine;
    const store::StoreSlot& slot;
    const Admission& admission;  // at the leader, it knows which nodes are silent
    OwnRecords& own;
    FenceAsker& asker;
    Term leads_in;  // the term that this node leads and has committed an entry in; else 0
    bool leaves;    // this node is leaving, and must leave no ephemeral keys behind
  };
  // Call it once in each pass in which writes may be sent.
  void turn(Instant now, const Surroundings& node);

 private:
  void lose(uint64_t owner);
  size_t end_all_owners();
  bool is_marked() const { return marks_.is_marked(self_); }
  void clear_mark(OwnRecords& own);
  bool is_given_up(Instant now, NodeId origin, const Surroundings& node) const;
  Instant led_until(const Surroundings& node) const;
  void confirm_leadership(Instant now, const Surroundings& node);
  NodeId next_node_to_sweep(Instant now, const Surroundings& node);
  void propose(std::string transaction, OwnRecords& own, std::function<void(bool is_applied)> then);

  const NodeId self_;
  const std::shared_ptr<owners::Owners> owners_;
  const SilenceMarks& marks_;
  Log& log_;
  const std::function<void()> again_;
  Rules rules_;
  const lease::PauseWitness* witness_ = nullptr;  // null without the host's clock

  OwnerLease lease_;
  LossWatch losses_;
  bool clears_mark_ = false;  // a write that clears the silence mark is in flight
  bool has_logged_why_lost_ = false;

  bool has_ended_owners_ = false;    // local owners have ended, perhaps with writes in flight
  bool needs_own_sweep_ = false;     // this node's rows are swept until a sweep finds nothing
  size_t rows_after_own_sweep_ = 0;  // the rows that remained after that sweep
  bool is_due_ = false;              // other nodes' rows may need a sweep
  NodeId dead_origin_;
  Sweep sweep_;
  bool proposes_ = false;  // a write for a sweep is in flight

  Instant led_until_{};  // a quorum confirmed that this node led until then, in term led_in_
  Term led_in_;
  bool is_confirming_leadership_ = false;
};

}  // namespace ram::node
