#include "cli/serve/environment.h"

#include <gtest/gtest.h>

namespace ram::cli {
namespace {

using Names = std::vector<std::string>;

struct Read {
  explicit Read(std::vector<const char*> variables) {
    variables.push_back(nullptr);
    wrong = read_environment(variables.data(), sources, unknown).message();
  }
  OptionSources sources;
  Names unknown;
  std::string wrong;
};

TEST(Environment, HasEveryOptionUnderTheNameOfItsFlag) {
  const Read read({"HOME=/", "RAM_MAX_MEMORY=64MiB", "RAM_NAME=a=b", "RAM_INSECURE=1"});
  EXPECT_EQ(read.wrong, "");
  EXPECT_EQ(read.sources.options().memory_bytes_max, size_t{64} << 20);
  EXPECT_EQ(read.sources.options().name, "a=b");
  EXPECT_TRUE(read.sources.options().insecure);
  EXPECT_EQ(read.unknown, Names());
}

TEST(Environment, AWrongValueIsReportedWithItsVariable) {
  EXPECT_TRUE(
      Read({"RAM_MAX_MEMORY=4gig"}).wrong.starts_with("RAM_MAX_MEMORY: '4gig' is not a size; "));
  // Otherwise a node whose join list was left unset would form a cluster of one.
  EXPECT_TRUE(Read({"RAM_JOIN="}).wrong.starts_with("RAM_JOIN: '' is empty; "));
}

TEST(Environment, ASlipOfTheFingerIsNoSilentDefault) {
  EXPECT_EQ(Read({"RAM_PASSWORD=geheim"}).wrong,
            "RAM_PASSWORD: secrets are read from files; set RAM_PASSWORD_FILE to the file's path");
  EXPECT_EQ(Read({"RAM_CLUSTER_SECRET=geheim"}).wrong,
            "RAM_CLUSTER_SECRET: secrets are read from files; set RAM_CLUSTER_SECRET_FILE to the "
            "file's path");
  EXPECT_EQ(Read({"RAM_JION=a:1"}).wrong, "RAM_JION: there is no such variable; write RAM_JOIN");
  EXPECT_EQ(Read({"RAM_MAXMEMORY=1GiB"}).wrong,
            "RAM_MAXMEMORY: there is no such variable; write RAM_MAX_MEMORY");
}

TEST(Environment, AFormerNameSetsItsOptionUnlessBothAreGiven) {
  EXPECT_EQ(Read({"RAM_BOOTSTRAP_FROM=a"}).sources.options().found_from, "a");
  EXPECT_EQ(Read({"RAM_FOUND_FROM=a"}).sources.options().found_from, "a");
  EXPECT_EQ(Read({"RAM_FOUND_FROM=a", "RAM_BOOTSTRAP_FROM=b"}).wrong,
            "RAM_BOOTSTRAP_FROM: RAM_FOUND_FROM sets the same option; unset one of them");
}

TEST(Environment, WhatIsMeantForOthersIsLetBe) {
  const Read read({"RAM_PASSWORD_FILE=/dev/null", "RAM_CLIENTS_SERVICE_HOST=10.0.0.7",
                   "RAM_CLIENTS_SERVICE_PORT_CLIENTS=6379", "RAM_PORT=tcp://10.0.0.7:6379",
                   "RAM_PORT_6379_TCP_ADDR=10.0.0.7", "RAMDISK=1", "ram_name=x"});
  EXPECT_EQ(read.wrong, "");
  EXPECT_EQ(read.unknown, Names());
  EXPECT_EQ(Read({"RAM_LIBRAFT_SOURCE=raft.tar.gz", "RAM_LUA_SOURCE=lua"}).unknown, Names());
  EXPECT_EQ(Read({"RAM_PORT=6380", "RAM_URL=redis://a"}).unknown, Names({"RAM_PORT", "RAM_URL"}));
}

}  // namespace
}  // namespace ram::cli
