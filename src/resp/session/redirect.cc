#include "resp/session/redirect.h"

#include <utility>

#include "base/hash_slot.h"

namespace ram::resp {

void Redirect::begin(std::string address) {
  const std::lock_guard lock(mutex_);
  if (has_begun()) return;
  address_ = std::move(address);
  has_begun_.store(true, std::memory_order_release);
}

std::string Redirect::error_for(const Command& command, Words words) const {
  if (command.has(kSubscribes)) return {};
  size_t key = 0;
  if (command.keys.size() > 0) {
    const KeySpec::Positions keys = command.keys.begin()->find(words);
    if (keys.begin < keys.end) key = keys.begin;
  } else if (command.has(kWraps)) {
    key = 1;  // the token of RAM.ONCE
  }
  return key == 0 ? "" : "MOVED " + std::to_string(slot_of(words[key])) + " " + address_;
}

}  // namespace ram::resp
