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

  // False: there is no further one, or the bytes are bad.
  bool next(Condition& condition) { return conditions_left_ > 0 && ok() && read(condition); }
  // Skips the conditions that were not read.
  bool next(Operation& operation) {
    if (conditions_left_ > 0) [[unlikely]]
      skip_conditions();
    return operations_left_ > 0 && ok() && read(operation);
  }
  void skip_conditions();

  // No error so far.
  bool ok() const { return !has_failed_; }
  // All was read, and without an error.
  bool finished() const {
    return conditions_left_ == 0 && operations_left_ == 0 && rest_.empty() && ok();
  }

 private:
  // These read from a local Reader, which stays in registers as long as it is neither copied as a
  // whole nor passed to a function that is not inlined. A copy would load two words at once that
  // were just stored one by one, and so wait until all earlier stores have reached the cache.
  bool read(Condition& condition);
  bool read(Operation& operation);
  // Reads the operands from `from` on, out of rest_.
  bool read_operands(const OperationRow& row, const Operand* from, Operation& operation);
  // The table of the part that begins with `head`. False: it is malformed.
  bool read_table(Reader& in, uint8_t head, bool is_first, std::string_view& first_table,
                  std::string_view& table) const;
  static std::string_view read_string(Reader& in, size_t bytes_max);
  static void read_arguments(Reader& in, Operation& operation);
  bool advance(const Reader& in);
  bool fail() {
    has_failed_ = true;
    return false;
  }

  std::string_view rest_;
  bool has_failed_ = false;
  Level level_{};
  uint32_t conditions_ = 0;
  uint32_t operations_ = 0;
  uint32_t conditions_left_ = 0;
  uint32_t operations_left_ = 0;
  std::string_view condition_table_;
  std::string_view operation_table_;
};

inline TransactionReader::TransactionReader(std::string_view bytes) {
  Reader in(bytes);
  if (encoding::has_level(bytes)) {
    in.raw(encoding::kLevelMark.size());
    level_ = Level{in.u8()};
    if (level_ == kLevelZero || level_ > kLevelOfThis) in.fail();
  }
  const uint64_t conditions = in.varint();
  const uint64_t operations = in.varint();
  // Each is checked alone first: the sum must not wrap.
  if (bytes.size() > kTransactionBytesMax || conditions > kTransactionParts ||
      operations > kTransactionParts || conditions + operations > kTransactionParts) {
    in.fail();
  }
  if (!advance(in)) return;
  conditions_ = conditions_left_ = static_cast<uint32_t>(conditions);
  operations_ = operations_left_ = static_cast<uint32_t>(operations);
}

[[gnu::always_inline]] inline bool TransactionReader::advance(const Reader& in) {
  if (!in.ok()) [[unlikely]]
    return fail();
  rest_ = in.rest();
  return true;
}

[[gnu::always_inline]] inline std::string_view TransactionReader::read_string(Reader& in,
                                                                              size_t bytes_max) {
  const std::string_view string = in.bytes();
  if (string.size() > bytes_max) [[unlikely]]
    in.fail();
  return string;
}

[[gnu::always_inline]] inline bool TransactionReader::read_table(Reader& in, uint8_t head,
                                                                 bool is_first,
                                                                 std::string_view& first_table,
                                                                 std::string_view& table) const {
  if ((head & encoding::kSameTable) != 0) {
    table = first_table;
    return !is_first;
  }
  const std::string_view named = in.bytes();
  if (!in.ok() || !is_table_name(named) || level_of_table(named) > level_) return false;
  if (is_first) first_table = named;
  table = named;
  return true;
}

[[gnu::always_inline]] inline void TransactionReader::read_arguments(Reader& in,
                                                                     Operation& operation) {
  const uint64_t flags = in.varint();
  operation.delta = unzigzag(in.varint());
  operation.second = unzigzag(in.varint());
  const uint64_t count = in.varint();
  const std::string_view strings = in.bytes();
  if (flags > UINT32_MAX || count > strings.size()) in.fail();
  operation.value = strings;
  operation.flags = static_cast<uint32_t>(flags);
  operation.count = static_cast<uint32_t>(count);
}

inline bool TransactionReader::read(Operation& operation) {
  Reader in(rest_);
  const bool is_first = operations_left_-- == operations_;
  const uint8_t head = in.u8();
  if (!in.ok() || !read_table(in, head, is_first, operation_table_, operation.table)) return fail();
  uint64_t number = head & encoding::kKindMask;
  if (number == kLongHead) {
    number = in.varint();
    if (!in.ok() || number <= kLongHead || number > UINT8_MAX) return fail();
  }
  const auto kind = static_cast<OperationKind>(number);
  const auto step = static_cast<Step>(head >> encoding::kStepShift);
  // One by one: to assign a whole one takes longer than all the rest.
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
  // Most operations have a key, and then a value or arguments.
  const Operand* operand = row.operands.data();
  if (*operand == Operand::kKey) [[likely]] {
    operation.key = read_string(in, kKeyBytesMax);
    if (*++operand == Operand::kValue) {
      operation.value = read_string(in, kValueBytesMax);
      ++operand;
    } else if (*operand == Operand::kArguments) {
      read_arguments(in, operation);
      ++operand;
    }
  }
  return advance(in) && (*operand == Operand::kNone || read_operands(row, operand, operation));
}

}  // namespace ram::value
