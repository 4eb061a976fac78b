#include "rooms.h"

#include <gtest/gtest.h>
#include <ram/local_cluster.h>

TEST(Rooms, ABookingSurvivesTheLeader) {
  ram::LocalCluster cluster = *ram::LocalCluster::start(3);
  const size_t leader = *cluster.leader();
  const Rooms first = *Rooms::open(cluster[leader]);
  const Rooms second = *Rooms::open(cluster[(leader + 1) % cluster.size()]);

  const ram::Status booked = first.book("blue", 9, 11, {"ann", 4});
  ASSERT_TRUE(booked.ok()) << booked;
  cluster.kill(leader);

  EXPECT_EQ(second.book("blue", 10, 12, {"bob", 2}).text(), "invalid: taken by ann");
  EXPECT_EQ(second.list("blue").size(), 2U);
}
