#include "resp/session/client_memory.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"

namespace ram::resp {
namespace {

// A shorter wait is ordinary in a crowd, and no reason to close anybody.
constexpr Duration kGrantOverdueAfter = std::chrono::milliseconds(500);
// It includes the time in which stalled clients are recognized and closed.
constexpr Duration kBorrowerPatience = std::chrono::seconds(5);
// For so long, waiting behind a client that reads slowly is better than an error.
constexpr Duration kSlowFirstPatience = std::chrono::seconds(30);
// Bounds the work of each release. The next measurement serves the later waiters.
constexpr size_t kWaitersPassedOverMax = 64;
// Smaller work is not what fills the room.
constexpr size_t kCeilingFromBytes = size_t{1} << 20U;
// A thread touches a few MiB in this time. Its allocations say less, because it fills blocks later.
constexpr Duration kCeilingLookEvery = std::chrono::milliseconds(1);

}  // namespace

void ClientMemory::set_bounds(Bounds bounds) {
  const std::lock_guard lock(mutex_);
  bounds_ = bounds;
  are_allocations_counted_.store(bounds.are_allocations_counted, std::memory_order_relaxed);
  serve(/*whole_line=*/true);
}

ClientMemory::Need ClientMemory::review(Duration patience) {
  const std::lock_guard lock(mutex_);
  const Instant now = clock_.now();
  while (!line_.empty() && now - moved_at_ > patience) end_wait(*line_.front(), Verdict::kRefused);
  Need need;
  for (const Account* const account : line_) {
    if (now - account->waits_since_ < kGrantOverdueAfter) break;
    const size_t beyond = account->wanted_ - std::min(account->wanted_, bounds_.overdraft_max);
    need.to_overdraw = std::max(need.to_overdraw, beyond);
    need.from_pool += account->wanted_ - std::min(account->wanted_, account->granted());
  }
  need.from_pool -= std::min(need.from_pool, bounds_.pool - std::min(bounds_.pool, pooled()));
  // With free memory, the pool grows by what stalled clients hold, so they delay nobody.
  if (bounds_.lendable >= bounds_.pool && now - moved_at_ < 2 * kGrantOverdueAfter) {
    need.from_pool = 0;
  }
  if (now - lent_at_ >= kGrantOverdueAfter) need.to_borrow = unlent_;
  return need;
}

void ClientMemory::note_repayment() {
  const std::lock_guard lock(mutex_);
  lent_at_ = clock_.now();
}

size_t ClientMemory::pooled() const {
  return granted() - (first_ != nullptr ? first_->granted() : 0);
}

bool ClientMemory::try_grant(Account& account, size_t bytes, bool may_overdraw) {
  if (bytes <= account.granted()) return true;
  const bool is_first = first_ == &account;
  const size_t of_others = account.writes_.load(std::memory_order_relaxed)
                               ? granted_to_writers_ -
                                     (first_ != nullptr ? first_->granted_as_writer_ : 0) -
                                     (is_first ? 0 : account.granted_as_writer_)
                               : pooled() - (is_first ? 0 : account.granted());
  if (of_others + bytes > bounds_.pool) {
    if (!may_overdraw || (first_ != nullptr && !is_first)) return false;
    if (bytes > bounds_.overdraft_max) return false;
    first_ = &account;
  }
  set_granted(account, bytes);
  return true;
}

void ClientMemory::set_granted(Account& account, size_t bytes) {
  granted_.store(granted() - account.granted() + bytes, std::memory_order_relaxed);
  account.granted_.store(bytes, std::memory_order_relaxed);
  // A writer's grant counts until its replies are read. Otherwise such grants would have no bound.
  if (account.granted_as_writer_ > 0 || account.writes_.load(std::memory_order_relaxed)) {
    granted_to_writers_ += bytes - std::exchange(account.granted_as_writer_, bytes);
  }
}

// Those that fit may pass the head. It cannot starve, because it becomes the next first.
void ClientMemory::serve(bool whole_line) {
  size_t passed_over = 0;
  for (auto next = line_.begin();
       next != line_.end() && (whole_line || passed_over < kWaitersPassedOverMax);) {
    Account& account = **next++;
    if (!try_grant(account, account.wanted_, /*may_overdraw=*/true)) {
      ++passed_over;
      continue;
    }
    if (passed_over == 0) moved_at_ = clock_.now();
    end_wait(account, Verdict::kGranted);
  }
}

void ClientMemory::end_wait(Account& account, Verdict verdict) {
  line_.erase(std::exchange(account.in_line_, std::nullopt).value());
  has_line_.store(!line_.empty(), std::memory_order_relaxed);
  account.verdict_.store(verdict, std::memory_order_release);
  account.wake_();
}

void ClientMemory::remove_borrower(Account& account) {
  if (!account.in_borrowers_) return;
  if (borrowers_.front() == &account) {
    lent_at_ = clock_.now();
    unlent_ = 0;
  }
  borrowers_.erase(*std::exchange(account.in_borrowers_, std::nullopt));
}

// ---- an account ----

bool ClientMemory::Account::cover(size_t bytes, bool may_overdraw) {
  const std::lock_guard lock(memory_.mutex_);
  // The script of a client that has gone still runs. Its memory ends with the run.
  if (is_closed_) return memory_.pooled() + bytes <= memory_.bounds_.pool;
  return memory_.try_grant(*this, bytes, may_overdraw);
}

// Grants are generous, so only a measurement may refuse what would otherwise succeed.
size_t ClientMemory::Account::check_ceiling(size_t bytes, size_t coming) {
  if (bytes < kCeilingFromBytes) return 0;
  std::unique_lock lock(memory_.mutex_);
  const Bounds bounds = memory_.bounds_;
  if (memory_.first_ != this || bounds.ceiling == 0) return 0;
  const Instant now = memory_.clock_.now();
  if (now < memory_.next_look_ && coming < kCeilingFromBytes) return 0;
  memory_.next_look_ = now + kCeilingLookEvery;
  const size_t of_others = memory_.pooled();
  lock.unlock();
  if (bounds.resident_bytes() + coming <= bounds.ceiling) return 0;
  purge_free_pages();
  if (bounds.resident_bytes() + coming <= bounds.ceiling) return 0;
  return of_others > bytes ? kWantsOthersMemory : kWantsMoreThanRoom;
}

size_t ClientMemory::Account::unmeasured_bytes() {
  if (memory_.are_allocations_counted_.load(std::memory_order_relaxed)) return 0;
  const std::lock_guard lock(memory_.mutex_);
  // A closed account cannot become the first, and its script must still be applied.
  return is_closed_ ? 0 : memory_.bounds_.pool + 1;
}

void ClientMemory::Account::wait_for(size_t bytes) {
  const std::lock_guard lock(memory_.mutex_);
  RAM_CHECK(!in_line_);
  verdict_.store(Verdict::kWaits, std::memory_order_relaxed);
  if (is_closed_) return;
  wanted_ = bytes;
  waits_since_ = memory_.clock_.now();
  if (memory_.line_.empty()) memory_.moved_at_ = waits_since_;
  in_line_ = memory_.line_.insert(memory_.line_.end(), this);
  memory_.has_line_.store(true, std::memory_order_relaxed);
  // The first must not wait, wherever it stands.
  if (memory_.try_grant(*this, bytes, /*may_overdraw=*/true)) {
    memory_.end_wait(*this, Verdict::kGranted);
  }
}

void ClientMemory::Account::stop_waiting() {
  const std::lock_guard lock(memory_.mutex_);
  if (in_line_) memory_.end_wait(*this, Verdict::kRefused);
}

void ClientMemory::Account::reduce_to(size_t bytes) {
  const std::lock_guard lock(memory_.mutex_);
  if (bytes >= granted()) return;
  memory_.set_granted(*this, bytes);
  if (memory_.first_ == this && (bytes == 0 || memory_.granted() <= memory_.bounds_.pool)) {
    memory_.first_ = nullptr;
  }
  memory_.serve();
}

void ClientMemory::Account::note_pace(bool has_moved, bool is_slow) {
  const std::lock_guard lock(memory_.mutex_);
  if (memory_.first_ != this || memory_.line_.empty()) return;
  const Instant now = memory_.clock_.now();
  const bool is_worth_waiting = now - memory_.line_.front()->waits_since_ < kSlowFirstPatience;
  if (has_moved && (!is_slow || is_worth_waiting)) memory_.moved_at_ = now;
  // The measurement may not show yet what was granted.
  if (!is_slow || memory_.granted() + memory_.line_.front()->wanted_ > memory_.bounds_.lendable) {
    return;
  }
  memory_.first_ = nullptr;
  memory_.serve();
}

Verdict ClientMemory::Account::borrow(size_t bytes, size_t spare) {
  const std::lock_guard lock(memory_.mutex_);
  if (is_closed_) return Verdict::kWaits;
  const Instant now = memory_.clock_.now();
  std::list<Account*>& borrowers = memory_.borrowers_;
  if (borrowers.empty()) memory_.lent_at_ = now;
  if (!in_borrowers_) in_borrowers_ = borrowers.insert(borrowers.end(), this);
  if (borrowers.front() != this) return Verdict::kWaits;
  if (bytes + spare > memory_.bounds_.lendable) {
    memory_.unlent_ = bytes + spare - memory_.bounds_.lendable;
    return now - memory_.lent_at_ > kBorrowerPatience ? Verdict::kRefused : Verdict::kWaits;
  }
  memory_.bounds_.lendable -= bytes;
  memory_.lent_at_ = now;
  memory_.unlent_ = 0;
  return Verdict::kGranted;
}

void ClientMemory::Account::stop_borrowing() {
  const std::lock_guard lock(memory_.mutex_);
  memory_.remove_borrower(*this);
}

void ClientMemory::Account::close() {
  const std::lock_guard lock(memory_.mutex_);
  is_closed_ = true;
  memory_.remove_borrower(*this);
  if (in_line_) memory_.end_wait(*this, Verdict::kRefused);
  memory_.set_granted(*this, 0);
  if (memory_.first_ == this) memory_.first_ = nullptr;
  memory_.serve();
}

}  // namespace ram::resp
