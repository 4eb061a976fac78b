// For tests: a Storage whose queued work reaches the disk only when the test says so.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <utility>

#include "base/ids.h"
#include "consensus/message.h"
#include "consensus/ports.h"
#include "consensus/saved_state.h"

namespace ram::consensus {

class SimStorage final : public Storage {
 public:
  explicit SimStorage(SnapshotToken token) : token_(std::move(token)), term_(token_.term) {}

  Ticket save_vote(Term term, NodeId voted_for) override {
    queue_.emplace_back([this, term, voted_for] {
      term_ = term;
      voted_for_ = voted_for;
    });
    return queued();
  }
  Ticket append(LogIndex from, std::span<const LogEntry> entries) override {
    for (const LogEntry& entry : entries) {
      queue_.emplace_back([this, from, entry] {
        entries_.erase(entries_.lower_bound(from), entries_.end());
        entries_[from] = entry;
      });
      ++from;
    }
    return queued();
  }
  bool has_room(EntryKind kind, size_t /*entries*/, size_t /*bytes*/) const override {
    return !is_full_ || kind != EntryKind::kRecord;
  }

  void set_full(bool is_full) { is_full_ = is_full; }
  void save_applied(LogIndex applied) {
    queue_.emplace_back([this, applied] { applied_ = applied; });
  }
  void save_snapshot(const SnapshotToken& token) {
    write(queued());
    token_ = token;
    entries_.clear();
  }

  Ticket queued() const { return written_ + queue_.size(); }
  Ticket written() const { return written_; }
  void write(Ticket ticket) {
    for (; written_ < ticket; ++written_, queue_.pop_front()) queue_.front()();
  }
  // A power loss, which drops what is queued.
  SavedState reload() {
    written_ = queued();
    queue_.clear();
    SavedState state{.term = term_, .voted_for = voted_for_, .token = token_, .log = {}};
    state.log.restart_after(token_.index);
    for (const auto& [index, entry] : entries_) state.log.push(entry);
    state.advance_to(applied_);
    return state;
  }

  // What is on the disk.
  Term term() const { return term_; }
  NodeId voted_for() const { return voted_for_; }
  // Term 0 matches any.
  bool has(LogIndex index, Term term) const {
    const auto found = entries_.find(index);
    if (found == entries_.end()) return index <= token_.index;
    return !term || found->second.term == term;
  }

 private:
  std::deque<std::function<void()>> queue_;
  Ticket written_ = 0;
  bool is_full_ = false;

  SnapshotToken token_;
  Term term_;
  NodeId voted_for_;
  LogIndex applied_;
  std::map<LogIndex, LogEntry> entries_;
};

}  // namespace ram::consensus
