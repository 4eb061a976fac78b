#include "cli/load/load_positions.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "cli/load/load_target.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

// Divides the position that was stored for `range` among the shards that have its slots now.
Status divide_position(const ShardClient& client, const std::vector<LoadShard>& shards,
                       const std::string& source, SlotRange range) {
  const std::string key = position_key(range, source);
  const LoadShard& owner = *std::ranges::find_if(
      shards, [&key](const LoadShard& shard) { return shard.self.range.has_key(key); });
  const Result<std::string> mark = run_on_positions(client, owner, {"GET", key});
  if (!mark.ok() || mark->empty()) return mark.status();
  const std::string line = mark->substr(0, mark->find('\n'));
  const size_t slash = line.find('/');
  const uint64_t end = resp::parse_u64(line.substr(slash + 1)).value_or(kSlotCount);
  // The counts of what was not loaded stay with one shard.
  const auto mark_for = [&](SlotRange part) {
    return line.substr(0, slash) + "/" + std::to_string(part.end) +
           (part.first == range.first ? mark->substr(line.size()) : "");
  };
  for (const LoadShard& shard : shards) {
    const SlotRange part = shard.self.range;
    if (part == range || part.first < range.first || part.first >= end) continue;
    if (part.first > 0 && shard.self.parent.empty()) continue;  // it has lost its parent's keys
    const Result<std::string> set =
        run_on_positions(client, shard, {"SET", position_key(part, source), mark_for(part), "NX"});
    if (!set.ok()) return set.status();
  }
  // Otherwise a child would inherit it again after its own load has finished.
  if (range != owner.self.range) return run_on_positions(client, owner, {"DEL", key}).status();
  if (end == range.end) return {};
  return run_on_positions(client, owner, {"SET", key, mark_for(range), "IFEQ", *mark}).status();
}

}  // namespace

Result<std::string> run_on_positions(const ShardClient& client, const LoadShard& shard,
                                     const std::vector<std::string_view>& words) {
  LoadTarget target([&] { return shard.connect(client); }, client.timeout(), [](const auto&) {});
  RespValue reply;
  Status done = target.run(kPositions, words, reply);
  if (done.ok() && reply.kind == RespValue::Kind::kError) done = Status::unavailable(reply.text);
  if (!done.ok()) return about_shard(shard.self.name, done);
  return reply.text;
}

Result<std::vector<std::string>> inherit_positions(const ShardClient& client,
                                                   const std::string& source) {
  const Result<std::vector<LoadShard>> shards = find_load_shards(client, "");
  if (!shards.ok()) return shards.status();
  // From the highest slot down, because the nearest ancestor has the latest position.
  for (size_t i = shards->size() + 1; i-- > 0;) {
    const SlotRange range = i == 0 ? kAllSlots : (*shards)[i - 1].self.range;
    if (Status done = divide_position(client, *shards, source, range); !done.ok()) return done;
  }
  std::vector<std::string> unfinished;
  for (const LoadShard& shard : *shards) {
    const Result<std::string> mark =
        run_on_positions(client, shard, {"GET", position_key(shard.self.range, source)});
    if (!mark.ok()) return mark.status();
    if (!mark->empty()) unfinished.push_back(shard.self.name);
  }
  return unfinished;
}

}  // namespace ram::cli
