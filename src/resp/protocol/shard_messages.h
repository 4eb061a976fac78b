// The argument and the reply of RAM.SHARD. Each begins with a version byte.
//
// Pure functions. The decoders are total.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/shard_admin.h"

namespace ram::resp {

std::string encode_shard_report(const ShardReport& report);
std::optional<ShardReport> decode_shard_report(std::string_view bytes);

std::string encode_shard_request(const ShardRequest& request);
std::optional<ShardRequest> decode_shard_request(std::string_view bytes);

}  // namespace ram::resp
