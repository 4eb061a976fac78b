#include "machine/no_op_check.h"

#include "base/table_name.h"
#include "base/users_table.h"
#include "machine/shard_table.h"
#include "machine/staging.h"
#include "machine/steps.h"
#include "value/collections/field_ttl.h"
#include "value/collections/list.h"
#include "value/kind.h"
#include "value/operation_table.h"
#include "value/tables/import_mode.h"
#include "value/transaction_reader.h"

namespace ram::machine {
namespace {
namespace no_op_check {

using value::OperationKind;

// Anything else is sent for its place in the log, or concerns more than the keys of clients.
bool writes_only_client_keys(std::string_view transaction) {
  bool writes = false;
  value::TransactionReader reader(transaction);
  for (value::Operation operation; reader.next(operation);) {
    if (!value::names_key(operation.kind) || is_system_table(operation.table) ||
        is_removal_by_node(operation.kind) || operation.kind == OperationKind::kOwn) {
      return false;
    }
    writes |= value::may_change(operation.kind);
  }
  return writes;
}

bool may_run(OperationKind kind, bool key_exists) {
  // The push of a move ignores its key while the hand is empty, and absent keys cannot fill that.
  if (kind == OperationKind::kIfAbsent || kind == OperationKind::kIfPresent ||
      kind == value::kListPushHand) {
    return true;
  }
  // Whether an expiry time is valid depends on the leader's clock.
  const bool sets_ttl = kind == OperationKind::kSetEnd || kind == value::kSetFieldTtls;
  return !key_exists && !sets_ttl && !value::may_grow(kind);
}

bool is_user_unchanged(const store::Store& store, const value::Condition& condition) {
  const store::Table* const users = store.find_table(kUsersTable);
  const store::Entry* const row =
      users == nullptr ? nullptr : store.find(*users, store.key(condition.key));
  if (row == nullptr) return condition.kind == value::ConditionKind::kAbsent;
  return condition.kind == value::ConditionKind::kRevisionIs &&
         condition.revision == row->revision();
}

bool has_imports(const store::Store& store) {
  const store::Table* const imports = store.find_table(value::kImportsTable);
  return imports != nullptr && store.size(*imports) > 0;
}

}  // namespace no_op_check
}  // namespace

NoOpCheck::NoOpCheck(const store::Store& store, ServedSlots served, ElapsedMs horizon)
    : store_(store),
      served_(served),
      horizon_(horizon),
      has_imports_(no_op_check::has_imports(store)) {}

std::optional<value::Reply> NoOpCheck::reply_to(std::string_view transaction) {
  if (has_imports_ || !no_op_check::writes_only_client_keys(transaction)) return std::nullopt;
  has_given_up_ = false;
  value::Reply reply;
  value::TransactionReader reader(transaction);
  for (value::Condition condition; reader.next(condition);) {
    // The server makes a write depend on its user at a node without a lease.
    if (condition.table == kUsersTable) {
      if (!no_op_check::is_user_unchanged(store_, condition)) return std::nullopt;
      continue;
    }
    const bool wants_key = condition.kind == value::ConditionKind::kPresent;
    if (!wants_key && condition.kind != value::ConditionKind::kAbsent) return std::nullopt;
    const bool has_key = find(condition.table, condition.key) != nullptr;
    if (has_given_up_) return std::nullopt;
    if (has_key != wants_key) {
      reply.outcome = value::Outcome::kConditionFailed;
      return reply;
    }
  }
  work_.reset({.level = store_.level()});
  value::AnswerWriter answers(reply.answer_bytes);
  reply.outcome = run_steps(reader, answers, *this);
  if (has_given_up_) return std::nullopt;
  if (reply.outcome == value::Outcome::kApplied) {
    reply.answers = reader.operations();
  } else {
    reply.answer_bytes.clear();
  }
  return reply;
}

value::Outcome NoOpCheck::operate(const value::Operation& operation, value::AnswerWriter& answers) {
  const value::OperationRow& row = value::row_of(operation.kind);
  const bool exists = find(operation.table, operation.key) != nullptr;
  has_given_up_ |= row.run == nullptr || !no_op_check::may_run(operation.kind, exists);
  if (has_given_up_) return value::Outcome::kTooLarge;
  value::Cell cell = exists ? value::Cell(std::string_view()) : value::Cell();
  const value::Outcome outcome = value::run_operation(row, cell, operation, answers, work_);
  has_given_up_ =
      cell.is_touched() || !work_.is_hand_empty() || outcome == value::Outcome::kTooLarge;
  return outcome;
}

const store::Entry* NoOpCheck::find(std::string_view table, std::string_view key) {
  has_given_up_ |=
      is_system_table(table) || (served_.is_shard() && !is_served(served_, table, key));
  const store::Table* const stored = store_.find_table(table);
  const store::Entry* const entry =
      stored == nullptr ? nullptr : store_.find(*stored, store_.key(key));
  if (entry == nullptr) return nullptr;
  // A hash also expires with its last field.
  has_given_up_ |= value::kind_of(entry->type()) == Kind::kHash ||
                   (entry->ends() && entry->end()->at <= horizon_);
  return entry;
}

}  // namespace ram::machine
