// The names of the eviction policies, in the order of ram::WhenFull.
//
// Immutable.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "base/ascii.h"

namespace ram {

// For --when-full.
inline constexpr std::array<std::string_view, 7> kEvictionPolicies = {
    "refuse",      "expire-first", "evict-oldest", "allkeys-lru",
    "allkeys-lfu", "volatile-lru", "volatile-lfu"};
// For maxmemory-policy.
inline constexpr std::array<std::string_view, 7> kRedisEvictionPolicies = {
    "noeviction",  "volatile-ttl", "allkeys-lrm", "allkeys-lru",
    "allkeys-lfu", "volatile-lru", "volatile-lfu"};

// The row of value::kSettingsTable with the policy that was set at run time, under its Redis name.
// It replaces --when-full on all nodes.
inline constexpr std::string_view kEvictionPolicySetting = "maxmemory-policy";

// Accepts the names of both lists.
inline std::optional<size_t> find_eviction_policy(std::string_view name) {
  for (size_t i = 0; i < kEvictionPolicies.size(); ++i) {
    if (is_word(name, kEvictionPolicies[i]) || is_word(name, kRedisEvictionPolicies[i])) return i;
  }
  return std::nullopt;
}

}  // namespace ram
