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

// What an operand that says until when begins with.
enum class EndForm : uint8_t { kIn = 0, kAtWall = 1, kSame = 2, kAtWallAfterAll = 3 };

EndForm form_of(const Until& until) {
  if (until.is_same) return EndForm::kSame;
  if (!until.is_wall) return EndForm::kIn;
  return until.is_after_all ? EndForm::kAtWallAfterAll : EndForm::kAtWall;
}

constexpr uint8_t kKindMask = 0x1f;
constexpr uint8_t kSameTable = 0x20;
constexpr unsigned kStepShift = 6;
// Two bytes that no canonical varint begins with, and the level.
constexpr std::string_view kLevelMark("\x80\0", 2);
bool has_level(std::string_view transaction) {
  return transaction.size() > kLevelMark.size() && transaction[0] == kLevelMark[0] &&
         transaction[1] == kLevelMark[1];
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

}  // namespace

Level encode(std::string& section, const Condition& condition) {
  const ConditionRow& row = row_of(condition.kind);
  put_head(section, 0, static_cast<uint8_t>(condition.kind), condition.table);
  Writer writer(section);
  for (const Operand operand : row.operands) {
    if (operand == Operand::kKey) put_key(writer, condition.key);
    if (operand == Operand::kRevision) writer.varint(condition.revision.value);
  }
  return std::max(row.since, level_of_table(condition.table));
}

Level encode(std::string& section, const Operation& operation, size_t room) {
  const OperationRow& row = row_of(operation.kind);
  RAM_CHECK(names_table(operation.kind) || operation.table.empty());
  section.reserve(std::max(section.size(), room) + kPartHeadBytes + operation.table.size() +
                  operation.key.size() + operation.value.size());
  if (operation.value.size() >= kLargePageBytes) {
    prefer_large_pages(section.data() + section.size(), section.capacity() - section.size());
  }
  if (section.empty()) section.resize(room);
  const auto step = static_cast<uint8_t>(operation.step);
  put_head(section, room,
           static_cast<uint8_t>(static_cast<uint8_t>(operation.kind) | step << kStepShift),
           operation.table);
  const Level level =
      std::max({row.since, level_of_table(operation.table), step == 0 ? kLevelZero : Level{1}});
  Writer writer(section);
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

void complete_transaction(size_t conditions, std::string_view condition_section, size_t operations,
                          Parcel& operation_section, Level level) {
  std::string front;
  put_front(front, conditions, condition_section, operations, level);
  operation_section.put_in_front(front);
}

Level level_of(std::string_view transaction) {
  if (!has_level(transaction)) return kLevelZero;
  return Level{static_cast<uint8_t>(transaction[kLevelMark.size()])};
}

TransactionReader::TransactionReader(std::string_view bytes) : reader_(bytes) {
  if (has_level(bytes)) {
    reader_.raw(kLevelMark.size());
    level_ = Level{reader_.u8()};
    if (level_ == kLevelZero || level_ > kLevelOfThis) reader_.fail();
  }
  const uint64_t conditions = reader_.varint();
  const uint64_t operations = reader_.varint();
  // Each is checked alone first: the sum must not wrap.
  if (bytes.size() > kTransactionBytesMax || conditions > kTransactionParts ||
      operations > kTransactionParts || conditions + operations > kTransactionParts) {
    reader_.fail();
  }
  if (!reader_.ok()) return;
  conditions_ = conditions_left_ = static_cast<uint32_t>(conditions);
  operations_ = operations_left_ = static_cast<uint32_t>(operations);
}

inline uint8_t TransactionReader::next_head(std::string_view& first_table, bool first,
                                            std::string_view& table) {
  const uint8_t head = reader_.u8();
  if ((head & kSameTable) != 0) {
    if (first) reader_.fail();
    table = first_table;
  } else {
    const std::string_view named = reader_.bytes();
    if (!is_table_name(named) || level_of_table(named) > level_) reader_.fail();
    if (first) first_table = named;
    table = named;
  }
  return head;
}

inline std::string_view TransactionReader::next_key() {
  const std::string_view key = reader_.bytes();
  if (key.size() > kKeyBytesMax) reader_.fail();
  return key;
}

bool TransactionReader::next(Condition& condition) {
  if (conditions_left_ == 0 || !reader_.ok()) return false;
  condition = Condition();
  const uint8_t head =
      next_head(condition_table_, conditions_left_ == conditions_, condition.table);
  condition.kind = static_cast<ConditionKind>(head & kKindMask);
  --conditions_left_;
  if (!is_known(condition.kind) || row_of(condition.kind).since > level_ ||
      head >> kStepShift != 0) {
    reader_.fail();
    return false;
  }
  for (const Operand operand : row_of(condition.kind).operands) {
    if (operand == Operand::kKey) condition.key = next_key();
    if (operand == Operand::kRevision) condition.revision = Revision(reader_.varint());
  }
  return reader_.ok();
}

bool TransactionReader::next(Operation& operation) {
  if (conditions_left_ > 0) {
    for (Condition skipped; next(skipped);) {
    }
  }
  if (operations_left_ == operations_beyond_ || !reader_.ok()) return false;
  const uint8_t head =
      next_head(operation_table_, operations_left_ == operations_, operation.table);
  operation.kind = static_cast<OperationKind>(head & kKindMask);
  operation.step = static_cast<Step>(head >> kStepShift);
  operation.rule = EndRule::kAlways;
  operation.why = Gone::kErased;
  operation.key = {};
  operation.value = {};
  operation.delta = 0;
  operation.until = {};
  operation.revision = Revision();
  operation.owner = 0;
  --operations_left_;
  if (!is_known(operation.kind)) {
    reader_.fail();
    return false;
  }
  const OperationRow& row = row_of(operation.kind);
  const bool is_step = operation.step != Step::kSame;
  if (row.since > level_ || (is_step && level_ == kLevelZero)) reader_.fail();
  if (!names_table(operation.kind) && !operation.table.empty()) reader_.fail();
  for (const Operand operand : row.operands) {
    if (operand == Operand::kNone) break;
    if (operand == Operand::kKey) {
      operation.key = next_key();
    } else if (operand == Operand::kValue) {
      operation.value = reader_.bytes();
      if (operation.value.size() > kValueBytesMax) reader_.fail();
    } else {
      next_number(operand, operation);
    }
  }
  return reader_.ok();
}

std::optional<TransactionReader> TransactionReader::next_portion() {
  for (Condition skipped; next(skipped);) {
  }
  TransactionReader portion = *this;
  Operation operation;
  if (!next(operation)) return std::nullopt;
  for (auto ahead = *this; ahead.next(operation) && operation.step != Step::kPortion;)
    *this = ahead;
  portion.operations_beyond_ = operations_left_;
  return portion;
}

void TransactionReader::next_number(Operand operand, Operation& operation) {
  switch (operand) {
    case Operand::kDelta:
      operation.delta = unzigzag(reader_.varint());
      break;
    case Operand::kRevision:
      operation.revision = Revision(reader_.varint());
      break;
    case Operand::kUntil: {
      const auto form = static_cast<EndForm>(reader_.u8());
      if (form > EndForm::kAtWallAfterAll) reader_.fail();
      operation.until.is_wall = form == EndForm::kAtWall || form == EndForm::kAtWallAfterAll;
      operation.until.is_after_all = form == EndForm::kAtWallAfterAll;
      operation.until.is_same = form == EndForm::kSame;
      operation.until.ms = unzigzag(reader_.varint());
      if (form == EndForm::kSame) operation.until.same_wall_ms = unzigzag(reader_.varint());
      break;
    }
    case Operand::kRule: {
      const uint8_t rule = reader_.u8();
      if (rule >= kEndRules) reader_.fail();
      if (reader_.ok()) operation.rule = static_cast<EndRule>(rule);
      break;
    }
    case Operand::kWhy: {
      const uint8_t why = reader_.u8();
      if (why >= kGoneKinds) reader_.fail();
      if (reader_.ok()) operation.why = static_cast<Gone>(why);
      break;
    }
    case Operand::kOwner:
      operation.owner = reader_.varint();
      if (operation.table.size() + operation.key.size() > kOwnedNamesBytesMax) reader_.fail();
      break;
    case Operand::kKey:
    case Operand::kValue:
    case Operand::kNone:
      break;
  }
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
