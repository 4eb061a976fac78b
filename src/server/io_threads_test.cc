#include "server/io_threads.h"

#include <gtest/gtest.h>

#include <utility>

#include "base/limits.h"
#include "server/descriptors.h"

namespace ram::server {
namespace {

Resources with_cpus(size_t cpus) {
  return {.cpus = cpus,
          .memory = {.bytes = uint64_t{64} << 30, .whose = "this machine"},
          .descriptors = 1'024};
}

TEST(IoThreads, LeaveOneCpuToTheNodeAndAreAtMostEightByDefault) {
  const std::pair<size_t, size_t> cases[] = {{1, 1}, {2, 1}, {3, 2}, {4, 3}, {9, 8}, {192, 8}};
  for (const auto& [cpus, threads] : cases) {
    EXPECT_EQ(io_threads_of({}, with_cpus(cpus)), threads) << cpus;
  }
}

TEST(IoThreads, NodesOnLoopbackShareTheCpus) {
  ServerOptions options;
  options.join = {"127.0.0.1:7371", "localhost:7372", "[::1]:7373"};
  EXPECT_EQ(io_threads_of(options, with_cpus(2)), 1U);
  EXPECT_EQ(io_threads_of(options, with_cpus(16)), 4U);
  options.join = {"10.0.0.1:7379", "10.0.0.2:7379", "10.0.0.3:7379"};
  EXPECT_EQ(io_threads_of(options, with_cpus(8)), 7U);
}

TEST(IoThreads, AreFewerWithLittleMemoryOrFewDescriptors) {
  Resources small = with_cpus(16);
  small.memory.bytes = uint64_t{512} << 20;
  EXPECT_EQ(io_threads_of({}, small), 2U);
  small.descriptors = 100;
  EXPECT_EQ(io_threads_of({}, small), 1U);
}

TEST(IoThreads, AChosenNumberStandsIfTheProcessCanStartIt) {
  ServerOptions options;
  options.io_threads = 20;
  Resources resources = with_cpus(1);
  EXPECT_EQ(io_threads_of(options, resources), 20U);
  EXPECT_TRUE(check_io_threads(20, resources).ok());
  resources.memory = {.bytes = uint64_t{256} << 20, .whose = "ulimit -v"};
  EXPECT_TRUE(check_io_threads(20, resources).message().ends_with("raise ulimit -v"));
  resources.descriptors = 8;
  EXPECT_TRUE(check_io_threads(2, resources).message().ends_with("raise ulimit -Hn"));
  EXPECT_TRUE(check_io_threads(1, resources).ok());
}

TEST(IoThreads, TakeTheirDescriptorsFromTheClients) {
  EXPECT_LT(client_share(descriptors_for(kClientsDefault), 8).taken, kClientsDefault);
  EXPECT_EQ(client_share(descriptors_for(kClientsDefault, 8), 8).taken, kClientsDefault);
}

}  // namespace
}  // namespace ram::server
