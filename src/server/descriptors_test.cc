#include "server/descriptors.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>

namespace ram::server {
namespace {

// What it may open, and what it may allow itself; put back at the end.
class Descriptors : public testing::Test {
 protected:
  Descriptors() { EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before_), 0); }
  ~Descriptors() override { EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before_), 0); }
  static uint64_t now() {
    rlimit limit{};
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
    return limit.rlim_cur;
  }
  void lower_to(uint64_t soft) const {
    const rlimit low{.rlim_cur = soft, .rlim_max = before_.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  }
  rlimit before_{};
};

TEST_F(Descriptors, AreRaisedToWhatIsWanted) {
  lower_to(64);
  EXPECT_EQ(raise_descriptors(128), 128U);
  EXPECT_EQ(now(), 128U);
}

TEST_F(Descriptors, AreNeverLowered) {
  lower_to(64);
  EXPECT_EQ(raise_descriptors(32), 64U);
  EXPECT_EQ(now(), 64U);
}

// Other systems may have no hard limit.
#ifdef __linux__
TEST_F(Descriptors, StopAtWhatTheSystemAllows) {
  ASSERT_NE(before_.rlim_max, RLIM_INFINITY);
  lower_to(64);
  EXPECT_EQ(raise_descriptors(before_.rlim_max + 1), before_.rlim_max);
}
#endif

TEST(ClientShare, IsWholeWhereAllIsThatIsWanted) {
  for (const size_t clients : {kClientsDefault, size_t{1'000'000}}) {
    EXPECT_EQ(client_share(descriptors_for(clients)).taken, clients);
    EXPECT_EQ(client_share(descriptors_for(clients)).rejected, kClientsRejectedMax);
    EXPECT_EQ(client_share(descriptors_for(clients) - 1).taken, clients - 1);
  }
  EXPECT_GT(client_share(RLIM_INFINITY).taken, size_t{INT32_MAX});
  EXPECT_GE(client_share(20'000, /*io_threads=*/8).taken, 19'000U);
}

TEST(ClientShare, IsEnoughWithTheDescriptorsThatAnyNumberAsksFor) {
  for (size_t clients = 1; clients < 4'000; ++clients) {
    ASSERT_GE(client_share(descriptors_for(clients, 3), 3).taken, clients);
  }
}

TEST(ClientShare, LeavesTheReserveOrHalf) {
  uint64_t taken_of_less = 0;
  for (uint64_t descriptors = 2 * kClientsMin; descriptors <= 12'000; ++descriptors) {
    const ClientShare share = client_share(descriptors);
    const uint64_t left = descriptors - share.taken - share.rejected;
    ASSERT_GE(left, std::min<uint64_t>(kDescriptorsReserved, descriptors / 2)) << descriptors;
    ASSERT_GE(share.taken, taken_of_less) << descriptors;
    taken_of_less = share.taken;
  }
}

TEST(ClientShare, OfAFewIsHalfLessThoseToBeRefused) {
  EXPECT_EQ(client_share(256).taken, 112U);
  EXPECT_EQ(client_share(256).rejected, 16U);
}

TEST(ClientShare, IsAFewHoweverLittleThereIs) {
  for (const uint64_t descriptors : {0U, 1U, 8U}) {
    EXPECT_EQ(client_share(descriptors).taken, kClientsMin);
  }
}

}  // namespace
}  // namespace ram::server
