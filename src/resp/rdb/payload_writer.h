// Writes the DUMP payload of one collection. It uses the RDB types that Redis 7.0, Redis 8 and
// Valkey all restore; Redis 6.2 restores them too, except for streams. For a hash with field TTLs
// there is no such type, and it writes that of Redis 7.4.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "resp/rdb/element_sink.h"

namespace ram::resp::rdb {

class PayloadWriter final : public ElementSink {
 public:
  // Redis 7 encodes a stream's field or value of these sizes differently from later servers.
  static bool is_disputed_size(size_t bytes) { return bytes == 16'378 || bytes == 2'097'146; }
  void write_streams_for_redis_7() { is_for_redis_7_ = true; }
  void write_field_ttls_for_valkey() { is_for_valkey_ = true; }

  // About the size of the payload so far.
  size_t bytes() const;
  // Call it after the last element, until it returns true. Each call computes the checksum of about
  // `bytes` more.
  bool seal_some(size_t bytes);
  // The payload in pieces. Requires: it is sealed.
  std::vector<std::string> take_pieces() { return std::move(pieces_); }

  void hash_field(std::string_view field, std::string_view value) override;
  void hash_field_with_ttl(std::string_view field, std::string_view value,
                           std::optional<int64_t> deadline) override;
  void set_member(std::string_view member) override;
  void scored_member(std::string_view member, double score) override;
  void list_element(std::string_view element) override;
  void stream_entry(StreamId id, std::span<const std::string_view> fields_and_values) override;
  void stream_counters(const StreamCounters& counters) override;
  void stream_group(std::string_view name, StreamId last_delivered,
                    std::optional<uint64_t> entries_read) override;
  void stream_consumer(std::string_view name) override;
  // The RDB type has no place for them, so they get a new consumer.
  void stream_released() override;
  void stream_pending(const PendingEntry& pending) override;

 private:
  // The listpack of a stream's open node.
  struct Node {
    StreamId master;
    std::vector<std::string> fields;  // of its first entry
    std::string entries;
    size_t entry_count = 0;
    size_t element_count = 0;
  };
  struct Consumer {
    std::string name;
    std::string ids;
    int64_t seen_ms = 0;  // its latest delivery
  };
  struct Group {
    std::string head;
    std::map<StreamId, PendingEntry> pending;
    std::vector<Consumer> consumers;
  };

  void add(uint8_t type, std::string_view element);
  void close_piece();
  void close_node();
  void append_group(const Group& group);

  uint8_t type_ = 0;
  uint64_t count_ = 0;  // of elements, or of a stream's nodes
  // The bytes after that count: the full pieces, and the open one. The type and the count are
  // prepended at the end.
  std::vector<std::string> pieces_;
  size_t piece_bytes_ = 0;
  std::string body_;
  size_t summed_pieces_ = 0;
  uint64_t checksum_ = 0;
  Node node_;
  bool is_for_redis_7_ = false;
  bool is_for_valkey_ = false;
  uint64_t entry_count_ = 0;
  StreamId first_;
  std::vector<Group> groups_;
  size_t group_bytes_ = 0;
};

}  // namespace ram::resp::rdb
