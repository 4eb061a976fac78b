#include "store/same_bytes.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace ram::store {
namespace {

TEST(SameBytes, SeesEachByteOfEachLengthAndNoneBeside) {
  for (size_t size = 0; size <= 70; ++size) {
    // The blocks have exactly this size, so the address sanitizer catches a read past their end.
    const std::vector<char> one(size, 'a');
    std::vector<char> other = one;
    const std::string_view wanted(one.data(), size);
    const std::string_view found(other.data(), size);
    EXPECT_TRUE(same_bytes(wanted, found)) << size;
    EXPECT_FALSE(same_bytes(wanted, std::string(size + 1, 'a'))) << size;
    EXPECT_FALSE(same_bytes(std::string(size + 1, 'a'), found)) << size;
    for (char& byte : other) {
      byte = 'b';
      EXPECT_FALSE(same_bytes(wanted, found)) << found;
      byte = 'a';
    }
  }
}

}  // namespace
}  // namespace ram::store
