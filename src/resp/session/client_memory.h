// Grants the memory of clients' large requests, replies, transactions and scripts before it is
// spent. docs/internals/memory.md explains the budget, and front_memory.h measures it.
//
// Grants come from a pool. One connection at a time, the *first*, does not count against the pool,
// and waits for no other grant. So a request of any allowed size gets through, and half-finished
// ones cannot deadlock. The others wait in a line. Those that write do not wait for those that only
// read: they fit into the pool if the grants of all writers do. Only the process's resident size
// stops the first.
//
// A client that writes its whole pipeline before it reads needs memory that nobody can announce.
// Such clients *borrow* what is measured to be free, one at a time.
//
// Thread-safe. A server has one.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <mutex>
#include <optional>

#include "base/clock.h"
#include "resp/registry/run_memory.h"

namespace ram::resp {

class ClientMemory {
 public:
  class Account;

  struct Bounds {
    size_t pool = 0;
    size_t lendable = 0;  // measured to be free, beyond a margin
    // For more, the first waits until memory that was lent has come back.
    size_t overdraft_max = SIZE_MAX;
    // Above this resident size, the first's unfinished work is refused. 0: never.
    size_t ceiling = 0;
    uint64_t (*resident_bytes)() = nullptr;
    bool are_allocations_counted = true;
  };
  // The bytes for which somebody has waited so long that stalled clients must make way.
  struct Need {
    size_t from_pool = 0;
    size_t to_borrow = 0;
    size_t to_overdraw = 0;
  };

  // `clock` outlives this, and this outlives its accounts.
  explicit ClientMemory(const Clock& clock) : clock_(clock) {}

  // Relaxed: these only decide how often a front looks.
  size_t granted() const { return granted_.load(std::memory_order_relaxed); }
  bool has_line() const { return has_line_.load(std::memory_order_relaxed); }

  void set_bounds(Bounds bounds);
  // Refuses all that wait, if the line has stood still for `patience`.
  Need review(Duration patience);
  // A client that has borrowed is reading its replies, so memory will come back.
  void note_repayment();

 private:
  // All require that mutex_ is held.
  size_t pooled() const;
  bool try_grant(Account& account, size_t bytes, bool may_overdraw);
  void set_granted(Account& account, size_t bytes);
  void serve(bool whole_line = false);
  void end_wait(Account& account, Verdict verdict);
  void remove_borrower(Account& account);

  const Clock& clock_;
  // These are written under the mutex. Fronts read them in each turn.
  alignas(128) std::atomic<size_t> granted_ = 0;
  std::atomic<bool> has_line_ = false;
  std::atomic<bool> are_allocations_counted_ = true;  // relaxed: it only spares long work the mutex

  alignas(128) std::mutex mutex_;
  Bounds bounds_;
  size_t granted_to_writers_ = 0;
  Account* first_ = nullptr;
  Instant next_look_{};  // at the ceiling
  std::list<Account*> line_;
  Instant moved_at_{};             // when the line last got shorter at its head
  std::list<Account*> borrowers_;  // only the one at the front is served
  Instant lent_at_{};              // when that one last got memory, or could hope for some
  size_t unlent_ = 0;              // what it was refused then
};

// One connection's grant. A worker may use it as a MemoryGrant; the rest is for the connection's
// thread.
class ClientMemory::Account final : public MemoryGrant {
 public:
  // `wake` is called from any thread when a wait ends. It is valid until close().
  Account(ClientMemory& memory, const std::function<void()>& wake) : memory_(memory), wake_(wake) {}
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;
  virtual ~Account() = default;

  // Relaxed: a worker changes it only before its job completes.
  size_t granted() const { return granted_.load(std::memory_order_relaxed); }
  bool cover(size_t bytes, bool may_overdraw) override;
  size_t check_ceiling(size_t bytes, size_t coming) override;
  size_t unmeasured_bytes() override;
  // Joins the line for a grant of `bytes` in total. Requires: verdict() is not kWaits.
  void wait_for(size_t bytes);
  // Leaves the line with kRefused, unless it has been served.
  void stop_waiting();
  // Whether it asks for a client that writes. Relaxed: it is set before the client asks.
  void set_writes(bool writes) { writes_.store(writes, std::memory_order_relaxed); }
  Verdict verdict() const { return verdict_.load(std::memory_order_acquire); }
  void reduce_to(size_t bytes);
  // Tells whether its client has kept it waiting, and how. A first whose client is slow gives up
  // its place if the free memory allows that.
  void note_pace(bool has_moved, bool is_slow);

  // Asks for `bytes` of the free memory, if `spare` more would still be free. Refused only to the
  // first borrower, once it has waited in vain for a while.
  Verdict borrow(size_t bytes, size_t spare);
  void stop_borrowing();

  // Gives everything back, and leaves both lines. Call it before the destructor.
  void close();

 private:
  friend class ClientMemory;
  using Place = std::optional<std::list<Account*>::iterator>;

  ClientMemory& memory_;
  const std::function<void()>& wake_;
  std::atomic<bool> writes_ = false;
  // Written under the mutex, like all that follows.
  std::atomic<size_t> granted_ = 0;
  std::atomic<Verdict> verdict_ = Verdict::kGranted;
  size_t granted_as_writer_ = 0;  // all of its grant, or nothing
  size_t wanted_ = 0;
  Instant waits_since_{};
  Place in_line_;
  Place in_borrowers_;
  bool is_closed_ = false;
};

}  // namespace ram::resp
