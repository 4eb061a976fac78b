// How many CPUs this process can keep busy.
//
// Pure functions, except that they read files.
#pragma once

#include <cstddef>
#include <string>

namespace ram {

struct CpuSources {
  std::string root;     // of /proc and /sys
  size_t affinity = 1;  // the number of CPUs in the affinity mask, which reflects a cpuset too

  static CpuSources of_this_process();
};

// The lower of the affinity mask and the control group's CPU quota, rounded down. At least 1.
size_t cpu_count(const CpuSources& sources = CpuSources::of_this_process());

}  // namespace ram
