// Who owns keys at this node (ram/owner.h), and until when the node can vouch for that.
//
// Owners come and go in any thread, at once. The node's own takes note of who has gone, and ends
// what they had; and it says until when nobody else can end it (node/ephemeral/owner_lease.h). If
// that passes, all owners are told that they have lost what they had.
//
// Thread-safe where nothing else is said. Shared: an Owner may outlive its node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "base/clock.h"
#include "ram/owner.h"

namespace ram::owners {

// The owner that wrote each portion of a transaction; 0: none. The last one also stands for all
// further portions. Empty: no portion names one.
using Writers = std::vector<uint64_t>;

class Owners : public std::enable_shared_from_this<Owners> {
 public:
  // `now` is the node's clock; `wake` is called when somebody has gone. Both from any thread. Where
  // a process has several nodes, `number` tells their owners apart: drawn at random.
  Owners(std::function<Instant()> now, std::function<void()> wake, uint64_t number = 0);

  // `lost` is called at most once, on the node's thread; may be empty.
  Owner begin(std::function<void()> lost);

  // By which the log knows an owner: no two of this process share it; 0: nobody.
  static uint64_t number_of(const Owner& owner);

  // ---- the node's thread ----

  // Nobody has anything to lose.
  bool is_empty() const { return is_empty_.load(); }
  // Whether that one is there, and has lost nothing. If not, it never will be again.
  bool has(uint64_t number) const;
  // Whether some have gone since the last call. Who asks this before it takes in writes has all
  // that they wrote when it is done.
  bool take_ended() { return ended_.load() && ended_.exchange(false); }
  // Nobody else can end what they have before `until`.
  void vouch(Instant until);
  // Owner::require_written_by().
  bool requires_written_by(uint64_t number) const;
  // That one has lost what it had. False: it is not there.
  bool lose(uint64_t number);
  // All that there are have lost what they had. Returns how many.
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
  std::atomic<bool> is_empty_{true};  // there_
  std::atomic<bool> ended_{false};

  mutable std::mutex mutex_;
  // Under mutex_, wake_ while it is called as well: so that it is not called after close().
  std::function<void()> wake_;
  uint64_t last_;                                             // that was given
  std::map<uint64_t, std::shared_ptr<Owner::Inside>> there_;  // that have lost nothing
};

}  // namespace ram::owners
