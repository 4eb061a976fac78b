// The rows of the operations on whole tables. The machine runs them itself (machine/staging.h).
#include "value/tables/ordered_tables.h"

#include <span>

#include "value/operation_table.h"

namespace ram::value {
namespace {

constexpr OperationRow table_operation(OperationKind kind, std::string_view name,
                                       Forecast forecast) {
  return {.kind = kind,
          .name = name,
          .names = Names::kTable,
          .effect = Effect::kChanges,
          .since = kLevelTwo,
          .answer = "nothing",
          .forecast = forecast,
          .reveals = Reveals::kNothing};
}

constexpr OperationRow kTableRows[] = {
    table_operation(kCreateOrdered, "create ordered", kPlainChange),
    table_operation(kDropTable, "drop table", {fixed_work, {Resize::kClears}, may_do_anything}),
};

}  // namespace

std::span<const OperationRow> table_operations() {
  return kTableRows;
}

}  // namespace ram::value
