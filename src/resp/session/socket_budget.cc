#include "resp/session/socket_budget.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "resp/session/connection.h"
#include "resp/session/server_state.h"
#include "resp/stats/process_memory.h"

namespace ram::resp {
namespace {

// A measurement costs system calls for each stalled connection, so a long one is repeated later.
constexpr Duration kSocketMeasurePauseMin = std::chrono::milliseconds(10);
constexpr int kSocketMeasurePauseFactor = 20;
constexpr Duration kSocketWriterPauseMax = std::chrono::seconds(1);

// They hold without asking the system for the size of the process.
SocketBounds lowest_socket_bounds(const FrontOptions& options) {
  return SocketBounds::of(options.memory_room, options.memory_room, options.all_unread_bytes_max);
}

// A node that is being filled, or loads a snapshot, grows faster than its sockets are measured. So
// memory that the data may still take is lent only to clients that cannot go on without it.
SocketBounds current_socket_bounds(const FrontOptions& options) {
  const auto bounds_beside = [&](uint64_t process) {
    return SocketBounds::of(options.memory_room, process, options.all_unread_bytes_max);
  };
  const uint64_t limit = std::min(options.memory_shared_for, options.memory_room);
  SocketBounds bounds = bounds_beside(resident_bytes());
  bounds.granted = std::min(bounds.granted, bounds_beside(limit + limit / 4).granted);
  return bounds;
}

}  // namespace

// A sixteenth of the room stays free for what else the kernel counts: sockets to peers, unsynced
// file pages and page tables. The margins above it let the process grow.
SocketBounds SocketBounds::of(uint64_t room, uint64_t resident, size_t replies) {
  if (room == 0) return {};
  const auto free_but = [&](uint64_t reserve) { return room - std::min(room, resident + reserve); };
  return {.granted = std::max<size_t>(free_but(room / 16 * 3), replies),
          .kept = std::max<size_t>(free_but(room / 32 * 3), 2 * replies),
          .most = std::max<size_t>(free_but(room / 16), 3 * replies)};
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
  return take_within(&SocketBounds::granted, bytes);
}

bool SocketBudget::take_for_blocked_writer(size_t bytes) {
  return take_within(&SocketBounds::most, bytes);
}

bool SocketBudget::take_within(size_t SocketBounds::*bound, size_t bytes) {
  all_.refresh();
  if (spare_bytes() < bytes + options_.all_unread_bytes_max / 2 &&
      server_.clock().now() >= next_measure_) {
    measure();
  }
  if (all_.published() + all_.others() + bytes > bounds_.*bound) return false;
  all_.publish(all_.published() + bytes);
  return true;
}

size_t SocketBudget::count_all(bool is_short) {
  size_t bytes = 0;
  for (const auto& [id, connection] : connections_) {
    // A buffer that has just grown is not full yet.
    const bool is_wanted = is_short ? connection->is_blocked_writer()
                                    : connection->output_bytes() > 0 || connection->is_held_back();
    if (!is_wanted) connection->shrink_send_buffer();
    bytes += connection->socket_bytes();
  }
  all_.publish(bytes);
  return bytes;
}

void SocketBudget::measure() {
  const Instant began = server_.clock().now();
  bounds_ = current_socket_bounds(options_);
  all_.refresh();
  const size_t kept = all_.allowance(bounds_.kept, server_.front_count());
  const size_t most = all_.allowance(bounds_.most, server_.front_count());
  if (count_all(/*is_short=*/false) > kept && count_all(/*is_short=*/true) > kept) {
    close_largest(kept, most);
  }
  const Duration took = server_.clock().now() - began;
  next_measure_ =
      began + std::max<Duration>(kSocketMeasurePauseMin, kSocketMeasurePauseFactor * took);
}

// Clients that read nothing come before the others. Among them, large buffers make room for the
// clients that are still writing a pipeline, and will read after that.
void SocketBudget::close_largest(size_t kept, size_t most) {
  struct Holder {
    bool reads_nothing;
    bool is_first;
    size_t bytes;
    Connection* connection;
  };
  const Instant now = server_.clock().now();
  std::vector<Holder> holders;
  for (const auto& [id, connection] : connections_) {
    const size_t bytes = connection->is_held_back() ? 0 : connection->socket_bytes();
    if (bytes == 0) continue;
    const bool reads_nothing = connection->reads_nothing(now);
    const bool is_writing = connection->is_blocked_writer() ||
                            now - connection->client().active_at < kSocketWriterPauseMax;
    const bool is_first = reads_nothing && !is_writing && bytes > 8 * kSocketBytesMin;
    holders.push_back({reads_nothing, is_first, bytes, connection});
  }
  std::ranges::stable_sort(holders, std::greater(), [](const Holder& holder) {
    return std::tuple(holder.reads_nothing, holder.is_first, holder.bytes);
  });
  size_t held = all_.published();
  for (const Holder& holder : holders) {
    if (held <= (holder.reads_nothing ? kept : most)) break;
    held -= std::min(held, holder.bytes);
    ++closed_;
    last_closed_ =
        holder.connection->client().address + " buffered=" + std::to_string(holder.bytes);
    holder.connection->evict_with_socket();
  }
  all_.publish(held);
}

void SocketBudget::sweep() {
  if (all_.published() > 0 || count_all(/*is_short=*/false) > 0) {
    measure();
  } else {
    bounds_ = lowest_socket_bounds(options_);  // the process may grow meanwhile
  }
  if (const uint64_t closed = std::exchange(closed_, 0); closed > 0) {
    server_.log().warning("closed clients=" + std::to_string(closed) +
                          " that left their replies unread, the last one client=" + last_closed_ +
                          ": their socket buffers did not fit into this node's memory; make them "
                          "read, or give the node more memory");
  }
}

}  // namespace ram::resp
