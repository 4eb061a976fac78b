// The rows of the system table `shards`, and the change that a `set shard` record makes to them.
// docs/formats/record.md has the encoding.
//
// Plain values. Decoders are total: they fail their reader on bad input.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.h"
#include "base/hash_slot.h"
#include "base/ids.h"
#include "base/served_slots.h"
#include "base/table_name.h"

namespace ram {

inline constexpr auto kShardsTableBytes = system_table_name("shards");
inline constexpr std::string_view kShardsTable{kShardsTableBytes.data(), kShardsTableBytes.size()};
// The table has two keys: a ShardSelf, and a ShardMap once there is another shard.
inline constexpr std::string_view kShardSelfKey = "self";
inline constexpr std::string_view kShardMapKey = "map";

inline constexpr size_t kShardsMax = 64;
inline constexpr size_t kShardNameBytesMax = 64;

// Whether it has 1 to kShardNameBytesMax of a-z, 0-9 and '-'.
bool is_shard_name(std::string_view name);
// "serving", "stopped", "granted", "waiting" or "doubt"; empty for kNone.
std::string_view shard_state_name(ShardState state);

struct ShardMember {
  NodeId id;
  uint8_t state = 0;    // a MemberState
  std::string address;  // for peers
  std::string client;

  bool operator==(const ShardMember&) const = default;
};

// An election raises no revision, so the applied index breaks ties.
struct ShardVersion {
  Revision revision;
  LogIndex applied;

  auto operator<=>(const ShardVersion&) const = default;  // NOLINT(modernize-use-nullptr)
};

// What other shards know of a shard. Clients are sent to it for all slots up to the next row.
struct ShardRow {
  std::string name;
  uint16_t first = 0;
  ClusterId split_id;
  ClusterId cluster;
  ShardVersion version;
  NodeId leader;
  std::vector<ShardMember> members;
  uint16_t end = 0;    // of its range
  uint64_t epoch = 0;  // as in ShardSelf

  bool is_newer_than(const ShardRow& other) const {
    return epoch != other.epoch ? epoch > other.epoch : version > other.version;
  }
  // Whether a repair has taken the slots of `other` back, and this shard has the first of them.
  bool supersedes(const ShardRow& other) const {
    return epoch > other.epoch && split_id != other.split_id &&
           SlotRange{first, end}.contains(other.first);
  }
  bool operator==(const ShardRow&) const = default;
};

// Sorted by first slot, and then by version. Each name occurs once, and no row is superseded.
using ShardMap = std::vector<ShardRow>;

// Adds `row`, or replaces an older one of its name, and drops superseded rows.
void merge_row(ShardMap& map, const ShardRow& row);
bool is_superseded(const ShardMap& map, const ShardRow& row);
// Null: the map has no such row.
const ShardRow* find_shard(const ShardMap& map, std::string_view name);
// The last row that begins at or before `slot`, or null.
const ShardRow* shard_at(const ShardMap& map, uint16_t slot);

struct ShardFounder {
  NodeId id;
  std::string description;  // node/peer/member_description.h

  bool operator==(const ShardFounder&) const = default;
};

// An open split. It has all that a founder needs to fork, so all founders get the same state.
struct ShardSplit {
  std::string name;    // of the child
  uint16_t first = 0;  // inside the parent's range, and above its first slot
  ClusterId id;
  std::vector<ShardFounder> founders;
  ShardRow parent;  // for the child's map

  bool operator==(const ShardSplit&) const = default;
};

struct ShardSelf {
  ClusterId deployment;
  std::string name;
  SlotRange range;     // not empty
  std::string parent;  // empty for the first shard
  ClusterId split_id;  // this shard's first cluster id
  ClusterId cluster;   // for which the row was written; any other cluster is in doubt
  bool unswept = false;
  ShardState state = ShardState::kServing;
  std::optional<ShardSplit> split;  // required in kStopped and kGranted
  // Orders the repairs of a deployment; 0 before the first. A child begins with that of its parent.
  uint64_t epoch = 0;

  // What the cluster `current` serves with this row.
  ServedSlots served(ClusterId current) const;
  // This row in the state `next`. A split is closed, unless its child is granted and not finished.
  ShardSelf in_state(ShardState next) const;
  // The split id of the child in kGranted, and otherwise 0.
  ClusterId granted() const {
    return state == ShardState::kGranted && split ? split->id : ClusterId();
  }
  // Whether a split may still be cancelled for a child that was recovered with this row. Its START
  // may never have committed, unless its sweep has followed.
  bool is_new_child() const {
    return !parent.empty() &&
           (state == ShardState::kWaiting || (state == ShardState::kServing && unswept));
  }
  bool operator==(const ShardSelf&) const = default;
};

// The whole table, decoded.
struct ShardTable {
  std::optional<ShardSelf> self;
  Revision self_revision;  // 0 without `self`
  ShardMap map;            // of the other shards
};

// The content of a `set shard` record.
struct SetShard {
  Revision expected;              // it has no effect unless this is the revision of `self`
  std::optional<ShardSelf> self;  // if unset, the row and its revision stay unchanged
  ShardMap rows;                  // are merged into the map, except one with the shard's own name
  Revision revision_floor;        // the cluster's revision rises above it

  bool operator==(const SetShard&) const = default;
};

void encode_shard_row(Writer& writer, const ShardRow& row);
void encode_shard_map(Writer& writer, const ShardMap& map);
void encode_shard_self(Writer& writer, const ShardSelf& self);
void encode_shard_change(Writer& writer, const SetShard& change);
ShardRow decode_shard_row(Reader& reader);
ShardMap decode_shard_map(Reader& reader);
ShardSelf decode_shard_self(Reader& reader);
SetShard decode_shard_change(Reader& reader);
// Decodes the values of the two keys; pass "" for an absent key. Returns nullopt if a value is
// malformed.
std::optional<ShardTable> decode_shard_table(std::string_view self, Revision self_revision,
                                             std::string_view map);

}  // namespace ram
