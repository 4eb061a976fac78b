// Keeps the replies to a caching client from overtaking its invalidations.
//
// A write may be acknowledged by another node before this one has applied it. So each request, even
// PING, first waits as a read of the client's cached keys would, and then the history is read
// (push/tracking.h). The requests that have arrived together share one wait. A target of REDIRECT
// waits for the keys of its sources, and until every I/O thread has passed on its invalidations.
//
// If the read barrier fails, the client's whole cache is invalidated, and its requests proceed. If
// it passes, those requests need no other. A plain write can use its commit instead
// (pipeline_unconfirmed.cc).
//
// Loop thread only.
#pragma once

#include <cstdint>

#include "ram/options.h"
#include "ram/status.h"

namespace ram::resp {

class Connection;
class Front;

class TrackingBarrier {
 public:
  // Both outlive this.
  TrackingBarrier(Front& front, Connection& connection) : front_(front), connection_(connection) {}
  ~TrackingBarrier();
  TrackingBarrier(const TrackingBarrier&) = delete;
  TrackingBarrier& operator=(const TrackingBarrier&) = delete;

  // Whether the request that ends at the input offset `end` may begin. If not, and it does not
  // need_barrier(), the connection is run again later. `received`: the end of the input.
  bool admits(uint64_t end, uint64_t received);
  // If so, call one of the next two at once.
  bool needs_barrier() const { return stage_ == Stage::kNeedsFence; }
  void join_fence();
  // The request has begun without the barrier.
  void cancel();
  bool is_waiting() const { return stage_ != Stage::kIdle; }
  // The input up to here is admitted.
  uint64_t admitted() const { return admitted_; }
  // Not OK: why the read barrier for the admitted input has failed.
  const Status& status() const { return status_; }

 private:
  enum class Stage : uint8_t { kIdle, kNeedsFence, kFence, kHistory, kOtherThreads, kPassed };

  void begin(uint64_t received);
  void await_fence();
  void read_history();
  void ask_other_threads();

  Front& front_;
  Connection& connection_;
  Stage stage_ = Stage::kIdle;
  Reads reads_ = Reads::kLocal;   // the client's setting at begin()
  bool covers_all_keys_ = false;  // the node has all writes that were acknowledged at begin()
  uint64_t fence_ = 0;            // the one that was joined since begin(); 0: none
  uint64_t received_ = 0;         // the end of the input at begin()
  uint64_t admitted_ = 0;
  Status status_;
};

}  // namespace ram::resp
