#include "node/listeners/paged_history.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "tree/draft.h"
#include "value/collections/views.h"
#include "value/strings/paged_string.h"

namespace ram::node {
namespace paged_history {

// What the history is charged for a run of old bytes, besides those bytes.
constexpr size_t kOverheadBytes = 112;
// A reader holds the lock of a log while it copies this much.
constexpr size_t kCopyAtOnceBytes = size_t{64} << 10;

template <class Map>
auto& find_or_add(Map& map, std::string_view name) {
  const auto found = map.find(name);
  return found != map.end() ? found->second : map[std::string(name)];
}

}  // namespace paged_history

// The versions of one key. Each has one or more runs of the bytes that it has overwritten, and
// the number of its last run.
//
// The store frees the blocks of a version only after the transaction that replaces it has ended,
// and the loop thread takes the lock before that. So `newest_` is valid while the lock is held.
//
// A series edits its pages in place, so `newest_` stays at the version before it until it is
// stored. Undoing the runs of the series on that version changes nothing.
class PagedHistory::UndoLog {
 public:
  // Loop thread only, which is the only writer of `newest_`.
  const tree::Version& newest() const { return newest_; }

  void set_newest(const tree::Version& pages) {
    const std::lock_guard lock(mutex_);
    newest_ = pages;
  }
  // Returns the number of the version that `edits` make. It is kept until release().
  uint64_t add(std::span<tree::Overwritten> edits, changes::History& history) {
    const std::lock_guard lock(mutex_);
    const size_t before = runs_.size();
    // The first version has no older one to restore.
    if (!runs_.empty()) history.charge(add_old_bytes(edits));
    if (runs_.size() == before) runs_.emplace_back();
    history.charge(paged_history::kOverheadBytes * (runs_.size() - before));
    runs_.back().is_needed = true;
    return first_ + runs_.size() - 1;
  }
  void release(uint64_t number) {
    const std::lock_guard lock(mutex_);
    runs_[number - first_].is_needed = false;
    for (; !runs_.empty() && !runs_.front().is_needed; ++first_) runs_.pop_front();
  }
  // Makes `last` the newest version. If `last` is empty, that version and all others are lost.
  void detach(std::string last) {
    const std::lock_guard lock(mutex_);
    newest_ = {};
    last_ = std::move(last);
  }

  // The writer goes on meanwhile, so the copy mixes several versions. They differ only where a
  // later edit has written, and all of those edits are undone afterwards.
  std::optional<std::string> read(uint64_t number, uint64_t size) const {
    std::string bytes;
    bytes.reserve(size);
    std::string piece;
    uint64_t latest = number;
    while (bytes.size() < size) {
      piece.clear();
      {
        const std::lock_guard lock(mutex_);
        if (newest_.empty() && last_.empty()) return std::nullopt;
        const View source = newest_.empty() ? value::Views::of(Kind::kString, last_)
                                            : value::Views::of(Kind::kString, newest_);
        source.append_to(piece, bytes.size(),
                         std::min<uint64_t>(paged_history::kCopyAtOnceBytes, size - bytes.size()));
        latest = first_ + runs_.size() - 1;
      }
      bytes += piece;  // without the lock, so that the writer gets its turn
    }
    for (; latest > number; --latest) {
      const std::lock_guard lock(mutex_);
      const Run& run = runs_[latest - first_];
      if (run.offset < size) run.bytes.copy(bytes.data() + run.offset, size - run.offset);
    }
    return bytes;
  }

 private:
  struct Run {
    uint64_t offset = 0;
    std::string bytes;
    bool is_needed = false;
  };

  // Moves the bytes out of `edits`, and returns their total size.
  size_t add_old_bytes(std::span<tree::Overwritten> edits) {
    size_t bytes = 0;
    for (auto& [page, offset, old] : edits) {
      bytes += old.size();
      runs_.push_back({.offset = page * value::kPageBytes + offset, .bytes = std::move(old)});
    }
    return bytes;
  }

  mutable std::mutex mutex_;
  tree::Version newest_;  // empty once the key is deleted or replaced
  std::string last_;
  std::deque<Run> runs_;
  uint64_t first_ = 0;  // the number of runs_.front()
};

class PagedHistory::Value final : public changes::DeferredValue {
 public:
  Value(std::shared_ptr<UndoLog> log, uint64_t number, uint64_t size)
      : log_(std::move(log)), number_(number), size_(size) {}
  Value(const Value&) = delete;
  Value& operator=(const Value&) = delete;
  ~Value() override { log_->release(number_); }

  std::optional<std::string> read() const override { return log_->read(number_, size_); }

 private:
  const std::shared_ptr<UndoLog> log_;  // shared by all versions of the key
  const uint64_t number_;
  const uint64_t size_;
};

void PagedHistory::on_paged(Revision revision, std::string_view table, std::string_view key,
                            const value::Cell& cell) {
  if (!history_.keeps_any()) return;
  tree::Draft* const draft = cell.draft();
  if (series_ == nullptr)
    series_ = log_of(table, key, draft != nullptr ? draft->base() : cell.tree());
  std::span<tree::Overwritten> edits;
  if (draft != nullptr) edits = draft->overwritten().subspan(logged_);
  logged_ += edits.size();
  const uint64_t number = series_->add(edits, history_);
  history_.note(revision, table, key,
                std::make_unique<Value>(series_, number, cell.tree().bytes()));
  if (draft == nullptr || draft->is_committed()) on_series_stored(cell);
}

void PagedHistory::on_series_stored(const value::Cell& cell) {
  if (series_ != nullptr) std::exchange(series_, nullptr)->set_newest(cell.tree());
  logged_ = 0;
}

std::shared_ptr<PagedHistory::UndoLog> PagedHistory::log_of(std::string_view table,
                                                            std::string_view key,
                                                            const tree::Version& pages) {
  if (additions_until_sweep_ == 0) drop_unused_logs();
  std::weak_ptr<UndoLog>& known =
      paged_history::find_or_add(paged_history::find_or_add(logs_, table), key);
  std::shared_ptr<UndoLog> log = known.lock();
  if (log != nullptr && log->newest().root == pages.root) return log;
  if (log != nullptr) detach(*log);
  known = log = std::make_shared<UndoLog>();
  --additions_until_sweep_;
  return log;
}

void PagedHistory::on_cleared(std::string_view table) {
  const auto found = logs_.find(table);
  if (found == logs_.end()) return;
  for (const auto& [key, known] : found->second) {
    if (const std::shared_ptr<UndoLog> log = known.lock()) detach(*log);
  }
  logs_.erase(found);
}

void PagedHistory::on_moved(std::string_view table, std::string_view key, const tree::Version& old,
                            const tree::Version& moved) {
  const auto keys = logs_.find(table);
  if (keys == logs_.end()) return;
  const auto known = keys->second.find(key);
  if (known == keys->second.end()) return;
  const std::shared_ptr<UndoLog> log = known->second.lock();
  if (log != nullptr && log->newest().root == old.root) log->set_newest(moved);
}

void PagedHistory::forget() {
  copy_bytes_left_ = 0;
  while (!logs_.empty()) on_cleared(logs_.begin()->first);
}

void PagedHistory::detach(std::string_view table, std::string_view key) {
  const auto keys = logs_.find(table);
  if (keys == logs_.end()) return;
  const auto known = keys->second.find(key);
  if (known == keys->second.end()) return;
  if (const std::shared_ptr<UndoLog> log = known->second.lock()) detach(*log);
  keys->second.erase(known);
  if (keys->second.empty()) logs_.erase(keys);
}

void PagedHistory::detach(UndoLog& log) {
  std::string last;
  if (log.newest().bytes() <= copy_bytes_left_) {
    value::Views::of(Kind::kString, log.newest()).append_to(last);
    copy_bytes_left_ -= last.size();
    history_.charge(last.size());
  }
  log.detach(std::move(last));
}

// O(1) for each added log, amortized.
void PagedHistory::drop_unused_logs() {
  additions_until_sweep_ = 64;
  for (auto& [table, keys] : logs_) {
    std::erase_if(keys, [](const auto& known) { return known.second.expired(); });
    additions_until_sweep_ += keys.size();
  }
  std::erase_if(logs_, [](const auto& keys) { return keys.second.empty(); });
}

}  // namespace ram::node
