// Reservation: for a limited time, the cluster takes writes from one caller only. An optimistic
// transaction that keeps conflicting uses one to commit.
//
// Node::transact() and Table::update() take reservations by themselves. You need this class only if
// you commit attempts yourself (attempt.h):
//
//   ram::Result<ram::Reservation> reserved =
//       ram::Reservation::request(node, {.run_time = last_run, .conflicts = conflicts});
//   ram::Attempt attempt = node.attempt();
//   ...  // read, edit, prepare
//   ram::Result<ram::BatchResult> done =
//       reserved.ok() ? reserved->commit(attempt.batch()) : node.commit(attempt.batch());
//
// A reservation is not a lock. It ends when its time is over and when the leader changes, without
// any notification. The attempt's conditions still decide whether it commits.
//
// It lasts at most half of failover_after. If `run_time` exceeds a third of failover_after, it is a
// long one, and lasts ten times `run_time`, but no longer than `timeout`.
//
// While a reservation lasts, all other writes in the cluster wait. For a long one they wait even
// beyond their timeouts. Reads do not wait.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "ram/batch.h"
#include "ram/export.h"
#include "ram/options.h"
#include "ram/status.h"
#include "ram/table.h"

namespace ram {

class Node;

// A single conflict may be a coincidence, so it does not justify a reservation.
inline constexpr uint32_t kConflictsBeforeReservation = 2;

// Whether a transaction should ask for a reservation before its next attempt. It asks early if it
// has too little time left for another conflict.
constexpr bool needs_reservation(uint32_t conflicts, std::chrono::nanoseconds run_time,
                                 std::chrono::nanoseconds time_left) {
  return conflicts >= kConflictsBeforeReservation || (conflicts > 0 && time_left / 3 < run_time);
}

struct ReservationOptions {
  // How long the last attempt took, from Node::attempt() to its batch.
  std::chrono::nanoseconds run_time{};
  // How often the transaction has conflicted. With more conflicts it gets a longer reservation, and
  // is admitted to a longer queue.
  uint32_t conflicts = kConflictsBeforeReservation;
  // How long to wait for the reservation. The default is NodeOptions::request_timeout.
  std::optional<std::chrono::nanoseconds> timeout = {};
};

// Movable. Use it from one thread at a time. It may outlive its Node.
class RAM_EXPORT Reservation {
 public:
  // Waits until other writes are held back, and `node` has applied all earlier ones. Nodes take
  // turns, and the callers of one node are served in order.
  //
  // Blocks; not to be called from a callback. Cost: up to three round trips, after the queue.
  // Errors: kInvalid, a long one is refused, because `run_time` exceeds `timeout` or the last ones
  // were wasted; kOverloaded, the queue is too long or the timeout has passed; kUnavailable, there
  // is no quorum; kJoining. After any of them you can still commit without a reservation.
  static Result<Reservation> request(Node& node, const ReservationOptions& options);
  static void request(Node& node, const ReservationOptions& options,
                      Callback<Result<Reservation>> callback);

  Reservation(Reservation&& other) noexcept;
  Reservation& operator=(Reservation&& other) noexcept;
  // Ends the reservation. Does not block.
  ~Reservation();

  // Calls `function`. The writes that it makes through this node, in this thread, do not wait for
  // the reservation to end. Use it to commit the batch of Attempt::prepare().
  void run(const std::function<void()>& function) const;

  // Like Node::commit(), and ends the reservation. `batch` is that of a prepared attempt: keys that
  // have expired since Attempt::prepare() are removed after it, not before.
  Result<BatchResult> commit(Batch batch, WriteOptions options = {});
  void commit(Batch batch, WriteOptions options, Callback<Result<BatchResult>> callback);

 private:
  struct Inside;
  explicit Reservation(std::unique_ptr<Inside> inside);

  std::unique_ptr<Inside> inside_;
};

}  // namespace ram
