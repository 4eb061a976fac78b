#include "sim/checkers/raise.h"

#include <algorithm>
#include <cstddef>

#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/peer/member_description.h"

namespace ram::sim {
namespace {

// The first unapplied raise, or the index after the log's end.
LogIndex find_raise(const node::NodeCore& core) {
  const consensus::EntryLog& log = core.replica()->log();
  LogIndex index = std::max(core.applied(), log.offset()).next();
  for (; index <= log.last(); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    if (entry.kind != consensus::EntryKind::kRecord) continue;
    const machine::RecordHeader header = machine::RecordReader(entry.payload.view()).header();
    if (header.kind == machine::RecordKind::kRaise && header.level >= kLevelFive) break;
  }
  return index;
}

bool writes_to(const consensus::LogEntry& entry, std::string_view table) {
  if (entry.kind != consensus::EntryKind::kRecord) return false;
  bool writes = false;
  machine::for_each_change(entry.payload.view(), [&](const value::Operation& change) {
    writes |= change.table == table;
  });
  return writes;
}

size_t voters_at_level_five(const consensus::Configuration& members) {
  const auto counts = [](const consensus::Server& server) {
    const auto description = node::decode_description(server.description);
    return server.role == consensus::Role::kVoter && description &&
           description->level >= kLevelFive;
  };
  return static_cast<size_t>(std::ranges::count_if(members.servers, counts));
}

}  // namespace

bool has_raise(const Place& place) {
  const node::NodeCore& core = place.core();
  if (core.replica() == nullptr) return false;
  return core.level() >= kLevelFive || find_raise(core) <= core.replica()->log().last();
}

std::string check_log_below_level_five(const Place& place, std::string_view clients_table) {
  const node::NodeCore& core = place.core();
  const consensus::Replica* const replica = core.replica();
  if (replica == nullptr || core.level() >= kLevelFive) return {};
  // A node that waits for a snapshot may hold a part of the log that follows the raise.
  const consensus::EntryLog& log = replica->log();
  if (replica->installing() || log.offset() > core.applied()) return {};
  const LogIndex raise = find_raise(core);
  for (LogIndex index = core.applied().next(); index < raise; ++index) {
    if (!writes_to(log.at(index), clients_table)) continue;
    return place.name() + " has a client's record below level 5, at index " +
           std::to_string(index.value);
  }
  const auto members = raise <= log.last() ? replica->members_at(raise) : std::nullopt;
  if (!members) return {};
  const size_t upgraded = voters_at_level_five(members->configuration);
  if (upgraded >= members->configuration.majority()) return {};
  return place.name() + " has a raise without a majority: the descriptions of " +
         std::to_string(upgraded) + " of " + std::to_string(members->configuration.voters()) +
         " voters say level 5";
}

}  // namespace ram::sim
