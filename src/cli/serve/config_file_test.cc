#include "cli/serve/config_file.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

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

TEST(ConfigFile, TypographicSignsAreNamed) {
  const std::pair<const char*, std::string> lines[] = {
      {"name = \u00A0\"shop-one\"", "a no-break space"},
      {"\u200Bname = \"shop-one\"", "a zero-width character"},
      {"name = \u201Cshop-one\u201D", "a typographic quote"},
      {"name = \"shop-one\"\u3000", "a typographic space"},
      {"max\u2013voters = 3", "a typographic dash"},
      {"name \uFF1D \"shop-one\"", "a fullwidth character"}};
  for (const auto& [line, cause] : lines) {
    EXPECT_EQ(wrong_in(line), "ram.toml, line 1: it has " + cause +
                                  "; type it again in ASCII, as NAME = \"VALUE\"");
  }
  EXPECT_EQ(wrong_in("name = shop # Zo\u00EB\u2019s"),
            "ram.toml, line 1: it is not valid TOML; write name = \"shop\"");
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
      {"unixsocket /run/redis/redis-server.sock", "the loopback address, 127.0.0.1:6379"},
      {"tcp-backlog 511", "remove it, or find ram's own in ram serve --help"},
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

// The settings of Debian 12's /etc/redis/redis.conf, which has 106,604 bytes with its comments.
constexpr std::string_view kDebianSettings = R"(
    bind 127.0.0.1 -::1; protected-mode yes; port 6379; tcp-backlog 511; timeout 0;
    tcp-keepalive 300; daemonize yes; pidfile /run/redis/redis-server.pid; loglevel notice;
    logfile /var/log/redis/redis-server.log; databases 16; always-show-logo no;
    set-proc-title yes; proc-title-template "{title} {listen-addr} {server-mode}";
    stop-writes-on-bgsave-error yes; rdbcompression yes; rdbchecksum yes; dbfilename dump.rdb;
    rdb-del-sync-files no; dir /var/lib/redis; replica-serve-stale-data yes;
    replica-read-only yes; repl-diskless-sync yes; repl-diskless-sync-delay 5;
    repl-diskless-sync-max-replicas 0; repl-diskless-load disabled; repl-disable-tcp-nodelay no;
    replica-priority 100; acllog-max-len 128; lazyfree-lazy-eviction no;
    lazyfree-lazy-expire no; lazyfree-lazy-server-del no; replica-lazy-flush no;
    lazyfree-lazy-user-del no; lazyfree-lazy-user-flush no; oom-score-adj no;
    oom-score-adj-values 0 200 800; disable-thp yes; appendonly no;
    appendfilename "appendonly.aof"; appenddirname "appendonlydir"; appendfsync everysec;
    no-appendfsync-on-rewrite no; auto-aof-rewrite-percentage 100;
    auto-aof-rewrite-min-size 64mb; aof-load-truncated yes; aof-use-rdb-preamble yes;
    aof-timestamp-enabled no; slowlog-log-slower-than 10000; slowlog-max-len 128;
    latency-monitor-threshold 0; notify-keyspace-events ""; hash-max-listpack-entries 512;
    hash-max-listpack-value 64; list-max-listpack-size -2; list-compress-depth 0;
    set-max-intset-entries 512; zset-max-listpack-entries 128; zset-max-listpack-value 64;
    hll-sparse-max-bytes 3000; stream-node-max-bytes 4096; stream-node-max-entries 100;
    activerehashing yes; client-output-buffer-limit normal 0 0 0;
    client-output-buffer-limit replica 256mb 64mb 60;
    client-output-buffer-limit pubsub 32mb 8mb 60; hz 10; dynamic-hz yes;
    aof-rewrite-incremental-fsync yes; rdb-save-incremental-fsync yes; jemalloc-bg-thread yes;)";

TEST(ConfigFile, FollowingTheAdviceTurnsDebiansRedisConfIntoAValidFile) {
  std::vector<std::string> lines;
  std::istringstream settings{std::string(kDebianSettings)};
  for (std::string setting; std::getline(settings >> std::ws, setting, ';');) {
    lines.insert(lines.end(), 20, "# " + std::string(73, 'c'));
    lines.push_back(setting);
  }
  const std::string path = testing::TempDir() + "redis-" + std::to_string(getpid()) + ".conf";
  const auto save_and_read = [&] {
    std::ofstream file(path);
    for (const std::string& line : lines) file << line << '\n';
    file.close();
    OptionSources sources;
    return read_config_file(path, sources).message();
  };
  std::string wrong = save_and_read();
  EXPECT_GE(std::filesystem::file_size(path), 106'604);
  EXPECT_EQ(wrong, path +
                       ", line 21: bind: there is no such option; write listen = \"HOST:PORT\". "
                       "This looks like a redis.conf, and ram needs few of its settings: start "
                       "with an empty file, and add only those that you have changed");
  for (int edits = 0; !wrong.empty(); wrong = save_and_read()) {
    ASSERT_LT(++edits, 100) << wrong;
    std::string& line = lines.at(std::stoul(wrong.substr(path.size() + strlen(", line "))) - 1);
    if (const size_t at = wrong.find("; write "); at != std::string::npos) {
      line = wrong.substr(0, wrong.rfind('"') + 1).substr(at + strlen("; write "));
    } else {
      ASSERT_TRUE(wrong.find("remove ") != std::string::npos || wrong.ends_with("CONFIG SET") ||
                  wrong.find("CONFIG SET.") != std::string::npos)
          << wrong;
      line.clear();
    }
  }
  std::filesystem::remove(path);
}

TEST(ConfigFile, IsTakenAsEditorsSaveIt) {
  for (const char* text :
       {"", "\n", "# nothing", "\xef\xbb\xbfname = 'узел'\r\n", "name='a'\r\n\r\n", "name = 'a'"}) {
    EXPECT_EQ(wrong_in(text), "") << text;
  }
  using namespace std::string_literals;
  EXPECT_TRUE(wrong_in("#\ra=").starts_with("ram.toml, line 2: "));
  EXPECT_EQ(wrong_in("\xff\xfe#\0\n\0"s),
            "ram.toml begins with the byte order mark of UTF-16; save it as UTF-8");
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
  EXPECT_NE(read_config_file("/dev/zero", sources).message().find("more than 1048576 bytes"),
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
