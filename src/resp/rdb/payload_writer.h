// Writes the DUMP payload of one collection. It uses the RDB types that Redis 7.0, Redis 8 and
// Valkey all restore; Redis 6.2 restores them too, except for streams.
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
  // `now_ms` becomes the time at which a stream's consumers were last seen.
  explicit PayloadWriter(int64_t now_ms) : now_ms_(now_ms) {}

  // About the size of the payload so far.
  size_t bytes() const;
  // Call it once, after the last element.
  std::string finish();

  void hash_field(std::string_view field, std::string_view value) override;
  void set_member(std::string_view member) override;
  void scored_member(std::string_view member, double score) override;
  void list_element(std::string_view element) override;
  void stream_entry(StreamId id, std::span<const std::string_view> fields_and_values) override;
  void stream_counters(const StreamCounters& counters) override;
  void stream_group(std::string_view name, StreamId last_delivered,
                    std::optional<uint64_t> entries_read) override;
  void stream_consumer(std::string_view name) override;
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
  };
  struct Group {
    std::string head;
    std::map<StreamId, PendingEntry> pending;
    std::vector<Consumer> consumers;
  };

  void add(uint8_t type, std::string_view element);
  void close_node();
  void append_group(const Group& group);

  const int64_t now_ms_;
  uint8_t type_ = 0;
  uint64_t count_ = 0;  // of elements, or of a stream's nodes
  std::string body_;    // what follows that count
  Node node_;
  uint64_t entry_count_ = 0;
  StreamId first_;
  std::vector<Group> groups_;
  size_t group_bytes_ = 0;
};

}  // namespace ram::resp::rdb
