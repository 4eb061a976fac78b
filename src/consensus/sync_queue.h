// Tracks what a replica has queued on its Storage, and what of that is synced
// (docs/internals/libraft.md, "With a disk").
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "consensus/entry_log.h"
#include "consensus/message.h"
#include "consensus/ports.h"
#include "consensus/safeguards.h"

namespace ram::consensus {

// A feature bit of AppendEntriesResult: the follower has entries beyond `last`, not yet synced.
inline constexpr uint16_t kFeatureSyncing = 0x8000;

class SyncQueue {
 public:
  using Outbox = std::vector<std::pair<NodeId, Message>>;

  // `term`, `voted_for` and the entries up to `synced` count as already synced.
  SyncQueue(Storage& storage, Safeguards& safeguards, Term term, NodeId voted_for, LogIndex synced)
      : storage_(storage),
        safeguards_(safeguards),
        term_(term),
        voted_for_(voted_for),
        synced_(synced) {}

  // Does nothing if neither has changed.
  void save_vote(Term term, NodeId voted_for);
  // Replaces the entries from `from` on.
  void append(LogIndex from, std::span<const LogEntry> entries);
  // A peer's snapshot has replaced the log, and is not yet saved.
  void on_log_replaced() { cut_to(LogIndex()); }
  void on_snapshot_saved(LogIndex index) { synced_ = index; }
  void on_synced(Ticket ticket);

  // Takes the messages out of `outbox` while the vote is not synced, and puts them back once it is.
  void hold_or_release(Outbox& outbox);
  // Truncates `message` at the first entry that `log` lacks and that the disk has no space for.
  void trim_to_room(AppendEntries& message, const EntryLog& log) const;
  bool has_room(EntryKind kind, size_t bytes) const { return storage_.has_room(kind, 1, bytes); }

  LogIndex synced() const { return synced_; }
  bool is_vote_synced() const { return !vote_ticket_; }
  bool is_idle() const { return is_vote_synced() && appends_.empty(); }

 private:
  struct Append {
    Ticket ticket;
    LogIndex last;  // once it is synced, the disk equals the log up to here
  };

  void cut_to(LogIndex last);

  Storage& storage_;
  Safeguards& safeguards_;
  Term term_;
  NodeId voted_for_;
  std::optional<Ticket> vote_ticket_;
  LogIndex synced_;
  std::deque<Append> appends_;  // neither field decreases
  Outbox held_;                 // all were sent in term_
};

}  // namespace ram::consensus
