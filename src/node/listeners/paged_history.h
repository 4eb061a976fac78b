// The values of paged strings, as the watch history needs them.
//
// A watch delivers the whole value of each change, but the history cannot keep a copy for each
// edit. So each edited key has an undo log, with the bytes that its edits have overwritten. A
// reader copies the newest version from the store, and undoes the edits after the one that it
// wants. When the key is deleted or replaced, its last version is copied once.
//
// Loop thread only. The values that it returns are thread-safe, and may outlive it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "changes/history.h"
#include "value/cell.h"

namespace ram::node {

class PagedHistory {
 public:
  // What one record may copy for keys that it deletes or replaces. The earlier values of any
  // further keys are lost, and a watch that has not yet delivered them has fallen behind.
  static constexpr size_t kCopyBytesPerRecordMax = size_t{32} << 20;

  explicit PagedHistory(changes::History& history) : history_(history) {}
  PagedHistory(const PagedHistory&) = delete;
  PagedHistory& operator=(const PagedHistory&) = delete;
  ~PagedHistory() { forget(); }

  void begin_record() { copy_bytes_left_ = kCopyBytesPerRecordMax; }

  // Every change must be reported through one of these three, before it is published.
  //
  // The key holds the paged string in `cell`. Notes that change in the history.
  void on_paged(Revision revision, std::string_view table, std::string_view key,
                const value::Cell& cell);
  // The key holds anything else, or is gone.
  void on_replaced(std::string_view table, std::string_view key) {
    if (!logs_.empty()) detach(table, key);
  }
  void on_cleared(std::string_view table);

  // Must follow the on_paged() calls of a draft that was not committed yet.
  void on_series_stored(const value::Cell& cell);

  // Compaction has replaced `old` by `moved`. Must be called before the blocks of `old` are freed.
  void on_moved(std::string_view table, std::string_view key, const tree::Version& old,
                const tree::Version& moved);

  // Must be called before the store is freed. Values that refer to it are lost.
  void forget();

 private:
  class UndoLog;
  class Value;
  using LogsByKey = std::map<std::string, std::weak_ptr<UndoLog>, std::less<>>;

  // Returns the undo log whose newest version is `pages`, or else a new one.
  std::shared_ptr<UndoLog> log_of(std::string_view table, std::string_view key,
                                  const tree::Version& pages);
  void detach(std::string_view table, std::string_view key);
  void detach(UndoLog& log);
  void drop_unused_logs();

  changes::History& history_;
  // By table. The values in the history own the logs.
  std::map<std::string, LogsByKey, std::less<>> logs_;
  std::shared_ptr<UndoLog> series_;  // of the draft that is not committed yet
  size_t logged_ = 0;                // how much of that draft's overwritten() is logged
  size_t additions_until_sweep_ = 0;
  size_t copy_bytes_left_ = kCopyBytesPerRecordMax;
};

}  // namespace ram::node
