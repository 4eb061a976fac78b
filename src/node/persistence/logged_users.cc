#include "node/persistence/logged_users.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/users_table.h"
#include "machine/record.h"

namespace ram::node {
namespace {

// Works out the rows of users without applying anything. A change of users is puts and erases,
// on condition that the rows are absent or have a certain revision.
class UserChanges {
 public:
  explicit UserChanges(const machine::Machine& machine) : machine_(machine) {}

  // True: it changes a user.
  bool add(std::string_view bytes) {
    machine::RecordReader record(bytes);
    const machine::RecordHeader header = record.header();
    if (header.kind != machine::RecordKind::kTransactions) return false;
    const machine::Session* const session = machine_.sessions().find(header.origin);
    Sequence& last =
        last_.try_emplace(header.origin, session ? session->last() : Sequence()).first->second;
    if (header.first > last.next()) return false;
    bool changes = false;
    Sequence sequence = header.first;
    for (std::string_view transaction; record.next(transaction); ++sequence) {
      if (sequence > last) changes |= add_transaction(transaction);
    }
    last = std::max(last, header.last());
    return changes;
  }

  store::LoggedUsers::Rows take() { return std::move(rows_); }

 private:
  bool add_transaction(std::string_view bytes) {
    value::TransactionReader transaction(bytes);
    Revision newest = machine_.revision();
    for (value::Condition condition; transaction.next(condition);) {
      if (condition.table != kUsersTable) continue;
      if (!holds(condition)) return false;
      newest = std::max(newest, condition.revision);
    }
    bool changes = false;
    for (value::Operation operation; transaction.next(operation);) {
      const bool puts = operation.kind == value::OperationKind::kPut;
      if (operation.table != kUsersTable) continue;
      if (!puts && operation.kind != value::OperationKind::kErase) continue;
      const std::string name(operation.key);
      rows_[name] = puts ? store::LoggedUsers::Row(operation.value) : std::nullopt;
      changed_after_[name] = newest;
      changes = true;
    }
    return changes;
  }

  // The revision of a changed row is unknown, but above all that its change was based on.
  bool holds(const value::Condition& condition) const {
    const bool wants_absent = condition.kind == value::ConditionKind::kAbsent;
    const bool wants_revision = condition.kind == value::ConditionKind::kRevisionIs;
    if (!wants_absent && !wants_revision) return true;
    if (const auto changed = rows_.find(condition.key); changed != rows_.end()) {
      if (!changed->second) return wants_absent;
      return wants_revision && condition.revision > changed_after_.at(changed->first);
    }
    const store::Store& store = machine_.tables().store();
    const store::Table* const table = store.find_table(kUsersTable);
    const store::Entry* const row = table ? store.find(*table, store.key(condition.key)) : nullptr;
    return value::row_of(condition.kind).holds(row ? row->revision() : Revision(), condition);
  }

  const machine::Machine& machine_;
  store::LoggedUsers::Rows rows_;
  std::map<std::string, Revision> changed_after_;
  std::map<NodeId, Sequence> last_;  // of each origin, to ignore repeats as the machine does
};

}  // namespace

void note_logged_users(const consensus::EntryLog& log, const machine::Machine& machine,
                       store::LoggedUsers& users) {
  UserChanges changes(machine);
  LogIndex last;
  for (LogIndex index = machine.applied().next(); index <= log.last(); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    const bool is_record = entry.kind == consensus::EntryKind::kRecord;
    if (is_record && changes.add(entry.payload.view())) last = index;
  }
  if (last) users.set(changes.take(), last, log.at(last).term);
}

}  // namespace ram::node
