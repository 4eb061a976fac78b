// What a replica restarts from: the term, vote and entries that its Storage had synced.
#pragma once

#include "base/ids.h"
#include "consensus/entry_log.h"
#include "consensus/message.h"

namespace ram::consensus {

struct SavedState {
  Term term;
  NodeId voted_for;
  // Names the state that the caller has loaded. Everything up to its index is committed.
  SnapshotToken token;
  // The entries after the token, and any number before it: offset() <= token.index <= last().
  EntryLog log;

  // Moves the token forward to `applied`, so that the log may forget entries up to there. A lower
  // index changes nothing. Requires: `applied` is committed, and at most log.last().
  void advance_to(LogIndex applied);
};

}  // namespace ram::consensus
