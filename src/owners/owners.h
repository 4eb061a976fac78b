// The owners of ephemeral keys at this node (ram/owner.h), and how long their ownership is
// guaranteed.
//
// Any thread may create or destroy an owner, with immediate effect. The node's thread notices
// destroyed owners and removes their keys. It also sets the time until which no other node can
// remove an owner's keys (node/ephemeral/owner_lease.h). If that time passes, all owners are
// notified that they have lost their keys.
//
// Thread-safe unless a method says otherwise. Shared: an Owner may outlive its node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <vector>

#include "base/clock.h"
#include "ram/owner.h"

namespace ram::owners {

// The owner that wrote each portion of a transaction; 0: none. The last one also stands for all
// further portions. Empty: no portion names one.
using Writers = std::vector<uint64_t>;

class Owners : public std::enable_shared_from_this<Owners> {
 public:
  // `now` is the node's clock, and `wake` is called when an owner ends. Any thread may call either.
  // `number` is random, and distinguishes the owners of several nodes in one process.
  Owners(std::function<Instant()> now, std::function<void()> wake, uint64_t number = 0);

  // `lost` is called at most once, on the node's thread; may be empty.
  Owner begin(std::function<void()> lost);

  // The owner's ID in the log, which is unique in this process; 0: no owner.
  static uint64_t number_of(const Owner& owner);

  // The node ends every owner at once, until its process restarts.
  bool is_clock_distrusted() const { return is_clock_distrusted_.load(); }

  // ---- the node's thread ----

  void distrust_clock() { is_clock_distrusted_ = true; }

  // Whether there are no live owners.
  bool is_empty() const { return is_empty_.load(); }
  // Whether that owner exists and has not lost its keys. Once false, it stays false.
  bool has(uint64_t number) const;
  // Whether any owner has ended since the last call. Call it before taking writes from the mailbox,
  // so that those include all writes of the ended owners.
  bool take_ended() { return ended_.load() && ended_.exchange(false); }
  // From now on, `missed` is added to the clock: all the time that it has missed in pauses of the
  // machine. Null ends that, and the earlier function is not called again.
  void correct_clock(std::function<Duration()> missed);
  // Records that no other node can remove the owners' keys before `until`, by the corrected clock.
  void vouch(Instant until);
  // Owner::require_written_by().
  bool requires_written_by(uint64_t number) const;
  // Notifies that owner that it has lost its keys. Returns false if it does not exist.
  bool lose(uint64_t number);
  // Notifies all owners that they have lost their keys. Returns their number.
  size_t lose_all();
  // The same, and `wake` is not called again.
  void close();

 private:
  friend class ram::Owner;

  static void tell(Owner::Inside& owner);
  bool is_vouched_for() const;
  void end(const Owner::Inside& owner);

  const std::function<Instant()> now_;
  std::atomic<Instant> until_{Instant::max()};
  // Every pass of the node asks for these, so they need no lock. Set under mutex_.
  std::atomic<bool> is_empty_{true};  // mirrors there_.empty()
  std::atomic<bool> ended_{false};
  std::atomic<bool> is_clock_distrusted_{false};

  std::atomic<bool> is_corrected_{false};  // spares the lock
  mutable std::shared_mutex missed_mutex_;
  std::function<Duration()> missed_;

  mutable std::mutex mutex_;
  // Under mutex_. It is also held while wake_ runs, so that wake_ is never called after close().
  std::function<void()> wake_;
  uint64_t last_;                                             // the last ID assigned
  std::map<uint64_t, std::shared_ptr<Owner::Inside>> there_;  // the live owners
};

}  // namespace ram::owners
