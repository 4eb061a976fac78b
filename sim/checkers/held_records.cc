#include "sim/checkers/held_records.h"

#include <utility>

#include "consensus/entry_log.h"
#include "machine/record.h"

namespace ram::sim {

bool HeldRecordsChecker::are_submitted_in_order(const Seen& before,
                                                const consensus::Replica& replica) {
  const consensus::EntryLog& log = replica.log();
  if (before.last < log.offset()) return true;  // compacted within the pass
  LogIndex index = before.last;
  const auto find_next = [&](NodeId origin, Sequence first) {
    while (log.has(++index)) {
      if (log.at(index).kind != consensus::EntryKind::kRecord) continue;
      const machine::RecordHeader header =
          machine::RecordReader(log.at(index).payload.view()).header();
      if (header.origin == origin && header.first == first) return true;
    }
    return false;
  };
  for (const auto& [origin, first] : before.held.records) {
    if (replica.latest().find(origin) != nullptr && !find_next(origin, first)) return false;
  }
  return true;
}

std::string HeldRecordsChecker::look(const Place& place) {
  const consensus::Replica* const replica = place.core().replica();
  if (replica == nullptr || !replica->is_leader()) {
    seen_.erase(place.number());
    return {};
  }
  Seen& now = seen_[place.number()];
  const Seen before = std::exchange(now, {.leader = place.id(),
                                          .cluster = place.core().cluster(),
                                          .term = replica->term(),
                                          .last = replica->last(),
                                          .held = place.core().held_records()});
  if (before.leader != now.leader || before.cluster != now.cluster || before.term != now.term) {
    return {};
  }
  const Instant confirmed = now.held.renewed == kNever ? now.held.since : now.held.renewed;
  if (confirmed != kNever &&
      place.clock().now() - confirmed > swarm_.parameters.failover_after / 2) {
    return place.name() + " holds writes for longer than a reservation may last";
  }
  const bool has_ended =
      now.held.since != before.held.since || now.held.records.size() < before.held.records.size();
  if (!has_ended || now.held.is_handing_over || are_submitted_in_order(before, *replica)) return {};
  return place.name() + " has lost or reordered the records that it held for a reservation";
}

}  // namespace ram::sim
