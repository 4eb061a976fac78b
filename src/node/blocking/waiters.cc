#include "node/blocking/waiters.h"

#include <algorithm>
#include <string>

#include "base/reason.h"
#include "base/served_slots.h"
#include "store/hash.h"
#include "store/same_bytes.h"

namespace ram::node {
namespace {

constexpr uint64_t kKeyHalfOfHash = UINT32_MAX;

uint64_t lowest_queue_hash(std::string_view table) {
  return store::hash_of(table, 0) & ~kKeyHalfOfHash;
}

uint64_t queue_hash(std::string_view table, std::string_view key) {
  return lowest_queue_hash(table) | (store::hash_of(key, 0) & kKeyHalfOfHash);
}

}  // namespace

bool Waiter::has_any() const {
  return std::ranges::any_of(request_.keys,
                             [this](const std::string& key) { return available(key) > 0; });
}

// ---- calls ----

void Waiters::add(Instant now, Pointer waiter) {
  const Waiter::Request& request = waiter->request_;
  if (request.keys.empty()) return waiter->done(Status::invalid("there is no key to wait for"));
  if (request.keys.size() > kKeysOfWaiterMax) {
    return waiter->done(Status::invalid("a blocking command can wait for at most " +
                                        std::to_string(kKeysOfWaiterMax) +
                                        " keys; spread them over several connections"));
  }
  if (const Status refusal = port_.refusal(now); !refusal.ok()) return waiter->done(refusal);
  if (!is_in_served_slots(*waiter)) return waiter->done(not_served());
  const size_t most = std::max(kWaitedKeysMin, memory_limit_ >> 10U);
  if (waited_keys_ + request.keys.size() > most) {
    return waiter->done(Status::overloaded(
        "the blocked clients of this node wait for " + std::to_string(most) +
        " keys, which is the limit; use another node, or raise --max-memory on all nodes"));
  }
  waiter->by_deadline_ = by_deadline_.emplace(request.deadline, waiter);
  if (can_skip_queues(*waiter)) return pop(waiter, now, /*all_keys=*/true);
  waiter->links_.reserve(request.keys.size());
  for (const std::string& key : request.keys) {
    Name<std::string> name{queue_hash(request.table, key), request.table, key, request.count == 0,
                           request.group};
    const auto queue = queues_.try_emplace(std::move(name)).first;
    std::list<Place>& places = queue->second.places;
    if (!places.empty() && places.back().waiter == waiter) continue;  // it names the key twice
    waiter->links_.push_back({queue, places.insert(places.end(), {waiter})});
    if (request.count > 0) mark(queue);
  }
  waited_keys_ += waiter->links_.size();
  waiter->writes_before_ = port_.last_arrival();
  waiter->arrived_at_ = now;
  waiter->is_early_ = request.count > 0;
  waiter->is_early_ ? early_.push_back(std::move(waiter)) : arrived_.push_back(std::move(waiter));
}

bool Waiters::can_skip_queues(const Waiter& waiter) {
  const Waiter::Request& request = waiter.request_;
  if (!request.tries_once || !repairs_.empty() || port_.is_leaving() ||
      port_.has_unsent_writes(port_.last_arrival())) {
    return false;
  }
  bool is_behind = false;
  for (const std::string& key : request.keys) {
    for_each_queue(request.table, key,
                   [&](Queues::iterator queue) { is_behind |= !queue->second.places.empty(); });
  }
  return !is_behind;
}

void Waiters::stop(const Pointer& waiter) {
  waiter->is_stopped_ = true;
  unsettled_.push_back(waiter);
}

void Waiters::cancel(const Pointer& waiter) {
  if (waiter->is_active()) end(waiter, false);
  repair(*waiter);
}

void Waiters::close() {
  // The result of a pop that the node has just failed says whether it was sent.
  for (const Pointer& waiter : std::exchange(unsettled_, {})) {
    if (waiter->is_active() && waiter->result_) end(waiter, *waiter->result_);
  }
  end_all(wait_ended_by_leaving(), /*awaits_pops=*/false);
}

// ---- changes ----

void Waiters::mark(Queues::iterator queue) {
  if (!std::exchange(queue->second.is_changed, true)) changed_.push_back(queue);
}

[[gnu::flatten]] void Waiters::for_each_queue(std::string_view table, std::string_view key,
                                              VisitQueue visit) {
  if (queues_.empty()) return;
  const uint64_t hash = queue_hash(table, key);
  // Not {}: GCC 12 takes the comparison with a null view for a null argument of memcmp().
  for (auto queue = queues_.lower_bound(Name<std::string_view>{hash, table, key, false, ""});
       queue != queues_.end() && queue->first.hash == hash &&
       store::same_bytes(key, queue->first.key) && store::same_bytes(table, queue->first.table);
       ++queue) {
    visit(queue);
  }
}

void Waiters::for_each_queue(std::string_view table, VisitQueue visit) {
  const uint64_t lowest = lowest_queue_hash(table);
  for (auto queue = queues_.lower_bound(Name<std::string_view>{lowest, "", "", false, ""});
       queue != queues_.end() && queue->first.hash <= (lowest | kKeyHalfOfHash); ++queue) {
    if (queue->first.table == table) visit(queue);
  }
}

void Waiters::on_changed(std::string_view table, std::string_view key) {
  for_each_queue(table, key, [this](Queues::iterator queue) { mark(queue); });
}

void Waiters::on_cleared(std::string_view table) {
  for_each_queue(table, [this](Queues::iterator queue) { mark(queue); });
}

void Waiters::on_all_changed() {
  for (auto queue = queues_.begin(); queue != queues_.end(); ++queue) mark(queue);
}

void Waiters::set_served(SlotRange served) {
  served_ = served;
  for (const auto& [deadline, waiter] : by_deadline_) {
    if (!is_in_served_slots(*waiter)) unsettled_.push_back(waiter);
  }
}

bool Waiters::is_in_served_slots(const Waiter& waiter) const {
  return served_ == kAllSlots ||
         std::ranges::all_of(waiter.request_.keys,
                             [this](const std::string& key) { return served_.has_key(key); });
}

// ---- a turn ----

void Waiters::turn(Instant now, bool is_idle_leader) {
  for (Pointer& waiter : std::exchange(postponed_, {})) {
    waiter->is_postponed_ = false;
    unsettled_.push_back(std::move(waiter));
  }
  if (empty() && queues_.empty() && unsettled_.empty() && arrived_.empty() && repairs_.empty()) {
    return;
  }
  turned_at_ = now;
  start_hold_timer(now);
  const std::vector<Pointer> settled = std::exchange(unsettled_, {});
  for (const Pointer& waiter : settled) settle(waiter, now);
  if (const Status refusal = port_.refusal(now); !refusal.ok()) {
    end_all(refusal, /*awaits_pops=*/false);
  } else {
    if (port_.is_leaving()) end_all(wait_ended_by_leaving(), /*awaits_pops=*/true);
    send_repairs();
  }
  expire(now);
  admit_early();
  for (const auto queue : std::exchange(changed_, {})) look(queue, now);
  for (const Pointer& waiter : std::exchange(arrived_, {})) greet(waiter, now, is_idle_leader);
  for (const Pointer& waiter : settled) {
    const bool is_idle = waiter->is_active() && !waiter->popped_in_ && !waiter->result_;
    if (is_idle && waiter->is_started_) waiter->on_blocked();
  }
}

void Waiters::admit_early() {
  for (; !early_.empty(); early_.pop_front()) {
    const Pointer& waiter = early_.front();
    if (waiter->is_active() && port_.has_unsent_writes(waiter->writes_before_)) return;
    waiter->is_early_ = false;
    for (const Link& link : waiter->links_) mark(link.queue);
    arrived_.push_back(waiter);
  }
}

Instant Waiters::next_deadline() const {
  if (!arrived_.empty() || !unsettled_.empty() || !changed_.empty()) return Instant::min();
  // An overdue waiter needs no timer: it waits for a reply or a change, and either triggers a turn.
  const auto next = by_deadline_.upper_bound(turned_at_);
  return next == by_deadline_.end() ? kNever : next->first;
}

void Waiters::settle(const Pointer& waiter, Instant now) {
  if (!waiter->is_active() || waiter->popped_in_) return;
  if (waiter->result_) return end(waiter, *waiter->result_);
  if (waiter->is_stopped_ || waiter->links_.empty()) return end(waiter, false);
  if (!is_in_served_slots(*waiter)) return end(waiter, not_served());
  if (!waiter->is_started_ && waiter->is_current_) {
    waiter->is_started_ = true;
    if (waiter->start()) return pop(waiter, now, /*all_keys=*/true);
  }
  if (waiter->request_.count == 0) {
    if (waiter->has_any()) pop(waiter, now, /*all_keys=*/true);
    return;
  }
  for (const Link& link : waiter->links_) mark(link.queue);
}

void Waiters::expire(Instant now) {
  for (auto next = by_deadline_.begin(); next != by_deadline_.end() && next->first <= now;) {
    const Pointer waiter = (next++)->second;
    if (!waiter->is_started_ || waiter->popped_in_ || waiter->result_) continue;
    if (!waiter->has_any()) end(waiter, false);
  }
}

void Waiters::look(Queues::iterator queue, Instant now) {
  queue->second.is_changed = false;
  if (queue->second.places.empty()) {
    queues_.erase(queue);
    return;
  }
  const std::string& key = queue->first.key;
  ++series_;
  const uint64_t announced = std::exchange(queue->second.announced, 0);
  uint64_t claimed = 0;  // by the pops in flight
  for (const Place& place : queue->second.places) {
    const Waiter& waiter = *place.waiter;
    if (waiter.request_.count == 0) {
      const bool is_waiting = waiter.is_started_ && !waiter.result_ && !waiter.popped_in_;
      if (is_waiting && waiter.available(key) > 0) pop(place.waiter, now, /*all_keys=*/true);
      continue;
    }
    if (!waiter.popped_in_) {
      if (waiter.result_ || waiter.is_early_ || waiter.is_postponed_) return;
      const uint64_t available = waiter.available(key);
      if (available > claimed) {
        pop(place.waiter, now, /*all_keys=*/false);
      } else if (announced <= claimed - available || !pop_speculatively(place, now)) {
        return;
      }
    }
    // An earlier pop can lose its element to another node, and a later one could then overtake it
    // with a new element. So waiters that are already blocked pop together, or one after the other.
    if (!place.is_popped || (waiter.is_started_ && waiter.popped_in_ != series_)) return;
    claimed += std::min(waiter.request_.count, UINT64_MAX - claimed);
  }
}

// A new waiter must learn the current state of its keys. If no waiter is ahead of it, a pop does
// that in the same round trip that serves it. A read barrier costs less than a pop that will find
// nothing.
void Waiters::greet(const Pointer& waiter, Instant now, bool is_idle_leader) {
  if (!waiter->is_active() || waiter->popped_in_ || waiter->result_) return;
  const auto is_first = [](const Link& link) {
    return link.place == link.queue->second.places.begin();
  };
  const Waiter::Request& request = waiter->request_;
  const bool finds_nothing =
      is_idle_leader && (request.group == kListWaiters || request.group == kSortedSetWaiters) &&
      !waiter->has_any();
  if (request.count > 0 && !finds_nothing && std::ranges::all_of(waiter->links_, is_first)) {
    return pop(waiter, now, /*all_keys=*/true);
  }
  const auto on_barrier = [this, waiter](const Status& status) {
    if (waiter->is_current_ || waiter->popped_in_ || waiter->result_) return;
    waiter->is_current_ = status.ok();
    if (!status.ok()) waiter->result_ = status;
    unsettled_.push_back(waiter);
  };
  // The time spent waiting for earlier writes does not count towards the deadline.
  const Duration waited = std::max(now - waiter->arrived_at_, Duration::zero());
  const Instant deadline = std::min(request.barrier_deadline, kNever - waited) + waited;
  port_.read_barrier(now, deadline, request.barrier_needs_quorum, on_barrier);
}

// ---- pops ----

bool Waiters::is_next(const Link& link) const {
  for (auto place = link.place; place != link.queue->second.places.begin();) {
    --place;
    if (!place->is_popped) return false;
    if (place->waiter->popped_in_ == series_) return true;  // it was next itself
    if (place->waiter->is_started_) return false;
  }
  return true;
}

std::vector<std::string_view> Waiters::choose_keys(const Waiter& waiter, bool all_keys) const {
  if (waiter.links_.empty()) return {waiter.request_.keys.begin(), waiter.request_.keys.end()};
  std::vector<std::string_view> keys;
  keys.reserve(waiter.links_.size());
  for (const Link& link : waiter.links_) {
    const std::string& key = link.queue->first.key;
    link.place->is_popped = all_keys || is_next(link);
    if (link.place->is_popped) {
      keys.emplace_back(key);
    } else if (!waiter.is_current_ || waiter.available(key) > 0) {
      break;  // earlier keys have priority, so only one that is known to be empty may be skipped
    }
  }
  return keys;
}

void Waiters::pop(const Pointer& waiter, Instant now, bool all_keys) {
  if (all_keys) ++series_;  // it depends on no other pop
  const std::vector<std::string_view> keys = choose_keys(*waiter, all_keys);
  const auto has_elements = [&](std::string_view key) { return waiter->available(key) > 0; };
  if (!all_keys && std::ranges::none_of(keys, has_elements)) {
    for (const Link& link : waiter->links_) link.place->is_popped = false;
    waiter->is_postponed_ = true;
    postponed_.push_back(waiter);
    return;
  }
  Result<HeadroomBuffer> transaction = waiter->take(keys);
  if (!transaction.ok() || transaction->size() == 0) {
    for (const Link& link : waiter->links_) link.place->is_popped = false;
    waiter->result_ = transaction.ok() ? Result<bool>(true) : Result<bool>(transaction.status());
    unsettled_.push_back(waiter);
    return;
  }
  send_pop(waiter, now, std::move(*transaction));
}

void Waiters::send_pop(const Pointer& waiter, Instant now, HeadroomBuffer transaction) {
  waiter->popped_in_ = series_;
  waiter->last_pop_ = ++pops_sent_;
  port_.submit_pop(now, std::move(transaction), series_,
                   [this, waiter](const Status& status, const value::Reply* reply) {
                     on_popped(waiter, status, reply);
                   });
}

void Waiters::on_popped(const Pointer& waiter, const Status& status, const value::Reply* reply) {
  ++pops_ended_;
  const bool was_speculative = std::exchange(waiter->is_speculating_, false);
  waiter->popped_in_.reset();
  bool named_all_keys = true;
  for (const Link& link : waiter->links_) {
    named_all_keys &= std::exchange(link.place->is_popped, false);
  }
  unsettled_.push_back(waiter);
  if (!status.ok()) {
    waiter->result_ = status;
    return;
  }
  if (reply == nullptr) {  // it was withdrawn
    if (!waiter->is_current_) arrived_.push_back(waiter);
    return;
  }
  waiter->is_current_ = true;
  if (reply->outcome == value::Outcome::kOverloaded) return;  // it took nothing, and tries again
  // The key may have got a value of another type instead of the element. That does not end a wait.
  if (was_speculative && reply->outcome == value::Outcome::kWrongKind) return;
  Result<bool> served = waiter->accept(*reply);
  waiter->holds_elements_ = served.ok() && *served;
  if (!served.ok() || *served) waiter->result_ = std::move(served);
  if (!waiter->is_active()) return repair(*waiter);
  // The waiter counts as blocked, even if a later push is applied before the next turn.
  if (named_all_keys && !waiter->is_started_ && !waiter->result_) waiter->on_blocked();
}

// ---- ending a waiter ----

// NOLINTNEXTLINE(performance-unnecessary-value-param): it may erase the caller's pointer
void Waiters::end(Pointer waiter, const Result<bool>& result) {
  waited_keys_ -= waiter->links_.size();
  for (const Link& link : std::exchange(waiter->links_, {})) {
    std::list<Place>& places = link.queue->second.places;
    places.erase(link.place);
    if (waiter->request_.count > 0 || places.empty()) mark(link.queue);
  }
  // Readers, and waiters that arrived after the held write, could extend the hold forever.
  if (waiter->request_.count > 0 && !waiter->is_early_) hold_until_.reset();
  if (const auto at = std::exchange(waiter->by_deadline_, std::nullopt)) by_deadline_.erase(*at);
  waiter->done(result);
}

void Waiters::end_all(const Status& why, bool awaits_pops) {
  for (auto next = by_deadline_.begin(); next != by_deadline_.end();) {
    const Pointer waiter = (next++)->second;
    if (!waiter->popped_in_) {
      end(waiter, waiter->result_.value_or(why));
    } else if (!awaits_pops) {
      end(waiter, Status::unknown_outcome(
                      "this node lost its quorum after it had sent the pop, which may yet be "
                      "applied; the node then pushes a popped element back, if it still runs"));
    }
  }
}

void Waiters::repair(Waiter& waiter) {
  if (!std::exchange(waiter.holds_elements_, false)) return;
  std::string transaction = waiter.give_back();
  if (transaction.empty()) return;
  if (repairs_.empty()) repairs_after_ = pops_sent_;
  repairs_.emplace(waiter.last_pop_, std::move(transaction));
}

// Repairs are sent in the reverse order of their pops, which restores the order of a list. They
// therefore wait for the pops that were in flight, which may need repairs too.
void Waiters::send_repairs() {
  if (pops_ended_ < repairs_after_) return;
  for (const auto& one : std::exchange(repairs_, {})) {
    port_.submit_repair(one.second, [this, one](const Status& status, const value::Reply* reply) {
      const bool is_refused =
          status.ok() ? reply->outcome == value::Outcome::kOverloaded : !status.perhaps_applied();
      if (is_refused) repairs_.insert(one);
    });
  }
}

}  // namespace ram::node
