// What a shard says about its part of a dump, in the first reply to RAM.DUMP NEXT. All of it is of
// the snapshot that the part is read from.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/codec.h"
#include "base/shard_rows.h"

namespace ram::resp {

// The error of a RAM.DUMP START that would save only some of the slots.
inline constexpr std::string_view kDumpNeedsShards =
    "this node has only one shard of the data; use ram dump of version 0.4 or later";

struct DumpPart {
  ShardSelf self;  // with the effective state; the keys that follow are those of its range
  ShardMap map;
};

inline std::string encode_dump_part(const DumpPart& part) {
  std::string bytes;
  Writer writer(bytes);
  encode_shard_self(writer, part.self);
  encode_shard_map(writer, part.map);
  return bytes;
}

inline std::optional<DumpPart> decode_dump_part(std::string_view bytes) {
  Reader reader(bytes);
  DumpPart part{decode_shard_self(reader), decode_shard_map(reader)};
  if (!reader.finished()) return std::nullopt;
  return part;
}

}  // namespace ram::resp
