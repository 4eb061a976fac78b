#include "cli/serve/dump_bootstrap.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace ram::cli {
namespace {

TEST(DumpBootstrap, StatesAreReadAsTheyWereWritten) {
  BootstrapState state{.writes = 3, .loader = 0, .time = "", .dumps = {{7, "2026"}, {9, "2027"}}};
  EXPECT_EQ(decode_bootstrap_state(encode(state)), state);
  state = {.writes = 0, .loader = UINT64_MAX, .time = "2026-12-21T09:15:03.123Z", .dumps = {}};
  EXPECT_EQ(decode_bootstrap_state(encode(state)), state);
  for (const char* text : {"", "2 3 0 -", "1 x 0 -", "1 3 0 - 7", "1 3 0 - x 2026", "1 3"}) {
    EXPECT_EQ(decode_bootstrap_state(text), std::nullopt) << text;
  }
}

TEST(DumpBootstrap, OnlyAWholeDumpWillDo) {
  const std::string path =
      std::filesystem::temp_directory_path() / ("ram-founding-" + std::to_string(getpid()));
  const auto check = [&](const std::string& commands) {
    std::ofstream(path) << commands;
    const Result<BootstrapFile> file = check_bootstrap_file(path);
    return file.ok() ? file->time : file.status().message();
  };
  const std::string head = "ECHO 'ram dump 1 of 2026'\n";
  EXPECT_EQ(check(head + "SET a 1 PXAT 5\nECHO 'ram dump whole, keys: 1'\n"), "2026");
  EXPECT_NE(check(head + "SET a 1\n").find("is truncated"), std::string::npos);
  EXPECT_NE(check("SET a 1\n").find("not a dump of ram"), std::string::npos);
  const auto lacks = [](const std::string& what) {
    return "not all of it can be loaded: 1 " + what +
           "; start the cluster without it, then use ram load";
  };
  EXPECT_EQ(check(head + "GET a\nECHO 'ram dump whole, keys: 0'\n"), lacks("GET (not a write)"));
  EXPECT_EQ(check(head + "SET a 1 PXAT x\nECHO 'ram dump whole, keys: 1'\n"),
            lacks("SET: ERR value is not an integer or out of range"));
  EXPECT_EQ(
      check(head + "ACL SETUSER bob reset on nopass ~* +@all\nECHO 'ram dump whole, keys: 0'\n"),
      "2026");
  EXPECT_EQ(check(head + "ACL SETUSER bob reset what\nECHO 'ram dump whole, keys: 0'\n"),
            lacks("user with an unknown ACL rule"));
  std::filesystem::remove(path);
}

}  // namespace
}  // namespace ram::cli
