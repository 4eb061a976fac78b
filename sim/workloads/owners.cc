// Locks: ephemeral keys (ram/owner.h) that clients at every node acquire, check and release.
//
// While an owner holds a lock by its own clock, it has the key, and no other owner believes that it
// does. This holds despite crashes, partitions, leader changes and slow clocks. At the end, no key
// remains whose owner is gone. An owner is notified first: no node shows the removal of its key
// while it holds the lock.
//
// Other clients delete one of the locks now and then. Its owner knows that after a read barrier.
//
// On a machine whose clock has stood still, only this holds: after a read barrier, no owner
// believes in a lock that any node had removed when the barrier began.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/reads/read_path.h"
#include "owners/owners.h"
#include "sim/workloads/workload.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim {
namespace {

constexpr std::string_view kTable = "locks";
constexpr uint64_t kLocks = 4;
constexpr std::string_view kDeletedLock = "l3";

class Locks final : public Workload {
 public:
  explicit Locks(const Scene& scene) : Workload(scene) {}

  void act(Place& place, Random& random, Next next) override {
    const std::string key = "l" + std::to_string(random.below(kLocks));
    const std::shared_ptr<Lock> held = find(place, key);
    check_none_removed(place);
    look_after_paused();
    if (key == kDeletedLock && random.one_in(4)) {
      erase(place, key);
    } else if (held == nullptr) {
      take(place, key);
    } else if (random.one_in(4)) {
      std::erase(locks_, held);
    } else {
      look_after(held);
    }
    scene_.world.after(Duration(0), std::move(next));
  }

  // The other workloads' checks need none of this workload's keys.
  std::vector<KeyName> keys() const override { return {{"tokens", "none"}}; }

  void saw_all(const StoreOperation&) override {
    for (const Place* place : scene_.places) {
      for (uint64_t i = 0; i < kLocks; ++i) {
        const std::string key = "l" + std::to_string(i);
        const std::string value = value_at(*place, key);
        const auto owns = [&](const auto& lock) {
          return lock->token == value && lock->is_owned();
        };
        if (value.empty() || std::ranges::any_of(locks_, owns)) continue;
        std::string what = place->name();
        fail(
            what.append(" has ").append(key).append(" of ").append(value).append(", who has gone"));
      }
    }
  }

 private:
  struct Lock {
    Place* place;
    std::string key;
    std::string token;
    Owner owner;
    Revision revision = {};      // of the write that took the key; none: not yet
    bool awaits_resume = false;  // its owner checks it as soon as its machine runs again
    bool is_owned() const { return revision && owner.holds(); }
    // Without a read barrier, a lock promises nothing on a machine whose clock has stood still.
    bool holds() const { return is_owned() && !(place->lives() && place->was_frozen()); }
  };

  // Empty: there is no such key.
  static std::string value_at(const Place& place, const std::string& key) {
    const store::Reading reading(place.slot());
    const store::Table* const table = reading.table(kTable);
    const store::Entry* const entry =
        table == nullptr ? nullptr : reading.find(*table, reading.store().key(key));
    return entry == nullptr ? std::string() : std::string(entry->value());
  }

  // Forgets a lock that has lost its key.
  std::shared_ptr<Lock> find(const Place& place, const std::string& key) {
    std::erase_if(locks_, [](const auto& lock) { return !lock->owner.holds(); });
    const auto found = std::ranges::find_if(
        locks_, [&](const auto& lock) { return lock->place == &place && lock->key == key; });
    return found == locks_.end() ? nullptr : *found;
  }

  static bool is_leaving(const Place& place, const std::string& key) {
    const ShardTable* const table = place.core().shards();
    return table != nullptr && table->self && table->self->split &&
           slot_of(key) >= table->self->split->first;
  }

  // Whether `place` has applied the write that took `lock`, and serves its key.
  static bool knows_of(const Place& place, const Lock& lock) {
    if (!place.lives() || !place.slot().has_data() || !lock.place->lives()) return false;
    if (store::Reading(place.slot()).revision() < lock.revision) return false;
    if (lock.place->core().cluster() != place.core().cluster()) return false;
    // Otherwise the child has the key, and the sweep of the parent frees nothing.
    return lock.place == &place || place.slot().current().served_slots().range.has_key(lock.key);
  }

  // Mutual exclusion alone rarely shows an early removal, as the owner's node tells the owner when
  // it applies that removal, a moment after the other nodes.
  void check_none_removed(const Place& place) {
    for (const auto& lock : locks_) {
      if (lock->key == kDeletedLock || !lock->holds() || !knows_of(place, *lock)) continue;
      if (lock->place == &place && is_leaving(place, lock->key)) {
        fail(lock->key + " may be freed by a child shard, while its owner at " + place.name() +
             " holds");
      }
      if (value_at(place, lock->key) == lock->token) continue;
      fail(lock->key + " is gone at " + place.name() + ", while its owner at " +
           lock->place->name() + " holds");
    }
  }

  // For the checkers that count revisions: a write without a client, which may have an effect.
  void note_write(const std::string& key) {
    StoreOperation write;
    write.is_write = true;
    write.begun = scene_.world.tick();
    write.transaction.edits = {
        {.kind = value::OperationKind::kExpire, .key = {std::string(kTable), key}}};
    scene_.history.operations.push_back(std::move(write));
  }

  void erase(Place& place, const std::string& key) {
    note_write(key);
    std::string edits;
    value::encode(edits, {.kind = value::OperationKind::kErase, .table = kTable, .key = key});
    place.deliver_writes([this, transaction = value::encode_transaction(0, {}, 1, edits)](
                             node::NodeCore& core, Instant now) {
      core.submit(now, transaction, now + scene_.swarm.request_timeout,
                  [](const Status&, const value::Reply*) {});
    });
  }

  void take(Place& place, const std::string& key) {
    auto lock = std::make_shared<Lock>(Lock{.place = &place,
                                            .key = key,
                                            .token = "o" + std::to_string(++taken_),
                                            .owner = place.owners().begin(nullptr)});
    lock->owner.require_written_by();
    locks_.push_back(lock);
    note_write(key);  // this one,
    note_write(key);  // and its removal
    std::string conditions, edits;
    value::encode(conditions,
                  {.kind = value::ConditionKind::kAbsent, .table = kTable, .key = lock->key});
    value::encode(edits, {.kind = value::OperationKind::kPut,
                          .table = kTable,
                          .key = lock->key,
                          .value = lock->token});
    const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                              .table = kTable,
                                              .key = lock->key,
                                              .owner = owners::Owners::number_of(lock->owner)});
    place.deliver_writes([this, lock = std::weak_ptr(lock),
                          transaction = value::encode_transaction(1, conditions, 2, edits, level)](
                             node::NodeCore& core, Instant now) {
      core.submit(now, transaction, now + scene_.swarm.request_timeout,
                  [this, lock](const Status& status, const value::Reply* reply) {
                    const bool is_taken = status.ok() && reply->outcome == value::Outcome::kApplied;
                    on_taken(lock.lock(), is_taken ? reply->revision : Revision());
                  });
    });
  }

  // Without `revision`, the lock was not taken, or the outcome is unknown.
  void on_taken(const std::shared_ptr<Lock>& lock, Revision revision) {
    if (lock == nullptr) return;
    lock->revision = revision;
    if (!revision) {
      std::erase(locks_, lock);
      return;
    }
    if (!lock->holds() || lock->key == kDeletedLock) return;
    for (const auto& other : locks_) {
      if (other == lock || other->key != lock->key || !other->holds()) continue;
      fail(lock->place->name() + " has " + lock->key + ", and so has " + other->place->name());
    }
  }

  // As Node::fence(), and then Owner::holds(). Under a lease with nothing pending, that barrier
  // succeeds at once. The one that asks the leader is checked in any case.
  void look_after(const std::shared_ptr<Lock>& lock) {
    lock->place->run([this, place = lock->place, seen = std::weak_ptr(lock)] {
      node::LocalRead read(place->gate());
      read.touches_all();
      if (!read.holds(place->clock().now()) || !read.ready()) return;
      check_fenced(seen.lock(), is_removed_unnoticed(seen.lock()));
    });
    lock->place->deliver([this, seen = std::weak_ptr(lock)](node::NodeCore& core, Instant now) {
      const bool was_removed = is_removed_unnoticed(seen.lock());
      scene_.history.counters.fences_after_removal += was_removed ? 1 : 0;
      core.fence(now, now + scene_.swarm.request_timeout, node::Trust::kLeader,
                 [this, seen, was_removed](const Status& status) {
                   if (status.ok()) check_fenced(seen.lock(), was_removed);
                 });
    });
  }

  // The clients of a paused machine are stuck in other calls.
  void look_after_paused() {
    if (scene_.swarm.machines.empty()) return;
    for (const auto& lock : locks_) {
      const bool is_paused = lock->place->machine().is_paused();
      if (!std::exchange(lock->awaits_resume, is_paused) && is_paused) look_after(lock);
    }
  }

  bool is_removed_unnoticed(const std::shared_ptr<Lock>& lock) const {
    if (lock == nullptr || !lock->is_owned()) return false;
    return std::ranges::any_of(scene_.places, [&](const Place* place) {
      return knows_of(*place, *lock) && value_at(*place, lock->key) != lock->token;
    });
  }

  // `was_removed`: at any node, when the barrier began.
  void check_fenced(const std::shared_ptr<Lock>& lock, bool was_removed) {
    if (lock == nullptr || !lock->is_owned()) return;
    const std::string value = value_at(*lock->place, lock->key);
    if (value == lock->token && !was_removed) return;
    const bool is_taken = !value.empty() && value != lock->token;
    fail(lock->key + " is gone, and its owner at " + lock->place->name() + " does not know" +
         (is_taken ? "; " + value + " has it" : ""));
  }

  std::vector<std::shared_ptr<Lock>> locks_;  // a lock that is removed from here is released
  uint64_t taken_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_locks(const Scene& scene) {
  return std::make_unique<Locks>(scene);
}

}  // namespace ram::sim
