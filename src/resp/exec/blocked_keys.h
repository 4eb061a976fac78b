// The keys that this server's clients are blocked on, for the script threads (wake_check.h). Keys
// are known by their hash.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/moment.h"

namespace ram::resp {

class BlockedKeys {
 public:
  struct Waiter {
    uint64_t number = 0;  // in order of arrival, from 1
    std::vector<size_t> hashes;
  };

  Waiter add(std::string_view table, std::span<const std::string> keys, Kind kind) {
    Waiter waiter;
    for (const std::string& key : keys) waiter.hashes.push_back(hash_of(table, key));
    const std::lock_guard lock(mutex_);
    waiter.number = ++added_;
    for (const size_t hash : waiter.hashes) kinds_.try_emplace({hash, waiter.number}, kind);
    last_waiter_ = added_;
    return waiter;
  }
  void remove(const Waiter& waiter) {
    const std::lock_guard lock(mutex_);
    for (const size_t hash : waiter.hashes) kinds_.erase({hash, waiter.number});
    if (kinds_.empty()) last_waiter_ = 0;
  }

  // The number of the latest waiter; 0 if no client is blocked.
  uint64_t last_waiter() const { return last_waiter_; }
  // What the first waiter of `key` waits for, if its number is at most `last`.
  std::optional<Kind> awaited(std::string_view table, std::string_view key, uint64_t last) const {
    const size_t hash = hash_of(table, key);
    const std::lock_guard lock(mutex_);
    const auto first = kinds_.lower_bound({hash, 0});
    if (first == kinds_.end() || first->first > std::pair(hash, last)) return std::nullopt;
    return first->second;
  }

 private:
  static size_t hash_of(std::string_view table, std::string_view key) {
    const std::hash<std::string_view> hash;
    return (31 * hash(table)) + hash(key);
  }

  mutable std::mutex mutex_;
  std::map<std::pair<size_t, uint64_t>, Kind> kinds_;  // by hash and waiter
  uint64_t added_ = 0;
  std::atomic<uint64_t> last_waiter_ = 0;
};

}  // namespace ram::resp
