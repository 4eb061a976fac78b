#include "base/saved_text.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <fstream>
#include <string>
#include <string_view>

namespace ram {
namespace {

using namespace std::string_literals;

std::string text_of(std::string_view bytes) {
  const Result<std::string> text = plain_text(bytes);
  return text.ok() ? *text : "! " + text.status().message();
}

TEST(SavedText, IsTheSameHoweverItWasSaved) {
  const std::string clean = "one\nzwei: \xC3\xB6\n";
  EXPECT_EQ(text_of(clean), clean);
  EXPECT_EQ(text_of("one\r\nzwei: \xC3\xB6\r\n"), clean);
  EXPECT_EQ(text_of("one\rzwei: \xC3\xB6\r"), clean);
  EXPECT_EQ(text_of("\xEF\xBB\xBF" + clean), clean);
  const std::string little = "o\0n\0e\0\r\0\n\0z\0w\0e\0i\0:\0 \0\xF6\0\r\0\n\0"s;
  EXPECT_EQ(text_of("\xFF\xFE" + little), clean);
  EXPECT_EQ(text_of(little), clean);
  const std::string big = "\0o\0n\0e\0\n\0z\0w\0e\0i\0:\0 \0\xF6\0\n"s;
  EXPECT_EQ(text_of("\xFE\xFF" + big), clean);
  EXPECT_EQ(text_of(big), clean);
  EXPECT_EQ(text_of("\xFF\xFE\x3D\xD8\x00\xDE"s), "\xF0\x9F\x98\x80");
  EXPECT_EQ(text_of(""), "");
}

TEST(SavedText, InvisibleCharactersHideNoCommentOrBlankLine) {
  EXPECT_EQ(text_of("\uFEFFnew\r\n\uFEFF\uFEFFold\r\uFEFF# a\n"), "new\nold\n# a\n");
  EXPECT_EQ(text_of("\u00A0\u200B# a\n\u3000\n  # b\n \u00A0c"), "# a\n\n  # b\n \u00A0c");
  for (const std::string odd : {"\f", "\v", "\x1A", "\xA0", "\u200A", "\u200D", "\u205F"}) {
    EXPECT_EQ(text_of(odd + "# a"), "# a");
    EXPECT_EQ(text_of("a\n" + odd), "a\n");
    EXPECT_EQ(text_of(odd + "a"), odd + "a");
  }
  EXPECT_EQ(doubtful_comment("# a\u00A0b\nvoil\u00E0\n"), "");
  EXPECT_TRUE(doubtful_comment("a\nnew\uFEFFold\n").starts_with("line 2 has a byte order mark"));
}

TEST(SavedText, SaysWhatIsNoText) {
  EXPECT_EQ(text_of("ab\0c"s), "! is not a text file: it contains zero bytes");
  for (const std::string& broken :
       {"\xFF\xFE\x41"s, "\xFF\xFE\x3D\xD8"s, "\xFF\xFE\x00\xDE"s, "\xFF\xFE\x3D\xD8\x41\x00"s}) {
    EXPECT_EQ(text_of(broken), "! is cut off or damaged UTF-16; save it as UTF-8");
  }
}

TEST(SavedText, OfAFileThatCannotBeReadSaysWhy) {
  const std::string path = testing::TempDir() + "saved_text_test";
  std::ofstream(path) << "\xEF\xBB\xBF"
                      << "12345\r\n";
  EXPECT_EQ(*read_text_file(path, 10), "12345\n");
  EXPECT_EQ(read_text_file(path, 9).status().message(),
            "has more than 9 bytes; is it the right file?");
  EXPECT_EQ(std::remove(path.c_str()), 0);
  EXPECT_EQ(read_text_file(path, 9).status().message(),
            "cannot be read: No such file or directory");
  EXPECT_EQ(read_text_file(testing::TempDir(), 9).status().message(),
            "cannot be read: Is a directory");
}

}  // namespace
}  // namespace ram
