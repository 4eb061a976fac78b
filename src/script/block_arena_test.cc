#include "script/block_arena.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"

namespace ram::script {
namespace {
namespace block_arena_test {

TEST(BlockArena, BlocksKeepTheirBytesInAndOutsideTheArena) {
  struct Block {
    char* at = nullptr;
    std::string bytes;
  };
  for (const size_t pages : {0U, 12U, 200U}) {
    BlockArena arena(pages);
    Random random(pages);
    std::vector<Block> blocks(2'000);
    for (int step = 0; step < 50'000; ++step) {
      Block& block = blocks[random.below(blocks.size())];
      ASSERT_EQ(std::string_view(block.at, block.bytes.size()), block.bytes) << pages;
      if (random.below(2) == 0) {
        arena.release(block.at);
        block = {};
        continue;
      }
      const size_t size = 1 + random.below(400);
      const size_t kept = std::min(size, block.bytes.size());
      block.at = static_cast<char*>(arena.resize(block.at, size));
      block.bytes.resize(size, static_cast<char>(step));
      std::fill(block.at + kept, block.at + size, static_cast<char>(step));
    }
    for (const Block& block : blocks) arena.release(block.at);
  }
}

std::vector<void*> exhaust(BlockArena& arena, size_t size) {
  std::vector<void*> blocks;
  void* block = nullptr;
  while (arena.contains(block = arena.resize(nullptr, size))) blocks.push_back(block);
  arena.release(block);
  return blocks;
}

TEST(BlockArena, ReusesBlocksInOrderAndEmptyPagesForAnySize) {
  BlockArena arena(BlockArena::kPagesMax);
  for (const size_t size : {64U, 96U, 320U, 32U}) {
    const std::vector<void*> all = exhaust(arena, size);
    EXPECT_EQ(all.size(), BlockArena::kPagesMax * (BlockArena::kPageBytes / size));
    EXPECT_TRUE(std::ranges::is_sorted(all));
    std::vector<void*> some;
    for (size_t i = 0; i < all.size(); i += 3) arena.release(some.emplace_back(all[i]));
    EXPECT_EQ(exhaust(arena, size), some);
    for (void* const block : all) arena.release(block);
  }
}

}  // namespace block_arena_test
}  // namespace
}  // namespace ram::script
