#include "value/transaction_reader.h"

namespace ram::value {
namespace {

[[gnu::always_inline]] inline void read_range(Reader& in, Condition& condition) {
  condition.key = in.bytes();
  condition.upper = in.bytes();
  condition.count = in.varint();
  if (condition.key.size() > kBoundBytesMax || condition.upper.size() > kBoundBytesMax ||
      condition.count > kGuardedRowsMax) {
    in.fail();
  }
}

}  // namespace

[[gnu::noinline, gnu::flatten]] bool TransactionReader::read(Condition& condition) {
  Reader in(rest_);
  const bool is_first = conditions_left_-- == conditions_;
  const uint8_t head = in.u8();
  const auto kind = static_cast<ConditionKind>(head & encoding::kKindMask);
  if (!is_known(kind) || row_of(kind).since > level_ || head >> encoding::kStepShift != 0)
    return fail();
  if (!read_table(in, head, is_first, condition_table_, condition.table)) return fail();
  condition.kind = kind;
  condition.key = {};
  condition.revision = Revision();
  condition.upper = {};
  condition.count = 0;
  for (const Operand operand : row_of(kind).operands) {
    if (operand == Operand::kNone) break;
    if (operand == Operand::kKey) condition.key = read_string(in, kKeyBytesMax);
    if (operand == Operand::kRange) read_range(in, condition);
    if (operand == Operand::kRevision) condition.revision = Revision(in.varint());
  }
  return advance(in);
}

[[gnu::noinline]] void TransactionReader::skip_conditions() {
  for (Condition skipped; next(skipped);) {
  }
}

[[gnu::noinline, gnu::flatten]] bool TransactionReader::read_operands(const OperationRow& row,
                                                                      const Operand* from,
                                                                      Operation& operation) {
  using encoding::EndForm;
  Reader in(rest_);
  for (; from != row.operands.data() + row.operands.size() && *from != Operand::kNone; ++from) {
    switch (*from) {
      case Operand::kKey:
        operation.key = read_string(in, kKeyBytesMax);
        break;
      case Operand::kValue:
        operation.value = read_string(in, kValueBytesMax);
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
  return advance(in);
}

}  // namespace ram::value
