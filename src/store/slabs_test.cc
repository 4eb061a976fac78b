#include "store/slabs.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "store/shared_slabs.h"

namespace ram::store {
namespace {

constexpr size_t kMiB = size_t{1} << 20;

std::vector<void*> fill(Slabs& slabs, size_t bytes, size_t all_bytes) {
  std::vector<void*> blocks(all_bytes / bytes);
  for (void*& block : blocks) block = std::memset(slabs.allocate(bytes), 1, bytes);
  return blocks;
}

void give_all_back(Slabs& slabs) {
  size_t budget = SIZE_MAX;
  EXPECT_FALSE(slabs.give_back(budget));
}

size_t page_bytes() {
  return static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

bool is_resident(void* block) {
  char* const page = static_cast<char*>(block) - reinterpret_cast<uintptr_t>(block) % page_bytes();
  unsigned char resident = 0;
  return mincore(page, 1, &resident) == 0 && (resident & 1) != 0;
}

TEST(Slabs, BlocksKeepWhatIsWrittenToThem) {
  struct Block {
    char* at;
    std::string holds;
  };
  Slabs slabs;
  Random random(1);
  std::vector<Block> blocks;
  const auto release_one = [&] {
    std::swap(blocks[random.below(blocks.size())], blocks.back());
    const Block& block = blocks.back();
    ASSERT_EQ(std::string_view(block.at, block.holds.size()), block.holds);
    slabs.release(block.at, block.holds.size());
    blocks.pop_back();
  };
  for (size_t round = 0; round < 6; ++round) {
    const size_t bytes_max = round % 2 == 0 ? Slabs::kBlockBytesMax : 200;
    for (size_t i = 0; i < 20'000; ++i) {
      std::string holds(1 + random.below(bytes_max), static_cast<char>(random.below(256)));
      auto* const at = static_cast<char*>(slabs.allocate(holds.size()));
      holds.copy(at, holds.size());
      blocks.push_back({at, std::move(holds)});
      if (random.one_in(3)) release_one();
    }
    while (blocks.size() > 50) release_one();
    give_all_back(slabs);
  }
  while (!blocks.empty()) release_one();
}

TEST(Slabs, HandsOutTheBlockThatWasReleasedLastButKeepsNoSlabForIt) {
  Slabs slabs;
  const std::vector<void*> blocks = fill(slabs, 136, kMiB);
  for (const size_t i : {0U, 1'000U, 1U}) slabs.release(blocks[i], 136);
  for (const size_t i : {1U, 1'000U, 0U}) EXPECT_EQ(slabs.allocate(130), blocks[i]);
  for (void* const block : blocks) slabs.release(block, 136);

  std::vector<void*> one_of_each;
  for (size_t bytes = 8; bytes <= Slabs::kBlockBytesMax; bytes += 8)
    one_of_each.push_back(slabs.allocate(bytes));
  for (size_t i = 0; i < one_of_each.size(); ++i) slabs.release(one_of_each[i], 8 * (i + 1));
  give_all_back(slabs);
  EXPECT_LE(slabs.held_bytes(), 4 * kMiB);  // those that are kept, and the rest of a large page
}

TEST(Slabs, CoarseBlocksOfChangingSizesKeepTheirBytesAndNoMoreIsResidentThanHeld) {
  Slabs slabs;
  Random random(1);
  std::vector<std::span<char>> blocks;
  std::set<char*> pages;  // that a block has ever touched
  const auto release_one = [&] {
    std::swap(blocks[random.below(blocks.size())], blocks.back());
    const std::string_view block(blocks.back().data(), blocks.back().size());
    ASSERT_EQ(block, std::string(block.size(), static_cast<char>(block.size())));
    slabs.release_coarse(blocks.back().data(), block.size());
    blocks.pop_back();
  };
  for (const size_t bytes_max : {Slabs::kCoarseBytesMax, size_t{9'000}, size_t{45'000}}) {
    for (size_t i = 0; i < 1'000; ++i) {
      const size_t bytes = bytes_max - random.below(bytes_max - Slabs::kBlockBytesMax);
      auto* const at = static_cast<char*>(slabs.allocate_coarse(bytes));
      std::memset(at, static_cast<char>(bytes), bytes);
      blocks.emplace_back(at, bytes);
      char* page = at - reinterpret_cast<uintptr_t>(at) % page_bytes();
      for (; page < at + bytes; page += page_bytes()) pages.insert(page);
    }
    const auto resident = static_cast<size_t>(std::ranges::count_if(pages, is_resident));
    EXPECT_LE(resident * 4096, slabs.held_bytes()) << bytes_max;
    while (blocks.size() > 50) release_one();
  }
  while (!blocks.empty()) release_one();
}

TEST(Slabs, SharedOnesGoBackWithTheirLastBlockOnceTheStoreIsGone) {
  constexpr size_t kBytes = 20'000;
  SharedSlabs::Allocator<char> allocator(std::make_shared<SharedSlabs>());
  std::vector<char*> blocks(500);
  for (char*& block : blocks) block = allocator.allocate(kBytes);
  allocator.slabs->abandon();
  for (size_t i = 1; i < blocks.size(); ++i) allocator.deallocate(blocks[i], kBytes);
  EXPECT_LE(allocator.slabs->held_bytes(), 2 * Slabs::kSlabBytes);
  allocator.deallocate(blocks[0], kBytes);
}

TEST(Slabs, LinesAreAligned) {
  Slabs slabs;
  for (void* const line : fill(slabs, 64, 3 * kMiB)) {
    EXPECT_EQ(reinterpret_cast<uintptr_t>(line) % 64, 0U);
    slabs.release(line, 64);
  }
}

TEST(Slabs, BlocksTakeTheirSizeAndLittleElse) {
  Slabs slabs;
  const std::vector<void*> blocks = fill(slabs, 136, 20 * kMiB);
  EXPECT_LE(slabs.held_bytes(), 22 * kMiB);  // whole large pages
  for (void* const block : blocks) slabs.release(block, 136);
}

TEST(Slabs, WhatOneSizeLeavesAnotherTakes) {
  Slabs slabs;
  for (void* const block : fill(slabs, 100, 8 * kMiB)) slabs.release(block, 100);
  const size_t held = slabs.held_bytes();
  for (void* const block : fill(slabs, 1'000, 8 * kMiB)) slabs.release(block, 1'000);
  EXPECT_EQ(slabs.held_bytes(), held);
}

TEST(Slabs, AFewBlocksThatStayHoldTheirSlabsAndNoMore) {
  constexpr size_t kBytes = 512;
  constexpr size_t kStaysEach = kMiB / kBytes;
  Slabs slabs;
  const std::vector<void*> blocks = fill(slabs, kBytes, 32 * kMiB);
  for (size_t i = 0; i < blocks.size(); ++i) {
    if (i % kStaysEach != 0) slabs.release(blocks[i], kBytes);
  }
  size_t budget = 10;
  EXPECT_TRUE(slabs.give_back(budget));
  EXPECT_GT(slabs.held_bytes(), 31 * kMiB);
  give_all_back(slabs);
  EXPECT_LE(slabs.held_bytes(), 4 * kMiB + Slabs::kSlabBytes);  // and the heads of the regions
  size_t resident = 0;
  for (void* const block : blocks) resident += is_resident(block) ? kBytes : 0;
  // The page that holds a region's head of 4 KiB stays, and with it the blocks on that page.
  constexpr size_t kRegions = 17;
  EXPECT_LE(resident, 4 * kMiB + kRegions * (page_bytes() - 4096));
  for (size_t i = 0; i < blocks.size(); i += kStaysEach) {
    EXPECT_EQ(*static_cast<char*>(blocks[i]), 1);
    slabs.release(blocks[i], kBytes);
  }
}

}  // namespace
}  // namespace ram::store
