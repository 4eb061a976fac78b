// Bounds the replies that all clients together leave unread.
//
// First, a client that asks for more than it reads has to wait. That is harmless, because it has
// replies to read. If that is not enough, connections are closed: clients that read nothing before
// those that do read, and the largest first.
//
// The limit is for the whole server. Above it, every front closes its clients that read nothing. It
// closes others only if that is not enough, and while it holds more than an equal share.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "resp/push/channels.h"
#include "resp/session/options.h"
#include "resp/session/output_limit.h"
#include "resp/session/shared_total.h"
#include "resp/session/socket_budget.h"

namespace ram::resp {

class Connection;
class ServerState;

class OutputBudget {
 public:
  // A connection's bytes at its last count. The connection holds it, and only this class changes
  // it.
  struct Account {
    size_t bytes = 0;
  };

  // The references outlive this. `channels` counts the messages that connections share.
  OutputBudget(ServerState& server, const FrontOptions& options, const Channels& channels,
               const std::map<uint64_t, Connection*>& connections);

  // Of this front's connections, as last counted: replies that the kernel has not taken.
  size_t unread_bytes() const { return counted_ + channels_.unread_bytes(); }
  bool is_tight() const { return all_unread_bytes() > options_.all_unread_bytes_max / 4; }
  bool is_exceeded() const {
    return all_unread_bytes() > options_.all_unread_bytes_max &&
           (own_stuck_bytes_ > 0 || unread_bytes() > allowance());
  }
  // What one connection may leave unread before its commands wait: now, and when memory is tight.
  size_t connection_bytes_max() const {
    return is_tight() ? tight_connection_bytes() : options_.output_bytes_max;
  }
  size_t connection_bytes_min() const {
    return std::min(options_.turn_bytes_max, options_.output_bytes_max);
  }

  // It is still less if the sockets cannot take the replies either.
  static constexpr size_t kCrampedConnectionBytes = size_t{16} << 10U;

  SocketBudget& sockets() { return sockets_; }

  void count(Account& account, size_t bytes) {
    counted_ = counted_ - account.bytes + bytes;
    account.bytes = bytes;
  }
  void begin_turn() {
    stuck_.refresh();  // first: see end_turn()
    all_.refresh();
  }
  void end_turn();
  // Closes connections until the limit holds, and returns how many.
  uint64_t evict();
  // For connections that client-output-buffer-limit has closed.
  SlowClientLog& slow_clients() { return slow_clients_; }
  // About once a second: counts everything again, and logs the connections that were closed.
  void sweep();

 private:
  size_t all_unread_bytes() const { return unread_bytes() + all_.others(); }
  size_t tight_connection_bytes() const;
  // What this front may hold for clients that read.
  size_t allowance() const;
  bool is_stuck(const Connection& connection, Instant now) const;
  void count_all();

  ServerState& server_;
  const FrontOptions& options_;
  const Channels& channels_;
  const std::map<uint64_t, Connection*>& connections_;
  size_t counted_ = 0;  // the sum of all accounts
  SharedTotal::Part all_;
  SharedTotal::Part stuck_;     // the part of clients that read nothing
  size_t own_stuck_bytes_ = 0;  // as of count_all()
  uint64_t evicted_ = 0;        // since the last log line
  std::string last_evicted_;    // its address and size
  SlowClientLog slow_clients_;
  SocketBudget sockets_;
};

}  // namespace ram::resp
