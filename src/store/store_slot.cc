#include "store/store_slot.h"

#include <utility>

namespace ram::store {

Status no_data() {
  return Status::joining(
      "this node has dropped its old data to make room for newer data; use another node, or try "
      "again later");
}

StoreSlot::StoreSlot(std::unique_ptr<Store> store) : current_(store.release()) {}

StoreSlot::~StoreSlot() {
  lent_.clear();
  delete &current();
}

void StoreSlot::replace(std::unique_ptr<Store> store) {
  std::unique_ptr<Store> old(&current());
  has_data_.store(store->has_data(), std::memory_order_relaxed);
  current_.store(store.release(), std::memory_order_release);  // publishes all of it
  given_up_.push_back({std::move(old), epochs.advance()});
}

void StoreSlot::discard(std::unique_ptr<Store> store) {
  given_up_.push_back({std::move(store), 0});
}

Result<FrozenView*> StoreSlot::view_of(const std::shared_ptr<const void>& user) {
  for (const LentView& lent : lent_) {
    if (lent.user.lock() != user) continue;
    if (!lent.ended.ok()) return lent.ended;
    return lent.view.get();
  }
  if (!has_data()) return no_data();
  std::unique_ptr<FrozenView> view = current().freeze();
  FrozenView* const frozen = view.get();
  if (frozen != nullptr) lent_.push_back({user, std::move(view)});
  return frozen;
}

// The user may be reading trees of the view, so that stays open until the user has gone.
void StoreSlot::end_views(FunctionRef<Status(size_t kept_bytes)> why) {
  for (LentView& lent : lent_) {
    if (!lent.ended.ok()) continue;
    lent.ended = why(lent.view->kept_bytes());
    if (!lent.ended.ok()) lent.view->give_up();
  }
}

bool StoreSlot::tick(size_t budget, Seals seals) {
  if (!lent_.empty())
    std::erase_if(lent_, [](const LentView& lent) { return lent.user.expired(); });
  bool more = current().tick(budget, seals);
  std::erase_if(given_up_, [&](GivenUp& given_up) {
    if (!given_up.store->views_.empty() || epochs.passed() < given_up.epoch) return false;
    size_t rest = budget;
    const bool left = given_up.store->give_up(rest);
    more |= left;
    return !left;
  });
  return more;
}

size_t StoreSlot::memory_bytes() const {
  size_t bytes = current().memory_bytes();
  for (const GivenUp& given_up : given_up_) bytes += given_up.store->memory_bytes();
  return bytes;
}

size_t StoreSlot::held_bytes() const {
  size_t bytes = current().held_bytes();
  for (const GivenUp& given_up : given_up_) bytes += given_up.store->held_bytes();
  return bytes;
}

}  // namespace ram::store
