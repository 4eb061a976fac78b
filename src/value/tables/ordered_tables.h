// What the log and the state say about ordered tables (docs/internals/ordered-tables.md).
//
// Immutable.
#pragma once

#include <string_view>

#include "base/table_name.h"
#include "value/operation.h"

namespace ram::value {

// Makes a table ordered. Fails with kExists if it has keys and is not ordered.
inline constexpr OperationKind kCreateOrdered{160};
// Clears a table, which is not ordered from then on.
inline constexpr OperationKind kDropTable{161};

// Has an entry for each ordered table, under its name: the tree of its keys, of Kind::kKeyOrder, or
// an empty string while it has none. No operation may name this table.
inline constexpr auto kKeyOrdersTableBytes = system_table_name("key orders");
inline constexpr std::string_view kKeyOrdersTable{kKeyOrdersTableBytes.data(),
                                                  kKeyOrdersTableBytes.size()};

}  // namespace ram::value
