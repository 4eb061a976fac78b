// Import mode, in which a table is a copy of data that another server still owns
// (docs/formats/record.md). Only import transactions change such a table, and nothing in it expires
// or is evicted.
//
// Immutable.
#pragma once

#include <string_view>

#include "base/table_name.h"
#include "value/operation.h"

namespace ram::value {

// Has an empty value for each table in import mode, under its name.
inline constexpr auto kImportsTableBytes = system_table_name("imports");
inline constexpr std::string_view kImportsTable{kImportsTableBytes.data(),
                                                kImportsTableBytes.size()};

// Makes the rest of its transaction an import transaction. It leaves its key alone.
inline constexpr OperationKind kImport{162};
inline constexpr Operation kImportOperation{.kind = kImport, .table = kImportsTable};

}  // namespace ram::value
