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

// ---- reading ----
//
// Each function reads from a local Reader, which stays in registers as long as it is neither copied
// as a whole nor passed to a function that is not inlined. A copy would load two words at once that
// were just stored one by one, and so wait until all earlier stores have reached the cache.

// The table of the part that begins with `head`. False: it is malformed.
[[gnu::always_inline]] inline bool read_table(Reader& in, uint8_t head, Level level,
                                              std::string_view& first_table, bool first,
                                              std::string_view& table) {
  if ((head & kSameTable) != 0) {
    table = first_table;
    return !first;
  }
  const std::string_view named = in.bytes();
  if (!in.ok() || !is_table_name(named) || level_of_table(named) > level) return false;
  if (first) first_table = named;
  table = named;
  return true;
}

[[gnu::always_inline]] inline std::string_view read_key(Reader& in) {
  const std::string_view key = in.bytes();
  if (key.size() > kKeyBytesMax) in.fail();
  return key;
}

[[gnu::always_inline]] inline std::string_view read_value(Reader& in) {
  const std::string_view value = in.bytes();
  if (value.size() > kValueBytesMax) in.fail();
  return value;
}

[[gnu::always_inline]] inline void read_arguments(Reader& in, Operation& operation) {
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

[[gnu::always_inline]] inline void read_range(Reader& in, Condition& condition) {
  condition.key = in.bytes();
  condition.upper = in.bytes();
  condition.count = in.varint();
  if (condition.key.size() > kBoundBytesMax || condition.upper.size() > kBoundBytesMax ||
      condition.count > kGuardedRowsMax) {
    in.fail();
  }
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

[[gnu::always_inline]] inline void read_operand(Reader& in, Operand operand, Operation& operation) {
  switch (operand) {
    case Operand::kKey:
      operation.key = read_key(in);
      break;
    case Operand::kValue:
      operation.value = read_value(in);
      break;
    case Operand::kDelta:
      operation.delta = unzigzag(in.varint());
      break;
    case Operand::kRevision:
      operation.revision = Revision(in.varint());
      break;
    case Operand::kUntil: {
      const auto form = static_cast<EndForm>(in.u8());
      if (form > EndForm::kAtWallAfterAll) in.fail();
      operation.until.is_wall = form == EndForm::kAtWall || form == EndForm::kAtWallAfterAll;
      operation.until.is_after_all = form == EndForm::kAtWallAfterAll;
      operation.until.is_same = form == EndForm::kSame;
      operation.until.ms = unzigzag(in.varint());
      if (form == EndForm::kSame) operation.until.same_wall_ms = unzigzag(in.varint());
      break;
    }
    case Operand::kRule: {
      const uint8_t rule = in.u8();
      if (rule >= kEndRules) in.fail();
      if (in.ok()) operation.rule = static_cast<EndRule>(rule);
      break;
    }
    case Operand::kWhy: {
      const uint8_t why = in.u8();
      if (why >= kGoneKinds) in.fail();
      if (in.ok()) operation.why = static_cast<Gone>(why);
      break;
    }
    case Operand::kOwner:
      operation.owner = in.varint();
      if (operation.table.size() + operation.key.size() > kOwnedNamesBytesMax) in.fail();
      break;
    case Operand::kArguments:
      read_arguments(in, operation);
      break;
    case Operand::kRange:
    case Operand::kNone:
      break;
  }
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
  if (!has_level(transaction)) return kLevelZero;
  return Level{static_cast<uint8_t>(transaction[kLevelMark.size()])};
}

[[gnu::flatten]] TransactionReader::TransactionReader(std::string_view bytes) : reader_({}) {
  Reader in(bytes);
  if (has_level(bytes)) {
    in.raw(kLevelMark.size());
    level_ = Level{in.u8()};
    if (level_ == kLevelZero || level_ > kLevelOfThis) in.fail();
  }
  const uint64_t conditions = in.varint();
  const uint64_t operations = in.varint();
  // Each is checked alone first: the sum must not wrap.
  if (!in.ok() || bytes.size() > kTransactionBytesMax || conditions > kTransactionParts ||
      operations > kTransactionParts || conditions + operations > kTransactionParts) {
    fail();
    return;
  }
  reader_ = Reader(in.rest());
  conditions_ = conditions_left_ = static_cast<uint32_t>(conditions);
  operations_ = operations_left_ = static_cast<uint32_t>(operations);
}

[[gnu::cold]] bool TransactionReader::fail() {
  reader_.fail();
  return false;
}

[[gnu::flatten]] bool TransactionReader::read(Condition& condition) {
  Reader in(reader_.rest());
  const bool is_first = conditions_left_-- == conditions_;
  const uint8_t head = in.u8();
  const auto kind = static_cast<ConditionKind>(head & kKindMask);
  if (!is_known(kind) || row_of(kind).since > level_ || head >> kStepShift != 0) return fail();
  if (!read_table(in, head, level_, condition_table_, is_first, condition.table)) return fail();
  condition.kind = kind;
  condition.key = {};
  condition.revision = Revision();
  condition.upper = {};
  condition.count = 0;
  for (const Operand operand : row_of(kind).operands) {
    if (operand == Operand::kNone) break;
    if (operand == Operand::kKey) condition.key = read_key(in);
    if (operand == Operand::kRange) read_range(in, condition);
    if (operand == Operand::kRevision) condition.revision = Revision(in.varint());
  }
  if (!in.ok()) return fail();
  reader_ = Reader(in.rest());
  return true;
}

void TransactionReader::skip_conditions() {
  for (Condition skipped; next(skipped);) {
  }
}

[[gnu::flatten]] bool TransactionReader::read(Operation& operation) {
  Reader in(reader_.rest());
  const bool is_first = operations_left_-- == operations_;
  const uint8_t head = in.u8();
  if (!in.ok() || !read_table(in, head, level_, operation_table_, is_first, operation.table)) {
    return fail();
  }
  uint64_t number = head & kKindMask;
  if (number == kLongHead) [[unlikely]] {
    number = in.varint();
    if (!in.ok() || number <= kLongHead || number > UINT8_MAX) return fail();
  }
  const auto kind = static_cast<OperationKind>(number);
  const auto step = static_cast<Step>(head >> kStepShift);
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
  // Most operations begin with a key, and many have nothing else but a value.
  const Operand* operand = row.operands.data();
  if (*operand == Operand::kKey) {
    operation.key = read_key(in);
    if (!in.ok()) return fail();
    if (*++operand == Operand::kValue) {
      operation.value = read_value(in);
      if (!in.ok()) return fail();
      ++operand;
    }
  }
  reader_ = Reader(in.rest());
  return *operand == Operand::kNone ||
         read_operands(operand, row.operands.data() + row.operands.size(), operation);
}

[[gnu::noinline, gnu::flatten]] bool TransactionReader::read_operands(const Operand* from,
                                                                      const Operand* to,
                                                                      Operation& operation) {
  Reader in(reader_.rest());
  for (; from != to && *from != Operand::kNone; ++from) read_operand(in, *from, operation);
  if (!in.ok()) return fail();
  reader_ = Reader(in.rest());
  return true;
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
