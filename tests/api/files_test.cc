// A program that opens as many files as it may, with a node in it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

#include "base/testing/test_file_limit.h"
#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;
using namespace ram::testing;

TEST(Files, ANodeGoesOnWhenItsProgramHasUsedThemUp) {
  TestCluster cluster(1);
  const std::string address = cluster[0].address();
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int stranger = ::socket(AF_INET, SOCK_STREAM, 0);
  ASSERT_GE(stranger, 0);
  {
    const FileLimit no_files(0);
    ASSERT_EQ(::connect(stranger, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
    ASSERT_TRUE(eventually([&] { return cluster.log().contain("cannot accept connections"); }));
    const Result<uint64_t> put = cluster[0].table("t").put("sky", "blue");
    EXPECT_TRUE(put.ok()) << put.status().message();
    EXPECT_THAT(cluster[0].table("t").get("sky").value(), Optional(std::string("blue")));
  }
  ::close(stranger);
}

TEST(Files, ANodeThatFindsNoneSaysSo) {
  const FileLimit no_files(0);
  const auto node = Node::start({.cluster_listen = "127.0.0.1:0"});
  ASSERT_FALSE(node.ok());
  EXPECT_EQ(node.status().code(), Code::kUnavailable);
  EXPECT_THAT(node.status().message(), HasSubstr("ulimit -n"));
}

}  // namespace
}  // namespace ram
