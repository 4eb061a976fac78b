// The half of Waiters that looks at this node's writes. It keeps them from taking elements away
// from the waiters, and sends pops behind the pushes.
#include <algorithm>
#include <chrono>

#include "node/blocking/waiters.h"
#include "value/arguments.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"
#include "value/operation_table.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

using value::ElementEffect;

// A waiter that sees elements but never gets one must not block the node's writes forever.
constexpr Duration kHoldForWaiterMax = std::chrono::milliseconds(500);

// Calls each(member) with the members of a kSortedSetAdd.
template <class Each>
void for_each_added_member(const value::Operation& add, Each each) {
  for (value::ArgumentReader in(add); in.more();) {
    in.next();  // the score
    each(in.next());
  }
}

bool is_push_for(std::string_view group, value::OperationKind kind) {
  if (group == kSortedSetWaiters) return kind == value::kSortedSetAdd;
  return group == kListWaiters && (kind == value::kListPush || kind == value::kListPushHand);
}

bool moves_an_element(std::string_view transaction) {
  value::TransactionReader reader(transaction);
  for (value::Operation operation; reader.next(operation);) {
    if (operation.kind == value::kListPushHand) return true;
  }
  return false;
}

}  // namespace

void Waiters::Additions::add(const value::Operation& operation, uint64_t count) {
  constexpr uint64_t kMembersListedMax = 1'024;
  elements = std::min(elements + count, ElementEffect::kMany);
  has_unlisted |= operation.kind != value::kSortedSetAdd || elements > kMembersListedMax;
  if (has_unlisted) return;
  for_each_added_member(operation, [this](std::string_view member) {
    members.insert(std::hash<std::string_view>()(member));
  });
}

uint64_t Waiters::Additions::exposed_to(const value::Operation& operation) const {
  if (operation.kind != value::kSortedSetAdd || has_unlisted) return elements;
  bool repeats = false;
  for_each_added_member(operation, [&](std::string_view member) {
    repeats |= members.contains(std::hash<std::string_view>()(member));
  });
  return repeats ? elements : 0;
}

template <class Each>
void Waiters::for_each_edited(std::string_view transaction, bool only_additions, Each each) {
  if (queues_.empty()) return;
  value::TransactionReader reader(transaction);
  value::Operation previous;
  for (value::Operation operation; reader.next(operation);) {
    if (!value::may_change(operation.kind)) continue;
    const ElementEffect effect = reader.row().forecast.elements(operation, previous);
    const auto visit = [&](Queues::iterator queue) { each(queue, operation, effect); };
    if (!only_additions || effect.adds > 0) {
      if (value::names_key(operation.kind)) {
        for_each_queue(operation.table, operation.key, visit);
      } else if (value::names_table(operation.kind)) {
        for_each_queue(operation.table, visit);
      } else {
        for (auto queue = queues_.begin(); queue != queues_.end(); ++queue) visit(queue);
      }
    }
    previous.kind = operation.kind;
    previous.flags = operation.flags;
  }
}

bool Waiters::holds(std::string_view transaction, uint64_t arrival, Sequence applied) {
  bool awaits_additions = false;
  bool awaits_pops = false;
  uint64_t added = 0;  // by the transaction's earlier operations
  const Queue* searched = nullptr;
  Demand demand;
  const auto examine = [&](Queues::iterator edited, const value::Operation& operation,
                           ElementEffect effect) {
    const std::string& key = edited->first.key;
    Queue& queue = edited->second;
    if (queue.additions.last <= applied) queue.additions = {};
    if (effect.keeps != ElementEffect::kAll) {
      if (std::exchange(searched, &queue) != &queue) demand = demand_of(key, queue, arrival);
      const uint64_t in_flight = queue.additions.exposed_to(operation);
      if (demand.exists && in_flight + demand.unclaimed + added > effect.keeps) {
        awaits_additions |= in_flight > 0;
        awaits_pops |= demand.unclaimed > 0;
      }
    }
    added += effect.adds;
  };
  for_each_edited(transaction, /*only_additions=*/arrival == 0, examine);
  next_write_adds_ = added > 0;
  if (arrival == 0) return false;
  if (awaits_additions || !awaits_pops) {
    hold_until_.reset();
    return awaits_additions;
  }
  if (!hold_until_) hold_until_ = kNever;  // the next turn() knows the time
  return turned_at_ < *hold_until_;
}

void Waiters::start_hold_timer(Instant now) {
  if (hold_until_ == kNever) hold_until_ = now + kHoldForWaiterMax;
}

Waiters::Demand Waiters::demand_of(std::string_view key, const Queue& queue, uint64_t arrival) {
  Demand demand;
  for (const Place& place : queue.places) {
    const Waiter& waiter = *place.waiter;
    if (waiter.writes_before_ >= arrival) break;
    if (waiter.result_) continue;
    demand.exists = true;
    // A reader is served in the pass that applies its element.
    if (waiter.request_.count == 0) break;
    if (place.is_popped) continue;
    demand.unclaimed = std::min(waiter.available(key), ElementEffect::kMany);
    break;
  }
  return demand;
}

void Waiters::on_sent(std::string_view transaction, Sequence sequence) {
  if (!next_write_adds_) return;
  const auto announce = [&](Queues::iterator edited, const value::Operation& operation,
                            ElementEffect effect) {
    Queue& queue = edited->second;
    queue.additions.last = sequence;
    queue.additions.add(operation, effect.adds);
    if (!is_push_for(edited->first.group, operation.kind)) return;
    queue.announced += effect.adds;
    mark(edited);
  };
  for_each_edited(transaction, /*only_additions=*/true, announce);
}

bool Waiters::pop_speculatively(const Place& place, Instant now) {
  const Pointer& waiter = place.waiter;
  const std::vector<std::string_view> keys = choose_keys(*waiter, /*all_keys=*/false);
  Result<HeadroomBuffer> transaction = HeadroomBuffer();
  if (place.is_popped) transaction = waiter->take(keys);
  if (!transaction.ok() || transaction->size() == 0) {
    for (const Link& link : waiter->links_) link.place->is_popped = false;
    return false;
  }
  // A move reports an error about its destination only while the source still has the element.
  const bool is_move = moves_an_element(transaction->view());
  waiter->is_speculating_ = true;
  send_pop(waiter, now, std::move(*transaction));
  return !is_move;
}

}  // namespace ram::node
