// The parts of Tables and Staging that enforce import mode (value/tables/import_mode.h).
//
// The rows of the system table decide what an operation does. The store's paused expiry follows
// them, and only keeps nodes from proposing removals that would have no effect.
#include "value/tables/import_mode.h"

#include <optional>

#include "machine/staging.h"
#include "machine/tables.h"
#include "value/collections/field_ttl.h"
#include "value/operation_table.h"

namespace ram::machine {

bool is_removal_by_node(value::OperationKind kind) {
  return kind == value::OperationKind::kExpire || kind == value::OperationKind::kRemove ||
         kind == value::kExpireFields;
}

bool Tables::is_importing(std::string_view name) const {
  return has_imports() && find(*imports_, key(name)) != nullptr;
}

[[gnu::noinline]] void Tables::pause_expiry_of_imports() {
  for (const auto& table : tables_) store_.pause_expiry(*table->stored, is_importing(table->name));
}

[[gnu::noinline]] std::optional<value::Outcome> Staging::guard_imports(
    const value::Operation& operation, value::AnswerWriter& answers) const {
  if (!value::may_change(operation.kind)) return std::nullopt;
  if (value::names_table(operation.kind) && !tables_.is_importing(operation.table)) {
    return std::nullopt;
  }
  if (is_removal_by_node(operation.kind)) {
    answers.number(0);
    return value::Outcome::kApplied;
  }
  if (work_.now().is_import) return std::nullopt;
  return value::Outcome::kReadOnly;
}

}  // namespace ram::machine
