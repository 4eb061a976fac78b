#include "base/cpu_count.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

namespace ram {
namespace {

// A machine with 16 CPUs.
class CpuCountTest : public testing::Test {
 protected:
  CpuCountTest() {
    std::string pattern = testing::TempDir() + "cpu-count-XXXXXX";
    sources_.root = mkdtemp(pattern.data());
  }
  ~CpuCountTest() override { std::filesystem::remove_all(sources_.root); }

  void write(const std::string& path, const std::string& text) const {
    const std::filesystem::path file = sources_.root + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << "\n";
  }
  size_t count() const { return cpu_count(sources_); }

  CpuSources sources_{.root = "", .affinity = 16};
};

TEST_F(CpuCountTest, IsTheAffinityMaskWithoutALowerQuota) {
  EXPECT_EQ(count(), 16U);
  write("/proc/self/cgroup", "0::/ram");
  for (const char* text : {"max 100000", "6400000 100000", "", "100000", "100000 0", "x y"}) {
    write("/sys/fs/cgroup/ram/cpu.max", text);
    EXPECT_EQ(count(), 16U) << text;
  }
}

TEST_F(CpuCountTest, IsTheQuotaRoundedDownButAtLeastOne) {
  write("/proc/self/cgroup", "0::/ram");
  write("/sys/fs/cgroup/ram/cpu.max", "175000 50000");
  EXPECT_EQ(count(), 3U);
  write("/sys/fs/cgroup/ram/cpu.max", "10000 100000");
  EXPECT_EQ(count(), 1U);
}

TEST_F(CpuCountTest, IsTheLowestQuotaOfTheAncestors) {
  write("/proc/self/cgroup", "0::/kubepods.slice/pod.slice/ram.scope");
  write("/sys/fs/cgroup/kubepods.slice/pod.slice/ram.scope/cpu.max", "max 100000");
  write("/sys/fs/cgroup/kubepods.slice/pod.slice/cpu.max", "400000 100000");
  write("/sys/fs/cgroup/kubepods.slice/cpu.max", "1200000 100000");
  EXPECT_EQ(count(), 4U);
}

TEST_F(CpuCountTest, OfAContainerThatSeesItsGroupAsTheRoot) {
  write("/sys/fs/cgroup/cpu.max", "200000 100000");
  for (const std::string path : {"/", "/../../elsewhere", "/docker/0123"}) {
    write("/proc/self/cgroup", "0::" + path);
    EXPECT_EQ(count(), 2U) << path;
  }
}

TEST_F(CpuCountTest, ReadsVersionOneUnderEitherName) {
  write("/proc/self/cgroup", "5:cpuset:/other\n4:cpu,cpuacct:/docker/a\n0::/");
  const auto set_quota = [this](const std::string& group, const std::string& quota) {
    write("/sys/fs/cgroup/" + group + "/cpu.cfs_quota_us", quota);
    write("/sys/fs/cgroup/" + group + "/cpu.cfs_period_us", "100000");
  };
  set_quota("cpu/other", "100000");
  set_quota("cpu/docker/a", "-1");
  EXPECT_EQ(count(), 16U);
  set_quota("cpu/docker", "600000");
  EXPECT_EQ(count(), 6U);
  set_quota("cpu,cpuacct/docker/a", "500000");
  EXPECT_EQ(count(), 5U);
}

TEST_F(CpuCountTest, FollowsTheAffinityMaskOfTheCaller) {
  std::thread([] {
    cpu_set_t one{};
    CPU_SET(static_cast<size_t>(sched_getcpu()), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(CpuSources::of_this_process().affinity, 1U);
  }).join();
}

}  // namespace
}  // namespace ram
