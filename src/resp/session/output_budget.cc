#include "resp/session/output_budget.h"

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
      all_(server.totals().unread_bytes) {}

size_t OutputBudget::allowance() const {
  return all_.allowance(options_.all_unread_bytes_max, server_.front_count());
}

// A client that reads shrinks its output without an event for this front.
void OutputBudget::count_all() {
  for (const auto& [id, connection] : connections_) connection->count_unread();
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
    const size_t unread = connection->unread_bytes();
    if (unread == 0) continue;
    // A client that reads nothing goes first, unless it has left only a little.
    const bool much = unread > connection_bytes_min();
    candidates.push_back(
        {much && connection->reads_nothing(now), connection->burden(), connection});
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
    if (unread_bytes() <= allowance() + leaving) break;
    leaving += connection->shared_bytes();
    ++closed;
    last_evicted_ =
        connection->client().address + " unread=" + std::to_string(connection->unread_bytes());
    connection->evict();
    connection->count_unread();
  }
  evicted_ += closed;
  return closed;
}

void OutputBudget::sweep() {
  count_all();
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
