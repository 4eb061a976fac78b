#include "resp/data/floats.h"

#include <gtest/gtest.h>

#include <array>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "base/random.h"

namespace ram::resp {
namespace {

TEST(Floats, AreParsedAndPrintedAsByTheCLibrary) {
  Random random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string word = std::to_string(random.next() >> random.below(64));
    word.insert(random.below(word.size() + 1), ".");
    if (i % 2 == 0) word.insert(0, "-");
    const long double parsed = std::strtold(word.c_str(), nullptr);
    ASSERT_EQ(parse_float(word), parsed) << word;
    // The second is often a tie, and the third rounds up to a whole number.
    for (const long double number : {parsed, i * 0x1p-18L, std::nextafter(i + 1.0L, 0.0L)}) {
      std::array<char, 64> digits{};
      ASSERT_GT(std::snprintf(digits.data(), digits.size(), "%.17Lf", number), 0);
      std::string text = digits.data();
      text.resize(text.find_last_not_of('0') + 1);
      if (text.back() == '.') text.pop_back();
      ASSERT_EQ(float_text(number), text == "-0" ? "0" : text);
    }
  }
  for (const char* word : {"", "-", ".", "-.", "1.2.3", "--1", "1 "}) {
    EXPECT_FALSE(parse_float(word)) << word;
  }
}

}  // namespace
}  // namespace ram::resp
