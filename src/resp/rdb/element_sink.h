// Receives the contents of one collection, element by element. It connects what reads collections
// (an RDB file, a running Redis, this node's data) with what writes them (commands, a DUMP
// payload).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "value/streams/stream_id.h"

namespace ram::resp::rdb {

using value::StreamId;

struct StreamCounters {
  StreamId last;
  StreamId max_deleted;
  uint64_t entries_added = 0;
};

struct PendingEntry {
  StreamId id;
  int64_t delivered_ms = 0;  // since 1970
  uint64_t deliveries = 0;
  bool is_deleted = false;  // the stream no longer has the entry
};

// A collection uses only the functions of its kind.
class ElementSink {
 public:
  virtual void hash_field(std::string_view field, std::string_view value) = 0;
  // Used instead for all fields of a hash in which some field has a TTL. `deadline` is in
  // milliseconds since 1970.
  virtual void hash_field_with_ttl(std::string_view field, std::string_view value,
                                   std::optional<int64_t> deadline) = 0;
  virtual void set_member(std::string_view member) = 0;
  virtual void scored_member(std::string_view member, double score) = 0;
  virtual void list_element(std::string_view element) = 0;

  // A stream is its entries in order, then its counters, then its groups. Each group is followed by
  // its consumers, and each consumer by its pending entries.
  virtual void stream_entry(StreamId id, std::span<const std::string_view> fields_and_values) = 0;
  virtual void stream_counters(const StreamCounters& counters) = 0;
  virtual void stream_group(std::string_view name, StreamId last_delivered,
                            std::optional<uint64_t> entries_read) = 0;
  virtual void stream_consumer(std::string_view name) = 0;
  // In place of a consumer, for the pending entries that XNACK has released.
  virtual void stream_released() = 0;
  virtual void stream_pending(const PendingEntry& pending) = 0;

 protected:
  ~ElementSink() = default;
};

}  // namespace ram::resp::rdb
