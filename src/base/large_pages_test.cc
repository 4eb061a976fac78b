#include "base/large_pages.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>

namespace ram {
namespace {

// Whether the mapping around `place` has the kernel's flag "hg".
bool wants_large_pages(const char* place) {
  const auto address = reinterpret_cast<uintptr_t>(place);
  std::ifstream maps("/proc/self/smaps");
  bool is_there = false;
  for (std::string line; std::getline(maps, line);) {
    std::istringstream words(line);
    uintptr_t begin = 0;
    uintptr_t end = 0;
    char dash = 0;
    if (words >> std::hex >> begin >> dash >> end && dash == '-') {
      is_there = begin <= address && address < end;
    }
    if (is_there && line.starts_with("VmFlags:")) return line.find(" hg") != std::string::npos;
  }
  return false;
}

TEST(LargePages, AreAskedForWhereALargeBlockHasRoomForThem) {
  if (!std::ifstream("/sys/kernel/mm/transparent_hugepage/enabled")) {
    GTEST_SKIP() << "this kernel has no large pages";
  }
  constexpr size_t kSize = size_t{16} << 20;
  const std::unique_ptr<char[]> block(new char[kSize]);
  EXPECT_FALSE(wants_large_pages(block.get() + kSize / 2));
  prefer_large_pages(block.get(), size_t{1} << 20);
  EXPECT_FALSE(wants_large_pages(block.get() + kSize / 2));
  prefer_large_pages(block.get(), kSize);
  EXPECT_TRUE(wants_large_pages(block.get() + kSize / 2));
  populate_large_pages(block.get(), kSize);
  EXPECT_FALSE(wants_large_pages(block.get() + kSize / 2));
}

}  // namespace
}  // namespace ram
