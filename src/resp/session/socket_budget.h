// Bounds the memory that clients hold in their sockets, which counts against the process's room.
//
// A socket may always hold kSocketBytesMin of replies, and as much of its requests is read ahead.
// More is faster, and lets a client write a long pipeline before it reads. So a connection gets
// more while the room has memory that the process does not use. If the process then needs that
// memory, the connections that hold it are closed.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/clock.h"
#include "resp/session/options.h"
#include "resp/session/shared_total.h"

namespace ram::resp {

class Connection;
class ServerState;

inline constexpr size_t kSocketBytesMin = size_t{32} << 10U;
// Linux's default limit for a send buffer. A socket that gets this much has only the system's
// limit.
inline constexpr size_t kSocketBytesMax = size_t{4} << 20U;

// What all sockets together may hold.
struct SocketBounds {
  // `replies` is the limit on unread replies. With a `room` of 0 there are no bounds.
  static SocketBounds of(uint64_t room, uint64_t resident, size_t replies);

  size_t granted = SIZE_MAX;  // above this, only a client that is blocked in writing gets more
  size_t kept = SIZE_MAX;     // above this, clients that read nothing are closed
  size_t most = SIZE_MAX;     // above this, none gets more, and slow readers are closed too
};

class SocketBudget {
 public:
  // The references outlive this.
  SocketBudget(ServerState& server, const FrontOptions& options,
               const std::map<uint64_t, Connection*>& connections);

  // Whether a connection may hold `bytes` more. It may close connections, the caller's too.
  bool take(size_t bytes);
  // The same for a client that cannot read before it has written more, and so could never finish.
  bool take_for_blocked_writer(size_t bytes);
  // What take() could still give, as of its last call.
  size_t spare_bytes() const;
  // About once a second: counts everything again, and logs the connections that were closed.
  void sweep();

 private:
  bool take_within(size_t SocketBounds::*bound, size_t bytes);
  void measure();
  size_t count_all(bool is_short);
  void close_largest(size_t kept, size_t most);

  ServerState& server_;
  const FrontOptions& options_;
  const std::map<uint64_t, Connection*>& connections_;
  SocketBounds bounds_;
  SharedTotal::Part all_;  // this front's part is what it has measured, and taken since
  Instant next_measure_{};
  uint64_t closed_ = 0;      // since the last log line
  std::string last_closed_;  // its address and size
};

}  // namespace ram::resp
