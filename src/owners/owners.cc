#include "owners/owners.h"

#include <utility>

#include "base/home_process.h"

namespace ram {

struct Owner::Inside {
  const std::shared_ptr<owners::Owners> owners;
  const uint64_t number;
  std::atomic<bool> has_lost{false};
  std::atomic<bool> requires_written_by{false};
  // Held while `lost` runs. It is recursive because `lost` may end its own owner.
  std::recursive_mutex calling;
  std::function<void()> lost;  // empty: no notification is due
  const HomeProcess home{};
};

Owner::Owner(std::shared_ptr<Inside> inside) : inside_(std::move(inside)) {}
Owner::Owner(Owner&& other) noexcept = default;

Owner& Owner::operator=(Owner&& other) noexcept {
  Owner before(std::exchange(inside_, std::exchange(other.inside_, nullptr)));
  return *this;
}

Owner::~Owner() {
  if (inside_ == nullptr) return;
  if (inside_->home.is_elsewhere()) return;  // after a fork, its locks may be held for ever
  {
    const std::lock_guard lock(inside_->calling);
    inside_->lost = nullptr;
  }
  inside_->owners->end(*inside_);
}

bool Owner::holds() const {
  if (inside_ == nullptr || inside_->home.is_elsewhere()) return false;
  return !inside_->has_lost.load() && inside_->owners->is_vouched_for();
}

void Owner::require_written_by() {
  if (inside_ != nullptr) inside_->requires_written_by = true;
}

}  // namespace ram

namespace ram::owners {

Owners::Owners(std::function<Instant()> now, std::function<void()> wake, uint64_t number)
    : now_(std::move(now)), wake_(std::move(wake)), last_(number) {}

Owner Owners::begin(std::function<void()> lost) {
  const std::lock_guard lock(mutex_);
  std::shared_ptr<Owner::Inside> owner(new Owner::Inside{
      .owners = shared_from_this(), .number = ++last_, .calling = {}, .lost = std::move(lost)});
  // The deadline of earlier owners does not apply to this one, which has no keys yet.
  if (there_.empty()) until_ = Instant::max();
  there_.emplace(owner->number, owner);
  is_empty_ = false;
  return Owner(std::move(owner));
}

uint64_t Owners::number_of(const Owner& owner) {
  return owner.inside_ == nullptr ? 0 : owner.inside_->number;
}

void Owners::end(const Owner::Inside& owner) {
  const std::lock_guard lock(mutex_);
  there_.erase(owner.number);
  is_empty_ = there_.empty();
  if (!ended_.exchange(true) && wake_) wake_();
}

bool Owners::is_vouched_for() const {
  if (!is_corrected_.load()) return now_() < until_.load();
  const std::shared_lock lock(missed_mutex_);
  const Duration missed = missed_ ? missed_() : Duration();
  return now_() + missed < until_.load();
}

void Owners::correct_clock(std::function<Duration()> missed) {
  const std::lock_guard lock(missed_mutex_);
  missed_ = std::move(missed);
  is_corrected_ = missed_ != nullptr;
}

bool Owners::has(uint64_t number) const {
  const std::lock_guard lock(mutex_);
  return there_.contains(number);
}

void Owners::vouch(Instant until) {
  const std::lock_guard lock(mutex_);
  if (!there_.empty()) until_ = until;
}

bool Owners::requires_written_by(uint64_t number) const {
  const std::lock_guard lock(mutex_);
  const auto found = there_.find(number);
  return found != there_.end() && found->second->requires_written_by;
}

void Owners::tell(Owner::Inside& owner) {
  const std::lock_guard lock(owner.calling);
  if (const std::function<void()> lost = std::exchange(owner.lost, nullptr)) lost();
}

bool Owners::lose(uint64_t number) {
  std::shared_ptr<Owner::Inside> owner;
  {
    const std::lock_guard lock(mutex_);
    const auto found = there_.find(number);
    if (found == there_.end()) return false;
    owner = std::move(found->second);
    there_.erase(found);
    is_empty_ = there_.empty();
    owner->has_lost = true;
  }
  tell(*owner);
  return true;
}

size_t Owners::lose_all() {
  std::map<uint64_t, std::shared_ptr<Owner::Inside>> all;
  {
    const std::lock_guard lock(mutex_);
    all.swap(there_);
    is_empty_ = true;
    // Mark all owners before notifying any. Owners that begin from here on are not affected.
    for (const auto& [_, owner] : all) owner->has_lost = true;
  }
  for (const auto& [_, owner] : all) tell(*owner);
  return all.size();
}

void Owners::close() {
  lose_all();
  const std::lock_guard lock(mutex_);
  wake_ = nullptr;
}

}  // namespace ram::owners
