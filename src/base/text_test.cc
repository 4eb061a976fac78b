#include "base/text.h"

#include <gtest/gtest.h>

namespace ram {
namespace {

TEST(Text, WhatIsTextStaysAsItIs) {
  for (const char* text : {"", "node-1", "узел-1", "ノード", "K\u00f6ln", "\U0001f411"}) {
    EXPECT_EQ(printable(text), text);
    EXPECT_FALSE(has_controls(text)) << text;
  }
}

TEST(Text, ControlsNeverReachATerminal) {
  EXPECT_EQ(printable("a\x1b[2Jb"), "a\\x1b[2Jb");
  EXPECT_EQ(printable("a\nb\x7f"), "a\\x0ab\\x7f");
  EXPECT_EQ(printable("\u009b2J"), "\\xc2\\x9b2J");
  EXPECT_EQ(printable("a\u202eb"), "a\\xe2\\x80\\xaeb");
  for (const char* text : {"\x1b", "\n", "\x7f", "\u009b", "\u202e", "\u2028", "\u2066", "\x9b"}) {
    EXPECT_TRUE(has_controls(text));
  }
}

TEST(Text, BytesThatAreNoUtf8AreShownAsSuch) {
  EXPECT_EQ(printable("K\xf6ln"), "K\\xf6ln");
  // Truncated, overlong, a surrogate, and above U+10FFFF.
  EXPECT_EQ(printable("\xe3\x83"), "\\xe3\\x83");
  EXPECT_EQ(printable("\xc0\xaf"), "\\xc0\\xaf");
  EXPECT_EQ(printable("\xed\xa0\x80"), "\\xed\\xa0\\x80");
  EXPECT_EQ(printable("\xf4\x90\x80\x80"), "\\xf4\\x90\\x80\\x80");
}

TEST(Text, FindsWhereUtf8Ends) {
  EXPECT_EQ(utf8_prefix(""), 0);
  EXPECT_EQ(utf8_prefix("узел\n"), 9);
  EXPECT_EQ(utf8_prefix("a\x1b\x7f"), 3);
  EXPECT_EQ(utf8_prefix("K\xf6ln"), 1);
  EXPECT_EQ(utf8_prefix("ab\xe3\x83"), 2);
}

TEST(Text, WidthCountsSignsNotBytes) {
  EXPECT_EQ(width_of("узел-1"), 6);
  EXPECT_EQ(width_of("node-1"), 6);
}

TEST(Text, JsonIsTextWhateverTheBytes) {
  EXPECT_EQ(json_string("a \"b\" \\ \n"), "\"a \\\"b\\\" \\\\ \\u000a\"");
  EXPECT_EQ(json_string("узел"), "\"узел\"");
  EXPECT_EQ(json_string("K\xf6ln"), "\"K\\u00f6ln\"");
  EXPECT_EQ(json_string("\u202e\U0001f411"), "\"\\u202e\U0001f411\"");
}

}  // namespace
}  // namespace ram
