// The rows of a range of an ordered table, as a source for stream() (registry/stream.h).
//
// Runs on the thread of the call.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "ram/key_range.h"
#include "resp/registry/calls.h"

namespace ram::resp {

// Its items are RangeRows of the call's table. The cursor counts rows, and the call's progress
// keeps the last key. Requires: the command names no keys, and the table is ordered.
inline auto each_row(const ReadCall& call, KeyRange keys, RangeOptions options) {
  return [&call, keys = std::move(keys), options](uint64_t cursor, size_t most, auto visit) {
    KeyRange rest = keys;
    if (cursor != 0) {
      rest.beyond(*std::static_pointer_cast<std::string>(call.progress->state), options.direction);
    }
    RangeOptions slice = options;
    slice.limit = std::min<uint64_t>(most, options.limit - cursor);
    const uint64_t end = cursor + slice.limit;
    for (const RangeRow& row : call.moment->range(call.table, std::move(rest), slice)) {
      const bool goes_on = visit(row);
      if (++cursor == options.limit) break;
      if (goes_on && cursor < end) continue;
      if (call.progress != nullptr) call.progress->state = std::make_shared<std::string>(row.key);
      return cursor;
    }
    return uint64_t{0};
  };
}

}  // namespace ram::resp
