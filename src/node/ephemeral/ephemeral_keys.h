// What becomes of keys that have owners (ram/owner.h): a node ends what its own leave, and, while
// it leads, what those of silent nodes do; and it tells its own before anybody else may do so
// (owner_lease.h).
//
// What is to go is removed by ordinary writes (sweep.h), one after the other: each looks at what
// the one before left.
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
  // `owners` may be null: there never are any. `again` has the node make another pass.
  EphemeralKeys(NodeId self, std::shared_ptr<owners::Owners> owners, const SilenceMarks& marks,
                Log& log, std::function<void()> again);

  struct Rules {
    Duration timeout{};  // of the cluster: what a node's owners have goes when it is silent so long
    Duration lease{};    // after a proof that it was not, our owners have theirs for that time
    Duration ask_every{};  // for such a proof
  };
  // This node is a member of a cluster that has these.
  void enter(const Rules& rules) { rules_ = rules; }

  // ---- our owners ----

  // Once in each pass. `why_lost`: they cannot keep what they have; null: nothing speaks against
  // it.
  void watch(Instant now, const char* why_lost, FenceAsker& asker);
  void lose_all(const std::string& why);
  // This node's clock may have stood still for `gap`. That counts like a pause of the process.
  void on_uncounted_time(Instant now, Duration gap);
  // Ends the owners of keys in stopped or unserved slots. Call it before a read barrier passes the
  // change: a split's child counts the owner timeout from its election, so no later proof holds.
  void follow_shard(const machine::Machine& machine);
  // When they lose what they have, if no leader answers until then; kNever: there are none.
  Instant next_deadline() const;

  // Whether a write may be taken in. kInvalid: it names an owner that is not here, or not any more:
  // nothing would end that key.
  Status admit(std::string_view transaction) const;

  // The sink for a record of `origin` that is about to be applied; it passes all on to `next`. Both
  // may be null.
  machine::ChangeSink* begin_record(NodeId origin, machine::ChangeSink* next) {
    return lease_.is_held() ? losses_.begin(origin, next) : next;
  }
  LossWatch& losses() { return losses_; }

  // ---- what owners leave ----

  // Some of ours have gone, and all that they wrote was handed in.
  void end_owners();
  // The owners of this earlier incarnation have died with it, so their keys need no timeout.
  void on_owners_dead(NodeId origin) {
    if (!origin || origin == self_) return;
    dead_origin_ = origin;
    is_due_ = true;
  }
  // With each heartbeat: there may be more to remove.
  void beat() { is_due_ = true; }

  struct Surroundings {
    const machine::Machine& machine;
    const store::StoreSlot& slot;
    const Admission& admission;  // knows who is silent, where this node leads
    OwnRecords& own;
    FenceAsker& asker;
    Term leads_in;  // and has an entry of that term committed; none: it does not lead
    bool leaves;    // nothing of ours is to stay
  };
  // Once in each pass in which writes may be sent.
  void turn(Instant now, const Surroundings& node);

 private:
  void lose(uint64_t owner);
  size_t end_all_owners();
  bool is_marked() const { return marks_.is_marked(self_); }
  void clear_mark(OwnRecords& own);
  bool is_given_up(Instant now, NodeId origin, const Surroundings& node) const;
  Instant led_until(const Surroundings& node) const;
  void make_sure_of_leading(Instant now, const Surroundings& node);
  NodeId whose_rows_are_due(Instant now, const Surroundings& node);
  void propose(std::string transaction, OwnRecords& own, std::function<void(bool is_applied)> then);

  const NodeId self_;
  const std::shared_ptr<owners::Owners> owners_;
  const SilenceMarks& marks_;
  Log& log_;
  const std::function<void()> again_;
  Rules rules_;

  OwnerLease lease_;
  LossWatch losses_;
  bool clears_mark_ = false;  // a write for that is under way
  bool has_logged_why_lost_ = false;

  bool have_ended_ = false;   // some of ours, perhaps with writes on their way
  bool own_are_due_ = false;  // ours are looked through until nothing is found
  size_t own_kept_ = 0;       // rows that were left then
  bool is_due_ = false;       // others' may be
  NodeId dead_origin_;
  Sweep sweep_;
  bool proposes_ = false;  // something for a sweep is under way

  Instant led_until_{};  // as a majority confirmed, in term led_in_
  Term led_in_;
  bool asks_who_leads_ = false;
};

}  // namespace ram::node
