#include "node/ephemeral/ephemeral_keys.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/reason.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

// A row is stale if its key was written again. A node sweeps its own rows once they number this
// many plus twice what the last sweep left.
constexpr size_t kStaleRowsMin = 1'000;

}  // namespace

EphemeralKeys::EphemeralKeys(NodeId self, std::shared_ptr<owners::Owners> owners,
                             const SilenceMarks& marks, Log& log, std::function<void()> again)
    : self_(self),
      owners_(owners != nullptr
                  ? std::move(owners)
                  : std::make_shared<owners::Owners>([] { return Instant(); }, nullptr)),
      marks_(marks),
      log_(log),
      again_(std::move(again)),
      losses_(self, *owners_, [this](uint64_t owner) { lose(owner); }) {}

EphemeralKeys::~EphemeralKeys() {
  if (witness_ != nullptr) owners_->correct_clock(nullptr);
}

// ---- the owners at this node ----

void EphemeralKeys::count_pauses(const lease::PauseWitness& witness) {
  if (witness.devices().host_clock == nullptr) return;
  witness_ = &witness;
  owners_->correct_clock([&witness] { return witness.missed_until_now(); });
}

void EphemeralKeys::watch(Instant now, const char* why_lost, FenceAsker& asker) {
  if (owners_->is_empty()) {
    lease_.end();
    losses_.clear();
    return;
  }
  if (!lease_.is_held()) lease_.begin(now);
  const Instant until = next_deadline();
  if (why_lost != nullptr) {
    // The reason lasts until this node stops, and clients that retry make new owners all the time.
    if (std::exchange(has_logged_why_lost_, true)) {
      end_all_owners();
    } else {
      lose_all(why_lost);
    }
  } else if (now >= until) {
    lose_all(
        "no leader has answered this node for so long that its ephemeral keys may have new owners");
  } else {
    // A look takes from `until` what it adds to missed(), so it does not move the owners' deadline.
    owners_->vouch(witness_ == nullptr || until == kNever ? until : until + witness_->missed());
  }
  if (!lease_.wants_proof(now, rules_.ask_every)) return;
  lease_.ask(now);
  // The barrier needs a quorum: a leader that has handed over still answers from its lease, while
  // its successor already counts the owner timeout.
  asker.add(kNever, /*quorum=*/true,
            [this](const Status& status) { lease_.on_answer(status.ok() && !is_marked()); });
}

void EphemeralKeys::lose(uint64_t owner) {
  if (!owners_->lose(owner)) return;
  log_.info(
      "an ephemeral key expired, was evicted, or was changed by another client: its owner is told, "
      "and the owner's other keys are removed");
  end_owners();
}

// Any record from this node clears its silence mark.
void EphemeralKeys::clear_mark(OwnRecords& own) {
  if (std::exchange(clears_mark_, true)) return;
  own.add(value::encode_transaction(0, {}, 0, {}), kNever,
          [this](const Status&, const value::Reply*) { clears_mark_ = false; });
}

// Returns the number of owners that it has ended.
size_t EphemeralKeys::end_all_owners() {
  lease_.end();
  losses_.clear();
  const size_t lost = owners_->lose_all();
  if (lost != 0) end_owners();
  return lost;
}

void EphemeralKeys::lose_all(const std::string& why) {
  const size_t lost = end_all_owners();
  if (lost == 0) return;
  log_.warning(why + ": " + std::to_string(lost) +
               (lost == 1 ? " owner of ephemeral keys is" : " owners of ephemeral keys are") +
               " notified, and the keys are removed");
}

void EphemeralKeys::on_uncounted_time(Instant now, Duration gap) {
  if (!lease_.is_held()) return;
  lease_.age_by(gap);
  if (now >= next_deadline()) lose_all("the clock may have stood still for the owner timeout");
}

void EphemeralKeys::follow_shard(const machine::Machine& machine) {
  const std::optional<ShardSelf>& self = machine.shards().self;
  if (!self) return;
  SlotRange kept = machine.served().range;
  if (self->split) kept.end = std::min(kept.end, self->split->first);
  size_t lost = 0;
  for (const uint64_t owner : losses_.owners_outside(kept)) lost += owners_->lose(owner) ? 1U : 0U;
  if (lost == 0) return;
  log_.info(
      "this shard stops serving the slots of some ephemeral keys; owners that are notified, and "
      "lose all their keys: " +
      std::to_string(lost));
  end_owners();
}

// Under an endless lease the proofs still age and are renewed, so they are right when it ends.
Instant EphemeralKeys::next_deadline() const {
  const bool is_endless = rules_.lease == Duration::max();
  return lease_.is_held() && !is_endless ? lease_.until(rules_.lease) : kNever;
}

// An owner that exists now can only end later, and the sweep that follows its end covers every
// write that was accepted before.
Status EphemeralKeys::admit(std::string_view transaction) const {
  if (value::level_of(transaction) == kLevelZero) return {};  // level 0 has no owners
  value::TransactionReader reader(transaction);
  for (value::Operation operation; reader.next(operation);) {
    if (operation.kind != value::OperationKind::kOwn || owners_->has(operation.owner)) continue;
    return Status::invalid(
        "the owner has lost its keys, was closed, or belongs to another node; not applied; ask "
        "this node for a new one");
  }
  return {};
}

// ---- removing the keys of ended owners ----

void EphemeralKeys::end_owners() {
  has_ended_owners_ = true;
  again_();
}

// Whether this node must remove the keys of the owners at `origin`, provided that it still leads at
// `now`.
bool EphemeralKeys::is_given_up(Instant now, NodeId origin, const Surroundings& node) const {
  if (node.leads_in && origin == dead_origin_) return true;
  const Instant silent_since =
      std::min(node.admission.last_heard_from(origin), marks_.since(origin));
  return node.leads_in && origin != self_ && now - silent_since >= rules_.timeout;
}

// Until when a quorum has confirmed that this node leads. A deposed leader that does not know it
// yet hears from no node, and the removals that it proposes may take effect much later.
Instant EphemeralKeys::led_until(const Surroundings& node) const {
  return led_in_ == node.leads_in ? led_until_ : Instant();
}

void EphemeralKeys::confirm_leadership(Instant now, const Surroundings& node) {
  if (std::exchange(is_confirming_leadership_, true)) return;
  node.asker.add(kNever, /*quorum=*/true, [this, now, term = node.leads_in](const Status& status) {
    is_confirming_leadership_ = false;
    if (!status.ok()) return;
    led_until_ = now;
    led_in_ = term;
    is_due_ = true;
    again_();
  });
}

// Returns the node whose rows to sweep next, or a null id if there is none.
NodeId EphemeralKeys::next_node_to_sweep(Instant now, const Surroundings& node) {
  const store::Store& store = node.slot.current();
  // Other nodes come first, because their rows run out, while this node's may be due again and
  // again.
  for (const auto& [origin, session] : node.machine.sessions().all()) {
    if (!is_given_up(now, origin, node) || rows_of(store, origin) == 0) continue;
    if (is_given_up(led_until(node), origin, node)) return origin;
    confirm_leadership(now, node);
  }
  const size_t own = rows_of(store, self_);
  const bool leaves = node.leaves && own > 0;
  return needs_own_sweep_ || leaves || own >= kStaleRowsMin + 2 * rows_after_own_sweep_ ? self_
                                                                                        : NodeId();
}

void EphemeralKeys::turn(Instant now, const Surroundings& node) {
  if (is_marked() && !node.leaves) clear_mark(node.own);
  if (proposes_) return;
  // Ended owners are handled between sweeps. A running sweep may already have passed their rows,
  // and restarting it would make no progress while owners keep ending.
  if (!sweep_.whose() && !needs_own_sweep_ && std::exchange(has_ended_owners_, false)) {
    // Once this empty write is applied, so are all writes of the ended owners.
    propose(value::encode_transaction(0, {}, 0, {}), node.own, [this](bool is_applied) {
      (is_applied ? needs_own_sweep_ : has_ended_owners_) = true;
    });
    return;
  }
  if (!sweep_.whose()) {
    if (!std::exchange(is_due_, false) && !needs_own_sweep_) return;
    const NodeId due = next_node_to_sweep(now, node);
    if (!due) return;
    sweep_.begin(due);
  }
  const bool is_own = sweep_.whose() == self_;
  // A node that is reachable again has notified its old owners, and may have new ones.
  if (!is_own && !is_given_up(led_until(node), sweep_.whose(), node)) return sweep_.drop();
  std::string removals =
      sweep_.next(node.slot, [&](uint64_t owner) { return !is_own || !owners_->has(owner); });
  if (sweep_.is_over()) {
    is_due_ = true;
    if (is_own) needs_own_sweep_ = sweep_.has_found();
    if (is_own && !needs_own_sweep_) rows_after_own_sweep_ = rows_of(node.slot.current(), self_);
    sweep_.drop();
  }
  if (removals.empty()) {
    again_();
  } else {
    propose(std::move(removals), node.own, nullptr);
  }
}

void EphemeralKeys::propose(std::string transaction, OwnRecords& own,
                            std::function<void(bool is_applied)> then) {
  proposes_ = true;
  own.add(std::move(transaction), kNever,
          [this, &own, then = std::move(then)](const Status& status, const value::Reply*) {
            proposes_ = false;
            // Full disks refuse even an empty write. It is not needed if no other write is pending.
            const bool is_needless =
                reason_of(status) == Reason::kDisksFull && own.in_flight() + own.waiting() == 0;
            if (then) then(status.ok() || is_needless);
            if (status.ok()) again_();  // else the next pass comes soon enough
          });
}

}  // namespace ram::node
