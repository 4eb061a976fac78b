// Options of Redis and Valkey that ram's commands lack, and why.
//
// Immutable.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace ram::resp {

struct MissingOption {
  std::string_view name;
  std::string_view why;

  std::string error() const {
    return "ERR " + std::string(name) + " is not supported by ram: " + std::string(why);
  }
};

inline constexpr MissingOption kNoPolygon{
    "GEOSEARCH BYPOLYGON", "only Valkey has it; use BYBOX with WITHCOORD, and filter the result"};
inline constexpr MissingOption kNoIdempotentAdd{"XADD IDMP or IDMPAUTO",
                                                "RAM.ONCE makes an XADD idempotent"};
inline constexpr MissingOption kNoReadGroupClaim{
    "XREADGROUP CLAIM", "pending entries have no index by idle time; use XAUTOCLAIM"};
inline constexpr MissingOption kNoReadTotal{"XREAD or XREADGROUP with MAXCOUNT or MAXSIZE",
                                            "use COUNT, which limits the entries of each stream"};

inline constexpr std::array kMissingOptions = {kNoPolygon, kNoIdempotentAdd, kNoReadGroupClaim,
                                               kNoReadTotal};

}  // namespace ram::resp
