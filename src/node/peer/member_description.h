// What all members know of one another, besides ids and votes: it travels in the configuration that
// consensus agrees on, so that there is one list of members and not two.
//
// A member's attributes are suffixes of its version, which a node that does not know one reads as
// a part of the version: `0.9.0+disk+level.5.memory.4294967296`. docs/formats/peer.md lists them in
// their order. A text without `+level.N` or `+hold.N` has level 0.
//
// Values; pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/level.h"
#include "consensus/configuration.h"

namespace ram::node {

struct MemberDescription {
  std::string name;
  std::string address;  // HOST:PORT, for peers
  std::string client;   // HOST:PORT of the Redis front; may be empty
  std::string version;
  Level level = kLevelZero;
  bool holds = false;           // it would understand more
  size_t memory_bytes_max = 0;  // of data; 0: it did not say, or has no limit
  bool non_voting = false;
  // The SHA-256 of its watchdog's token, in hexadecimal; empty: none. It is a fifth field
  // (membership/description_changes.h).
  std::string token_hash = {};
  bool disk = false;  // its manifest has its id, so it can resume
  // Of a member that has resumed; none and 0 for the first incarnation, which has the member's id.
  // They end the description.
  NodeId incarnation = {};
  uint64_t starts = 0;
  bool disk_pending = false;  // it has a data directory, but not yet `disk`
  // Its --shard, and whether it only copies this cluster.
  std::string shard = {};
  bool is_copy = false;
  // Its --max-memory, if that is below the data. `memory_bytes_max` is then the limit that it had
  // before its restart (memory/memory_limit.h). 0: the option applies.
  size_t unapplied_limit = 0;
  bool is_limit_new = false;  // the operator has changed that option since it last set the limit
  // Not encoded for a non-voting node, whose text has no room for them.
  bool no_read_lease = false;  // that option, or no guard but one kernel
  bool avoid_leading = false;
  // It may vote, has neither a disk nor a shard, and follows the rules of membership/pair.h.
  bool may_pair = false;

  bool operator==(const MemberDescription&) const = default;
};

// The fields, separated by the ASCII unit separator.
// Requires: none of them contains it (valid_text).
std::string encode_description(const MemberDescription& description);
// Total: nothing unless there are four or five fields within their limits and a name and an
// address.
std::optional<MemberDescription> decode_description(std::string_view bytes);

// False for the description of a non-voting node, or of a copy.
bool may_vote(std::string_view description);
bool describes_copy(std::string_view description);

// The `memory_bytes_max` of a valid description. It allocates nothing.
size_t memory_limit_in(std::string_view description);

// Whether a node of `shard`, which is empty without --shard, has nothing to do with `other`. A copy
// is a member of its parent shard.
bool is_of_other_shard(const MemberDescription& other, std::string_view shard);

bool has_disk(std::string_view description);
bool takes_no_lease(std::string_view description);
bool avoids_leading(std::string_view description);

// The described incarnation of `server`, and its start counter. They allocate nothing.
NodeId incarnation_of(const consensus::Server& server);
uint64_t starts_of(const consensus::Server& server);
// The member whose described incarnation is `incarnation`; null if there is none.
const consensus::Server* find_incarnation(const consensus::Configuration& members,
                                          NodeId incarnation);

// Printable: no control characters, at most `bytes_max`.
bool valid_text(std::string_view text, size_t bytes_max);

}  // namespace ram::node
