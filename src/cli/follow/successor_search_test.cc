#include "cli/follow/successor_search.h"

#include <gtest/gtest.h>

#include <string>

namespace ram::cli {
namespace {
namespace succession {

SourceState started(const std::string& id, const std::string& previous_id = "") {
  SourceState state;
  state.run_id = "master " + id;
  state.id = id;
  state.previous_id = previous_id;
  return state;
}

SourceState promoted(const std::string& id, const std::string& previous_id) {
  SourceState state = started(id, previous_id);
  state.was_replica = true;
  return state;
}

SourceState replica_of(SourceState master) {
  master.run_id += "'s replica";
  master.is_replica = master.was_replica = true;
  return master;
}

TEST(SuccessorSearch, APromotionReplacesTheMasterAlsoAfterItsRestart) {
  for (const SourceState& source : {started("a"), started("z", "a")}) {
    EXPECT_TRUE(has_replaced(promoted("b", "a"), source));
    EXPECT_TRUE(has_replaced(replica_of(promoted("b", "a")), source));
    EXPECT_TRUE(has_replaced(promoted("c", "b"), source)) << "after two failovers";
  }
  EXPECT_TRUE(has_replaced(promoted("b", "a"), started("z"))) << "it has restarted with an AOF";
}

TEST(SuccessorSearch, NoOtherServerReplacesTheSource) {
  const SourceState source = promoted("b", "a");
  for (const SourceState& other :
       {source, replica_of(source), promoted("a", "older"), replica_of(started("a")),
        started("z", "a"), replica_of(started("z", "a")), started("unrelated"),
        replica_of(started("unrelated"))}) {
    EXPECT_FALSE(has_replaced(other, source)) << other.run_id;
  }
  EXPECT_FALSE(has_replaced(started("unrelated"), started("a")));
}

}  // namespace succession
}  // namespace
}  // namespace ram::cli
