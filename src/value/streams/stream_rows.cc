#include "value/streams/stream_rows.h"

#include <array>

#include "base/codec.h"
#include "base/raw_writer.h"

namespace ram::value::stream_rows {
namespace {

// Writes the numbers of one key or value, without the cost of growing a string byte by byte.
class RowWriter {
 public:
  RowWriter& byte(auto value) {
    bytes_[size_++] = static_cast<char>(value);
    return *this;
  }
  RowWriter& varint(auto number) {
    RawWriter out(&bytes_[size_]);
    out.varint(static_cast<uint64_t>(number));
    size_ = static_cast<size_t>(out.end() - bytes_.data());
    return *this;
  }
  RowWriter& sortable(uint64_t number) {
    size_ += write_sortable(&bytes_[size_], number);
    return *this;
  }
  RowWriter& id(StreamId value) { return sortable(value.ms).sortable(value.sequence); }
  RowWriter& clocks(const StreamTime& value) { return varint(value.at).varint(value.wall); }
  RowWriter& of_group(uint64_t group, OfGroup part) {
    return byte(Section::kOfGroups).sortable(group).byte(part);
  }
  std::string text() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 8 * kVarintBytesMax> bytes_;  // no row has more fields
  size_t size_ = 0;
};

StreamTime read_time(Reader& reader) {
  return {ElapsedMs(static_cast<int64_t>(reader.varint())),
          WallMs(static_cast<int64_t>(reader.varint()))};
}

Reader after_section(const Element& row) {
  Reader key(row.key);
  key.u8();
  return key;
}

Reader after_group_prefix(const Element& row) {
  Reader key = after_section(row);
  read_sortable(key);
  key.u8();
  return key;
}

}  // namespace

// ---- keys ----

std::string prefix(Section section) {
  return {static_cast<char>(section)};
}

std::string prefix(uint64_t group, OfGroup part) {
  return RowWriter().of_group(group, part).text();
}

std::string prefix(uint64_t group, OfGroup part, uint64_t consumer) {
  return RowWriter().of_group(group, part).sortable(consumer).text();
}

std::string entry_key(StreamId id) {
  return RowWriter().byte(Section::kEntries).id(id).text();
}

std::string group_key(std::string_view name) {
  std::string key = prefix(Section::kGroups);
  key += name;
  return key;
}

std::string consumer_key(uint64_t group, std::string_view name) {
  std::string key = prefix(group, OfGroup::kConsumers);
  key += name;
  return key;
}

std::string pending_key(uint64_t group, StreamId id) {
  return RowWriter().of_group(group, OfGroup::kPending).id(id).text();
}

std::string index_key(uint64_t group, uint64_t consumer, StreamId id) {
  return RowWriter().of_group(group, OfGroup::kPendingByConsumer).sortable(consumer).id(id).text();
}

// ---- values ----

std::string encode(const StreamHeader& header) {
  RowWriter value;
  value.id(header.last).id(header.max_deleted);
  return value.varint(header.removed).varint(header.groups_created).text();
}

StreamHeader header_in(const Element& row) {
  Reader value(row.value);
  return {.last = read_sortable_id(value),
          .max_deleted = read_sortable_id(value),
          .removed = value.varint(),
          .groups_created = value.varint()};
}

std::string encode(const StreamGroup& group) {
  RowWriter value;
  value.varint(group.number).id(group.last_delivered).byte(group.entries_read.has_value());
  if (group.entries_read) value.varint(*group.entries_read);
  return value.varint(group.consumers_created).varint(group.orphans).text();
}

StreamGroup group_in(const Element& row) {
  Reader value(row.value);
  return {.name = after_section(row).rest(),
          .number = value.varint(),
          .last_delivered = read_sortable_id(value),
          .entries_read = value.flag() ? std::optional(value.varint()) : std::nullopt,
          .consumers_created = value.varint(),
          .orphans = value.varint()};
}

std::string encode(const StreamConsumer& consumer) {
  RowWriter value;
  value.varint(consumer.number).clocks(consumer.seen);
  if (consumer.active == consumer.seen) return value.text();
  value.byte(consumer.active.has_value());
  if (consumer.active) value.clocks(*consumer.active);
  return value.text();
}

StreamConsumer consumer_in(const Element& row) {
  Reader value(row.value);
  StreamConsumer consumer{
      .name = after_group_prefix(row).rest(), .number = value.varint(), .seen = read_time(value)};
  if (value.rest().empty()) {
    consumer.active = consumer.seen;
  } else if (value.flag()) {
    consumer.active = read_time(value);
  }
  return consumer;
}

std::string encode(const StreamPending& pending) {
  RowWriter value;
  return value.varint(pending.consumer).clocks(pending.delivered).varint(pending.deliveries).text();
}

StreamPending pending_in(const Element& row) {
  Reader key = after_group_prefix(row);
  Reader value(row.value);
  return {.id = read_sortable_id(key),
          .consumer = value.varint(),
          .delivered = read_time(value),
          .deliveries = value.varint()};
}

bool is_entry(const Element& row) {
  return row.key.starts_with(static_cast<char>(Section::kEntries));
}

StreamId entry_id_in(const Element& row) {
  Reader key = after_section(row);
  return read_sortable_id(key);
}

StreamId indexed_id_in(const Element& row) {
  Reader key = after_group_prefix(row);
  read_sortable(key);
  return read_sortable_id(key);
}

uint64_t deleted_consumer_in(const Element& row) {
  Reader key = after_group_prefix(row);
  return read_sortable(key);
}

}  // namespace ram::value::stream_rows
