#include "value/transaction_codec.h"

#include <algorithm>

#include "base/check.h"
#include "base/large_pages.h"
#include "base/limits.h"
#include "base/table_name.h"
#include "value/once_table.h"
#include "value/operation_table.h"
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
  return until.is_after_all ? EndForm::kAtWallAfterAll : EndForm::kAtWall;
}

// What a part takes beyond its strings, mostly less: so that it grows its section at most once.
constexpr size_t kPartHeadBytes = 16;

// The head and, unless the section, which begins behind `room` bytes, began with the same one, the
// table.
void put_head(std::string& section, size_t room, uint8_t head, std::string_view table) {
  RAM_CHECK(is_table_name(table));
  if (section.size() > room) {
    Reader first(std::string_view(section).substr(room));
    first.u8();
    if (first.bytes() == table) {
      section.push_back(static_cast<char>(head | kSameTable));
      return;
    }
  }
  Writer writer(section);
  writer.u8(head);
  writer.bytes(table);
}

void put_key(Writer& writer, std::string_view key) {
  RAM_CHECK(key.size() <= kKeyBytesMax);
  writer.bytes(key);
}

// What stands before the operations.
void put_front(std::string& out, size_t conditions, std::string_view condition_section,
               size_t operations, Level level) {
  Writer writer(out);
  if (level != kLevelZero) {
    writer.raw(kLevelMark);
    writer.u8(static_cast<uint8_t>(level));
  }
  writer.varint(conditions);
  writer.varint(operations);
  writer.raw(condition_section);
}

Status bad(const char* what) {
  return Status::invalid(what);
}

[[gnu::noinline]] void put_range(std::string& section, const Condition& condition) {
  RAM_CHECK(std::max(condition.key.size(), condition.upper.size()) <= kBoundBytesMax);
  RAM_CHECK(condition.count <= kGuardedRowsMax);
  Writer writer(section);
  writer.bytes(condition.key);
  writer.bytes(condition.upper);
  writer.varint(condition.count);
}

[[gnu::noinline]] void put_arguments(std::string& section, const Operation& operation) {
  Writer writer(section);
  writer.varint(operation.flags);
  writer.varint(zigzag(operation.delta));
  writer.varint(zigzag(operation.second));
  writer.varint(operation.count);
  writer.bytes(operation.value);
}

}  // namespace

Level encode(std::string& section, const Condition& condition) {
  const ConditionRow& row = row_of(condition.kind);
  put_head(section, 0, static_cast<uint8_t>(condition.kind), condition.table);
  Writer writer(section);
  for (const Operand operand : row.operands) {
    if (operand == Operand::kKey) put_key(writer, condition.key);
    if (operand == Operand::kRange) put_range(section, condition);
    if (operand == Operand::kRevision) writer.varint(condition.revision.value);
  }
  return std::max(row.since, level_of_table(condition.table));
}

// Flattened, like complete_transaction(), for tests/cost, "encode a SET".
[[gnu::flatten]] Level encode(std::string& section, const Operation& operation, size_t room) {
  const OperationRow& row = row_of(operation.kind);
  RAM_CHECK(names_table(operation.kind) || operation.table.empty());
  section.reserve(std::max(section.size(), room) + kPartHeadBytes + operation.table.size() +
                  operation.key.size() + operation.value.size());
  if (operation.value.size() >= kLargePageBytes) {
    prefer_large_pages(section.data() + section.size(), section.capacity() - section.size());
  }
  if (section.empty()) section.resize(room);
  const auto step = static_cast<uint8_t>(operation.step);
  const auto kind = static_cast<size_t>(operation.kind);
  put_head(section, room,
           static_cast<uint8_t>(std::min(kind, kLongHead) | size_t{step} << kStepShift),
           operation.table);
  const Level level =
      std::max({row.since, level_of_table(operation.table), step == 0 ? kLevelZero : Level{1}});
  Writer writer(section);
  if (kind > kLongHead) writer.varint(kind);
  for (const Operand operand : row.operands) {
    switch (operand) {
      case Operand::kKey:
        put_key(writer, operation.key);
        break;
      case Operand::kValue:
        RAM_CHECK(operation.value.size() <= kValueBytesMax);
        writer.bytes(operation.value);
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
        put_arguments(section, operation);
        break;
      case Operand::kRange:
      case Operand::kNone:
        return level;
    }
  }
  return level;
}

std::string encode_transaction(size_t conditions, std::string_view condition_section,
                               size_t operations, std::string_view operation_section, Level level) {
  std::string bytes;
  bytes.reserve(kTransactionHeadBytesMax + condition_section.size() + operation_section.size());
  put_front(bytes, conditions, condition_section, operations, level);
  bytes += operation_section;
  return bytes;
}

[[gnu::flatten]] void complete_transaction(size_t conditions, std::string_view condition_section,
                                           size_t operations, HeadroomBuffer& operation_section,
                                           Level level) {
  std::string front;
  put_front(front, conditions, condition_section, operations, level);
  operation_section.put_in_front(front);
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

Status check_transaction(std::string_view bytes, Level highest) {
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
    // What else is in the system's own tables is small, and must not fail for want of memory: a
    // right that is taken away, say.
    const bool is_small = is_system_table(operation.table) && operation.table != kOnceTable;
    if (may_grow(operation.kind) && !is_small) return true;
  }
  return false;
}

}  // namespace ram::value
