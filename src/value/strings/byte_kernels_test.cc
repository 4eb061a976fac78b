#include "value/strings/byte_kernels.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/testing/avx_state.h"

namespace ram::value {
namespace {
namespace kernel_test {

// In a block of exactly that size, so that the address sanitizer sees a read past the end.
std::vector<char> noise(size_t size, uint64_t seed) {
  std::vector<char> bytes(size);
  for (char& byte : bytes) {
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    byte = static_cast<char>(seed >> 56U);
  }
  return bytes;
}

unsigned bit_of(std::string_view bytes, size_t at) {
  return unsigned{static_cast<uint8_t>(bytes[at / 8])} >> (at % 8) & 1U;
}

TEST(ByteKernels, CountOnesAtEverySizeAndAlignment) {
  for (size_t size = 0; size < 600; ++size) {
    const std::vector<char> block = noise(size + size % 7, size);
    const std::string_view bytes = std::string_view(block.data(), block.size()).substr(size % 7);
    uint64_t expected = 0;
    for (size_t at = 0; at < 8 * size; ++at) expected += bit_of(bytes, at);
    for (const ByteKernels& kernels : supported_byte_kernels()) {
      ASSERT_EQ(kernels.count_ones(bytes), expected) << kernels.name << " " << size;
    }
  }
}

TEST(ByteKernels, CountsOfAllOnesDoNotOverflow) {
  for (const ByteKernels& kernels : supported_byte_kernels()) {
    EXPECT_EQ(kernels.count_ones(std::string(100'001, '\xff')), 800'008U) << kernels.name;
  }
}

TEST(ByteKernels, FindTheFirstOtherByte) {
  for (const ByteKernels& kernels : supported_byte_kernels()) {
    for (const char byte : {'\0', '\xff'}) {
      for (size_t leading = 0; leading < 100; ++leading) {
        std::string bytes(leading, byte);
        ASSERT_EQ(kernels.count_leading(bytes, byte), leading) << kernels.name;
        bytes.append(1, '\x80').append(40, byte);
        ASSERT_EQ(kernels.count_leading(bytes, byte), leading) << kernels.name;
      }
    }
  }
}

TEST(ByteKernels, RaiseToPackedNumbers) {
  for (size_t groups = 0; groups < 70; ++groups) {
    const std::vector<char> block = noise(3 * groups, groups);
    const std::string_view packed(block.data(), block.size());
    std::vector<uint8_t> before(4 * groups);
    std::vector<uint8_t> expected(4 * groups);
    for (size_t i = 0; i < before.size(); ++i) {
      unsigned number = 0;
      for (size_t bit = 0; bit < 6; ++bit) number |= bit_of(packed, 6 * i + bit) << bit;
      before[i] = static_cast<uint8_t>((i + groups) % 37);
      expected[i] = std::max(before[i], static_cast<uint8_t>(number));
    }
    for (const ByteKernels& kernels : supported_byte_kernels()) {
      std::vector<uint8_t> numbers = before;
      kernels.raise_to_packed(numbers, packed);
      ASSERT_EQ(numbers, expected) << kernels.name << " " << groups;
    }
  }
}

TEST(ByteKernels, PackWhatWasUnpacked) {
  for (size_t words = 0; words < 40; ++words) {
    const std::vector<char> expected = noise(6 * words, words);
    for (const ByteKernels& kernels : supported_byte_kernels()) {
      std::vector<uint8_t> numbers(8 * words);
      kernels.raise_to_packed(numbers, {expected.data(), expected.size()});
      std::vector<char> packed(expected.size());
      kernels.pack(numbers, packed.data());
      ASSERT_EQ(packed, expected) << kernels.name << " " << words;
    }
  }
}

TEST(ByteKernels, JoinAtEverySize) {
  for (size_t size = 0; size < 140; ++size) {
    const std::vector<char> before = noise(size + 2, size);
    const std::vector<char> other = noise(size, size + 1'000);
    for (size_t how = 0; how <= static_cast<size_t>(BitJoin::kNot); ++how) {
      std::vector<char> expected = before;
      for (size_t i = 0; i < size; ++i) {
        const unsigned a = static_cast<uint8_t>(before[i + 1]);
        const unsigned b = static_cast<uint8_t>(other[i]);
        expected[i + 1] = static_cast<char>(std::array{a | b, a & b, a ^ b, a & ~b, ~b}[how]);
      }
      for (const ByteKernels& kernels : supported_byte_kernels()) {
        std::vector<char> bytes = before;
        kernels.join(static_cast<BitJoin>(how), &bytes[1], {other.data(), size});
        ASSERT_EQ(bytes, expected) << kernels.name << " " << how << " " << size;
      }
    }
  }
}

TEST(ByteKernels, ClearTheUpperHalvesOfAvxRegisters) {
  for (const ByteKernels& kernels : supported_byte_kernels()) {
    for (const size_t size : {0U, 8U, 32U, 64U, 256U, 1'000U, 16'384U}) {
      SCOPED_TRACE(std::string(kernels.name) + " " + std::to_string(size));
      const std::string bytes(size, 'x');
      std::string out(size, '\0');
      std::vector<uint8_t> numbers(size);
      const std::string_view packed(bytes.data(), size / 4 * 3);
      EXPECT_FALSE(leaves_avx_in_use([&] { kernels.count_ones(bytes); }));
      EXPECT_FALSE(leaves_avx_in_use([&] { kernels.count_leading(bytes, 'x'); }));
      EXPECT_FALSE(leaves_avx_in_use([&] { kernels.count_leading(bytes, 'y'); }));
      EXPECT_FALSE(leaves_avx_in_use([&] { kernels.raise_to_packed(numbers, packed); }));
      EXPECT_FALSE(leaves_avx_in_use([&] { kernels.pack(numbers, out.data()); }));
      for (size_t how = 0; how <= static_cast<size_t>(BitJoin::kNot); ++how) {
        const auto join = [&] { kernels.join(static_cast<BitJoin>(how), out.data(), bytes); };
        EXPECT_FALSE(leaves_avx_in_use(join)) << how;
      }
    }
  }
}

#if defined(__aarch64__)
TEST(ByteKernels, UseNeonOnArm64) {
  EXPECT_EQ(byte_kernels().name, "NEON");
}
#endif

}  // namespace kernel_test
}  // namespace
}  // namespace ram::value
