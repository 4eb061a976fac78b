// The changes of users at the end of a restarted node's log, which are not in the store yet.
//
// The node may have applied them before its restart, but it needs a quorum to learn that they are
// committed. Until then logins go by these rows, so that a restart undoes no revocation.
//
// find() is for any thread, and the rest for the loop thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.h"

namespace ram::store {

class LoggedUsers {
 public:
  using Row = std::optional<std::string>;  // nullopt if the user is deleted
  using Rows = std::map<std::string, Row, std::less<>>;

  // `last` and `term` are those of the last entry that changes a user. Requires: no reader yet.
  void set(Rows rows, LogIndex last, Term term) {
    rows_ = std::move(rows);
    last_ = last;
    term_ = term;
    end_.store(UINT64_MAX, std::memory_order_relaxed);
  }

  // Requires: no reader yet.
  void copy(const LoggedUsers& other) {
    set(other.rows_, other.last_, other.term_);
    end_.store(other.end_.load(std::memory_order_relaxed), std::memory_order_relaxed);
  }

  // Call it after each applied entry. A later term at a lower index has replaced the last change.
  void on_applied(LogIndex index, Term term, Revision revision) {
    if (last_ && (index >= last_ || term > term_)) end(revision);
  }
  // From `revision` on, only the store counts.
  void end(Revision revision) {
    // release: pairs with find().
    if (std::exchange(last_, LogIndex())) end_.store(revision.value, std::memory_order_release);
  }

  // For a reader at `revision`. Null: the store has the user's current row.
  const Row* find(std::string_view name, Revision revision) const {
    if (revision.value >= end_.load(std::memory_order_acquire)) return nullptr;
    const auto found = rows_.find(name);
    return found == rows_.end() ? nullptr : &found->second;
  }

 private:
  Rows rows_;
  LogIndex last_;  // none: there are no rows, or they have ended
  Term term_;
  std::atomic<uint64_t> end_{0};
};

}  // namespace ram::store
