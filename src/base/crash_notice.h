// The bytes of a crash notice: a prefix in place of a preamble, then the token
// (docs/formats/frame.md).
#pragma once

#include <cstddef>
#include <string_view>

namespace ram {

inline constexpr std::string_view kCrashNoticePrefix{"RAMN\0\0\0\0", 8};
inline constexpr size_t kCrashTokenBytes = 32;
inline constexpr size_t kCrashNoticeBytes = kCrashNoticePrefix.size() + kCrashTokenBytes;

}  // namespace ram
