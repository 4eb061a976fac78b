// The format level: one number for the formats and features that all members of a cluster support.
//
// A level defines what the log, snapshots and peer messages may contain, and what applying an entry
// does. Members agree on it through the log, and it only rises. The definition of a level never
// changes. Level 0 is that of release 0.1.0, 1 of 0.2.0, 2 of 0.3.0, 3 of 0.4.0, 4 of 0.5.0, and 5
// of 0.6.0. docs/formats/README.md says how to add a level.
//
// A state machine is at level 3 or higher. A record or a transaction is marked with the level that
// is needed to decode it, which can be any.
#pragma once

#include <cstdint>

namespace ram {

enum class Level : uint8_t {};

inline constexpr Level kLevelZero{0};
inline constexpr Level kLevelOne{1};
inline constexpr Level kLevelTwo{2};
inline constexpr Level kLevelThree{3};
inline constexpr Level kLevelFour{4};
inline constexpr Level kLevelFive{5};
// The highest level that this build supports.
inline constexpr Level kLevelOfThis = kLevelFive;
// The lowest level of stored data.
inline constexpr Level kLevelStoredMin = kLevelThree;
// The lowest level at which a cluster serves; peers speak at least this.
inline constexpr Level kLevelServedMin = kLevelFive;

// A stored log is replayed at its own level. These predicates take the state machine's level, and
// are all that it does differently from one level to the next.

// Whether ram's own tables have room beside the kTablesMax tables of clients. At level 3 all tables
// share that limit.
constexpr bool has_room_for_internal_tables(Level level) {
  return level >= kLevelFour;
}

// Whether an approximate stream trim removes a partial batch whose entries are large. At level 3 it
// spares any partial batch.
constexpr bool trims_large_partial_batches(Level level) {
  return level >= kLevelFour;
}

// Whether the revision floor of a "set shard" record also applies to a cluster without shards. At
// levels 3 and 4 such a record has no effect there.
constexpr bool has_unsharded_revision_floor(Level level) {
  return level >= kLevelFive;
}

// Whether a snapshot has the wall time of the last record, if that is below the highest. At levels
// 3 and 4 that item is not written, and a snapshot that has it is invalid.
constexpr bool snapshot_has_last_stamp(Level level) {
  return level >= kLevelFive;
}

}  // namespace ram
