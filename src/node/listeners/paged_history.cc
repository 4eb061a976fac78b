#include "node/listeners/paged_history.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "tree/draft.h"
#include "value/collections/views.h"
#include "value/strings/paged_string.h"

namespace ram::node {
namespace paged_history {

// What the history is charged for a version, and for a run of old bytes, besides those bytes.
constexpr size_t kOverheadBytes = 96;
// A reader holds the lock of a log while it copies this much.
constexpr size_t kCopyAtOnceBytes = size_t{64} << 10;
constexpr size_t kCompareAtOnceBytes = 64;
// Most of a page is unchanged, and is skipped in these steps.
constexpr size_t kSkipAtOnceBytes = 512;

struct OldBytes {
  uint64_t offset = 0;
  std::string bytes;
};

// The bytes of draft.base() that the draft has overwritten, give or take kCompareAtOnceBytes.
static std::vector<OldBytes> overwritten_by(const tree::Draft& draft) {
  std::vector<uint64_t> pages = draft.replaced_positions();
  std::ranges::sort(pages);
  pages.erase(std::unique(pages.begin(), pages.end()), pages.end());
  std::vector<OldBytes> runs;
  for (const uint64_t page : pages) {
    if (page >= draft.base().count()) break;
    const std::string_view before = draft.base().at(page).value;
    const std::string_view after = draft.version().at(page).value;
    for (size_t at = 0; at < before.size(); at += kCompareAtOnceBytes) {
      if (at % kSkipAtOnceBytes == 0 &&
          after.substr(at).starts_with(before.substr(at, kSkipAtOnceBytes))) {
        at += kSkipAtOnceBytes - kCompareAtOnceBytes;
        continue;
      }
      const std::string_view old = before.substr(at, kCompareAtOnceBytes);
      if (old == after.substr(at, old.size())) continue;
      const uint64_t offset = page * value::kPageBytes + at;
      if (runs.empty() || runs.back().offset + runs.back().bytes.size() != offset) {
        runs.push_back({.offset = offset, .bytes = {}});
      }
      runs.back().bytes += old;
    }
  }
  return runs;
}

}  // namespace paged_history

// The versions of one key, numbered from 0.
//
// The store frees the blocks of a version only after the transaction that replaces it has ended,
// and the loop thread takes the lock before that. So `newest_` is valid while the lock is held.
class PagedHistory::UndoLog {
 public:
  // Loop thread only, which is the only writer of `newest_`.
  const tree::Version& newest() const { return newest_; }

  // Returns the number of the version. It is kept until release().
  uint64_t add(const tree::Version& pages, std::vector<paged_history::OldBytes> overwritten) {
    const std::lock_guard lock(mutex_);
    newest_ = pages;
    edits_.push_back({.overwritten = std::move(overwritten)});
    return first_ + edits_.size() - 1;
  }
  void release(uint64_t number) {
    const std::lock_guard lock(mutex_);
    edits_[number - first_].is_needed = false;
    for (; !edits_.empty() && !edits_.front().is_needed; ++first_) edits_.pop_front();
  }
  // From now on the newest version is `last`. Empty: it is lost, and all others with it.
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
        latest = first_ + edits_.size() - 1;
      }
      bytes += piece;  // without the lock, so that the writer gets its turn
    }
    for (; latest > number; --latest) {
      const std::lock_guard lock(mutex_);
      for (const auto& [offset, old] : edits_[latest - first_].overwritten) {
        if (offset < size) old.copy(bytes.data() + offset, size - offset);
      }
    }
    return bytes;
  }

 private:
  struct Edit {
    std::vector<paged_history::OldBytes> overwritten;
    bool is_needed = true;
  };

  mutable std::mutex mutex_;
  tree::Version newest_;  // empty once the key is deleted or replaced
  std::string last_;
  std::deque<Edit> edits_;  // each has made one version
  uint64_t first_ = 0;      // the number of the first of them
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
  if (additions_until_sweep_ == 0) drop_unused_logs();
  std::weak_ptr<UndoLog>& known = logs_[std::string(table)][std::string(key)];
  std::shared_ptr<UndoLog> log = known.lock();
  const tree::Draft* const draft = cell.draft();
  const tree::Version& before = draft != nullptr ? draft->base() : cell.tree();
  std::vector<paged_history::OldBytes> overwritten;
  if (log == nullptr || log->newest().root != before.root) {
    if (log != nullptr) detach(*log);
    known = log = std::make_shared<UndoLog>();
    --additions_until_sweep_;
  } else if (draft != nullptr && !forgets_old_bytes_) {
    overwritten = paged_history::overwritten_by(*draft);
  }
  history_.charge(paged_history::kOverheadBytes * (1 + overwritten.size()));
  for (const paged_history::OldBytes& run : overwritten) history_.charge(run.bytes.size());
  const uint64_t number = log->add(cell.tree(), std::move(overwritten));
  history_.note(revision, table, key,
                std::make_unique<Value>(std::move(log), number, cell.tree().bytes()));
}

void PagedHistory::on_cleared(std::string_view table) {
  const auto found = logs_.find(table);
  if (found == logs_.end()) return;
  for (const auto& [key, known] : found->second) {
    if (const std::shared_ptr<UndoLog> log = known.lock()) detach(*log);
  }
  logs_.erase(found);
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
