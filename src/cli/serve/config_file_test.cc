#include "cli/serve/config_file.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>

#include "cli/serve/environment.h"
#include "options/option_text.h"

namespace ram::cli {
namespace {

std::string wrong_in(std::string_view text) {
  OptionSources sources;
  return read_config(text, "ram.toml", sources).message();
}

TEST(ConfigFile, HasValuesAsFlagsHaveThemOrAsTomlDoes) {
  OptionSources sources;
  const Status read = read_config(R"(
    name = "n1"          # a comment
    join = ["a:1", "b:2"]
    max-memory = 1073741824
    request-timeout = '2s'
    "max-voters" = 3
    clock-drift = 0.1
    leases = false
    insecure = true)",
                                  "ram.toml", sources);
  EXPECT_EQ(read.message(), "");
  const ServeOptions& options = sources.options();
  EXPECT_EQ(options.name, "n1");
  EXPECT_EQ(options.join, std::vector<std::string>({"a:1", "b:2"}));
  EXPECT_EQ(options.memory_bytes_max, size_t{1} << 30);
  EXPECT_EQ(options.request_timeout, std::chrono::seconds(2));
  EXPECT_EQ(options.voters_max, 3);
  EXPECT_EQ(options.clock_drift, 0.1);
  EXPECT_FALSE(options.leases);
  EXPECT_TRUE(options.insecure);
}

TEST(ConfigFile, FlagsWinOverTheEnvironmentAndThatOverTheFile) {
  OptionSources sources;
  EXPECT_TRUE(sources.set(*find_option("name"), "of-flag", "--name").ok());
  const char* const variables[] = {"RAM_NAME=of-variable", "RAM_MAX_VOTERS=3", nullptr};
  std::vector<std::string> unknown;
  EXPECT_TRUE(read_environment(variables, sources, unknown).ok());
  EXPECT_TRUE(
      read_config("name = 'of-file'\nmax-voters = 7\nexpect = 2", "ram.toml", sources).ok());
  EXPECT_EQ(sources.options().name, "of-flag");
  EXPECT_EQ(sources.options().voters_max, 3);
  EXPECT_EQ(sources.options().expect, 2);
  EXPECT_EQ(sources.options().failover_after, NodeOptions().failover_after);
  EXPECT_EQ(sources.attributed("max-voters: out of range"), "RAM_MAX_VOTERS: out of range");
  EXPECT_EQ(sources.attributed("expect: 2 nodes"), "ram.toml, line 3: expect: 2 nodes");
  EXPECT_EQ(sources.attributed("--join: empty"), "--join: empty");
  EXPECT_EQ(sources.attributed("no option: here"), "no option: here");
}

TEST(ConfigFile, AWrongNameIsToldWithItsLineAndTheRightOne) {
  EXPECT_EQ(wrong_in("name = 'n1'\nmax_memory = '4GiB'"),
            "ram.toml, line 2: max_memory: there is no such option; write max-memory = \"4GiB\"");
  EXPECT_EQ(wrong_in("port = 6380"),
            "ram.toml, line 1: port: there is no such option; write listen = \"127.0.0.1:6380\"");
  EXPECT_EQ(wrong_in("\n\nrequire = 'secret'"),
            "ram.toml, line 3: require: there is no such option; ram serve --help lists all, "
            "without their dashes");
  EXPECT_EQ(wrong_in("zz = 1\naa = 1").substr(0, 20), "ram.toml, line 1: zz");
  EXPECT_NE(wrong_in("[limits]\nmax-memory = '4GiB'").find("no sections"), std::string::npos);
  EXPECT_NE(wrong_in("config = 'other.toml'").find("cannot include another"), std::string::npos);
}

TEST(ConfigFile, AWrongValueIsToldWithItsLineAndARightOne) {
  EXPECT_EQ(wrong_in("# mine\nmax-memory = '4gig'"),
            "ram.toml, line 2: max-memory: '4gig' is not a size; write for example 512MiB or 4GiB");
  EXPECT_EQ(wrong_in("name = 1.10"),
            "ram.toml, line 1: name: it must be a string; write name = \"...\"");
  EXPECT_NE(wrong_in("max-memory = ['4GiB']").find("it must be a string"), std::string::npos);
  EXPECT_NE(wrong_in("join = [['a:1']]").find("it must be a list"), std::string::npos);
  EXPECT_NE(wrong_in("join = []").find("is empty"), std::string::npos);
  EXPECT_NE(wrong_in("name = 2026-12-21").find("it must be a string"), std::string::npos);
}

TEST(ConfigFile, WhatIsNoTomlIsWrittenAsItWouldBe) {
  const std::pair<const char*, const char*> lines[] = {
      {"max-memory = 4GiB", "max-memory = \"4GiB\""},
      {"max-memory 4GiB # all", "max-memory = \"4GiB\""},
      {"listen: 127.0.0.1:6380", "listen = \"127.0.0.1:6380\""},
      {"join = [a:1, b:2]", "join = \"a:1, b:2\""},
      {"leases = off", "leases = \"off\""},
      {"listen = [::1]:6380", "listen = \"[::1]:6380\""},
      {R"(join = "a:1", "b:2")", "join = \"a:1, b:2\""},
      {"--max-voters 3", "max-voters = \"3\""},
      {"insecure", "insecure = \"true\""},
      {R"(tls-ca = "ca.pem";)", R"(tls-ca = "ca.pem")"},
      {R"(tls-ca = "a\q's")", R"(tls-ca = "a\\q's")"},
  };
  for (const auto& [line, right] : lines) {
    EXPECT_EQ(wrong_in("name = 'n1'\r\n" + std::string(line) + "\r\nexpect = 3\r\n"),
              "ram.toml, line 2: it is not valid TOML; write " + std::string(right));
    EXPECT_EQ(wrong_in(right), "");
  }
  EXPECT_NE(wrong_in("<xml>").find("line 1: it is not valid TOML: "), std::string::npos);
  EXPECT_EQ(wrong_in("\nname = 'a'\nexpect = 3\nname = 'b'\n"),
            "ram.toml, line 4: name is also set in line 2; remove one of them");
}

TEST(ConfigFile, TypographicSignsAreNamedAndLeftOutOfTheAdvice) {
  for (const char* line : {"name = \u00A0\"shop-one\"", "name\u00A0= \"shop-one\"",
                           "\u200Bname = \"shop-one\"", "name = \u201Cshop-one\u201D",
                           "name = \u201Eshop-one\u2019", "name = \"shop-one\"\u3000"}) {
    EXPECT_EQ(wrong_in(line),
              "ram.toml, line 1: it has a typographic space, quote or dash; type it again as "
              "name = \"shop-one\"");
  }
}

TEST(ConfigFile, GivesNoAdviceWhereTheValueIsUnclear) {
  for (const char* line : {R"(name = "shop" one)", R"(name: "a #b")"}) {
    EXPECT_TRUE(wrong_in(line).ends_with("a line is NAME = \"VALUE\"")) << wrong_in(line);
  }
}

TEST(ConfigFile, TranslatesTheLinesOfRedisConf) {
  const std::pair<const char*, const char*> lines[] = {
      {"maxmemory 100mb", R"(write max-memory = "100mb")"},
      {"maxmemory 1GB", R"(write max-memory = "1gb")"},  // a power of 1024 in Redis
      {"maxmemory 0", "it cannot be 0; leave it out"},
      {"maxmemory-policy volatile-ttl", R"(write when-full = "volatile-ttl")"},
      {"maxmemory-policy allkeys-random",
       "write refuse or expire-first or evict-oldest or allkeys-lru or allkeys-lfu or "
       "volatile-lru or volatile-lfu"},
      {"port 6380", R"(write listen = "127.0.0.1:6380")"},
      {"bind 127.0.0.1 -::1", R"(write listen = "HOST:PORT")"},
      {"requirepass hunter2", R"(write password-file = "FILE")"},
      {"loglevel notice", R"(write log-level = "notice")"},
      {"tls-cert-file /etc/r.pem", R"(write tls-cert = "/etc/r.pem")"},
      {"tls-auth-clients yes", R"(write tls-auth-clients = "yes")"},
      {"dir /var/lib/ram", R"(write data-dir = "/var/lib/ram")"},
      {"save 3600 1", "back up with ram dump"},
      {"appendonly = true", "back up with ram dump"}};
  for (const auto& [line, advice] : lines) {
    EXPECT_TRUE(wrong_in(line).ends_with(advice)) << wrong_in(line);
    const std::string_view text = advice;
    if (text.ends_with('"')) {
      EXPECT_EQ(wrong_in(text.substr(text.find(' '))), "");
    }
  }
}

TEST(ConfigFile, IsTakenAsEditorsSaveIt) {
  for (const char* text :
       {"", "\n", "# nothing", "\xef\xbb\xbfname = 'узел'\r\n", "name='a'\r\n\r\n", "name = 'a'"}) {
    EXPECT_EQ(wrong_in(text), "") << text;
  }
  using namespace std::string_literals;
  for (const std::string& text :
       {"\xff\xfe#\0\n\0a\0=\0"s, "\xfe\xff\0#\0\n\0a\0="s, "#\0\r\0a\0=\0"s, "#\ra="s}) {
    EXPECT_TRUE(wrong_in(text).starts_with("ram.toml, line 2: ")) << wrong_in(text);
  }
  EXPECT_EQ(wrong_in("a = 1\0"s), "ram.toml is not a text file: it contains zero bytes");
  EXPECT_EQ(wrong_in("name = 'a'\n# K\xf6ln"),
            "ram.toml, line 2: it is not valid UTF-8; save the file as UTF-8");
  // The deepest nesting that a line can have.
  std::string deep = "a";
  while (deep.size() < 4'000) deep += ".a";
  EXPECT_NE(wrong_in(deep + " = 1").find("no such option"), std::string::npos);
  EXPECT_EQ(wrong_in("\n" + deep + deep + " = 1"),
            "ram.toml, line 2: it is longer than 4 KiB; split a list over several lines");
}

TEST(ConfigFile, WhatIsNoFileIsSaid) {
  OptionSources sources;
  EXPECT_NE(read_config_file("/nowhere/ram.toml", sources).message().find("No such file"),
            std::string::npos);
  EXPECT_NE(read_config_file("/", sources).message().find("directory"), std::string::npos);
  EXPECT_NE(read_config_file("/dev/zero", sources).message().find("more than 65536 bytes"),
            std::string::npos);
}

// Checks the example's settings, and the defaults that it shows.
TEST(ConfigFile, TheExampleIsRight) {
  const std::string path = RAM_SOURCE_DIR "/examples/ram.toml";
  OptionSources sources;
  ASSERT_EQ(read_config_file(path, sources).message(), "");
  EXPECT_EQ(sources.options().join.size(), 3);
  std::ifstream file(path);
  std::string defaults;
  for (std::string line; std::getline(file, line);) {
    if (line.size() > 1 && line[0] == '#' && line[1] != ' ') defaults += line.substr(1) + "\n";
  }
  ASSERT_GT(std::ranges::count(defaults, '\n'), 5);
  OptionSources shown;
  ASSERT_EQ(read_config(defaults, path, shown).message(), "");
  for (const OptionRow& row : option_table()) {
    EXPECT_EQ(option_text(row, shown.options()), option_text(row, ServeOptions())) << row.name;
  }
}

}  // namespace
}  // namespace ram::cli
