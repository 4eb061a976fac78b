#include "resp/stats/slow_log.h"

#include <algorithm>
#include <utility>

#include "base/copy_bytes.h"

namespace ram::resp {
namespace {

// The position of the first key that follows a count or a keyword, as in EVAL; 0: there is none.
[[gnu::noinline]] size_t first_scattered_key(const Command& command, Words words) {
  for (const KeySpec& spec : command.keys) {
    if ((spec.use & use::kNotKey) != 0) continue;
    if (const KeySpec::Positions at = spec.find(words); at.begin < at.end) return at.begin;
  }
  return 0;
}

}  // namespace

SlowLogArguments::SlowLogArguments(const Command& command, Words words)
    : count_(static_cast<uint32_t>(words.size())) {
  auto first = static_cast<size_t>(command.keys.first);
  if (first == 0) first = first_scattered_key(command, words);
  if (first == 0 || first >= words.size()) return;
  const std::string_view key = words[first];
  key_bytes_ = static_cast<uint16_t>(std::min<size_t>(key.size(), kNoKey - 1));
  copy_bytes(key_.data(), key.substr(0, key_.size()));
}

std::vector<std::string> SlowLogArguments::words(const Command& command) const {
  const size_t bar = command.name.find('|');
  std::vector<std::string> words{std::string(command.name.substr(0, bar))};
  if (bar != std::string_view::npos) words.emplace_back(command.name.substr(bar + 1));
  if (key_bytes_ != kNoKey) {
    const size_t shown = std::min<size_t>(key_bytes_, key_.size());
    std::string& key = words.emplace_back(key_.data(), shown);
    if (shown < key_bytes_) {
      key += "... (" + std::to_string(key_bytes_ - shown) + " more bytes)";
    }
  }
  if (count_ > words.size()) {
    words.push_back("... (" + std::to_string(count_ - words.size()) + " more arguments)");
  }
  return words;
}

void SlowLog::add(Entry entry) {
  const std::lock_guard lock(mutex_);
  entry.id = next_id_++;
  entries_.push_front(std::move(entry));
  if (entries_.size() > max_) entries_.pop_back();
}

void SlowLog::clear() {
  const std::lock_guard lock(mutex_);
  entries_.clear();
}

size_t SlowLog::size() const {
  const std::lock_guard lock(mutex_);
  return entries_.size();
}

std::vector<SlowLog::Entry> SlowLog::latest(size_t count) const {
  const std::lock_guard lock(mutex_);
  const auto taken = static_cast<std::ptrdiff_t>(std::min(count, entries_.size()));
  return {entries_.begin(), entries_.begin() + taken};
}

void SlowLog::set_slower_than(int64_t microseconds) {
  const bool is_far =
      microseconds < 0 || microseconds > Duration::max() / std::chrono::microseconds(1);
  slower_than_ = is_far ? Duration::max() : std::chrono::microseconds(microseconds);
}

void SlowLog::set_max(size_t entries) {
  const std::lock_guard lock(mutex_);
  max_ = entries;
  if (entries_.size() > max_) entries_.resize(max_);
}

}  // namespace ram::resp
