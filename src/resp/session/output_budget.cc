#include "resp/session/output_budget.h"

#include <bit>
#include <utility>
#include <vector>

#include "resp/session/connection.h"
#include "resp/session/server_state.h"

namespace ram::resp {

OutputBudget::OutputBudget(ServerState& server, const FrontOptions& options,
                           const Channels& channels,
                           const std::map<uint64_t, Connection*>& connections)
    : server_(server),
      options_(options),
      channels_(channels),
      connections_(connections),
      all_(server.totals().unread_bytes),
      stuck_(server.fronts()->stuck_bytes()),
      sockets_(server, options, connections) {}

size_t OutputBudget::tight_connection_bytes() const {
  const bool is_cramped = sockets_.spare_bytes() < all_unread_bytes();
  return std::min(connection_bytes_min(), is_cramped ? kCrampedConnectionBytes : SIZE_MAX);
}

size_t OutputBudget::allowance() const {
  return all_.allowance(options_.all_unread_bytes_max, server_.front_count(), stuck_.others());
}

// The total is rounded down to about a thousandth of the limit. So the replies of an ordinary turn,
// which the kernel is about to take, cause no write to memory that the threads share.
void OutputBudget::end_turn() {
  const size_t step = std::bit_floor((options_.all_unread_bytes_max >> 10U) | 1U);
  const size_t rounded = unread_bytes() & ~(step - 1);
  const bool has_grown = rounded > all_.published();
  all_.publish(rounded);
  // Publish this after the total. Otherwise another front could count the bytes of closed clients
  // as those of clients that read, and close its own clients.
  stuck_.publish(own_stuck_bytes_);
  if (has_grown && all_unread_bytes() > options_.all_unread_bytes_max) {
    server_.fronts()->for_each(nullptr, [](FrontInbox& front) { front.wake(); });
  }
}

// A client that has left only a little does not count.
bool OutputBudget::is_stuck(const Connection& connection, Instant now) const {
  return connection.unread_bytes() > connection_bytes_min() && connection.reads_nothing(now);
}

// A client that reads shrinks its output without an event for this front.
void OutputBudget::count_all() {
  const Instant now = server_.clock().now();
  size_t stuck = 0;
  for (const auto& [id, connection] : connections_) {
    connection->count_unread();
    if (is_stuck(*connection, now)) stuck += connection->unread_bytes();
  }
  own_stuck_bytes_ = std::min(stuck, unread_bytes());  // a shared message counts once
}

uint64_t OutputBudget::evict() {
  count_all();
  if (!is_exceeded()) return 0;
  const Instant now = server_.clock().now();
  struct Candidate {
    bool reads_nothing;
    double burden;
    Connection* connection;
  };
  std::vector<Candidate> candidates;
  for (const auto& [id, connection] : connections_) {
    if (connection->unread_bytes() == 0) continue;
    candidates.push_back({is_stuck(*connection, now), connection->burden(), connection});
  }
  std::stable_sort(
      candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
        return std::pair(a.reads_nothing, a.burden) > std::pair(b.reads_nothing, b.burden);
      });
  // Shared messages are freed after this turn, unless another client has them. The next turn
  // checks.
  size_t leaving = 0;
  uint64_t closed = 0;
  for (const auto& [reads_nothing, burden, connection] : candidates) {
    if (all_unread_bytes() <= options_.all_unread_bytes_max + leaving) break;
    if (!reads_nothing && unread_bytes() <= allowance() + leaving) break;
    leaving += connection->shared_bytes();
    ++closed;
    last_evicted_ =
        connection->client().address + " unread=" + std::to_string(connection->unread_bytes());
    connection->evict();
    connection->count_unread();
  }
  count_all();
  evicted_ += closed;
  return closed;
}

void OutputBudget::sweep() {
  sockets_.sweep();
  count_all();
  end_turn();
  // One line for all, as there may be thousands.
  if (const uint64_t closed = std::exchange(evicted_, 0); closed > 0) {
    server_.log().warning("closed clients=" + std::to_string(closed) +
                          " that left most of their replies unread, the last one client=" +
                          last_evicted_ + ": all clients together may leave " +
                          std::to_string(options_.all_unread_bytes_max) + " bytes unread");
  }
  slow_clients_.sweep(server_.log());
}

}  // namespace ram::resp
