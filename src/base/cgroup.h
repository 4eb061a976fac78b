// The limits of this process's control group, in versions 1 and 2.
//
// Source: the Linux kernel's admin guide, "Control Group v2" and "Control Groups version 1".
// Pure, but for the files that it reads.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace ram {

inline constexpr uint64_t kNoCgroupLimit = std::numeric_limits<uint64_t>::max();

// The number after `name` in the file's lines "NAME NUMBER". With an empty `name`, the first number
// of the file. Returns kNoCgroupLimit if there is no limit, as in "max" and "-1".
uint64_t limit_in(const std::string& path, std::string_view name = "");

struct CgroupController {
  std::string_view name;  // as version 1 calls it
  // Each function reads the limit from the directory of one cgroup.
  uint64_t (*limit_in_version_1)(const std::string& group);
  uint64_t (*limit_in_version_2)(const std::string& group);
};

// The lowest limit of this process's group and its ancestors. /proc and /sys are below `root`.
uint64_t lowest_cgroup_limit(const std::string& root, const CgroupController& controller);

}  // namespace ram
