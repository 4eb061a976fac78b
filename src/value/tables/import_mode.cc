#include "value/tables/import_mode.h"

#include <span>

#include "value/operation_table.h"

namespace ram::value {
namespace {

Outcome mark_as_import(Cell&, const Operation&, AnswerWriter& answers, Work& work) {
  work.set_import(true);
  answers.nothing();
  return Outcome::kApplied;
}

// With Reveals::kBlindUpdate, an attempt logs the operation although it changes nothing.
constexpr OperationRow kImportRows[] = {
    family_operation(kLevelThree, kImport, "import", Effect::kReads, kPlainRead, mark_as_import, {},
                     "nothing", {}, Reveals::kBlindUpdate),
};

}  // namespace

std::span<const OperationRow> import_operations() {
  return kImportRows;
}

}  // namespace ram::value
