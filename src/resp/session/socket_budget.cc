#include "resp/session/socket_budget.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "resp/session/connection.h"
#include "resp/session/server_state.h"
#include "resp/stats/process_memory.h"

namespace ram::resp {
namespace {

// A measurement costs two system calls for each stalled connection.
constexpr Duration kSocketMeasureInterval = std::chrono::milliseconds(50);

// They hold without asking the system for the size of the process.
SocketBounds lowest_socket_bounds(const FrontOptions& options) {
  return SocketBounds::of(options.memory_room, options.memory_room, options.all_unread_bytes_max);
}

}  // namespace

// A sixteenth of the room stays free for what else the kernel counts: sockets to peers, unsynced
// file pages and page tables. Two more let the process grow before a client has to be closed.
SocketBounds SocketBounds::of(uint64_t room, uint64_t resident, size_t replies) {
  if (room == 0) return {};
  const auto free_but = [&](uint64_t reserve) { return room - std::min(room, resident + reserve); };
  return {.granted = std::max<size_t>(free_but(room / 16 * 3), replies),
          .kept = std::max<size_t>(free_but(room / 16), 2 * replies)};
}

SocketBudget::SocketBudget(ServerState& server, const FrontOptions& options,
                           const std::map<uint64_t, Connection*>& connections)
    : server_(server),
      options_(options),
      connections_(connections),
      bounds_(lowest_socket_bounds(options)),
      all_(server.fronts()->socket_bytes()) {}

size_t SocketBudget::spare_bytes() const {
  return bounds_.granted - std::min(bounds_.granted, all_.published() + all_.others());
}

bool SocketBudget::take(size_t bytes) {
  all_.refresh();
  if (spare_bytes() < bytes + options_.all_unread_bytes_max / 2 &&
      server_.clock().now() >= next_measure_) {
    measure();
  }
  if (spare_bytes() < bytes) return false;
  all_.publish(all_.published() + bytes);
  return true;
}

size_t SocketBudget::count_all(bool is_short) {
  size_t bytes = 0;
  for (const auto& [id, connection] : connections_) {
    if (is_short || connection->output_bytes() == 0) connection->shrink_send_buffer();
    bytes += connection->socket_bytes();
  }
  all_.publish(bytes);
  return bytes;
}

void SocketBudget::measure() {
  next_measure_ = server_.clock().now() + kSocketMeasureInterval;
  bounds_ = SocketBounds::of(options_.memory_room, resident_bytes(), options_.all_unread_bytes_max);
  all_.refresh();
  const size_t allowed = all_.allowance(bounds_.kept, server_.front_count());
  if (count_all(/*is_short=*/false) <= allowed) return;
  if (const size_t held = count_all(/*is_short=*/true); held > allowed) {
    close_largest(held - allowed);
  }
}

// Those that read nothing come first.
void SocketBudget::close_largest(size_t bytes) {
  struct Holder {
    std::pair<bool, size_t> rank;  // whether it reads nothing, and its bytes
    Connection* connection;
  };
  const Instant now = server_.clock().now();
  std::vector<Holder> holders;
  for (const auto& [id, connection] : connections_) {
    if (const size_t held = connection->socket_bytes(); held > 0) {
      holders.push_back({{connection->reads_nothing(now), held}, connection});
    }
  }
  std::ranges::stable_sort(holders, std::greater(), &Holder::rank);
  for (const Holder& holder : holders) {
    if (bytes == 0) break;
    bytes -= std::min(bytes, holder.rank.second);
    holder.connection->evict_with_socket();
    ++closed_;
  }
  count_all(/*is_short=*/false);
}

void SocketBudget::sweep() {
  if (all_.published() > 0 || count_all(/*is_short=*/false) > 0) {
    measure();
  } else {
    bounds_ = lowest_socket_bounds(options_);  // the process may grow meanwhile
  }
  if (const uint64_t closed = std::exchange(closed_, 0); closed > 0) {
    server_.log().warning("closed clients=" + std::to_string(closed) +
                          " that left their replies unread, because their socket buffers did not "
                          "fit into this node's memory; make them read, or give the node more");
  }
}

}  // namespace ram::resp
