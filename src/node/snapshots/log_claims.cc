#include "node/snapshots/log_claims.h"

#include <algorithm>

#include "base/check.h"
#include "base/limits.h"
#include "base/slowest_link.h"
#include "consensus/entry_log.h"

namespace ram::node {
namespace {

using consensus::EntryLog;
using consensus::Replica;

constexpr uint64_t kAll = Headway::kParts;

size_t without(size_t from, size_t what) {
  return from > what ? from - what : 0;
}

// How long the log may get for who has `done` of a state, and has `passed` so much of the log
// since. The last eighth is for what is on its way when writers are told to wait. Who has the state
// comes closer to the end by half of what it takes in, however fast writers are.
size_t ceiling(size_t usual, size_t extra, uint64_t done, size_t passed) {
  const size_t most = usual + extra / 8 + extra * 6 * done / (8 * kAll);
  return std::max(usual / 2, without(most, passed / 2));
}

// One of the largest recent records from each member.
size_t round_bytes(const Replica& replica) {
  return replica.latest().servers.size() * replica.log().largest_payload();
}

}  // namespace

size_t LogClaims::claimed_bytes_max(const CoreLimits& limits, const Replica& replica) {
  const size_t round = round_bytes(replica);
  const size_t closed_at = ceiling(limits.log_bytes, limits.transfer_log_bytes, kAll, 0);
  return std::max(limits.log_bytes + limits.transfer_log_bytes,
                  std::max(closed_at, 2 * round) + round + replica.log().largest_payload());
}

LogClaims::Claim* LogClaims::claim_of(const Key& key) {
  if (claims_.size() >= kLogClaimsMax && !claims_.contains(key)) return nullptr;
  return &claims_[key];
}

void LogClaims::restart(Instant now, const Replica& replica, LogIndex keep_from) {
  claims_.clear();
  if (keep_from == kNobody) return;
  const Claim unheard{.index = keep_from, .done = kAll, .said = now, .moved = now};
  claims_[{}] = unheard;
  for (const consensus::Server& server : replica.latest().servers) {
    if (server.id == replica.id()) continue;
    Claim& claim = claims_[{server.id, NodeId()}] = unheard;
    claim.confirmed = true;
  }
}

LogIndex LogClaims::on_token(Instant now, NodeId receiver, LogIndex index) {
  Claim* known = claim_of({receiver, NodeId()});
  if (known == nullptr) return index;
  Claim& claim = *known;
  if (!claim.index || claim.lost) claim = {.said_index = index, .index = index};
  claim.said = now;
  return claim.index;
}

bool LogClaims::on_report(Instant now, NodeId source, const TransferReport& report) {
  Claim* known = claim_of({report.receiver, source});
  if (known == nullptr) return true;
  Claim& claim = *known;
  // A member that was given up asks again for the same index.
  if (claim.said_index != report.index || (claim.lost && claim.transfer != report.transfer)) {
    claim = {.said_index = report.index, .index = report.index, .moved = now};
  }
  claim.transfer = report.transfer;
  claim.said = now;
  if (report.done > claim.done) {
    claim.done = report.done;
    claim.confirmed = true;
    claim.moved = now;
  }
  claim.on_way = report.on_way;
  claim.view_room = report.room;
  return !claim.lost;
}

void LogClaims::on_state_in_hand(Instant now, NodeId receiver, LogIndex index) {
  Claim* known = claim_of({receiver, NodeId()});
  if (known == nullptr) return;
  Claim& claim = *known;
  if (claim.done < kAll || (claim.lost && index > claim.has)) {
    claim = {.index = index, .done = kAll, .confirmed = true, .moved = now};
  }
  claim.has = std::max(claim.has, index);
  claim.said = now;
}

uint64_t LogClaims::progress_of(FunctionRef<bool(NodeId receiver)> counts) const {
  uint64_t progress = 0;
  for (const auto& [key, claim] : claims_) {
    if (counts(key.receiver)) progress += claim.done;
  }
  return progress;
}

void LogClaims::end(NodeId receiver) {
  std::erase_if(claims_, [&](const auto& entry) { return entry.first.receiver == receiver; });
}

void LogClaims::turn(Instant now, const Replica& replica, const Surroundings& surroundings) {
  RAM_CHECK(replica.is_leader());
  window_ = kRecordsInFlightMax;
  for (auto& [key, claim] : claims_) {
    advance(now, key.receiver, claim, replica);
    if (claim.lost) continue;
    // Who follows says so with whatever it says.
    const bool follows = claim.done == kAll && replica.match(key.receiver) >= claim.index;
    if (follows && !surroundings.silent(key.receiver)) claim.said = now;
    if (is_over(now, claim, replica)) continue;
    const Room room = room_of(claim, replica);
    const bool gone =
        (surroundings.silent(key.receiver) && now - claim.moved >= rules_.timeouts.silence) ||
        (surroundings.outpaced != nullptr && surroundings.outpaced->contains(key.receiver));
    claim.lost = is_stuck(now, gone, claim, room, replica, surroundings.state_bytes);
    if (claim.lost || gone || !key.receiver) continue;
    const size_t window = window_of(claim, room, replica.latest().servers.size());
    if (window < window_) slowest_ = key.receiver;
    window_ = std::min(window_, window);
  }
  std::erase_if(claims_, [&](const auto& entry) { return is_over(now, entry.second, replica); });
}

void LogClaims::advance(Instant now, NodeId receiver, Claim& claim, const Replica& replica) const {
  const EntryLog& log = replica.log();
  LogIndex match = replica.match(receiver);
  if (claim.has <= log.last()) match = std::max(match, claim.has);
  if (match <= claim.index || match > log.last() || claim.index < log.offset()) return;
  claim.passed_entries += match - claim.index;
  claim.passed_bytes += log.bytes_after(claim.index) - log.bytes_after(match);
  claim.index = match;
  claim.done = claim.view_room = kAll;
  claim.on_way = 0;
  claim.confirmed = true;
  claim.said = claim.moved = now;
}

bool LogClaims::is_over(Instant now, const Claim& claim, const Replica& replica) const {
  if (now - claim.said >= rules_.timeouts.log_claim_lifetime) return true;
  // Who goes on from an entry that is not known here gets another token. But while a source keeps
  // old versions for it, what they take matters.
  if (!replica.term_at(claim.index)) return !claim.confirmed || claim.done == kAll;
  // Within half of the log: a member's floor keeps that, also after what writers held back for it.
  const CoreLimits& limits = rules_.limits;
  return claim.passed_entries > 0 &&
         claim.index >= replica.log().start_of_newest(limits.log_entries / 2, limits.log_bytes / 2);
}

LogClaims::Room LogClaims::room_of(const Claim& claim, const Replica& replica) const {
  const CoreLimits& limits = rules_.limits;
  const EntryLog& log = replica.log();
  if (claim.index < log.offset() || claim.index > log.last()) {
    return {limits.transfer_log_entries, limits.transfer_log_bytes};
  }
  size_t bytes =
      ceiling(limits.log_bytes, limits.transfer_log_bytes, claim.done, claim.passed_bytes);
  // Otherwise large records could end every transfer before its first piece has arrived.
  if (!claim.confirmed) bytes = std::max(bytes, 2 * round_bytes(replica));
  return {without(ceiling(limits.log_entries, limits.transfer_log_entries, claim.done,
                          claim.passed_entries),
                  log.last() - claim.index),
          without(bytes, log.bytes_after(claim.index))};
}

bool LogClaims::is_stuck(Instant now, bool gone, Claim& claim, Room room, const Replica& replica,
                         size_t state_bytes) const {
  const size_t entries = rules_.limits.transfer_log_entries;
  const size_t bytes = rules_.limits.transfer_log_bytes;
  const bool none = room.entries == 0 || room.bytes == 0 || claim.view_room == 0;
  if (none && (!claim.confirmed || gone)) return true;
  const bool ease =
      room.entries > entries / 16 && room.bytes > bytes / 16 && claim.view_room > kAll / 16;
  const uint64_t place = claim.done + std::max(claim.passed_entries * kAll / entries,
                                               claim.passed_bytes * kAll / bytes);
  // What the slowest link carries meanwhile, less what was on its way before, is more than that.
  const uint64_t step = std::clamp<uint64_t>(
      bytes_carried_in(rules_.timeouts.snapshot_step) * kAll / std::max(state_bytes, bytes), 1,
      kAll / 64);
  claim.headway.look(now, place, step, none, ease);
  size_t on_way = std::max<size_t>(rules_.window_bytes, claim.on_way);
  if (const EntryLog& log = replica.log(); claim.done == kAll && log.has(claim.index.next())) {
    on_way = std::max(on_way, log.at(claim.index.next()).payload.size());
  }
  return claim.headway.stuck(now, rules_.timeouts.snapshot_stuck + 2 * carried_in(on_way));
}

size_t LogClaims::window_of(const Claim& claim, Room room, size_t members) const {
  if (room.entries == 0 || room.bytes == 0 || claim.view_room == 0) return 0;
  size_t records = std::min(room.entries, room.bytes / kRecordBytesWanted);
  // The first half of what a source may keep is free.
  if (claim.view_room < kAll / 2) {
    records = std::min<uint64_t>(records, kRecordsInFlightMax * 2 * claim.view_room / kAll);
  }
  return std::clamp<size_t>(records / std::max<size_t>(members, 1), 1, kRecordsInFlightMax);
}

LogIndex LogClaims::keep_from(const EntryLog& log) const {
  LogIndex lowest = kNobody;
  for (const auto& [key, claim] : claims_) {
    if (!claim.lost && claim.index >= log.offset()) lowest = std::min(lowest, claim.index);
  }
  return lowest;
}

}  // namespace ram::node
