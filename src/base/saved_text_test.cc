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

TEST(SavedText, OtherEncodingsAreRefusedWithTheCause) {
  // The last one is two Chinese characters.
  for (const std::string& marked :
       {"\xFF\xFEo\0k\0"s, "\xFE\xFF\0o\0k"s, "\xFF\xFE\xC6\x5B\x01\x78"s}) {
    EXPECT_EQ(text_of(marked), "! begins with the byte order mark of UTF-16; save it as UTF-8");
  }
  for (const std::string& bytes : {"o\0k\0"s, "\0o\0k"s, "\0\0\xFE\xFF\0\0\0o"s, "ab\0c"s}) {
    EXPECT_EQ(text_of(bytes),
              "! contains zero bytes, so it is binary, UTF-16 or UTF-32; save it as UTF-8 text");
  }
}

TEST(SavedText, InvalidUtf8KeepsItsBytesAndGetsAWarning) {
  const std::string latin1 = "# K\xF6ln\nK\xF6ln\xFF\xFE\n";
  EXPECT_EQ(text_of(latin1), latin1);
  EXPECT_EQ(doubtful_comment(latin1),
            "line 2 is not valid UTF-8, so its bytes are used unchanged. If you save the file as "
            "UTF-8, the value changes, so rotate one that is in use (docs/operating/secure.md)");
}

TEST(SavedText, NamesWhatOnlyLooksLikeAscii) {
  EXPECT_EQ(lookalike_character("a-'b' \"\u0443\u0437\u0435\u043B\" \u20AC\xE2\x80"), "");
  EXPECT_EQ(lookalike_character("a\u201Eb"), "a typographic quote");
  EXPECT_EQ(lookalike_character("\u00ABa"), "a typographic quote");
  EXPECT_EQ(lookalike_character("a\u2013b"), "a typographic dash");
  EXPECT_EQ(lookalike_character("a\uFF1A1"), "a fullwidth character");
  EXPECT_EQ(lookalike_character("a\u00A0b"), "a no-break space");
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
