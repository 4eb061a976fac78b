#include "resp/protocol/input.h"

#include <gtest/gtest.h>

#include <string>

namespace ram::resp {
namespace {

void put(Input& input, size_t size, char byte) {
  while (size > 0) {
    const std::span<char> space = input.space();
    const size_t part = std::min(size, space.size());
    std::fill_n(space.data(), part, byte);
    input.filled(part);
    size -= part;
  }
}

TEST(Input, WhatIsExpectedIsReadWhereItStays) {
  constexpr size_t kLarge = size_t{16} << 20;
  Input input;
  put(input, 100, 'a');
  input.release_to(50);
  input.expect(kLarge);
  const char* const place = input.from(50).data();
  put(input, kLarge - 100, 'b');
  EXPECT_EQ(input.from(50).data(), place);
  EXPECT_EQ(input.end(), kLarge);
  EXPECT_EQ(input.from(99)[0], 'a');
  EXPECT_EQ(input.from(100)[0], 'b');
}

TEST(Input, KeepsItsBytesWhereverItsBlockGoes) {
  Input input;
  uint64_t released = 0;
  for (uint64_t i = 0; i < 2'000; ++i) {
    put(input, 97, static_cast<char>(i));
    if (i % 3 == 0) input.expect(input.end() + i % 7 * 3'000);
    if (i % 5 == 0) input.release_to(released += i % 2 == 0 ? 97 : 388);
    ASSERT_EQ(input.end(), 97 * (i + 1));
    for (uint64_t at = released / 97; at <= i; at += 41) {
      ASSERT_EQ(input.from(at * 97)[0], static_cast<char>(at));
    }
  }
}

}  // namespace
}  // namespace ram::resp
