#include "resp/rdb/spill_buffer.h"

#include <gtest/gtest.h>

#include <string>

namespace ram::resp {
namespace {

TEST(SpillBuffer, ReadsAcrossTheFileAndTheMemory) {
  SpillBuffer buffer(/*memory_bytes=*/8);
  std::string all;
  for (const std::string piece : {"abc", "defghijkl", "m", "nopqrstuvw", "xyz"}) {
    buffer.append(piece);
    all += piece;
    EXPECT_LT(buffer.bytes_in_memory(), 8U);
    for (size_t offset = 0; offset <= all.size(); ++offset) {
      std::string read(5, '\0');
      read.resize(*buffer.read(offset, read));
      EXPECT_EQ(read, all.substr(offset, 5));
    }
  }
}

}  // namespace
}  // namespace ram::resp
