#include "machine/record.h"

#include <cstring>
#include <utility>

#include "base/check.h"

namespace ram::machine {

namespace {

constexpr uint8_t kRecordVersionOfLevelZero = 1;
constexpr uint8_t kVersionOfLevelOne = 2;
constexpr uint8_t kVersionWithLevel = 3;

uint8_t record_version_of(Level level) {
  if (level == kLevelZero) return kRecordVersionOfLevelZero;
  return level == kLevelOne ? kVersionOfLevelOne : kVersionWithLevel;
}

// Returns the header of a record, with its times and its count set to 0.
std::string header_of(RecordKind kind, NodeId origin, Sequence first, Sequence floor, Level level) {
  RAM_CHECK(origin);
  std::string bytes;
  bytes.reserve(kRecordHeaderBytesMax);
  Writer writer(bytes);
  writer.u8(record_version_of(level));
  writer.u8(static_cast<uint8_t>(kind));
  writer.u64(origin.value);
  writer.u64(first.value);
  writer.u64(floor.value);
  RAM_CHECK(bytes.size() == kRecordTimeAt);
  writer.i64(0);
  if (level != kLevelZero) writer.i64(0);
  if (level > kLevelOne) writer.u8(static_cast<uint8_t>(level));
  writer.u32(0);
  return bytes;
}

void stamp(char* record, size_t size, WallMs time, ElapsedMs elapsed) {
  RAM_CHECK(size >= kRecordHeaderBytes);
  const auto wall = static_cast<int64_t>(time);
  std::memcpy(record + kRecordTimeAt, &wall, sizeof wall);
  if (*record == kRecordVersionOfLevelZero) return;
  RAM_CHECK(size >= kRecordHeaderBytes + kRecordElapsedBytes);
  std::memcpy(record + kRecordTimeAt + sizeof wall, &elapsed, sizeof elapsed);
}

[[gnu::noinline]] bool is_shard_change(std::string_view bytes) {
  Reader reader(bytes);
  decode_shard_change(reader);
  return reader.finished();
}

[[gnu::noinline]] bool are_parameters(std::string_view bytes) {
  Reader reader(bytes);
  decode_parameters(reader);
  return reader.finished();
}

}  // namespace

RecordWriter::RecordWriter(NodeId origin, Sequence first, Sequence floor, Level level)
    : header_(header_of(RecordKind::kTransactions, origin, first, floor, level)) {
  RAM_CHECK(first);
}

void RecordWriter::add(HeadroomBuffer transaction) {
  if (++count_ == 1) {
    std::string length;
    Writer(length).varint(transaction.size());
    transactions_ = std::move(transaction);
    transactions_.put_in_front(length);
  } else {
    transactions_.end().bytes(transaction.view());
  }
  RAM_CHECK(bytes() <= kRecordBytesMax);
}

void RecordWriter::set(HeadroomBuffer transactions, uint32_t count) {
  RAM_CHECK(count_ == 0);
  transactions_ = std::move(transactions);
  count_ = count;
  RAM_CHECK(bytes() <= kRecordBytesMax);
}

SharedBytes RecordWriter::finish() {
  RAM_CHECK(count_ > 0);
  std::memcpy(header_.data() + header_.size() - sizeof count_, &count_, sizeof count_);
  transactions_.put_in_front(header_);
  return std::move(transactions_).share();
}

std::string encode_close_session(NodeId origin) {
  return header_of(RecordKind::kCloseSession, origin, Sequence(), Sequence(), kLevelZero);
}

std::string encode_silence(NodeId node) {
  return header_of(RecordKind::kSilence, node, Sequence(), Sequence(), kLevelTwo);
}

std::string encode_raise(NodeId origin, Level level, uint64_t order, bool keeps_long_pace) {
  RAM_CHECK(level != kLevelZero);
  std::string bytes = header_of(RecordKind::kRaise, origin, Sequence(), Sequence(), kLevelOne);
  Writer writer(bytes);
  writer.u8(static_cast<uint8_t>(level));
  writer.u64(order);
  if (keeps_long_pace && level >= kLevelThree) writer.flag(true);
  return bytes;
}

std::string encode_set_shard(NodeId origin, const SetShard& change) {
  std::string bytes = header_of(RecordKind::kSetShard, origin, Sequence(), Sequence(), kLevelThree);
  Writer writer(bytes);
  encode_shard_change(writer, change);
  return bytes;
}

SetShard decode_set_shard(std::string_view record) {
  Reader reader(record.substr(kRecordHeaderBytesMax));
  return decode_shard_change(reader);
}

std::string encode_set_options(NodeId origin, Parameters parameters) {
  std::string bytes =
      header_of(RecordKind::kSetOptions, origin, Sequence(), Sequence(), kLevelFour);
  parameters.ancestors.clear();
  parameters.order = 0;
  Writer writer(bytes);
  encode(writer, parameters);
  return bytes;
}

Parameters decode_set_options(std::string_view record) {
  Reader reader(record.substr(kRecordHeaderBytesMax));
  return decode_parameters(reader);
}

void stamp_record(std::string& record, WallMs time, ElapsedMs elapsed) {
  stamp(record.data(), record.size(), time, elapsed);
}

void stamp_record(SharedBytes& record, WallMs time, ElapsedMs elapsed) {
  if (record.block().use_count() != 1) record = SharedBytes(std::string(record.view()));
  // No other owner exists, so nobody can observe the change.
  stamp(const_cast<char*>(record.view().data()), record.size(), time, elapsed);
}

RecordReader::RecordReader(std::string_view record) : reader_(record) {
  const uint8_t version = reader_.u8();
  RecordHeader header;
  header.level = version == kRecordVersionOfLevelZero ? kLevelZero : kLevelOne;
  header.kind = static_cast<RecordKind>(reader_.u8());
  header.origin = NodeId(reader_.u64());
  header.first = Sequence(reader_.u64());
  header.floor = Sequence(reader_.u64());
  header.time = static_cast<WallMs>(reader_.i64());
  if (header.level != kLevelZero) header.elapsed = static_cast<ElapsedMs>(reader_.i64());
  if (version == kVersionWithLevel) header.level = Level{reader_.u8()};
  header.count = reader_.u32();
  bool good = version == record_version_of(header.level) && header.level <= kLevelOfThis &&
              header.origin && record.size() <= kRecordBytesMax;
  const bool is_bare = !header.first && !header.floor && header.count == 0;
  switch (header.kind) {
    case RecordKind::kTransactions:
      // A transaction takes at least three bytes here, which bounds the count. No sequence number
      // of the record may wrap or be the maximum value.
      good = good && header.first && header.count > 0 && header.count <= record.size() &&
             header.first.value < UINT64_MAX - header.count;
      break;
    case RecordKind::kCloseSession:
      good = good && is_bare && version != kVersionWithLevel;
      break;
    case RecordKind::kSilence:
      good = good && is_bare && version == kVersionWithLevel;
      break;
    case RecordKind::kRaise:
      good = good && is_bare && version == kVersionOfLevelOne;
      header.level = Level{reader_.u8()};
      header.order = reader_.u64();
      good = good && header.level != kLevelZero;
      if (header.level >= kLevelThree && !reader_.finished()) {
        header.keeps_long_pace = reader_.flag();
        good = good && header.keeps_long_pace;
      }
      break;
    case RecordKind::kSetShard:
      good = good && is_bare && header.level >= kLevelThree &&
             is_shard_change(reader_.raw(reader_.rest().size()));
      break;
    case RecordKind::kSetOptions:
      good = good && is_bare && header.level >= kLevelFour &&
             are_parameters(reader_.raw(reader_.rest().size()));
      break;
    default:
      good = false;
  }
  if (!good) reader_.fail();
  if (!reader_.ok()) return;
  header_ = header;
  left_ = header.count;
}

Status check_record(std::string_view record) {
  RecordReader reader(record);
  if (!reader.ok()) return Status::invalid("record: bad header");
  for (std::string_view transaction; reader.next(transaction);) {
    Status status = value::check_transaction(transaction, reader.header().level);
    if (!status.ok()) return status;
  }
  if (!reader.finished()) return Status::invalid("record: wrong length");
  return {};
}

}  // namespace ram::machine
