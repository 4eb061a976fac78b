// The list of operation families. A family is a source file with operations of level 2 and their
// rows. docs/formats/record.md gives each family a range of numbers.
#include <array>
#include <atomic>
#include <cstdint>
#include <span>

#include "base/check.h"
#include "value/operation_table.h"

// Declares the function that returns a family's rows, and registers them.
// NOLINTBEGIN(bugprone-macro-parentheses): `function` is a name in a declaration
#define RAM_OPERATIONS(function)                   \
  extern std::span<const OperationRow> function(); \
  add_family(rows, function())
// NOLINTEND(bugprone-macro-parentheses)

namespace ram::value {

using RowsByNumber = std::array<const OperationRow*, UINT8_MAX + 1>;

static void add_family(RowsByNumber& rows, std::span<const OperationRow> family) {
  for (const OperationRow& row : family) {
    const auto number = static_cast<size_t>(row.kind);
    RAM_CHECK(number >= kBasicOperations && number != kLongHead);
    RAM_CHECK(rows[number]->name.empty());
    rows[number] = &row;
  }
}

static RowsByNumber all_family_rows() {
  RowsByNumber rows;
  rows.fill(&rows::kOperations[0]);
  RAM_OPERATIONS(generic_operations);
  RAM_OPERATIONS(hyperloglog_operations);
  RAM_OPERATIONS(patch_operations);
  RAM_OPERATIONS(bit_operations);
  RAM_OPERATIONS(value_condition_operations);
  RAM_OPERATIONS(hash_operations);
  RAM_OPERATIONS(field_ttl_operations);
  RAM_OPERATIONS(set_operations);
  RAM_OPERATIONS(sorted_set_operations);
  RAM_OPERATIONS(list_operations);
  RAM_OPERATIONS(stream_operations);
  RAM_OPERATIONS(stream_group_operations);
  RAM_OPERATIONS(stream_deletion_operations);
  RAM_OPERATIONS(table_operations);
  RAM_OPERATIONS(import_operations);
  return rows;
}

// Null before the first call. The guard of a local static would double the cost of every call.
static constinit std::atomic<const RowsByNumber*> known_family_rows{nullptr};

[[gnu::noinline]] static const OperationRow& first_family_row(OperationKind kind) {
  static const RowsByNumber rows = all_family_rows();
  known_family_rows.store(&rows, std::memory_order_release);  // publishes them
  return *rows[static_cast<size_t>(kind)];
}

const OperationRow& family_row(OperationKind kind) {
  const RowsByNumber* const rows = known_family_rows.load(std::memory_order_acquire);  // see above
  return rows != nullptr ? *(*rows)[static_cast<size_t>(kind)] : first_family_row(kind);
}

}  // namespace ram::value

#undef RAM_OPERATIONS
