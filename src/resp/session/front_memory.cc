#include "resp/session/front_memory.h"

#include <chrono>
#include <functional>
#include <tuple>
#include <utility>

#include "api/server_port.h"
#include "resp/session/connection.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {
namespace front_memory {

constexpr Duration kReviewEveryMin = std::chrono::milliseconds(10);
constexpr Duration kReviewEveryMax = std::chrono::seconds(1);
// While nobody waits and nothing is lent, a timer only has to notice stalls.
constexpr Duration kQuietReviewEvery = std::chrono::milliseconds(100);
// The process cannot grow faster, so the next review comes before the free memory is gone.
constexpr size_t kGrowthPerMillisecond = size_t{4} << 20U;
// With thousands of connections, reviews take at most this part of the time.
constexpr int kReviewPauseFactor = 20;
// The allocator needs a moment to return what closed clients held.
constexpr Duration kTakingPause = std::chrono::milliseconds(50);
// Messages for subscribers grow without a grant, and as fast as the machine is. So this much growth
// ends the pause for the allocator, and also that between reviews if little is free.
constexpr size_t kUnseenGrowthMin = size_t{1} << 20U;
// The program's code, stacks and buffers, as in base/memory_shares.h.
constexpr size_t kProgramBytes = size_t{32} << 20U;
// So the replies of an ordinary turn cause no write to memory that the threads share.
constexpr size_t kPublishedStep = size_t{64} << 10U;
// What a connection may fill without asking: its small buffers, and part of its socket's. The
// sizing rule has a term of its own for more connections than these.
constexpr size_t kUnaskedBytes = size_t{96} << 10U;
constexpr size_t kConnectionsInRoom = 200;
// A client that holds less is never closed for need, unless it stalls with a grant.
constexpr size_t kTakenBytesMin = size_t{128} << 10U;

size_t minus(size_t from, size_t bytes) {
  return from - std::min(from, bytes);
}

// The rest is for what else the kernel counts: peers' sockets, unsynced pages and page tables.
size_t usable_room(const FrontOptions& options) {
  return options.memory_room / 16 * 15;
}

size_t share_of(const FrontOptions& options) {
  if (options.memory_room == 0) return options.all_unread_bytes_max;
  return options.all_unread_bytes_max +
         std::min(kCopiesOfRequest * options.writing_bytes_max, options.all_unread_bytes_max);
}

// What the data can never claim.
size_t own_memory(const FrontOptions& options) {
  const uint64_t limit = options.memory_shared_for == 0 ? UINT64_MAX : options.memory_shared_for;
  const size_t data = std::min(limit, largest_limit(options.memory_room)) / 4 * 5;
  return minus(usable_room(options), data + kProgramBytes);
}

// The other half stays for the clients' running commands, and for the log.
size_t parked_bytes_max(const FrontOptions& options) {
  return std::max(own_memory(options), share_of(options)) / 2;
}

ClientBudget divide(size_t share, size_t bytes) {
  bytes = std::max(bytes, share);
  return {.share = share,
          .for_speed = std::min(bytes / 3, kClientsUnreadBytesMax),
          .pool = bytes / 3 * 2};
}

bool is_ample(const FrontOptions& options, size_t clients, const ClientBudget& budget) {
  return clients * kCopiesOfRequest * options.reply_bytes_max <= budget.pool;
}

bool gets_messages(Connection& connection) {
  return connection.client().listens() || connection.client().has_cache;
}

}  // namespace front_memory
}  // namespace

// ---- the budget ----

ClientBudget ClientBudget::at_rest(const FrontOptions& options) {
  namespace here = front_memory;
  return here::divide(here::share_of(options), here::own_memory(options));
}

// Clients may hold as much as is still free. The data's memory is only lent, because a node that is
// being filled does not ask.
ClientBudget ClientBudget::of(const FrontOptions& options, const Reading& reading) {
  namespace here = front_memory;
  using here::minus;
  const size_t share = here::share_of(options);
  const bool is_measured = options.memory_room != 0 && reading.resident != 0;
  const size_t usable = is_measured ? here::usable_room(options) : share;
  const size_t used = is_measured ? reading.resident + reading.sockets : reading.held;
  // Loans leave the other clients their share.
  const size_t margin = is_measured ? share : 0;
  const size_t free = minus(usable, used);
  const size_t own = here::own_memory(options) + (reading.may_lend ? reading.lent : 0);
  ClientBudget budget = here::divide(share, std::min(own, free));
  budget.free = free;
  budget.lendable =
      std::max(reading.may_lend ? minus(free, margin + margin / 2) : 0, minus(share, reading.lent));
  budget.short_by = std::min(minus(used + margin, usable), minus(reading.lent, share));
  if (is_measured && reading.lent > share) budget.overdraft_max = free;
  budget.is_overdrawn = used > usable;
  if (budget.is_overdrawn) budget.short_by = std::max(budget.short_by, used - usable);
  return budget;
}

FrontMemory::FrontMemory(ServerState& server, const FrontOptions& options, const Channels& channels,
                         const std::map<uint64_t, Connection*>& connections)
    : server_(server),
      grants_(server.client_memory()),
      options_(options),
      channels_(channels),
      connections_(connections),
      all_(server.totals().buffered_bytes),
      lent_(server.totals().lent_bytes),
      sockets_(server.totals().socket_bytes),
      parked_(server.totals().parked_bytes) {}

// Sockets fill after the grants were made, so a measurement would see them too late.
void FrontMemory::adopt(const ClientBudget& budget) {
  namespace here = front_memory;
  const size_t clients = connections_.size() * server_.front_count();
  const size_t unasked = std::min(clients, here::kConnectionsInRoom) * here::kUnaskedBytes;
  const size_t lent = lent_.published() + lent_.others();
  parked_.refresh();
  const size_t own =
      here::minus(here::own_memory(options_), parked_.published() + parked_.others()) + lent;
  const ClientBudget most = here::divide(budget.share, here::minus(own, unasked));
  budget_ = budget;
  budget_.for_speed = std::min(budget.for_speed, most.for_speed);
  budget_.pool = std::min(budget.pool, most.pool);
  // The pool has two thirds of what is lent. While memory is free, it gets the last third too.
  budget_.pool += std::min(lent / 3, here::minus(budget_.lendable, budget_.pool));
  grants_.set_bounds({.pool = budget_.pool,
                      .lendable = budget_.lendable,
                      .overdraft_max = budget_.overdraft_max,
                      .ceiling = here::usable_room(options_),
                      .resident_bytes = options_.resident_bytes,
                      .are_allocations_counted = options_.are_allocations_counted});
  update_window();
  count_clients();
}

void FrontMemory::count_clients() {
  const size_t clients = connections_.size() * server_.front_count();
  is_ample_ = front_memory::is_ample(options_, clients, budget_);
  has_many_clients_ = clients > front_memory::kConnectionsInRoom;
}

void FrontMemory::update_window() {
  window_ = std::max(front_memory::minus(budget_.for_speed, buffered()) / 4, kWindowBytesMin);
}

void FrontMemory::on_options_changed() {
  next_review_ = {};
  if (!is_active_) adopt(ClientBudget::at_rest(options_));
}

// ---- connections ----

void FrontMemory::count_buffered(Count& count, size_t bytes) {
  buffered_ = buffered_ - count.buffered + bytes;
  count.buffered = bytes;
  // At once, or in a burst each thread would spend all that is there for speed.
  all_.publish((buffered_ + channels_.unread_bytes()) & ~(front_memory::kPublishedStep - 1));
  all_.refresh();
  is_active_ |= all_.published() > 0;
  update_window();
}

void FrontMemory::count_parked(Count& count, size_t bytes) {
  const size_t before = std::exchange(count.parked, front_memory::minus(bytes, kSmallParkedBytes));
  parked_.publish(parked_.published() - before + count.parked);
}

bool FrontMemory::try_park(Count& count, size_t bytes) {
  if (const size_t more = front_memory::minus(bytes, kSmallParkedBytes + count.parked); more > 0) {
    parked_.refresh();
    const size_t all = parked_.published() + parked_.others();
    if (all + more > front_memory::parked_bytes_max(options_)) return false;
  }
  count_parked(count, bytes);
  return true;
}

void FrontMemory::on_added() {
  // Otherwise a review soon counts the new client, and must not be undone meanwhile.
  all_.refresh();
  if (!is_active_ && !grants_.has_line() && grants_.granted() + all_.others() == 0) {
    adopt(ClientBudget::at_rest(options_));
  }
  count_clients();
}

void FrontMemory::on_removed(Connection& connection) {
  std::erase(waiters_, &connection);
}

size_t FrontMemory::waiting_clients() const {
  if (!is_active_) return 0;
  return static_cast<size_t>(std::ranges::count_if(
      connections_, [](const auto& each) { return each.second->waits_for_memory(); }));
}

// ---- in each turn, while clients hold something ----

void FrontMemory::look() {
  is_active_ = true;
  const Instant now = server_.clock().now();
  if (now >= next_review_ || buffered() >= review_at_bytes_) review(now);
  update_window();
  std::erase_if(waiters_, [now](Connection* waiter) { return waiter->run_if_served(now); });
}

void FrontMemory::publish() {
  all_.publish((buffered_ + channels_.unread_bytes()) & ~(front_memory::kPublishedStep - 1));
  const bool is_urgent = grants_.has_line() || lent_.published() + lent_.others() > budget_.share;
  const bool needs_timer = is_urgent || grants_.granted() > 0;
  is_active_ |= needs_timer || all_.published() > 0;
  if (!needs_timer || connections_.empty()) return;
  // No event tells that a client has stopped, or that the data has grown.
  const Duration least =
      is_urgent ? front_memory::kReviewEveryMin : front_memory::kQuietReviewEvery;
  const Instant now = server_.clock().now();
  connections_.begin()->second->wake_within(std::max(next_review_, now + least) - now);
}

void FrontMemory::sweep() {
  all_.refresh();
  review(server_.clock().now());
  publish();
}

void FrontMemory::review(Instant now) {
  namespace here = front_memory;
  size_t sockets = 0;
  size_t lent = channels_.unread_bytes();
  for (const auto& [id, connection] : connections_) {
    const Connection::Holding holding = connection->review_memory(now);
    sockets += holding.socket_bytes;
    if (holding.lent_bytes + holding.shared_bytes >= here::kTakenBytesMin) {
      lent += holding.lent_bytes;
    }
  }
  sockets_.publish(sockets);
  sockets_.refresh();
  lent_.publish(lent);
  lent_.refresh();
  const size_t held = buffered() + grants_.granted();
  if (held < here::kPublishedStep && sockets + sockets_.others() == 0 && waiters_.empty()) {
    is_active_ = false;
    review_at_bytes_ = here::kUnseenGrowthMin;
    return adopt(ClientBudget::at_rest(options_));
  }
  is_active_ = true;
  adopt(ClientBudget::of(
      options_,
      {.resident = options_.memory_room != 0 ? options_.resident_bytes() : 0,
       .sockets = sockets + sockets_.others(),
       .held = held,
       .lent = lent + lent_.others(),
       .may_lend = has_data(server_.node().moment()) && !server_.memory()->is_loading()}));
  const ClientMemory::Need need = grants_.review(2 * kStalledAfter + options_.patience());
  review_at_bytes_ = buffered() + std::max(budget_.free / 8, here::kUnseenGrowthMin);
  if (now >= next_taking_ || budget_.short_by >= take_at_shortage_) take_back(now, need);
  const Duration until_full = std::chrono::milliseconds(budget_.free / here::kGrowthPerMillisecond);
  const Duration pause =
      std::max<Duration>(grants_.has_line() ? Duration() : until_full,
                         here::kReviewPauseFactor * (server_.clock().now() - now));
  next_review_ = now + std::clamp(pause, here::kReviewEveryMin, here::kReviewEveryMax);
}

// Stalled clients make way for those that wait. Subscribers and borrowers follow if the room is
// short, because they cannot be made to wait.
void FrontMemory::take_back(Instant now, ClientMemory::Need need) {
  namespace here = front_memory;
  const size_t all_lent = lent_.published() + lent_.others();
  size_t short_by =
      std::max(budget_.short_by, std::min(need.to_overdraw, here::minus(all_lent, budget_.share)));
  if (short_by + need.from_pool + need.to_borrow == 0) return;
  struct Holder {
    Connection::Holding holding;
    size_t bytes;
    Connection* connection;
    size_t freed = 0;  // by closing it
  };
  std::vector<Holder> holders;
  size_t shared = 0;
  size_t copied = 0;  // short messages, of which each subscriber has its own copy
  for (const auto& [id, connection] : connections_) {
    const Connection::Holding holding = connection->review_memory(now);
    shared += holding.shared_bytes;
    if (here::gets_messages(*connection)) copied += holding.lent_bytes;
    const size_t bytes = holding.lent_bytes + holding.shared_bytes +
                         (budget_.is_overdrawn ? holding.socket_bytes : 0);
    // However small its grant is, it may be the first, for which the whole line waits.
    const bool blocks_others = holding.is_stalled && holding.has_grant;
    if (blocks_others || (holding.is_lent && bytes >= here::kTakenBytesMin)) {
      holders.push_back({holding, bytes, connection});
    }
  }
  // A message is freed with the last of its subscribers, so each stands for a part. One that is far
  // behind the others shares most of its messages with none of them.
  const size_t average_sharers =
      std::max<size_t>(shared / std::max<size_t>(channels_.unread_bytes(), 1), 1);
  const auto shared_of = [](const Holder& holder) { return holder.holding.shared_bytes; };
  std::vector<size_t> backlogs(holders.size());
  std::ranges::transform(holders, backlogs.begin(), shared_of);
  std::ranges::sort(backlogs);
  for (Holder& holder : holders) {
    const size_t backlog = shared_of(holder);
    const auto similar = backlogs.end() - std::ranges::lower_bound(backlogs, backlog / 2);
    const size_t sharers = std::min(average_sharers, static_cast<size_t>(similar));
    holder.freed = holder.bytes - backlog + backlog / sharers;
  }
  // Those who are furthest behind go first, unless subscribers mostly hold their own copies.
  const bool is_mostly_shared = channels_.unread_bytes() >= copied;
  std::ranges::stable_sort(holders, std::greater(), [&](const Holder& holder) {
    // A client that waits for memory may read once it has written its pipeline.
    return std::tuple(!holder.holding.has_more_to_lose, holder.holding.is_stalled,
                      holder.holding.is_stalled && !holder.connection->waits_for_memory(),
                      is_mostly_shared ? holder.bytes : holder.freed);
  });
  // Otherwise another front has larger holders.
  const bool has_most = lent_.published() >= all_lent / server_.front_count();
  // This front's large messages, and the copies of all fronts if the others are like this one.
  const size_t message_bytes = channels_.unread_bytes() + copied * server_.front_count();
  for (const auto& [holding, bytes, connection, freed] : holders) {
    if (holding.has_more_to_lose && all_lent <= budget_.share) break;
    const bool is_awaited = (need.from_pool > 0 && holding.has_grant) ||
                            (need.to_borrow > 0 && !connection->waits_for_memory());
    // A loan left the margin for other clients, so it stands while they only use that. Messages
    // grow without asking, so beyond the share they need the margin to stay free.
    const bool is_recalled = budget_.is_overdrawn || need.to_overdraw > 0 ||
                             (message_bytes > budget_.share && here::gets_messages(*connection));
    const bool is_needed =
        holding.is_stalled ? short_by > 0 || is_awaited
                           : short_by > 0 && has_most && all_lent > budget_.share && is_recalled;
    if (!is_needed || !connection->give_back_memory(holding)) continue;
    short_by = here::minus(short_by, freed);
    need.to_borrow = here::minus(need.to_borrow, freed);
    if (holding.has_grant) need.from_pool = here::minus(need.from_pool, freed);
    next_taking_ = now + here::kTakingPause;
    take_at_shortage_ = budget_.short_by + here::kUnseenGrowthMin;
  }
}

}  // namespace ram::resp
