// Connects to a host that has several IP addresses, some of which may be dead.
//
// The addresses are dialled in order, starting with the one that is known to work. Each attempt
// starts shortly after the previous one, or at once if that one failed. The first connection wins,
// and the others are closed (RFC 8305, section 5).
//
// Loop thread only. May be destroyed at any time, also from `done`, but before its Loop.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "net/address.h"
#include "net/stream.h"
#include "net/timer.h"
#include "ram/status.h"

namespace ram::net {

class Loop;

class Dialler {
 public:
  // Receives the connection, which is not started yet, or kUnavailable with the error of the last
  // address.
  using Done = std::function<void(Result<std::unique_ptr<Stream>>)>;

  explicit Dialler(Loop& loop);
  Dialler(const Dialler&) = delete;
  Dialler& operator=(const Dialler&) = delete;

  // Calls `done` once, never before dial() returns. Each address gets at least `patience` to
  // connect. Cancels any dial in progress. Requires: `to` is not empty.
  void dial(std::vector<Endpoint> to, Duration patience, Done done);
  void cancel();
  // Notes that `known` works. Later dials try it first if it is among their addresses.
  void prefer(const Endpoint& known) { preferred_ = known; }

 private:
  void dial_next();
  void dialled(size_t place, Status status);
  void end(Result<std::unique_ptr<Stream>> result);

  Loop& loop_;
  Endpoint preferred_;
  std::vector<Endpoint> to_;
  std::vector<std::unique_ptr<Stream>> streams_;  // one for each dialled entry of to_; null: failed
  Duration patience_{};
  Done done_;
  Status failure_;
  Timer next_;   // dials the next address
  Timer limit_;  // the overall timeout
};

}  // namespace ram::net
