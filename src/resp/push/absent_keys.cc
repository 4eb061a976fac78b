#include "resp/push/absent_keys.h"

#include <algorithm>

namespace ram::resp {

std::shared_ptr<const uint64_t> AbsentKeys::follow(std::string_view table, std::string_view key,
                                                   uint64_t revision) {
  // Clients can watch and unwatch a million keys between two sweeps.
  constexpr size_t kUnsweptKeysMin = 10'000;
  if (++followed_since_sweep_ > std::max(kUnsweptKeysMin, kept_at_sweep_)) sweep();
  if (!feed_.is_open()) {
    if (!feed_.open().ok()) return nullptr;
    place_ = feed_.end();
    place_.revision = std::min(place_.revision, revision);
  }
  std::shared_ptr<uint64_t>& written = tables_[std::string(table)][std::string(key)];
  // The changes that were read earlier were not checked for this key.
  if (written == nullptr) written = std::make_shared<uint64_t>(place_.revision);
  return written;
}

uint64_t AbsentKeys::catch_up() {
  if (!feed_.is_open()) return 0;
  const uint64_t last = feed_.end().revision;
  const auto note = [this, last](const Change& change) {
    if (change.place.revision > last) return false;
    const auto keys = tables_.find(change.table);
    // Clearing a table does nothing to a key that is absent.
    if (keys == tables_.end() || change.cause == Cause::kCleared) return true;
    const auto found = keys->second.find(change.key);
    if (found != keys->second.end()) *found->second = change.place.revision;
    return true;
  };
  const Status polled = feed_.poll();
  const Result<Place> reached = polled.ok() ? feed_.read(place_, note) : Result<Place>(polled);
  if (!reached.ok()) {
    give_up();
    return 0;
  }
  place_ = *reached;
  return place_.revision;
}

// Changes were missed, so only the shared stamps can vouch for these keys.
void AbsentKeys::give_up() {
  for (const auto& [table, keys] : std::exchange(tables_, {})) {
    for (const auto& [key, written] : keys) *written = UINT64_MAX;
  }
  feed_.close();
}

void AbsentKeys::sweep() {
  followed_since_sweep_ = kept_at_sweep_ = 0;
  for (auto& [table, keys] : tables_) {
    std::erase_if(keys, [](const auto& key) { return key.second.use_count() == 1; });
    kept_at_sweep_ += keys.size();
  }
  std::erase_if(tables_, [](const auto& table) { return table.second.empty(); });
  if (tables_.empty()) feed_.close();
}

}  // namespace ram::resp
