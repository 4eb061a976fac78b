// The argument and the reply of RAM.SHARD. Each begins with a version byte.
//
// Pure functions. The decoders are total.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/shard_admin.h"

namespace ram::resp {

// `calls`, `has_no_data` and the copies' `client` are included only if `with_calls` is set, because
// version 0.4.0 cannot read them.
std::string encode_shard_report(const ShardReport& report, bool with_calls = false);
std::optional<ShardReport> decode_shard_report(std::string_view bytes);

std::string encode_shard_request(const ShardRequest& request);
std::optional<ShardRequest> decode_shard_request(std::string_view bytes);

}  // namespace ram::resp
