#include "consensus/sync_queue.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "base/limits.h"

namespace ram::consensus {
namespace {

// Further messages are lost, which Raft tolerates.
constexpr size_t kHeldMessagesMax = 4 * kMembersMax;

}  // namespace

void SyncQueue::save_vote(Term term, NodeId voted_for) {
  if (term == term_ && voted_for == voted_for_) return;
  RAM_CHECK(term != term_ || !voted_for_);  // one vote in each term
  if (term != term_) held_.clear();
  term_ = term;
  voted_for_ = voted_for;
  vote_ticket_ = storage_.save_vote(term, voted_for);
}

void SyncQueue::append(LogIndex from, std::span<const LogEntry> entries) {
  RAM_CHECK(!entries.empty());
  cut_to(from.previous());
  const Ticket ticket = storage_.append(from, entries);
  if (appends_.empty() || appends_.back().ticket != ticket) appends_.push_back({ticket, {}});
  appends_.back().last = from.previous() + entries.size();
}

void SyncQueue::cut_to(LogIndex last) {
  synced_ = std::min(synced_, last);
  for (size_t i = appends_.size(); i > 0 && safeguards_.cuts_sync(appends_[i - 1].last, last);
       --i) {
    appends_[i - 1].last = last;
  }
}

void SyncQueue::on_synced(Ticket ticket) {
  if (vote_ticket_ && *vote_ticket_ <= ticket) vote_ticket_.reset();
  for (; !appends_.empty() && appends_.front().ticket <= ticket; appends_.pop_front()) {
    synced_ = std::max(synced_, appends_.front().last);
  }
}

void SyncQueue::hold_or_release(Outbox& outbox) {
  if (is_vote_synced() && held_.empty()) return;
  std::ranges::move(outbox, std::back_inserter(held_));
  outbox.clear();
  if (is_vote_synced()) {
    outbox.swap(held_);
  } else if (held_.size() > kHeldMessagesMax) {
    held_.resize(kHeldMessagesMax);
  }
}

void SyncQueue::trim_to_room(AppendEntries& message, const EntryLog& log) const {
  size_t kept = 0;
  size_t added = 0;
  size_t bytes = 0;
  for (const LogEntry& entry : message.entries) {
    const LogIndex index = message.previous + kept + 1;
    if (!log.has(index) || log.at(index).term != entry.term) {
      bytes += entry.payload.size();
      if (!storage_.has_room(entry.kind, ++added, bytes)) break;
    }
    ++kept;
  }
  message.entries.resize(kept);
}

}  // namespace ram::consensus
