#include "cli/backup/dump_directory.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/frozen_keys.h"
#include "cli/common/interrupt.h"
#include "cli/common/wall_clock.h"
#include "disk/read_only_file_system.h"
#include "resp/registry/bootstrap.h"
#include "resp/session/dump_keys.h"
#include "resp/session/dump_rows.h"

namespace ram::cli {
namespace {

constexpr size_t kDirectoryPieceBytes = size_t{512} << 10U;
constexpr size_t kDirectoryKeysPerStep = 16;

Status write_frozen_keys(value::FrozenKeys& frozen, resp::DumpRows& rows,
                         const DumpOutput& output) {
  resp::DumpText& text = rows.text();
  for (bool has_more = true; has_more;) {
    std::vector<value::FrozenKey> keys;
    has_more = frozen.next(kDirectoryKeysPerStep, keys);
    for (const value::FrozenKey& key : keys) {
      for (bool is_written = false; !is_written;) {
        is_written = rows.write(key, kDirectoryPieceBytes);
        if (text.bytes() < kDirectoryPieceBytes) continue;
        if (interrupt_signal() != 0) return Status::unavailable("stopped");
        if (Status written = output(text.take()); !written.ok()) return written;
      }
      if (!key.tree.empty()) frozen.release(key.tree);
    }
  }
  text.tail();
  return output(text.take());
}

Status dump_frozen_keys(value::FrozenKeys& frozen, node::Rescued& data, const DumpOutput& output) {
  if (std::ranges::count(frozen.tables(), resp::kBootstrapTable) > 0) {
    data.problems.emplace_back("the cluster had not finished loading its --bootstrap-from file");
  }
  resp::DumpKeys::Fetched contents;
  resp::DumpKeys::choose_tables(frozen, /*with_users=*/true, contents);
  const ShardSelf shard = contents.shards.self.value_or(ShardSelf{.range = kAllSlots});
  const WallMs time = data.stamps.last_write(WallMs{wall_ms()});
  const resp::DumpRows::Now last_write{time, static_cast<int64_t>(data.cluster_time)};
  resp::DumpRows rows({.has_bags = contents.has_bags,
                       .time_ms = static_cast<int64_t>(time),
                       .revision = data.slot->current().revision().value},
                      {.slots = shard.range, .now = [last_write] { return last_write; }});
  const auto source = [&](const DumpOutput& part) { return write_frozen_keys(frozen, rows, part); };
  return shard.range == kAllSlots ? source(output) : dump_one_shard(shard, source, output);
}

}  // namespace

Result<node::Rescued> read_directory(const std::string& path, bool damaged,
                                     std::optional<Revision> before) {
  const Result<std::unique_ptr<disk::FileSystem>> files = disk::open_read_only(path, damaged);
  if (!files.ok()) return files.status();
  return node::rescue(**files, damaged, before);
}

Status dump_directory(node::Rescued& data, const DumpOutput& output) {
  Status result;
  use_frozen_keys(*data.slot, std::make_shared<bool>(),
                  [&](const Status& status, value::FrozenKeys* frozen) {
                    result = status.ok() ? dump_frozen_keys(*frozen, data, output) : status;
                  });
  return result;
}

}  // namespace ram::cli
