#include "value/transaction_codec.h"

#include <algorithm>

#include "base/check.h"
#include "base/large_pages.h"
#include "base/limits.h"
#include "base/raw_writer.h"
#include "base/table_name.h"
#include "value/operation_table.h"
#include "value/tables/once_table.h"
#include "value/transaction_sections.h"
#include "value/zigzag.h"

namespace ram::value {
namespace {

using encoding::EndForm;
using encoding::kLevelMark;
using encoding::kSameTable;
using encoding::kStepShift;

EndForm form_of(const Until& until) {
  if (until.is_same) return EndForm::kSame;
  if (!until.is_wall) return EndForm::kIn;
  return until.expires_after_commit ? EndForm::kAtWallAfterAll : EndForm::kAtWall;
}

// What a part takes beyond its strings, at most.
constexpr size_t kPartHeadBytesMax = 64;
// A longer value is appended, because it would take longer to zero its space first.
constexpr size_t kZeroedBytesMax = 1024;

// Makes space for a part whose strings take `bytes`, behind at least `room` bytes.
RawWriter begin_part(std::string& section, size_t room, size_t bytes) {
  const size_t begin = std::max(section.size(), room);
  section.append(begin - section.size() + kPartHeadBytesMax + bytes, '\0');
  return RawWriter(section.data() + begin);
}

void end_part(std::string& section, const RawWriter& writer) {
  section.erase(static_cast<size_t>(writer.end() - section.data()));
}

// Writes the head byte, and then the table unless the section's first part (at `first`) has the
// same table.
void put_head(RawWriter& writer, const char* first, uint8_t head, std::string_view table) {
  RAM_CHECK(is_table_name(table));
  if (writer.end() > first && Reader({first + 1, writer.end()}).bytes() == table) {
    return writer.u8(head | kSameTable);
  }
  writer.u8(head);
  writer.bytes(table);
}

void put_key(RawWriter& writer, std::string_view key) {
  RAM_CHECK(key.size() <= kKeyBytesMax);
  writer.bytes(key);
}

// Reserves space for all of a part with a long value, so that the value is copied only once.
[[gnu::noinline]] void reserve_long_part(std::string& section, size_t room, size_t bytes) {
  section.reserve(std::max(section.size(), room) + 2 * kPartHeadBytesMax + bytes);
  if (bytes >= kLargePageBytes) {
    // Behind the string's terminator.
    populate_large_pages(section.data() + section.size() + 1, bytes);
  }
}

[[gnu::noinline]] RawWriter append_long_value(std::string& section, RawWriter writer,
                                              std::string_view value) {
  writer.varint(value.size());
  end_part(section, writer);
  section += value;
  return begin_part(section, 0, 0);
}

// Requires: no key follows.
void put_value(std::string& section, RawWriter& writer, std::string_view value) {
  if (value.size() > kZeroedBytesMax) {
    writer = append_long_value(section, writer, value);
  } else {
    writer.bytes(value);
  }
}

[[gnu::noinline, gnu::cold]] Status bad(const char* what) {
  return Status::invalid(what);
}

void put_range(RawWriter& writer, const Condition& condition) {
  RAM_CHECK(std::max(condition.key.size(), condition.upper.size()) <= kBoundBytesMax);
  RAM_CHECK(condition.count <= kGuardedRowsMax);
  writer.bytes(condition.key);
  writer.bytes(condition.upper);
  writer.varint(condition.count);
}

void put_arguments(std::string& section, RawWriter& writer, const Operation& operation) {
  writer.varint(operation.flags);
  writer.varint(zigzag(operation.delta));
  writer.varint(zigzag(operation.second));
  writer.varint(operation.count);
  put_value(section, writer, operation.value);
}

}  // namespace

[[gnu::flatten]] Level encode(std::string& section, const Condition& condition) {
  const ConditionRow& row = row_of(condition.kind);
  RawWriter writer = begin_part(
      section, 0, condition.table.size() + condition.key.size() + condition.upper.size());
  put_head(writer, section.data(), static_cast<uint8_t>(condition.kind), condition.table);
  for (const Operand operand : row.operands) {
    if (operand == Operand::kKey) put_key(writer, condition.key);
    if (operand == Operand::kRange) put_range(writer, condition);
    if (operand == Operand::kRevision) writer.varint(condition.revision.value);
  }
  end_part(section, writer);
  return std::max(row.since, level_of_table(condition.table));
}

// Flattened for tests/cost, "encode a SET".
[[gnu::flatten]] Level encode(std::string& section, const Operation& operation, size_t room) {
  const OperationRow& row = row_of(operation.kind);
  RAM_CHECK(names_table(operation.kind) || operation.table.empty());
  const size_t names = operation.table.size() + operation.key.size();
  const bool is_long = operation.value.size() > kZeroedBytesMax;
  if (is_long) reserve_long_part(section, room, names + operation.value.size());
  RawWriter writer = begin_part(section, room, names + (is_long ? 0 : operation.value.size()));
  const auto step = static_cast<uint8_t>(operation.step);
  const auto kind = static_cast<size_t>(operation.kind);
  put_head(writer, section.data() + room,
           static_cast<uint8_t>(std::min(kind, kLongHead) | size_t{step} << kStepShift),
           operation.table);
  const Level level =
      std::max({row.since, level_of_table(operation.table), step == 0 ? kLevelZero : Level{1}});
  if (kind > kLongHead) writer.varint(kind);
  for (const Operand operand : row.operands) {
    if (operand == Operand::kNone) break;
    switch (operand) {
      case Operand::kKey:
        put_key(writer, operation.key);
        break;
      case Operand::kValue:
        RAM_CHECK(operation.value.size() <= kValueBytesMax);
        put_value(section, writer, operation.value);
        break;
      case Operand::kDelta:
        writer.varint(zigzag(operation.delta));
        break;
      case Operand::kRevision:
        writer.varint(operation.revision.value);
        break;
      case Operand::kUntil:
        writer.u8(static_cast<uint8_t>(form_of(operation.until)));
        writer.varint(zigzag(operation.until.ms));
        if (operation.until.is_same) writer.varint(zigzag(operation.until.same_wall_ms));
        break;
      case Operand::kRule:
        writer.u8(static_cast<uint8_t>(operation.rule));
        break;
      case Operand::kWhy:
        writer.u8(static_cast<uint8_t>(operation.why));
        break;
      case Operand::kOwner:
        RAM_CHECK(operation.table.size() + operation.key.size() <= kOwnedNamesBytesMax);
        writer.varint(operation.owner);
        break;
      case Operand::kArguments:
        put_arguments(section, writer, operation);
        break;
      case Operand::kRange:
      case Operand::kNone:
        break;
    }
  }
  end_part(section, writer);
  return level;
}

std::string encode_transaction(size_t conditions, std::string_view condition_section,
                               size_t operations, std::string_view operation_section, Level level) {
  const TransactionSections sections{conditions, condition_section, operations, operation_section,
                                     level};
  std::string bytes(sections.size(), '\0');
  RawWriter writer(bytes.data());
  sections.write(writer);
  return bytes;
}

Level level_of(std::string_view transaction) {
  if (!encoding::has_level(transaction)) return kLevelZero;
  return Level{static_cast<uint8_t>(transaction[kLevelMark.size()])};
}

bool has_valid_arguments(const Operation& operation) {
  const OperationRow& row = row_of(operation.kind);
  if (!has_arguments(row)) return true;
  const ArgumentRules& rules = row.arguments;
  const bool repeats = rules.is_repeated && rules.words > 0;
  if (repeats ? operation.count % rules.words != 0 : operation.count != rules.words) return false;
  if ((operation.flags & ~(rules.flags | kEmptiesHand)) != 0) return false;
  Reader in(operation.value);
  for (uint32_t i = 0; i < operation.count; ++i) {
    if (in.bytes().size() > kValueBytesMax) return false;
  }
  return in.finished() && (rules.is_valid == nullptr || rules.is_valid(operation));
}

[[gnu::flatten]] Status check_transaction(std::string_view bytes, Level highest) {
  if (bytes.size() > kTransactionBytesMax) return bad("transaction: larger than its limit");
  TransactionReader reader(bytes);
  if (!reader.ok()) return bad("transaction: bad number of parts");
  if (reader.level() > highest) return bad("transaction: of a higher level than its record");
  for (Condition condition; reader.next(condition);) {
  }
  if (!reader.ok()) return bad("transaction: bad condition");
  for (Operation operation; reader.next(operation);) {
    if (is_of_family(operation.kind) && !has_valid_arguments(operation)) {
      return bad("transaction: bad arguments");
    }
  }
  if (!reader.ok()) return bad("transaction: bad operation");
  if (!reader.finished()) return bad("transaction: bytes after its end");
  return {};
}

bool may_grow(std::string_view transaction) {
  TransactionReader reader(transaction);
  for (Operation operation; reader.next(operation);) {
    // The other system tables have small rows, and writes to them, such as revoking a permission,
    // must succeed when memory is full.
    const bool is_small = is_system_table(operation.table) && operation.table != kOnceTable;
    if (may_grow(operation.kind) && !is_small) return true;
  }
  return false;
}

}  // namespace ram::value
