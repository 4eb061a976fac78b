// What a Replica needs from others: someone to carry its messages, someone to follow its log,
// and optionally a disk.
//
// All are called from within the Replica's own methods, on its thread; none may call a method
// of the Replica that is not const. Note what happened and act when the call has returned.
//
// Messages go last: when one is sent, the log, verified() and commit() are what they will be, and
// the StateMachine has been told.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/message.h"

namespace ram::consensus {

class Transport {
 public:
  virtual ~Transport() = default;
  // Carries `message` to `to`, or loses it. May be kept: payloads are shared bytes.
  virtual void send(NodeId to, Message message) = 0;
  // Whether entries that were sent to `to` are known to be still in transit, so that a repeat would
  // only queue up behind them. It may take a system call.
  virtual bool is_in_transit(Instant /*now*/, NodeId /*to*/) { return false; }
};

class StateMachine {
 public:
  virtual ~StateMachine() = default;
  // The log's entries from `from` on are new; whatever stood there before is gone.
  virtual void on_log_changed(LogIndex from) = 0;
  // The commit index rose to `commit` (docs/internals/read-leases.md R1.3: a majority has it, no
  // more). Not told of what a token covers: that is in hand when resume() or installed() is called.
  virtual void on_committed(LogIndex commit) = 0;
  // The log was replaced by `token`: fetch a state at least as new, then call installed(). Until
  // then nothing is applied, the node does not vote, and the commit index does not move.
  virtual void on_install(const SnapshotToken& token, NodeId from) = 0;
};

// Names queued work. Tickets never decrease, and calls that are synced together may share one.
using Ticket = uint64_t;

// Calls only queue work. It reaches the disk in order, which Replica::synced() reports.
class Storage {
 public:
  virtual ~Storage() = default;
  virtual Ticket save_vote(Term term, NodeId voted_for) = 0;
  // Replaces the entries from `from` on. `entries` is not empty, and is valid only during the call.
  virtual Ticket append(LogIndex from, std::span<const LogEntry> entries) = 0;
  // Whether `entries` more, with `bytes` of payload in all, may be appended. The last one is of
  // `kind`. Votes, a leader's own barrier and Replica::attach() do not ask.
  virtual bool has_room(EntryKind kind, size_t entries, size_t bytes) const = 0;
};

}  // namespace ram::consensus
