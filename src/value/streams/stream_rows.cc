#include "value/streams/stream_rows.h"

#include "base/codec.h"

namespace ram::value::stream_rows {
namespace {

void append_time(std::string& out, const StreamTime& time) {
  Writer(out).varint(static_cast<uint64_t>(time.at));
  Writer(out).varint(static_cast<uint64_t>(time.wall));
}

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
  std::string key = prefix(Section::kOfGroups);
  append_sortable(key, group);
  key.push_back(static_cast<char>(part));
  return key;
}

std::string prefix(uint64_t group, OfGroup part, uint64_t consumer) {
  std::string key = prefix(group, part);
  append_sortable(key, consumer);
  return key;
}

std::string entry_key(StreamId id) {
  std::string key = prefix(Section::kEntries);
  append_sortable_id(key, id);
  return key;
}

std::string group_key(std::string_view name) {
  return prefix(Section::kGroups).append(name);
}

std::string consumer_key(uint64_t group, std::string_view name) {
  return prefix(group, OfGroup::kConsumers).append(name);
}

std::string pending_key(uint64_t group, StreamId id) {
  std::string key = prefix(group, OfGroup::kPending);
  append_sortable_id(key, id);
  return key;
}

std::string index_key(uint64_t group, uint64_t consumer, StreamId id) {
  std::string key = prefix(group, OfGroup::kPendingByConsumer, consumer);
  append_sortable_id(key, id);
  return key;
}

// ---- values ----

std::string encode(const StreamHeader& header) {
  std::string value;
  append_sortable_id(value, header.last);
  append_sortable_id(value, header.max_deleted);
  Writer(value).varint(header.removed);
  Writer(value).varint(header.groups_created);
  return value;
}

StreamHeader header_in(const Element& row) {
  Reader value(row.value);
  return {.last = read_sortable_id(value),
          .max_deleted = read_sortable_id(value),
          .removed = value.varint(),
          .groups_created = value.varint()};
}

std::string encode(const StreamGroup& group) {
  std::string value;
  Writer writer(value);
  writer.varint(group.number);
  append_sortable_id(value, group.last_delivered);
  writer.flag(group.entries_read.has_value());
  if (group.entries_read) writer.varint(*group.entries_read);
  writer.varint(group.consumers_created);
  writer.varint(group.orphans);
  return value;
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
  std::string value;
  Writer(value).varint(consumer.number);
  append_time(value, consumer.seen);
  if (consumer.active == consumer.seen) return value;
  Writer(value).flag(consumer.active.has_value());
  if (consumer.active) append_time(value, *consumer.active);
  return value;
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
  std::string value;
  Writer(value).varint(pending.consumer);
  append_time(value, pending.delivered);
  Writer(value).varint(pending.deliveries);
  return value;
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
