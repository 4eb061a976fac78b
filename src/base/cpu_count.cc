#include "base/cpu_count.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <fstream>

#include "base/cgroup.h"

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
  std::array<cpu_set_t, 8> mask{};  // Linux supports 8,192 CPUs, and one cpu_set_t holds 1,024
  if (sched_getaffinity(0, sizeof mask, mask.data()) != 0) return {};
  return {.root = "", .affinity = static_cast<size_t>(CPU_COUNT_S(sizeof mask, mask.data()))};
}

size_t cpu_count(const CpuSources& sources) {
  const uint64_t quota =
      lowest_cgroup_limit(sources.root, {"cpu", cpus_in_version_1, cpus_in_version_2});
  return std::max<uint64_t>(std::min<uint64_t>(sources.affinity, quota), 1);
}

}  // namespace ram
