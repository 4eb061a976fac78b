// How the server keeps a read from showing expired hash fields. The api layer implements it, and
// libram.so exports it for libram-server.so.
//
// Any thread.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/clock.h"
#include "ram/export.h"

namespace ram {

class Node;

// The fields of a hash on which a read depends. Nothing: all of them.
using ReadFields = std::optional<std::span<const std::string_view>>;

// Returns true if some of `fields` were due when the read began, `age` ago, and are still there. A
// removal is then under way, though perhaps of only some: wait for Node::fence(), and ask again.
RAM_EXPORT bool remove_overdue_fields(const Node& node, std::string_view table,
                                      std::string_view key, ReadFields fields, Duration age);

}  // namespace ram
