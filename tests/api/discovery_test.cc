// Nodes that get their join list and their secret from the program that embeds them.

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram::testing {
namespace {

class Discovery : public ::testing::Test {
 protected:
  NodeOptions waiting(const std::string& name) {
    NodeOptions options;
    options.name = name;
    options.cluster_listen = "127.0.0.1:0";
    options.wait_for_join = true;
    options.cluster_secret = std::string(32, 's');
    options.log = log_.sink(name);
    return options;
  }
  static std::unique_ptr<Node> start(NodeOptions options) {
    Result<std::unique_ptr<Node>> node = Node::start(std::move(options));
    EXPECT_TRUE(node.ok()) << node.status().message();
    return std::move(*node);
  }
  std::unique_ptr<Node> start_alone(const std::string& name) {
    std::unique_ptr<Node> node = start(waiting(name));
    EXPECT_TRUE(node->set_join({node->address()}).ok());
    EXPECT_TRUE(node->wait_until_ok(kPatience).ok());
    return node;
  }

 private:
  LogLines log_;
};

TEST_F(Discovery, NodesWaitForTheirListAndThenBootstrapTogether) {
  const auto a = start(waiting("a"));
  const auto b = start(waiting("b"));
  EXPECT_EQ(a->status()->cluster, "");
  EXPECT_EQ(a->status()->waiting_for, "a join list");
  EXPECT_EQ(a->table("t").put("k", "v").status().code(), Code::kJoining);

  const std::vector<std::string> list = {a->address(), b->address()};
  ASSERT_TRUE(a->set_join(list).ok());
  ASSERT_TRUE(b->set_join(list).ok());
  ASSERT_TRUE(a->wait_until_ok(kPatience).ok());
  ASSERT_TRUE(b->wait_until_ok(kPatience).ok());
  EXPECT_EQ(a->status()->cluster, b->status()->cluster);
}

TEST_F(Discovery, ANewListReplacesOneThatLeadsNowhere) {
  const auto member = start_alone("member");
  ASSERT_TRUE(member->table("t").put("k", "v").ok());
  const auto idle = start(waiting("idle"));
  const auto joiner = start(waiting("joiner"));
  ASSERT_TRUE(joiner->set_join({idle->address()}).ok());
  ASSERT_TRUE(eventually([&] { return joiner->status()->waiting_for != "a join list"; }));

  ASSERT_TRUE(joiner->set_join({member->address()}).ok());
  ASSERT_TRUE(joiner->wait_until_ok(kPatience).ok());
  EXPECT_EQ(*joiner->table("t").get("k"), "v");
  EXPECT_EQ(idle->status()->cluster, "");
}

TEST_F(Discovery, AMemberKeepsItsClusterAndData) {
  const auto a = start_alone("a");
  const auto b = start_alone("b");
  ASSERT_TRUE(a->table("t").put("k", "v").ok());
  const uint64_t incarnation = a->status()->id;
  ASSERT_TRUE(a->set_join({b->address()}).ok());
  ASSERT_TRUE(a->table("t").put("later", "v").ok());
  EXPECT_EQ(a->status()->id, incarnation);
  EXPECT_EQ(*a->table("t").get("k"), "v");
}

TEST_F(Discovery, BadListsAndStoppedNodesAreRefused) {
  const auto node = start(waiting("a"));
  EXPECT_EQ(node->set_join({"no port"}).code(), Code::kInvalid);
  EXPECT_EQ(node->set_join({"127.0.0.1:0"}).code(), Code::kInvalid);
  ASSERT_TRUE(node->stop().ok());
  EXPECT_EQ(node->set_join({node->address()}).code(), Code::kUnavailable);
}

TEST_F(Discovery, ASecretInMemoryMatchesTheSameSecretInAFileAndNoOther) {
  const auto member = start_alone("member");
  NodeOptions stranger_options = waiting("stranger");
  stranger_options.cluster_secret = std::string(32, 'x');
  stranger_options.join = {member->address()};
  const auto stranger = start(stranger_options);
  EXPECT_TRUE(eventually(
      [&] { return stranger->status()->waiting_for.find("secret") != std::string::npos; }));

  NodeOptions options = waiting("friend");
  options.join = {member->address()};
  options.cluster_secret_file = ::testing::TempDir() + "ram-secret-" + member->address();
  std::ofstream(options.cluster_secret_file) << options.cluster_secret << '\n';
  EXPECT_EQ(Node::start(options).status().code(), Code::kInvalid);  // both are set
  options.cluster_secret.clear();
  EXPECT_TRUE(start(options)->wait_until_ok(kPatience).ok());
  std::filesystem::remove(options.cluster_secret_file);
  EXPECT_EQ(stranger->status()->cluster, "");
}

TEST_F(Discovery, AShortSecretIsRefused) {
  NodeOptions options = waiting("a");
  options.cluster_secret = "short";
  EXPECT_EQ(Node::start(options).status().code(), Code::kInvalid);
}

}  // namespace
}  // namespace ram::testing
