#include "access/password_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

namespace ram::access {
namespace {

using Passwords = std::vector<std::string>;
using namespace std::string_view_literals;

class PasswordFile : public testing::Test {
 protected:
  ~PasswordFile() override { std::filesystem::remove(path_); }
  Result<Passwords> read(std::string_view bytes) {
    std::ofstream(path_, std::ios::binary) << bytes;
    return read_passwords(path_);
  }
  std::string wrong(std::string_view bytes) {
    const std::string line = read(bytes).status().message();
    return line.starts_with(path_) ? line.substr(path_.size()) : line;
  }

  const std::string path_ = testing::TempDir() + "ram_password_file_test";
};

TEST_F(PasswordFile, IsReadAsPeopleSaveIt) {
  for (const std::string_view text :
       {"one\ntwo"sv, "one\ntwo\n"sv, "one\r\ntwo\r\n"sv, "# of clients\none\n  #old\ntwo"sv,
        "\xef\xbb\xbfone\r\n\r\ntwo\n\n"sv}) {
    const auto passwords = read(text);
    ASSERT_TRUE(passwords.ok()) << passwords.status().message();
    EXPECT_EQ(*passwords, (Passwords{"one", "two"}));
  }
  EXPECT_EQ(*read(" a b "), (Passwords{" a b "}));
  EXPECT_EQ(*read("gr\xc3\xbc\xc3\x9f\x65"), (Passwords{"gr\xc3\xbc\xc3\x9f\x65"}));
}

TEST_F(PasswordFile, WarnsOfACommentThatLooksLikeAPassword) {
  const auto warning_for = [this](std::string_view text) {
    std::ofstream(path_) << text;
    std::string warning;
    EXPECT_TRUE(read_passwords(path_, &warning).ok());
    return warning;
  };
  EXPECT_EQ(warning_for("# new\n#\n####\n## too\nab#c\n"), "");
  for (const char* text : {"old\n#abc123", "old\r\n  ##abc123 x\r\n"}) {
    EXPECT_TRUE(warning_for(text).starts_with("line 2 is ignored")) << text;
    EXPECT_EQ(warning_for(text).find("abc123"), std::string::npos);
  }
}

TEST_F(PasswordFile, SaysWhatIsWrongWithIt) {
  EXPECT_EQ(wrong(""), " is empty; write a password on its first line");
  EXPECT_EQ(wrong("\r\n\n  \t\n"), " is empty; write a password on its first line");
  EXPECT_EQ(wrong("# secret\n"), " has no password: lines that begin with # are comments");
  EXPECT_EQ(wrong("pw\0"sv),
            " contains zero bytes, so it is binary, UTF-16 or UTF-32; save it as UTF-8 text");
  EXPECT_EQ(wrong(std::string(70'000, 'x')), " has more than 65536 bytes; is it the right file?");
  EXPECT_EQ(read_passwords("/nowhere/at/all").status().message(),
            "/nowhere/at/all cannot be read: No such file or directory");
  EXPECT_EQ(read_passwords("/").status().message(), "/ cannot be read: Is a directory");
}

}  // namespace
}  // namespace ram::access
