// The rows of a stream. A stream is one collection, ordered by key, so snapshots, digests and COPY
// need nothing of their own for it. docs/internals/streams.md explains the layout.
//
//   key                     value
//   1 name                  StreamGroup
//   2 group 1 name          StreamConsumer
//   2 group 2 consumer      the consumer's name
//   2 group 3 id            StreamPending
//   2 group 4 consumer id   (an index of the pending entries by consumer)
//   2 group 5 consumer      (a deleted consumer whose pending rows, the orphans, are still there)
//   3                       StreamHeader; every stream has one
//   3 0                     the name lists of packed entries
//   4 id                    the fields and values of an entry, as in arguments.h or packed_entry.h
//
// `group` and `consumer` are sortable numbers (stream_id.h). Decoders accept any bytes.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/cluster_time.h"
#include "ram/view.h"
#include "value/streams/stream_id.h"

namespace ram::value {

// Clients can set a counter to INT64_MAX, and it then grows on. Replies and backups show at most
// that number, because the protocol and the commands have no higher one.
inline uint64_t capped_count(uint64_t count) {
  return std::min<uint64_t>(count, INT64_MAX);
}

struct StreamTime {
  ElapsedMs at{};
  WallMs wall{};  // for replies and dumps only

  bool operator==(const StreamTime&) const = default;

  uint64_t idle_ms(ElapsedMs now) const {
    return now > at ? static_cast<uint64_t>(now) - static_cast<uint64_t>(at) : 0;
  }
};

// Adding an entry leaves the header alone, so that it edits only one leaf of the tree.
struct StreamHeader {
  StreamId last;  // the stream's last id, unless an entry has a higher one
  StreamId max_deleted;
  uint64_t removed = 0;  // entries that were added and are gone
  uint64_t groups_created = 0;
};

struct StreamEntry {
  StreamId id;
  std::string_view fields;
};

// Calls each(std::string_view) for the first field, its value, the second field, and so on.
template <class Each>
void for_each_word(const StreamEntry& entry, Each each) {
  for (Reader words(entry.fields); !words.rest().empty();) each(words.bytes());
}

struct StreamGroup {
  std::string_view name;
  uint64_t number = 0;
  StreamId last_delivered = {};
  std::optional<uint64_t> entries_read = std::nullopt;
  uint64_t consumers_created = 0;
  uint64_t orphans = 0;
};

struct StreamConsumer {
  std::string_view name;
  uint64_t number = 0;
  StreamTime seen = {};  // its last attempt to read or claim
  // When an entry last became pending for it. Level 2 stored `seen` here.
  std::optional<StreamTime> active = std::nullopt;
};

// The consumer and the delivery time of a pending entry that was released. It is idle for longer
// than any claim can require.
inline constexpr uint64_t kNoConsumer = UINT64_MAX;
inline constexpr StreamTime kTimeOfReleased{ElapsedMs(INT64_MIN), WallMs(0)};

struct StreamPending {
  StreamId id;
  uint64_t consumer = 0;
  StreamTime delivered = {};
  uint64_t deliveries = 1;
};

namespace stream_rows {

enum class Section : uint8_t { kGroups = 1, kOfGroups = 2, kHeader = 3, kEntries = 4 };
enum class OfGroup : uint8_t {
  kConsumers = 1,
  kConsumerNames = 2,
  kPending = 3,
  kPendingByConsumer = 4,
  kDeletedConsumers = 5,
  kEnd = 6,  // after all rows of the group
};

// What the keys of a section start with.
std::string prefix(Section section);
std::string prefix(uint64_t group, OfGroup part);
// The same, followed by a consumer's number. For kConsumerNames and kDeletedConsumers it is a key.
std::string prefix(uint64_t group, OfGroup part, uint64_t consumer);

inline constexpr std::string_view kNameListsKey("\3\0", 2);
std::string entry_key(StreamId id);
std::string group_key(std::string_view name);
std::string consumer_key(uint64_t group, std::string_view name);
std::string pending_key(uint64_t group, StreamId id);
std::string index_key(uint64_t group, uint64_t consumer, StreamId id);

std::string encode(const StreamHeader& header);
std::string encode(const StreamGroup& group);
std::string encode(const StreamConsumer& consumer);
std::string encode(const StreamPending& pending);

bool is_entry(const Element& row);
StreamHeader header_in(const Element& row);
StreamId entry_id_in(const Element& row);
StreamGroup group_in(const Element& row);
StreamConsumer consumer_in(const Element& row);
StreamPending pending_in(const Element& row);
StreamId indexed_id_in(const Element& row);
uint64_t deleted_consumer_in(const Element& row);

}  // namespace stream_rows
}  // namespace ram::value
