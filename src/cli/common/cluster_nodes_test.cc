#include "cli/common/cluster_nodes.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ram::cli {
namespace {

TEST(ClusterNodes, AReplicaLeadsToTheSlotsOfItsMaster) {
  const std::vector<ClusterNode> nodes = parse_cluster_nodes(
      "a 10.0.0.1:7000@17000,one.example master - 0 0 1 connected 0-99 200 16000-16383\n"
      "b ::1:7001@17001 myself,slave a 0 0 1 connected\n");
  ASSERT_EQ(own_master(nodes), nodes.data());
  EXPECT_EQ(nodes[0].address, "10.0.0.1:7000");
  EXPECT_EQ(list_slot_ranges(nodes[0].slots), "0-99 200-200 16000-16383");
  EXPECT_FALSE(nodes[0].is_resharding);
  EXPECT_EQ(nodes[1].address, "[::1]:7001");
  EXPECT_EQ(list_slot_ranges(nodes[1].slots), "none");
}

TEST(ClusterNodes, OnlyUnreachableMastersWithSlotsMakeAMinority) {
  const std::string two =
      "a :1@2 myself,master - 0 0 1 connected 0\nb :3@4 master,fail? - 0 0 2 disconnected 1\n";
  EXPECT_TRUE(is_in_minority(parse_cluster_nodes(two)));
  EXPECT_TRUE(is_in_minority(parse_cluster_nodes(two + "c :5@6 master,fail - 0 0 3 x 2\n")));
  EXPECT_FALSE(is_in_minority(parse_cluster_nodes(
      two + "c :5@6 master,nofailover - 0 0 3 x 2\nd :7@8 slave,fail a 0 0 1 x\n")));
  EXPECT_FALSE(is_in_minority({}));
}

TEST(ClusterNodes, OnlyValidRangesCount) {
  const std::vector<ClusterNode> nodes = parse_cluster_nodes(
      "a :7000@1 myself,master - 0 0 1 connected 5-4 0-16384 -1 x 65536 7-8 [9-<-b]\nshort\n");
  EXPECT_EQ(list_slot_ranges(nodes[0].slots), "7-8");
  EXPECT_TRUE(nodes[0].is_resharding);
  EXPECT_EQ(own_master(parse_cluster_nodes("b :1@2 myself,slave gone 0 0 1 connected")), nullptr);
}

}  // namespace
}  // namespace ram::cli
