#include "node/progress/lease_backoffs.h"

#include <algorithm>

namespace ram::node {

bool LeaseBackoffs::begin(const std::string& name, const lease::Times& times) {
  if (entries_.size() >= ImpairmentReport::kItemsMax && !entries_.contains(name)) {
    entries_.erase(
        std::ranges::max_element(entries_, {}, [](const auto& named) { return named.second.age; }));
  }
  Entry& entry = entries_[name];
  if (entry.remaining > Duration()) return false;
  const Duration length = std::clamp(2 * entry.length, times.backoff_min, times.backoff_max);
  entry = {.length = length, .remaining = length};
  return true;
}

Duration LeaseBackoffs::credit(const std::string& name, Duration elapsed) {
  const auto found = entries_.find(name);
  if (found == entries_.end() || found->second.remaining == Duration()) return {};
  Entry& entry = found->second;
  entry.age = {};
  entry.remaining -= std::min(entry.remaining, elapsed);
  return entry.remaining;
}

void LeaseBackoffs::age(Duration elapsed, const lease::Times& times) {
  for (auto& [name, entry] : entries_) {
    entry.age += elapsed;
    if (entry.age < times.backoff_halving) continue;
    entry = {.length = entry.length / 2, .remaining = entry.remaining / 2};
  }
  std::erase_if(entries_,
                [&](const auto& named) { return named.second.length < times.backoff_min; });
}

std::vector<LeaseBackoff> LeaseBackoffs::all() const {
  std::vector<LeaseBackoff> backoffs;
  backoffs.reserve(entries_.size());
  for (const auto& [name, entry] : entries_) {
    backoffs.push_back({name, entry.length, entry.remaining});
  }
  return backoffs;
}

void LeaseBackoffs::adopt(const std::vector<LeaseBackoff>& backoffs, const lease::Times& times) {
  std::map<std::string, Entry> adopted;
  for (const LeaseBackoff& backoff : backoffs) {
    const Duration length = std::min(backoff.length, times.backoff_max);
    const Entry& known = entries_[backoff.name];
    const bool is_same = known.length == length && backoff.remaining == Duration();
    adopted[backoff.name] = {length, std::min(backoff.remaining, length),
                             is_same ? known.age : Duration()};
  }
  entries_.swap(adopted);
}

}  // namespace ram::node
