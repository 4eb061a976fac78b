// What each eviction policy does.
//
// Pure functions.
#pragma once

#include "ram/options.h"
#include "store/key_usage.h"

namespace ram::node {

constexpr bool evicts_by_sampling(WhenFull policy) {
  return policy != WhenFull::kRefuse && policy != WhenFull::kExpireFirst;
}

constexpr bool evicts_only_expiring(WhenFull policy) {
  return policy == WhenFull::kExpireFirst || policy == WhenFull::kVolatileLru ||
         policy == WhenFull::kVolatileLfu;
}

constexpr store::KeyUsage::Mode usage_mode_of(WhenFull policy) {
  using Mode = store::KeyUsage::Mode;
  if (policy < WhenFull::kAllKeysLru) return Mode::kOff;
  const bool is_lfu = policy == WhenFull::kAllKeysLfu || policy == WhenFull::kVolatileLfu;
  return is_lfu ? Mode::kFrequency : Mode::kRecency;
}

}  // namespace ram::node
