#include "base/round_trips.h"

#include <gtest/gtest.h>

namespace ram {
namespace {

TEST(RoundTrips, ACommitThatSpansAFailoverDoesNotShortenLaterDeadlines) {
  using std::chrono::milliseconds;
  RoundTrips trips;
  trips.note(milliseconds(1));
  trips.note(milliseconds(800));
  EXPECT_EQ(trips.needed(milliseconds(1800)), milliseconds(100));
}

TEST(RoundTrips, ASlowNetworkDoes) {
  using std::chrono::milliseconds;
  RoundTrips trips;
  for (const int took : {1, 150, 150}) trips.note(milliseconds(took));
  EXPECT_EQ(trips.needed(milliseconds(1800)), milliseconds(600));
}

}  // namespace
}  // namespace ram
