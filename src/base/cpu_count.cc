#include "base/cpu_count.h"

#include <algorithm>
#include <cstdint>
#include <fstream>

#include "base/cgroup.h"
#include "base/platform.h"

namespace ram {
namespace {

uint64_t whole_cpus(uint64_t quota, uint64_t period) {
  const bool is_set = quota != kNoCgroupLimit && period != kNoCgroupLimit && period != 0;
  return is_set ? quota / period : kNoCgroupLimit;
}

uint64_t cpus_in_version_1(const std::string& group) {
  return whole_cpus(limit_in(group + "/cpu.cfs_quota_us"), limit_in(group + "/cpu.cfs_period_us"));
}

// "QUOTA PERIOD", or "max PERIOD".
uint64_t cpus_in_version_2(const std::string& group) {
  std::ifstream file(group + "/cpu.max");
  uint64_t quota = 0;
  uint64_t period = 0;
  return file >> quota >> period ? whole_cpus(quota, period) : kNoCgroupLimit;
}

}  // namespace

CpuSources CpuSources::of_this_process() {
  const size_t allowed = platform::allowed_cpus();
  if (allowed == 0) return {};
  return {.root = "", .affinity = allowed};
}

size_t cpu_count(const CpuSources& sources) {
  const uint64_t quota =
      lowest_cgroup_limit(sources.root, {"cpu", cpus_in_version_1, cpus_in_version_2});
  return std::max<uint64_t>(std::min<uint64_t>(sources.affinity, quota), 1);
}

}  // namespace ram
