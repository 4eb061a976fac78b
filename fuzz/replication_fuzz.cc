// What a primary sends to `ram load --follow`, and the stored position. The reader ends, and finds
// the same commands at the same offsets however the bytes arrive.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>

#include "cli/common/cluster_nodes.h"
#include "cli/follow/import_position.h"
#include "cli/follow/replication_reader.h"
#include "resp/protocol/dump_format.h"

namespace {

std::string transcript(std::string_view input, size_t piece) {
  size_t at = 0;
  ram::cli::ReplicationReader reader([&](std::span<char> to) {
    const size_t size = input.copy(to.data(), std::min(piece, to.size()), at);
    at += size;
    return ram::Result<size_t>(size);
  });
  const auto reply = reader.read_reply();
  if (!reply.ok()) return reply.status().message();
  std::string text = reply->id;
  const auto add = [&text](const ram::cli::SourceCommand& command) {
    if (command.words.empty()) std::abort();
    ram::resp::append_command(text, command.words);
    return ram::Status();
  };
  if (reply->snapshot_offset) {
    if (const ram::Status read = reader.read_snapshot(add); !read.ok())
      return text + read.message();
  }
  const size_t stream_begin = at;
  for (;;) {
    const auto command = reader.read_command();
    if (!command.ok()) return text + command.status().message();
    // On a connection, asking for one more byte could block for seconds.
    if (piece == 1 && at != stream_begin + reader.command_bytes()) std::abort();
    (void)add(*command);
    text += std::to_string(reader.command_bytes());
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  if (transcript(bytes, 1) != transcript(bytes, size)) std::abort();
  if (const auto position = ram::cli::ImportPosition::decode(bytes)) {
    const auto again = ram::cli::ImportPosition::decode(position->encode());
    if (!again || again->offset != position->offset || again->id != position->id) std::abort();
  }
  for (const ram::cli::ClusterNode& node : ram::cli::parse_cluster_nodes(bytes)) {
    for (const ram::SlotRange range : node.slots) {
      if (range.empty() || range.end > ram::kSlotCount) std::abort();
    }
  }
  return 0;
}
