#include "base/memory_room.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <limits>

namespace ram {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint64_t kGiB = uint64_t{1} << 30;
constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();

// Fake system files of a machine with 24 GiB.
class MemoryRoomTest : public testing::Test {
 protected:
  MemoryRoomTest() {
    std::string pattern = testing::TempDir() + "memory-room-XXXXXX";
    sources_.root = mkdtemp(pattern.data());
    write("/proc/meminfo", "MemTotal:       25165824 kB\nMemFree:         1000000 kB\n");
  }
  ~MemoryRoomTest() override { std::filesystem::remove_all(sources_.root); }

  void write(const std::string& path, const std::string& text) const {
    const std::filesystem::path file = sources_.root + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text;
  }
  void write_limit(const std::string& path, uint64_t bytes) const {
    write("/sys/fs/cgroup" + path, std::to_string(bytes) + "\n");
  }
  MemoryRoom room() const { return memory_room(sources_); }

  MemorySources sources_{.root = "", .address_space = kUnlimited, .data_segment = kUnlimited};
};

TEST_F(MemoryRoomTest, IsThatOfTheMachineWhereNothingElseIsSaid) {
  EXPECT_EQ(room().bytes, 24 * kGiB);
  EXPECT_EQ(room().whose, "this machine");
}

TEST_F(MemoryRoomTest, IsThatOfTheControlGroup) {
  write("/proc/self/cgroup", "0::/system.slice/ram.service\n");
  write_limit("/system.slice/ram.service/memory.max", 2 * kGiB);
  write("/sys/fs/cgroup/system.slice/memory.max", "max\n");
  EXPECT_EQ(room().bytes, 2 * kGiB);
  EXPECT_EQ(room().whose, "the control group");
}

TEST_F(MemoryRoomTest, IsTheLeastOfTheGroupsAbove) {
  write("/proc/self/cgroup", "0::/kubepods.slice/pod.slice/ram.scope\n");
  write("/sys/fs/cgroup/kubepods.slice/pod.slice/ram.scope/memory.max", "max\n");
  write_limit("/kubepods.slice/pod.slice/memory.max", 3 * kGiB);
  write_limit("/kubepods.slice/memory.max", 20 * kGiB);
  EXPECT_EQ(room().bytes, 3 * kGiB);
}

TEST_F(MemoryRoomTest, EndsWhereTheKernelBeginsToSlowDown) {
  write("/proc/self/cgroup", "0::/ram\n");
  write_limit("/ram/memory.max", 4 * kGiB);
  write_limit("/ram/memory.high", 3 * kGiB);
  EXPECT_EQ(room().bytes, 3 * kGiB);
}

TEST_F(MemoryRoomTest, OfAContainerThatSeesItsGroupAsTheRoot) {
  write_limit("/memory.max", kGiB);
  for (const char* path : {"/", "/../../elsewhere", "/docker/0123"}) {
    write("/proc/self/cgroup", "0::" + std::string(path) + "\n");
    EXPECT_EQ(room().bytes, kGiB) << path;
  }
}

TEST_F(MemoryRoomTest, OfTheFirstVersionIsWhatItSaysOfAllAbove) {
  write("/proc/self/cgroup", "9:name=systemd:/ram\n4:cpu,memory:/ram\n0::/\n");
  write("/sys/fs/cgroup/memory/ram/memory.stat",
        "cache 0\nhierarchical_memory_limit 1073741824\ntotal_cache 0\n");
  EXPECT_EQ(room().bytes, kGiB);
  // Without a limit the file still has a number, which exceeds any machine's memory.
  write("/sys/fs/cgroup/memory/ram/memory.stat",
        "cache 0\nhierarchical_memory_limit 9223372036854771712\n");
  EXPECT_EQ(room().whose, "this machine");
}

TEST_F(MemoryRoomTest, IsThatOfTheProcess) {
  sources_.address_space = 2 * kGiB;
  EXPECT_EQ(room().whose, "ulimit -v");
  sources_.data_segment = kGiB;
  EXPECT_EQ(room().whose, "ulimit -d");
  EXPECT_EQ(room().bytes, kGiB);
}

TEST_F(MemoryRoomTest, IsUnlimitedWhereNothingIsKnown) {
  sources_.root += "/nowhere";
  EXPECT_EQ(room().bytes, kUnlimited);
}

TEST(DataRoom, LeavesRoomForTheLogAndAStateBesideTheData) {
  EXPECT_GE(data_room(24 * kGiB), 4 * kGiB);
  EXPECT_EQ(data_room(8 * kGiB), (8192 - 656 - 512 - 64) / 2 * kMiB);
  EXPECT_EQ(data_room(512 * kMiB), 128 * kMiB);
}

TEST(DataRoom, IsWhatThatRoomIsNeededFor) {
  for (uint64_t room = 2 * kGiB; room <= 64 * kGiB; room += 61 * kMiB + 1) {
    EXPECT_LE(process_bytes(data_room(room)), room) << room;
    EXPECT_GT(process_bytes(data_room(room) + kMiB), room) << room;
  }
  EXPECT_GT(process_bytes(UINT64_MAX), process_bytes(kGiB << 20U));
}

TEST(DataRoom, GrowsWithTheRoom) {
  uint64_t before = 0;
  for (uint64_t room = 0; room <= 32 * kGiB; room += 64 * kMiB) {
    EXPECT_GE(data_room(room), before) << room;
    before = data_room(room);
  }
  EXPECT_GT(data_room(kUnlimited), before);
}

}  // namespace
}  // namespace ram
