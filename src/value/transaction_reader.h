// Decodes a transaction (transaction_codec.h has the grammar): all conditions, then all operations.
//
//   TransactionReader reader(bytes);
//   for (Condition condition; reader.next(condition);) ...
//   for (Operation operation; reader.next(operation);) ...
//   if (!reader.finished()) the bytes are no transaction
//
// It accepts any input, enforces the limits of base/limits.h, and allocates nothing: it returns
// views into the input. Every node decodes every operation twice, so that part is inline, where the
// compiler can keep the reader in registers and drop the fields that a caller ignores.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/codec.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/table_name.h"
#include "value/operation.h"
#include "value/operation_table.h"
#include "value/zigzag.h"

namespace ram::value {

// Shared with the encoder.
namespace encoding {

// The first byte of an `until` operand.
enum class EndForm : uint8_t { kIn = 0, kAtWall = 1, kSame = 2, kAtWallAfterAll = 3 };

// The head of a part.
inline constexpr uint8_t kKindMask = 0x1f;
inline constexpr uint8_t kSameTable = 0x20;
inline constexpr unsigned kStepShift = 6;

// No canonical varint begins with these two bytes. The level follows them.
inline constexpr std::string_view kLevelMark("\x80\0", 2);
constexpr bool has_level(std::string_view transaction) {
  return transaction.size() > kLevelMark.size() && transaction[0] == kLevelMark[0] &&
         transaction[1] == kLevelMark[1];
}

}  // namespace encoding

class TransactionReader {
 public:
  explicit TransactionReader(std::string_view bytes);

  Level level() const { return level_; }
  // As announced by the bytes, whatever follows.
  uint32_t conditions() const { return conditions_; }
  uint32_t operations() const { return operations_; }

  // Returns false after the last condition, or if the bytes are malformed.
  bool next(Condition& condition) { return conditions_left_ > 0 && read(condition); }
  // Skips the conditions that were not read.
  bool next(Operation& operation) {
    if (conditions_left_ > 0) [[unlikely]]
      skip_conditions();
    return operations_left_ > 0 && read(operation);
  }
  // Works on a copy, so that this reader's address is not taken.
  void skip_conditions() { *this = after_conditions(*this); }
  // The row of the operation that was read last.
  const OperationRow& row() const { return *row_; }

  // No error so far.
  bool ok() const { return !has_failed_; }
  // Whether all input was read without an error.
  bool finished() const {
    return conditions_left_ == 0 && operations_left_ == 0 && in_.at == in_.end && ok();
  }

 private:
  // The encodings of base/codec.h. A caller stops at the first error, which takes fewer
  // instructions than a Reader needs to latch it. It is passed by value to what is not inlined.
  struct Cursor {
    const char* at;
    const char* end;

    size_t left() const { return static_cast<size_t>(end - at); }
    bool byte(uint8_t& value);
    bool varint(uint64_t& value);
    bool signed_varint(int64_t& value);
    bool string(std::string_view& value, size_t bytes_max = SIZE_MAX);
  };
  struct LongVarint {
    uint64_t value;
    const char* end;  // null: it is malformed
  };
  [[gnu::pure]] static LongVarint long_varint(Cursor in);
  static TransactionReader after_conditions(TransactionReader reader);

  // These return false if the bytes are malformed.
  bool read_head();
  bool read(Condition& condition);
  bool read(Operation& operation);
  // The table of the part that begins with `head`.
  bool read_table(Cursor& in, uint8_t head, bool is_first, std::string_view& first_table,
                  std::string_view& table) const;
  static bool read_arguments(Cursor& in, Operation& operation);
  static bool read_operands(Cursor& in, const OperationRow& row, Operation& operation);
  static bool read_operand(Cursor& in, Operand operand, Operation& operation);
  // Reads the operands from number `first` on, and returns their end. Null: they are malformed.
  static const char* read_rare_operands(Cursor in, const OperationRow& row, size_t first,
                                        Operation& operation);
  bool fail() {
    has_failed_ = true;
    conditions_left_ = operations_left_ = 0;
    return false;
  }

  Cursor in_;
  const OperationRow* row_ = nullptr;
  bool has_failed_ = false;
  Level level_{};
  uint32_t conditions_ = 0;
  uint32_t operations_ = 0;
  uint32_t conditions_left_ = 0;
  uint32_t operations_left_ = 0;
  std::string_view condition_table_;
  std::string_view operation_table_;
};

[[gnu::always_inline]] inline bool TransactionReader::Cursor::byte(uint8_t& value) {
  if (at == end) [[unlikely]]
    return false;
  value = static_cast<uint8_t>(*at++);
  return true;
}

[[gnu::always_inline]] inline bool TransactionReader::Cursor::varint(uint64_t& value) {
  if (at == end) [[unlikely]]
    return false;
  value = static_cast<uint8_t>(*at);
  if (value < 0x80) [[likely]] {
    ++at;
    return true;
  }
  const LongVarint found = long_varint(*this);
  if (found.end == nullptr) return false;
  value = found.value;
  at = found.end;
  return true;
}

[[gnu::always_inline]] inline bool TransactionReader::Cursor::signed_varint(int64_t& value) {
  uint64_t encoded = 0;
  if (!varint(encoded)) return false;
  value = unzigzag(encoded);
  return true;
}

[[gnu::always_inline]] inline bool TransactionReader::Cursor::string(std::string_view& value,
                                                                     size_t bytes_max) {
  uint64_t size = 0;
  if (!varint(size) || size > bytes_max || size > left()) [[unlikely]]
    return false;
  value = {at, size};
  at += size;
  return true;
}

inline TransactionReader::TransactionReader(std::string_view bytes)
    : in_{bytes.data(), bytes.data() + bytes.size()} {
  has_failed_ = !read_head();
}

[[gnu::always_inline]] inline bool TransactionReader::read_head() {
  const size_t size = in_.left();
  if (encoding::has_level({in_.at, size})) {
    in_.at += encoding::kLevelMark.size();
    level_ = Level{static_cast<uint8_t>(*in_.at++)};
    if (level_ == kLevelZero || level_ > kLevelOfThis) [[unlikely]]
      return false;
  }
  uint64_t conditions = 0;
  uint64_t operations = 0;
  // Each is checked alone first: the sum must not wrap.
  if (size > kTransactionBytesMax || !in_.varint(conditions) || conditions > kTransactionParts ||
      !in_.varint(operations) || operations > kTransactionParts ||
      conditions + operations > kTransactionParts) [[unlikely]] {
    return false;
  }
  conditions_ = conditions_left_ = static_cast<uint32_t>(conditions);
  operations_ = operations_left_ = static_cast<uint32_t>(operations);
  return true;
}

[[gnu::always_inline]] inline bool TransactionReader::read_table(Cursor& in, uint8_t head,
                                                                 bool is_first,
                                                                 std::string_view& first_table,
                                                                 std::string_view& table) const {
  if ((head & encoding::kSameTable) != 0) {
    table = first_table;
    return !is_first;
  }
  std::string_view named;
  if (!in.string(named)) return false;
  if (named.size() > kTableNameBytesMax) [[unlikely]] {
    if (!is_table_name(named) || level_of_table(named) > level_) return false;
  }
  if (is_first) first_table = named;
  table = named;
  return true;
}

[[gnu::always_inline]] inline bool TransactionReader::read_arguments(Cursor& in,
                                                                     Operation& operation) {
  uint64_t flags = 0;
  if (!in.varint(flags) || flags > UINT32_MAX) return false;
  operation.flags = static_cast<uint32_t>(flags);
  uint64_t count = 0;
  if (!in.signed_varint(operation.delta) || !in.signed_varint(operation.second) ||
      !in.varint(count) || !in.string(operation.value)) {
    return false;
  }
  operation.count = static_cast<uint32_t>(count);
  return count <= operation.value.size();
}

// Most operations have a key, and then a value, arguments or a number.
[[gnu::always_inline]] inline bool TransactionReader::read_operands(Cursor& in,
                                                                    const OperationRow& row,
                                                                    Operation& operation) {
  size_t done = 0;
  if (row.operands[0] == Operand::kKey) [[likely]] {
    if (!in.string(operation.key, kKeyBytesMax)) return false;
    done = 1;
    if (row.operands[2] == Operand::kNone) [[likely]] {
      const Operand last = row.operands[1];
      if (last == Operand::kValue) return in.string(operation.value, kValueBytesMax);
      if (last == Operand::kArguments) return read_arguments(in, operation);
      if (last == Operand::kDelta) return in.signed_varint(operation.delta);
      if (last == Operand::kNone) return true;
    }
  }
  in.at = read_rare_operands(in, row, done, operation);
  return in.at != nullptr;
}

inline bool TransactionReader::read(Operation& operation) {
  Cursor in{in_.at, in_.end};
  const bool is_first = operations_left_-- == operations_;
  uint8_t head = 0;
  if (!in.byte(head) || !read_table(in, head, is_first, operation_table_, operation.table))
      [[unlikely]]
    return fail();
  uint64_t number = head & encoding::kKindMask;
  if (number == kLongHead) {
    if (!in.varint(number) || number <= kLongHead || number > UINT8_MAX) [[unlikely]]
      return fail();
  }
  const auto kind = static_cast<OperationKind>(number);
  const auto step = static_cast<Step>(head >> encoding::kStepShift);
  // Assigns field by field, because assigning a whole Operation costs more than the rest of the
  // decoding.
  operation.kind = kind;
  operation.step = step;
  operation.rule = EndRule::kAlways;
  operation.why = Gone::kErased;
  operation.flags = 0;
  operation.key = {};
  operation.value = {};
  operation.delta = 0;
  operation.second = 0;
  operation.count = 0;
  operation.until = {};
  operation.revision = Revision();
  operation.owner = 0;
  const OperationRow& row = row_of(kind);
  if (row.name.empty() || row.since > level_) return fail();
  if (step != Step::kSame && level_ == kLevelZero) return fail();
  if (row.names != Names::kOneKey && row.names != Names::kTable && !operation.table.empty()) {
    return fail();
  }
  if (!read_operands(in, row, operation)) [[unlikely]]
    return fail();
  in_.at = in.at;
  row_ = &row;
  return true;
}

}  // namespace ram::value
