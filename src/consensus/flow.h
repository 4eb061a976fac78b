// What a leader has on its way to one member: how many bytes may be, and when they count as lost.
//
// The engine asks for entries without regard to their size, and in its probing mode for all of them
// again with each heartbeat. Here they are let go a window of bytes at a time (one entry always
// fits), each once; the rest follows as the member acknowledges. While little is under way the
// engine has its way. When much is (`heavy`), nothing is repeated before a slow link would have
// carried it, and heartbeats go out beside the entries: naming what the member is known to have,
// they are answered however long the entries take. (A refusal of entries is believed: something
// before them is missing there.)
//
// A link can be slower still. So no entry is repeated while the transport says that it is in
// transit, however few bytes it has, and its timeout starts only when that ends.
//
// At first and after a loss the window is small, and grows by what the member acknowledges, as in
// TCP's slow start. One restart is reported as a loss up to three times, and the member drops what
// arrives while it loads its directory. Each whole window would take seconds on a slow link.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"

namespace ram::consensus {

class EntryLog;

struct FlowLimits {
  size_t bytes_max;      // on their way at once
  size_t entries_max;    // of one message
  size_t message_bytes;  // of one message, if it has more than one entry
  Duration patience;     // before the first byte on its way counts as lost
  size_t receivers;      // that one link may carry the same to
  Duration beat_every;   // while heavy
};

class Flow {
 public:
  struct Slice {
    LogIndex previous;
    size_t count = 0;
  };

  // As Transport::is_in_transit(). It is asked only about entries that might be repeated.
  using InTransit = FunctionRef<bool()>;

  // The engine asks for `count` entries after `previous` to be sent to a member that is known to
  // have `match` (0: nothing is known).
  void want(Instant now, const EntryLog& log, const FlowLimits& limits, LogIndex previous,
            size_t count, LogIndex match, InTransit is_in_transit);
  // The member is known to have `match`.
  void acknowledge(Instant now, const EntryLog& log, LogIndex match);
  // What is on its way never arrives.
  void lose(Instant now);
  // The same, only for the entries after `kept`.
  void lose_after(Instant now, const EntryLog& log, LogIndex kept);
  // True if the engine asked, since this was last called, for what was sent already, and did not
  // get it.
  bool was_asked_again() { return std::exchange(asked_again_, false); }

  // Whether the member's last answer said that it has entries which it has not yet synced.
  void set_syncing(bool is_syncing) { is_syncing_ = is_syncing; }
  bool is_syncing() const { return is_syncing_; }
  // Entries up to `last` are to be sent, although the engine has not asked for them.
  void extend_to(LogIndex last) { wanted_ = std::max(wanted_, last); }

  // Index before the next entry to send.
  LogIndex sent() const { return sent_; }
  // The next entries to send, now; nothing if there are none, or enough are on their way.
  std::optional<Slice> take(const EntryLog& log, const FlowLimits& limits);

  // A heartbeat has to go out beside the entries, or in their place; asked when the engine wants
  // something sent.
  bool beat_due(Instant now, const FlowLimits& limits) const {
    return now - beat_ >= limits.beat_every;
  }
  void on_beat(Instant now) { beat_ = now; }
  // True if a heartbeat that names `previous` may overtake what it names: the member would refuse
  // it, and the engine take for lost what is only slow.
  bool outruns(const EntryLog& log, LogIndex previous, InTransit is_in_transit) const;

  // More is on its way, or waits for that, than a heartbeat may wait behind.
  bool heavy() const;

 private:
  bool complete(const EntryLog& log) const;
  void recount(const EntryLog& log);
  void rewind(Instant now);
  void wait_from(Instant now);

  LogIndex base_;     // the member has all up to here, or is asked whether it has
  LogIndex sent_;     // up to here on its way
  LogIndex wanted_;   // up to here asked for by the engine
  size_t bytes_ = 0;  // of (base_, sent_]
  bool asked_again_ = false;
  bool is_syncing_ = false;
  // Limits the window until the member has caught up.
  uint32_t slow_start_bytes_ = UINT32_MAX;
  Instant moved_{};     // when base_ last moved, sending began anew, or bytes were in transit
  size_t awaited_ = 0;  // bytes on their way right after that: what follows them delays no answer
  Instant beat_{};      // when the last heartbeat went
};

}  // namespace ram::consensus
