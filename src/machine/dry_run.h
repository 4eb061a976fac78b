// Computes what a transaction would leave in a store, without changing the store.
//
// Loop thread only.
#pragma once

#include <string_view>

#include "base/function_ref.h"
#include "store/store.h"
#include "value/cell.h"

namespace ram::machine {

// The names are views into the transaction. The cell lives as long as the call.
using OnWritten =
    FunctionRef<void(std::string_view table, std::string_view key, const value::Cell& cell)>;

// Calls `each` for every key that the operations write. It assumes that the conditions hold and
// that no deadline has passed. Returns false, and calls nothing, if the transaction fails or has an
// operation on a whole table. Requires: it is well formed.
bool dry_run(const store::Store& store, std::string_view transaction, OnWritten each);

}  // namespace ram::machine
