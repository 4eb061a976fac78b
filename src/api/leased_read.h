// A linearizable read of one string in a single step, for language bindings. Node::may_read() and a
// Moment give the same result, but each hashes the key and looks up the table.
//
// Thread-safe.
#pragma once

#include <string_view>

#include "base/function_ref.h"
#include "ram/node.h"

namespace ram {

// Calls `use` with the value, which is valid during that call, or does not if the key is absent.
// Returns false, and has done nothing, in all but the usual case. Then use Node::may_read().
bool try_leased_read(const Node& node, std::string_view table, std::string_view key,
                     FunctionRef<void(std::string_view value)> use);

}  // namespace ram
