#include "value/transaction_reader.h"

namespace ram::value {

[[gnu::noinline]] TransactionReader::LongVarint TransactionReader::long_varint(Cursor in) {
  if (in.left() >= 2 && static_cast<int8_t>(in.at[1]) > 0) {
    return {static_cast<uint64_t>((in.at[0] & 0x7f) | in.at[1] << 7), in.at + 2};
  }
  Reader reader({in.at, in.left()});
  const uint64_t value = reader.varint();
  return {value, reader.ok() ? reader.rest().data() : nullptr};
}

[[gnu::noinline, gnu::flatten]] bool TransactionReader::read(Condition& condition) {
  Cursor in{in_.at, in_.end};
  const bool is_first = conditions_left_-- == conditions_;
  uint8_t head = 0;
  if (!in.byte(head)) return fail();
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
    if (operand == Operand::kKey && !in.string(condition.key, kKeyBytesMax)) return fail();
    if (operand == Operand::kRevision && !in.varint(condition.revision.value)) return fail();
    if (operand == Operand::kRange &&
        (!in.string(condition.key, kBoundBytesMax) || !in.string(condition.upper, kBoundBytesMax) ||
         !in.varint(condition.count) || condition.count > kGuardedRowsMax)) {
      return fail();
    }
  }
  in_.at = in.at;
  return true;
}

[[gnu::noinline]] TransactionReader TransactionReader::after_conditions(TransactionReader reader) {
  for (Condition skipped; reader.next(skipped);) {
  }
  return reader;
}

bool TransactionReader::read_operand(Cursor& in, Operand operand, Operation& operation) {
  using encoding::EndForm;
  uint8_t byte = 0;
  switch (operand) {
    case Operand::kKey:
      return in.string(operation.key, kKeyBytesMax);
    case Operand::kValue:
      return in.string(operation.value, kValueBytesMax);
    case Operand::kDelta:
      return in.signed_varint(operation.delta);
    case Operand::kRevision:
      return in.varint(operation.revision.value);
    case Operand::kUntil: {
      if (!in.byte(byte)) return false;
      const auto form = static_cast<EndForm>(byte);
      operation.until.is_wall = form == EndForm::kAtWall || form == EndForm::kAtWallAfterAll;
      operation.until.expires_after_commit = form == EndForm::kAtWallAfterAll;
      operation.until.is_same = form == EndForm::kSame;
      return form <= EndForm::kAtWallAfterAll && in.signed_varint(operation.until.ms) &&
             (form != EndForm::kSame || in.signed_varint(operation.until.same_wall_ms));
    }
    case Operand::kRule:
      if (!in.byte(byte) || byte >= kEndRules) return false;
      operation.rule = static_cast<EndRule>(byte);
      return true;
    case Operand::kWhy:
      if (!in.byte(byte) || byte >= kGoneKinds) return false;
      operation.why = static_cast<Gone>(byte);
      return true;
    case Operand::kOwner:
      return in.varint(operation.owner) &&
             operation.table.size() + operation.key.size() <= kOwnedNamesBytesMax;
    case Operand::kArguments:
      return read_arguments(in, operation);
    case Operand::kRange:
    case Operand::kNone:
      break;
  }
  return true;
}

[[gnu::noinline, gnu::flatten]] const char* TransactionReader::read_rare_operands(
    Cursor in, const OperationRow& row, size_t first, Operation& operation) {
  for (size_t i = first; i < row.operands.size() && row.operands[i] != Operand::kNone; ++i) {
    if (!read_operand(in, row.operands[i], operation)) return nullptr;
  }
  return in.at;
}

}  // namespace ram::value
