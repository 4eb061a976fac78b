// The cluster time of the last record that a node has applied.
#pragma once

#include "consensus/entry_log.h"
#include "machine/record.h"
#include "sim/place.h"

namespace ram::sim {

// No later record has a lower stamp. Returns 0 if the last applied entry is not a record.
inline ElapsedMs applied_stamp(const node::NodeCore& core) {
  const consensus::EntryLog& log = core.replica()->log();
  if (!log.has(core.applied())) return {};
  const consensus::LogEntry& entry = log.at(core.applied());
  if (entry.kind != consensus::EntryKind::kRecord) return {};
  return machine::RecordReader(entry.payload.view()).header().elapsed;
}

}  // namespace ram::sim
