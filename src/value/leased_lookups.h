// How the server checks the read lease for many keys and looks them up, with one hash of each. The
// api layer implements it, and libram.so exports it for libram-server.so.
//
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/function_ref.h"
#include "ram/export.h"

namespace ram {

class Moment;
class Node;
class View;
enum class Reads : uint8_t;

struct LeasedLookups {
  const Moment& moment;  // taken after the check
  uint64_t readable;     // as from readable_keys(); any other key needs a read barrier
  bool counts_uses;      // LRU or LFU is on, so Moment::find() does more than Moment::peek()
};

// Sets views[i] to Moment::peek() of keys[i] if that key is readable, and calls `use` once. The
// views are valid during that call. `use` returns how many reads it has answered, for the metrics.
// Requires: at most kReadableKeysMax keys, and a view for each.
RAM_EXPORT void look_up_leased(const Node& node, std::string_view table,
                               std::span<const std::string_view> keys, Reads reads,
                               std::span<View> views,
                               FunctionRef<size_t(const LeasedLookups&)> use);

}  // namespace ram
