#include "resp/admin/encoding_settings.h"

#include <optional>
#include <string>

#include "base/redis_size.h"
#include "resp/protocol/numbers.h"

namespace ram::resp {

Result<int64_t> EncodingSetting::parse(std::string_view text) const {
  if (has_units) {
    const std::optional<uint64_t> bytes = parse_redis_size(text);
    if (!bytes) return Status::invalid("argument must be a memory value");
    return static_cast<int64_t>(*bytes);
  }
  const std::optional<int64_t> number = parse_i64(text);
  if (!number) return Status::invalid("argument couldn't be parsed into an integer");
  if (*number >= least && *number <= most) return *number;
  return Status::invalid("argument must be between " + std::to_string(least) + " and " +
                         std::to_string(most) + " inclusive");
}

std::span<const EncodingSetting> encoding_settings() {
  static constexpr EncodingSetting kSettings[] = {
      {.name = "hash-max-listpack-entries", .alias = "hash-max-ziplist-entries", .initial = 512},
      {.name = "hash-max-listpack-value",
       .alias = "hash-max-ziplist-value",
       .initial = 64,
       .has_units = true},
      {.name = "hll-sparse-max-bytes", .initial = 3000, .has_units = true},
      {.name = "list-compress-depth", .most = INT32_MAX},
      {.name = "list-max-listpack-size",
       .alias = "list-max-ziplist-size",
       .initial = -2,
       .least = INT32_MIN,
       .most = INT32_MAX},
      {.name = "set-max-intset-entries", .initial = 512},
      {.name = "set-max-listpack-entries", .initial = 128},
      {.name = "set-max-listpack-value", .initial = 64},
      {.name = "stream-node-max-bytes", .initial = 4096, .has_units = true},
      {.name = "stream-node-max-entries", .initial = 100},
      {.name = "zset-max-listpack-entries", .alias = "zset-max-ziplist-entries", .initial = 128},
      {.name = "zset-max-listpack-value",
       .alias = "zset-max-ziplist-value",
       .initial = 64,
       .has_units = true},
  };
  return kSettings;
}

const EncodingSetting* find_encoding_setting(std::string_view name) {
  for (const EncodingSetting& setting : encoding_settings()) {
    if (setting.name == name || setting.alias == name) return &setting;
  }
  return nullptr;
}

}  // namespace ram::resp
