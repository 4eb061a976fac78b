#include "consensus/flow.h"

#include <algorithm>

#include "base/check.h"
#include "base/limits.h"
#include "base/slowest_link.h"
#include "consensus/entry_log.h"

namespace ram::consensus {
namespace {

// What an entry costs beside its payload, about.
constexpr size_t kEntryBytes = 16;
// The first window. The slowest link carries it in a quarter of a second.
constexpr uint32_t kSlowStartBytes = 256 << 10;

size_t cost(const EntryLog& log, LogIndex index) {
  return log.at(index).payload.size() + kEntryBytes;
}

}  // namespace

void Flow::want(Instant now, const EntryLog& log, const FlowLimits& limits, LogIndex previous,
                size_t count, LogIndex match, InTransit is_in_transit) {
  acknowledge(now, log, match);
  const bool skipped = previous > sent_ && !log.has(sent_.next());  // forgotten meanwhile
  const bool elsewhere =
      previous < base_ || previous > wanted_ || skipped || (!match && previous != base_);
  if (elsewhere) {
    base_ = sent_ = wanted_ = previous;
    slow_start_bytes_ = kSlowStartBytes;
    bytes_ = 0;
    wait_from(now);
  }
  if (sent_ == base_) wait_from(now);
  if (awaited_ == 0) {
    awaited_ = bytes_;
    // A slow start must not shorten the wait, or its repeats would fill a very slow link.
    if (slow_start_bytes_ < limits.bytes_max && sent_ > base_ && sent_ < wanted_ &&
        base_ >= log.offset()) {
      awaited_ = std::max(awaited_, std::min(limits.bytes_max, log.bytes_after(base_)));
    }
  }
  // The engine has fallen back behind what was sent.
  const bool again = count > 0 && previous < sent_;
  const bool is_moving = (again || now - moved_ >= limits.patience / 2) && is_in_transit();
  if (is_moving) moved_ = now;
  const bool lost = (again && !heavy() && !is_moving) ||
                    now - moved_ >= limits.patience + carried_in(limits.receivers * awaited_);
  if (lost) rewind(now);
  asked_again_ = asked_again_ || (again && !lost);
  wanted_ = std::max(wanted_, previous + count);
}

void Flow::acknowledge(Instant now, const EntryLog& log, LogIndex match) {
  if (match <= base_) return;
  const LogIndex before = base_;
  const size_t bytes_before = bytes_;
  base_ = match;
  sent_ = std::max(sent_, match);
  wanted_ = std::max(wanted_, sent_);
  wait_from(now);
  if (sent_ == base_) {
    bytes_ = 0;
  } else if (log.offset() > before) {
    recount(log);
  } else {
    for (LogIndex index = before; index < match;) bytes_ -= cost(log, ++index);
  }
  const uint64_t grown = uint64_t{slow_start_bytes_} + (bytes_before - bytes_);
  slow_start_bytes_ =
      base_ == wanted_ ? UINT32_MAX : static_cast<uint32_t>(std::min<uint64_t>(grown, UINT32_MAX));
}

void Flow::lose(Instant now) {
  if (sent_ > base_) slow_start_bytes_ = kSlowStartBytes;
  rewind(now);
}

void Flow::lose_after(Instant now, const EntryLog& log, LogIndex kept) {
  if (kept <= base_) return lose(now);
  sent_ = std::min(sent_, kept);
  recount(log);
}

void Flow::rewind(Instant now) {
  sent_ = base_;
  bytes_ = 0;
  wait_from(now);
}

void Flow::wait_from(Instant now) {
  moved_ = now;
  awaited_ = 0;
}

void Flow::recount(const EntryLog& log) {
  bytes_ = 0;
  for (LogIndex index = std::max(base_, log.offset()); index < sent_;) {
    bytes_ += cost(log, ++index);
  }
}

std::optional<Flow::Slice> Flow::take(const EntryLog& log, const FlowLimits& limits) {
  Slice slice{.previous = sent_};
  const size_t window = std::min<size_t>(limits.bytes_max, slow_start_bytes_);
  size_t message_bytes = 0;
  while (sent_ < wanted_ && slice.count < limits.entries_max && log.has(sent_.next())) {
    const size_t bytes = cost(log, sent_.next());
    if (sent_ > base_ && bytes_ + bytes > window) break;
    message_bytes += log.at(sent_.next()).payload.size();
    if (slice.count > 0 && message_bytes > limits.message_bytes) break;
    bytes_ += bytes;
    ++sent_;
    ++slice.count;
  }
  if (slice.count == 0) return std::nullopt;
  return slice;
}

// What the engine believes to be on its way is, or still can be sent.
bool Flow::complete(const EntryLog& log) const {
  return base_ >= log.offset() && (sent_ == wanted_ || log.has(sent_.next()));
}

bool Flow::outruns(const EntryLog& log, LogIndex previous, InTransit is_in_transit) const {
  return previous > base_ && previous <= wanted_ && complete(log) && (heavy() || is_in_transit());
}

bool Flow::heavy() const {
  return bytes_ > kBytesBeforeHeartbeatMax || (sent_ > base_ && wanted_ > sent_);
}

}  // namespace ram::consensus
