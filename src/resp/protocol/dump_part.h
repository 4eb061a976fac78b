// A shard's description of its part of a dump, sent in the first reply to RAM.DUMP NEXT. It
// describes the snapshot that the part is read from.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/shard_rows.h"

namespace ram::resp {

// The error of a RAM.DUMP START that would save only some of the slots.
inline constexpr std::string_view kDumpNeedsShards =
    "this node has only one shard of the data; use ram dump of version 0.4 or later";

struct DumpPart {
  ShardSelf self;  // with the effective state; the keys that follow are those of its range
  ShardMap map;
  // The remaining fields are as of the time of RAM.DUMP START.
  std::vector<std::pair<std::string, std::string>> settings = {};  // as CONFIG GET shows them
  std::vector<std::string> rivals = {};  // the text of each reason `shard-rival`
};

inline std::string encode_dump_part(const DumpPart& part) {
  std::string bytes;
  Writer writer(bytes);
  encode_shard_self(writer, part.self);
  encode_shard_map(writer, part.map);
  writer.varint(part.settings.size());
  for (const auto& [name, value] : part.settings) {
    writer.bytes(name);
    writer.bytes(value);
  }
  writer.varint(part.rivals.size());
  for (const std::string& rival : part.rivals) writer.bytes(rival);
  return bytes;
}

inline std::optional<DumpPart> decode_dump_part(std::string_view bytes) {
  Reader reader(bytes);
  DumpPart part{decode_shard_self(reader), decode_shard_map(reader)};
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const std::string_view name = reader.bytes();
    part.settings.emplace_back(name, reader.bytes());
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    part.rivals.emplace_back(reader.bytes());
  }
  if (!reader.finished()) return std::nullopt;
  return part;
}

}  // namespace ram::resp
