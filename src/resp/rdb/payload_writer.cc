#include "resp/rdb/payload_writer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "resp/rdb/payload.h"
#include "resp/rdb/rdb_format.h"
#include "resp/rdb/rdb_output.h"

namespace ram::resp::rdb {
namespace {

constexpr size_t kPayloadPieceBytes = size_t{64} << 10;
constexpr size_t kUsualPayloadBytes = 500;
// Redis' defaults for a node of a stream.
constexpr size_t kNodeEntriesMax = 100;
constexpr size_t kNodeBytesMax = 4096;

// Ends the listpack element that began at `begin` with its size, in groups of seven bits.
void end_element(std::string& out, size_t begin, bool is_padded = false) {
  const size_t size = out.size() - begin;
  size_t groups = 1;
  while (size >> (7 * groups) != 0) ++groups;
  if (is_padded) ++groups;
  for (size_t group = groups; group-- > 0;) {
    out.push_back(static_cast<char>((size >> (7 * group) & 127U) | (group + 1 < groups ? 128 : 0)));
  }
}

void append_packed_integer(std::string& out, int64_t number) {
  const size_t begin = out.size();
  if (number >= 0 && number < 128) {
    out.push_back(static_cast<char>(number));
  } else {
    out.push_back('\xf4');
    append_little_endian(out, static_cast<uint64_t>(number), 8);
  }
  end_element(out, begin);
}

void append_packed_count(std::string& out, size_t count) {
  append_packed_integer(out, static_cast<int64_t>(count));
}

void append_packed_string(std::string& out, std::string_view text, bool for_redis_7) {
  const size_t begin = out.size();
  if (text.size() < 64) {
    out.push_back(static_cast<char>(0x80U | text.size()));
  } else if (text.size() < 4096) {
    append_big_endian(out, 0xe000U | text.size(), 2);
  } else {
    out.push_back('\xf0');
    append_little_endian(out, text.size(), 4);
  }
  out.append(text);
  end_element(out, begin, for_redis_7 && PayloadWriter::is_disputed_size(text.size()));
}

std::string raw_id(StreamId id) {
  std::string bytes;
  append_big_endian(bytes, id.ms, 8);
  append_big_endian(bytes, id.sequence, 8);
  return bytes;
}

void append_id(std::string& out, StreamId id) {
  append_length(out, id.ms);
  append_length(out, id.sequence);
}

uint64_t lowest_version_of(uint8_t type) {
  constexpr uint64_t kVersionWithFieldTtls = 12;
  if (type == kValkeyHashWithTtls) return kFirstValkeyVersion;
  if (type == kHashWithTtls) return kVersionWithFieldTtls;
  return type == kStreamWithCounters ? kVersionOfRedis7 : kVersionOfRedis6;
}

}  // namespace

size_t PayloadWriter::bytes() const {
  return piece_bytes_ + body_.size() + node_.entries.size() + group_bytes_;
}

bool PayloadWriter::seal_some(size_t bytes) {
  if (summed_pieces_ == 0) {
    const bool is_stream = type_ == kStreamWithCounters;
    if (is_stream) append_length(body_, groups_.size());
    for (const Group& group : std::exchange(groups_, {})) append_group(group);
    group_bytes_ = 0;
    append_little_endian(body_, lowest_version_of(type_), 2);
    close_piece();
    std::string head(1, static_cast<char>(type_));
    // The base time of the field deadlines. Each is stored as its offset from this time, plus 1.
    if (type_ == kHashWithTtls) append_little_endian(head, 1, 8);
    append_length(head, count_);
    pieces_.front().insert(0, head);
  }
  for (size_t summed = 0; summed_pieces_ < pieces_.size(); ++summed_pieces_) {
    if (summed > bytes) return false;
    checksum_ = crc64(checksum_, pieces_[summed_pieces_]);
    summed += pieces_[summed_pieces_].size();
  }
  append_little_endian(pieces_.back(), checksum_, kChecksumBytes);
  return true;
}

void PayloadWriter::close_piece() {
  piece_bytes_ += body_.size();
  pieces_.push_back(std::exchange(body_, {}));
}

void PayloadWriter::add(uint8_t type, std::string_view element) {
  if (body_.size() >= kPayloadPieceBytes) close_piece();
  if (count_ == 0) body_.reserve(kUsualPayloadBytes);
  type_ = type;
  ++count_;
  append_string(body_, element);
}

void PayloadWriter::hash_field(std::string_view field, std::string_view value) {
  add(kHash, field);
  append_string(body_, value);
}

void PayloadWriter::hash_field_with_ttl(std::string_view field, std::string_view value,
                                        std::optional<int64_t> deadline) {
  constexpr int64_t kRedisDeadlineMax = (int64_t{1} << 46) - 1;  // in the year 4199
  if (!is_for_valkey_) {
    const int64_t time = deadline ? std::clamp<int64_t>(*deadline, 1, kRedisDeadlineMax) : 0;
    append_length(body_, static_cast<uint64_t>(time));
  }
  add(is_for_valkey_ ? kValkeyHashWithTtls : kHashWithTtls, field);
  append_string(body_, value);
  if (is_for_valkey_) append_little_endian(body_, static_cast<uint64_t>(deadline.value_or(-1)), 8);
}

void PayloadWriter::set_member(std::string_view member) {
  add(kSet, member);
}

void PayloadWriter::scored_member(std::string_view member, double score) {
  add(kSortedSet, member);
  append_little_endian(body_, std::bit_cast<uint64_t>(score), 8);
}

void PayloadWriter::list_element(std::string_view element) {
  add(kList, element);
}

void PayloadWriter::stream_entry(StreamId id, std::span<const std::string_view> fields_and_values) {
  if (entry_count_++ == 0) first_ = id;
  const size_t count = fields_and_values.size() / 2;
  if (node_.entry_count++ == 0) {
    node_.master = id;
    for (size_t i = 0; i < count; ++i) node_.fields.emplace_back(fields_and_values[2 * i]);
  }
  bool shares_fields = count == node_.fields.size();
  for (size_t i = 0; i < count && shares_fields; ++i) {
    shares_fields = node_.fields[i] == fields_and_values[2 * i];
  }
  std::string& out = node_.entries;
  append_packed_integer(out, shares_fields ? kEntryHasMasterFields : 0);
  append_packed_integer(out, static_cast<int64_t>(id.ms - node_.master.ms));
  append_packed_integer(out, static_cast<int64_t>(id.sequence - node_.master.sequence));
  if (!shares_fields) append_packed_count(out, count);
  for (size_t i = 0; i < 2 * count; ++i) {
    if (!shares_fields || i % 2 == 1) {
      append_packed_string(out, fields_and_values[i], is_for_redis_7_);
    }
  }
  const size_t elements = 3 + (shares_fields ? count : 1 + 2 * count);
  append_packed_count(out, elements);
  node_.element_count += elements + 1;
  if (node_.entry_count == kNodeEntriesMax || out.size() >= kNodeBytesMax) close_node();
}

void PayloadWriter::close_node() {
  constexpr size_t kHeaderAndTerminatorBytes = 7;
  const Node node = std::exchange(node_, {});
  if (node.entry_count == 0) return;
  std::string master;
  append_packed_count(master, node.entry_count);
  append_packed_count(master, 0);  // deleted entries
  append_packed_count(master, node.fields.size());
  for (const std::string& field : node.fields) append_packed_string(master, field, is_for_redis_7_);
  append_packed_count(master, 0);

  std::string listpack;
  append_little_endian(listpack, master.size() + node.entries.size() + kHeaderAndTerminatorBytes,
                       4);
  append_little_endian(
      listpack, std::min<size_t>(4 + node.fields.size() + node.element_count, UINT16_MAX), 2);
  listpack.append(master).append(node.entries).push_back('\xff');
  add(kStreamWithCounters, raw_id(node.master));
  append_string(body_, listpack);
}

void PayloadWriter::stream_counters(const StreamCounters& counters) {
  close_node();
  type_ = kStreamWithCounters;
  append_length(body_, entry_count_);
  append_id(body_, counters.last);
  append_id(body_, first_);
  append_id(body_, counters.max_deleted);
  append_length(body_, counters.entries_added);
}

void PayloadWriter::stream_group(std::string_view name, StreamId last_delivered,
                                 std::optional<uint64_t> entries_read) {
  std::string& head = groups_.emplace_back().head;
  append_string(head, name);
  append_id(head, last_delivered);
  append_length(head, entries_read.value_or(UINT64_MAX));
  group_bytes_ += head.size();
}

void PayloadWriter::stream_consumer(std::string_view name) {
  groups_.back().consumers.push_back({.name = std::string(name), .ids = {}});
  group_bytes_ += name.size() + 8;
}

void PayloadWriter::stream_released() {
  std::string name = "released";
  // The consumers are ordered by name, so one pass finds a free one.
  for (const Consumer& consumer : groups_.back().consumers) {
    if (consumer.name == name) name += '_';
  }
  stream_consumer(name);
}

void PayloadWriter::stream_pending(const PendingEntry& pending) {
  groups_.back().pending[pending.id] = pending;
  Consumer& consumer = groups_.back().consumers.back();
  consumer.ids += raw_id(pending.id);
  consumer.seen_ms = std::max(consumer.seen_ms, pending.delivered_ms);
  group_bytes_ += 2 * sizeof(StreamId) + 9;
}

void PayloadWriter::append_group(const Group& group) {
  body_ += group.head;
  append_length(body_, group.pending.size());
  for (const auto& [id, pending] : group.pending) {
    body_ += raw_id(id);
    append_little_endian(body_, static_cast<uint64_t>(pending.delivered_ms), 8);
    append_length(body_, pending.deliveries);
  }
  append_length(body_, group.consumers.size());
  for (const Consumer& consumer : group.consumers) {
    append_string(body_, consumer.name);
    append_little_endian(body_, static_cast<uint64_t>(consumer.seen_ms), 8);
    append_length(body_, consumer.ids.size() / sizeof(StreamId));
    body_ += consumer.ids;
  }
}

}  // namespace ram::resp::rdb
