// One front's part of the clients' memory: it measures what is free, divides that, and takes memory
// back from stalled clients when others need it.
//
// A third of the budget only adds speed. It pays for read-ahead, deep pipelines and large socket
// buffers, through a *window* that shrinks as the clients hold more. The rest is the pool of
// client_memory.h. Free memory is measured, so holders that no account names shrink both.
//
// A blocked command or a WATCH is *parked*: it can hold its memory for ever. So it gets no grant,
// for which others would wait. It is counted, and refused at once if too much is parked.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "resp/push/channels.h"
#include "resp/session/client_memory.h"
#include "resp/session/options.h"
#include "resp/session/shared_total.h"

namespace ram::resp {

class Connection;
class ServerState;

inline constexpr size_t kWindowBytesMin = size_t{16} << 10U;
// Every connection may park this much, which is enough for a few keys. No account counts it.
inline constexpr size_t kSmallParkedBytes = size_t{3} << 10U;
inline constexpr std::string_view kTooMuchParked =
    "TRYAGAIN blocked commands and watched keys hold all the memory that this node has for them; "
    "name fewer keys, use another node, or give the node more memory";

// What the clients of a server may hold, given what was measured.
struct ClientBudget {
  struct Reading {
    size_t resident = 0;  // of the process; 0: not known, so only `held` counts
    size_t sockets = 0;   // the buffers of backed-up sockets
    size_t held = 0;      // by all accounts
    size_t lent = 0;      // the part of `held` that can be taken back at once
    bool may_lend = true;
  };
  static ClientBudget of(const FrontOptions& options, const Reading& reading);
  // While clients hold nothing, this needs no measurement.
  static ClientBudget at_rest(const FrontOptions& options);

  size_t share = 0;  // clients always have this much
  size_t for_speed = 0;
  size_t pool = 0;
  size_t lendable = 0;
  size_t overdraft_max = SIZE_MAX;
  size_t free = 0;
  size_t short_by = 0;        // so much of what was lent must come back
  bool is_overdrawn = false;  // the room is used up
};

class FrontMemory {
 public:
  // A connection's bytes at its last count. The connection holds it, and only this class changes
  // it.
  struct Count {
    size_t unread = 0;    // of its replies
    size_t buffered = 0;  // of all that it holds beyond its grant and its small buffers
    size_t parked = 0;    // beyond kSmallParkedBytes
  };

  // The references outlive this. `channels` counts the messages that connections share.
  FrontMemory(ServerState& server, const FrontOptions& options, const Channels& channels,
              const std::map<uint64_t, Connection*>& connections);

  // What one connection may hold without a grant.
  size_t window() const { return window_; }
  // Whether a buffer that stays large for a while may grow by `bytes`.
  bool may_keep(size_t bytes) const { return buffered() + bytes <= budget_.for_speed / 2; }
  size_t pool() const { return budget_.pool; }
  // Whether every client could have the largest reply at once.
  bool is_ample() const { return is_ample_; }
  // Whether there are too many for each to keep its buffers between requests.
  bool has_many_clients() const { return has_many_clients_; }
  // Replies that the kernel has not taken.
  size_t unread_bytes() const { return unread_ + channels_.unread_bytes(); }
  size_t waiting_clients() const;

  void count_unread(Count& count, size_t bytes) {
    unread_ = unread_ - count.unread + bytes;
    count.unread = bytes;
  }
  void count_buffered(Count& count, size_t bytes);
  // `bytes` is all that the connection has parked.
  void count_parked(Count& count, size_t bytes);
  // The same, unless that would exceed the bound for all clients.
  bool try_park(Count& count, size_t bytes);
  // The connection is run when its account has a verdict.
  void add_waiter(Connection& connection) { waiters_.push_back(&connection); }
  void on_added();
  void on_removed(Connection& connection);
  void on_options_changed();

  // Not for a visitor, because these may close connections and start timers.
  void begin_turn() {
    all_.refresh();
    if (is_active_ || all_.others() > 0) [[unlikely]]
      look();
  }
  void end_turn() {
    if ((buffered_ | channels_.unread_bytes() | grants_.granted()) != 0 || is_active_) [[unlikely]]
      publish();
  }
  // About once a second.
  void sweep();

 private:
  size_t buffered() const { return buffered_ + channels_.unread_bytes() + all_.others(); }
  void adopt(const ClientBudget& budget);
  void count_clients();
  void update_window();
  void look();
  void publish();
  void review(Instant now);
  void take_back(Instant now, ClientMemory::Need need);

  ServerState& server_;
  ClientMemory& grants_;
  const FrontOptions& options_;
  const Channels& channels_;
  const std::map<uint64_t, Connection*>& connections_;
  ClientBudget budget_;
  size_t window_ = kWindowBytesMin;
  bool is_ample_ = false;
  bool has_many_clients_ = false;
  bool is_active_ = false;  // clients hold something, so budget_ is measured
  size_t unread_ = 0;
  size_t buffered_ = 0;
  SharedTotal::Part all_;  // of buffered bytes
  SharedTotal::Part lent_;
  SharedTotal::Part sockets_;
  SharedTotal::Part parked_;
  // Each comes at that time, or earlier at that size.
  Instant next_review_{};
  size_t review_at_bytes_ = 0;  // of buffered()
  Instant next_taking_{};
  size_t take_at_shortage_ = 0;
  std::vector<Connection*> waiters_;
};

}  // namespace ram::resp
