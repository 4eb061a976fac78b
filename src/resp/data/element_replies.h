// The reply that lists consecutive elements of a collection: HGETALL, SMEMBERS, LRANGE, ZRANGE and
// their like.
//
// Runs on the thread of the call.
#pragma once

#include <cstdint>
#include <string_view>

#include "ram/view.h"
#include "resp/protocol/reply.h"
#include "resp/registry/calls.h"

namespace ram::resp {

// What the reply has of each element.
enum class ElementParts : uint8_t { kKey, kValue, kKeyAndValue, kKeyAndScore };

// `count` elements from the rank `first` on. Requires: they exist.
struct ElementRange {
  uint64_t first = 0;
  Direction direction = Direction::kForward;
  uint64_t count = 0;
};

// `header` and `advice` are as in stream(). Like stream(), this must be the last thing that a
// handler does.
void reply_with_elements(ReadCall& call, Reply& reply, const View& view, const ElementRange& range,
                         ElementParts parts, void (*header)(Reply& out, uint64_t count),
                         std::string_view advice);

}  // namespace ram::resp
