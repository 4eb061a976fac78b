#include "base/cgroup.h"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <optional>

namespace ram {
namespace {

// The number at the beginning of `text`, after spaces.
std::optional<uint64_t> number_in(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  return number;
}

// Returns the lowest limit of the group `path` and its ancestors, in the hierarchy mounted at
// `mount`. A container may see its own group as the root, while /proc shows the group's path on the
// host. So missing directories are skipped.
uint64_t lowest_limit_of_ancestors(const std::string& mount, std::string path,
                                   uint64_t (*limit_of)(const std::string&)) {
  // The process is outside the namespace of this hierarchy, so only the root is visible.
  if (path.find("/..") != std::string::npos) path.clear();
  uint64_t least = kNoCgroupLimit;
  while (true) {
    least = std::min(least, limit_of(mount + path));
    const size_t slash = path.rfind('/');
    if (slash == std::string::npos) return least;
    path.resize(slash);
  }
}

}  // namespace

uint64_t limit_in(const std::string& path, std::string_view name) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with(name)) continue;
    return number_in(std::string_view(line).substr(name.size())).value_or(kNoCgroupLimit);
  }
  return kNoCgroupLimit;
}

// Lines "NUMBER:CONTROLLERS:PATH"; version 2 names no controllers.
uint64_t lowest_cgroup_limit(const std::string& root, const CgroupController& controller) {
  const std::string mount = root + "/sys/fs/cgroup/";
  const std::string name(controller.name);
  uint64_t least = kNoCgroupLimit;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const std::string path = line.substr(second + 1);
    if (controllers.empty()) {
      least =
          std::min(least, lowest_limit_of_ancestors(mount, path, controller.limit_in_version_2));
    } else if (("," + controllers + ",").find("," + name + ",") != std::string::npos) {
      // Controllers that share a hierarchy are mounted as "cpu,cpuacct", mostly with a link "cpu".
      for (const std::string& directory : {name, controllers}) {
        least = std::min(least, lowest_limit_of_ancestors(mount + directory, path,
                                                          controller.limit_in_version_1));
      }
    }
  }
  return least;
}

}  // namespace ram
