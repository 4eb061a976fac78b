// A record is the content of one log entry: a batch of transactions that were queued together at
// one origin node.
//
// Grammar (base/codec.h has u8, u64, bytes; docs/formats/record.md has worked bytes):
//
//   record = version:u8  kind:u8  origin:u64  first:u64  floor:u64  time:i64  [elapsed:i64]
//            [level:u8]  count:u32  rest
//            version 1 is of level 0, and has no elapsed; version 2 is of level 1; version 3 is of
//            kinds 1 and 4 to 6, and names its level, which is at least 2
//            kind 1, transactions: of `origin`, numbered first, first+1, ...; `floor`: all replies
//              at or below this number are no longer needed. count >= 1.
//              rest = transaction:bytes * count (value/transaction_codec.h)
//            kind 2, close session: that of `origin`. first, floor and count are 0, rest is empty.
//            kind 3, raise: the cluster's level is at least this one. first, floor and count are 0.
//              rest = level:u8 order:u64 [1:u8]. In version 2 alone. The last byte, from level 3
//              on, says that the cluster keeps the long lease.
//            kind 4, silence: the leader does not hear `origin`. first, floor and count are 0, rest
//              is empty. In version 3 alone.
//            kind 5, set shard: writes the table `shards`. first, floor and count are 0.
//              rest = a SetShard (base/shard_rows.h). From level 3 on.
//            kind 6, set options: replaces the options among the cluster's parameters. first, floor
//              and count are 0. rest = parameters (parameters.h). From level 4 on.
//            `time`, `elapsed`: the leader's (stamp_record).
//
// Decoders are total and, but for kinds 5 and 6, allocate nothing: they hand out views into the
// input. They enforce the limits of base/limits.h. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/cluster_time.h"
#include "base/codec.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/shard_rows.h"
#include "machine/parameters.h"
#include "ram/status.h"
#include "value/operation.h"
#include "value/operation_table.h"
#include "value/transaction_codec.h"

namespace ram::machine {

enum class RecordKind : uint8_t {
  kTransactions = 1,
  kCloseSession = 2,
  kRaise = 3,
  kSilence = 4,
  kSetShard = 5,
  kSetOptions = 6
};

struct RecordHeader {
  RecordKind kind = RecordKind::kTransactions;
  NodeId origin;
  Sequence first;
  Sequence floor;
  WallMs time{0};
  ElapsedMs elapsed{0};
  uint32_t count = 0;
  // The level needed to read the record. For kRaise, the cluster's new level.
  Level level{};
  bool keeps_long_pace = false;  // kRaise: see parameters.h
  uint64_t order = 0;            // kRaise: the cluster's, if it has none (parameters.h)

  // The number of the last transaction. Requires: count > 0.
  Sequence last() const { return first + (count - 1); }
};

// The header size at level 0, and the extra bytes at higher levels.
inline constexpr size_t kRecordHeaderBytes = 38;
inline constexpr size_t kRecordElapsedBytes = 8;
inline constexpr size_t kRecordHeaderBytesMax = kRecordHeaderBytes + kRecordElapsedBytes + 1;
// The offset of the leader's wall time, an i64. From level 1 on, the cluster time follows it.
inline constexpr size_t kRecordTimeAt = 26;
// What a transaction takes in a record beyond its own bytes, at most.
inline constexpr size_t kRecordPerTransactionBytesMax = 5;
static_assert(kRecordHeaderBytesMax + kRecordPerTransactionBytesMax + kTransactionBytesMax <=
              kRecordBytesMax);

// A loop over the transactions of a record prefetches this many bytes ahead.
inline constexpr size_t kRecordBytesAhead = 2048;

// Builds a record from encoded transactions. The first transaction's buffer is reused, without a
// copy, if it has enough headroom.
class RecordWriter {
 public:
  // `level`: at most the cluster's. No transaction needs a higher one.
  RecordWriter(NodeId origin, Sequence first, Sequence floor, Level level = kLevelZero);

  // Requires: the record stays within kRecordBytesMax (bytes()).
  void add(HeadroomBuffer transaction);
  // Takes all `count` transactions at once, each behind its length. Requires: it has none yet.
  void set(HeadroomBuffer transactions, uint32_t count);

  size_t bytes() const { return header_.size() + transactions_.size(); }
  uint32_t count() const { return count_; }

  // Returns the record, with its time set to 0. The writer cannot be used again. Requires: count()
  // > 0.
  SharedBytes finish();

 private:
  std::string header_;
  HeadroomBuffer transactions_;
  uint32_t count_ = 0;
};

std::string encode_close_session(NodeId origin);
// Marks `node` as silent (node/membership/silence_marks.h).
std::string encode_silence(NodeId node);
// Encodes a record that raises the cluster to at least `level`, and gives it `order` if it has none
// (parameters.h). `origin` is the leader. Requires: the level is not 0.
std::string encode_raise(NodeId origin, Level level, uint64_t order, bool keeps_long_pace = false);
// `origin` is the leader.
std::string encode_set_shard(NodeId origin, const SetShard& change);
// Requires: `record` is of that kind, and check_record() accepts it.
SetShard decode_set_shard(std::string_view record);
// `origin` is the leader and only member. Requires: the cluster has level 4.
std::string encode_set_options(NodeId origin, Parameters parameters);
// Only the options of the result count. Requires: as decode_set_shard().
Parameters decode_set_options(std::string_view record);
// Looks only at the kind.
inline bool is_set_shard(std::string_view record) {
  return record.size() > 1 && record[1] == static_cast<char>(RecordKind::kSetShard);
}

// Patches the leader's time into a record; `elapsed` is for those that have room for it. Requires:
// a record, at least kRecordHeaderBytes long.
void stamp_record(std::string& record, WallMs time, ElapsedMs elapsed = {});
// The same, in place if `record` is the only owner of its block, and otherwise in a copy.
void stamp_record(SharedBytes& record, WallMs time, ElapsedMs elapsed = {});

// Reads a record: the header at construction, then the transactions one by one, without decoding
// them.
class RecordReader {
 public:
  explicit RecordReader(std::string_view record);

  // All zero if the header is bad.
  const RecordHeader& header() const { return header_; }
  // Returns false at the end of the record, or if it is malformed.
  [[gnu::always_inline]] bool next(std::string_view& transaction) {
    if (left_ == 0 || !reader_.ok()) return false;
    transaction = reader_.bytes();
    --left_;
    return reader_.ok();
  }

  bool ok() const { return reader_.ok(); }
  bool finished() const { return left_ == 0 && reader_.finished(); }

 private:
  Reader reader_;
  RecordHeader header_;
  uint32_t left_ = 0;
};

// Returns kInvalid with a reason unless `record` is exactly one well-formed record with well-formed
// transactions. The caller must check whether the origin may send it.
Status check_record(std::string_view record);

// Calls `touched(const Operation&)`, in order, for each operation of the record that may change
// something. Readers of these keys must wait for the record. Stops and returns false where
// check_record() would find the record malformed.
template <class F>
bool for_each_change(std::string_view record, F&& touched) {
  RecordReader reader(record);
  value::Operation operation;
  for (std::string_view bytes; reader.next(bytes);) {
    __builtin_prefetch(bytes.data() + kRecordBytesAhead);
    value::TransactionReader transaction(bytes);
    while (transaction.next(operation)) {
      if (transaction.row().effect != value::Effect::kReads)
        touched(static_cast<const value::Operation&>(operation));
    }
    const bool fits = transaction.level() <= reader.header().level;
    if (!fits || !transaction.finished()) return false;
  }
  return reader.finished();
}

}  // namespace ram::machine
