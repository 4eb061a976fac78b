// --adopt-options: only a cluster's sole member replaces the options that are fixed at bootstrap.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "node/membership/fixed_options.h"
#include "sim/plays/test_play.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim::fixed_options {
namespace {

using namespace std::chrono_literals;

constexpr Duration kNewFailover = 700ms;

void restart_to_adopt(Place& place, Duration owner_timeout = 5s) {
  place.crash();
  place.set_options([owner_timeout](node::CoreOptions& options) {
    options.adopt_options = true;
    options.server_status = [] { return ServerStatus(); };  // so its owners may outlive it
    options.parameters.failover_after = kNewFailover;
    options.parameters.owner_timeout = owner_timeout;
  });
  place.start();
}

void restart_without_the_flag(Place& place) {
  place.crash();
  place.set_options(nullptr);
  place.start();
}

Duration failover_of(const Place& place) {
  return place.core().node().timeouts().failover_after;
}

bool has_lock(const Place& place) {
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table("locks");
  return table != nullptr && reading.find(*table, reading.store().key("lock")) != nullptr;
}

Owner take_lock(Place& place) {
  Owner owner = place.owners().begin(nullptr);
  std::string edits;
  value::encode(edits, {.kind = value::OperationKind::kPut, .table = "locks", .key = "lock"});
  const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                            .table = "locks",
                                            .key = "lock",
                                            .owner = owners::Owners::number_of(owner)});
  place.deliver([edits, level](node::NodeCore& core, Instant now) {
    core.submit(now, value::encode_transaction(0, {}, 2, edits, level), kNever,
                [](const Status&, const value::Reply*) {});
  });
  return owner;
}

TEST(FixedOptions, AnOnlyMemberAdoptsThemForGoodAndPassesThemOn) {
  Script s(1, Script::durable(1, 1));
  ASSERT_TRUE(s.found(1));
  ASSERT_TRUE(s.written(s.at(0), "key", "value"));
  restart_to_adopt(s.at(0));
  ASSERT_TRUE(s.settle());
  ASSERT_TRUE(s.written(s.at(0), "other", "value"));
  restart_without_the_flag(s.at(0));
  s.at(1).start();
  ASSERT_TRUE(s.settle());
  EXPECT_EQ(failover_of(s.at(0)), kNewFailover) << "the options are not stored";
  EXPECT_EQ(failover_of(s.at(1)), kNewFailover);
  s.expect_value("key", "value");
  EXPECT_EQ(s.failure(), "");
}

TEST(FixedOptions, OneOfSeveralMembersKeepsTheClusters) {
  Script s(1, Script::durable());
  ASSERT_TRUE(s.found() && s.settle());
  restart_to_adopt(s.at(0));
  ASSERT_TRUE(s.settle());
  EXPECT_EQ(failover_of(s.at(0)), failover_of(s.at(1))) << "two members have different times";
  EXPECT_NE(
      node::ignored_options_note(s.at(0).core().node())
          .find("--adopt-options had no effect, because this node did not restart as the only"),
      std::string::npos);
  EXPECT_EQ(s.failure(), "");
}

TEST(FixedOptions, FormerOwnersKeepTheLongerTimeoutAndJoinersWait) {
  Swarm swarm = Script::durable(1, 1);
  swarm.parameters.owner_timeout = 20s;
  Script s(1, swarm);
  Place& node = s.at(0);
  ASSERT_TRUE(s.found(1));
  const Owner owner = take_lock(node);
  ASSERT_TRUE(s.pass_until([&] { return has_lock(node); }));
  restart_to_adopt(node, 2s);
  s.at(1).start();
  s.pass(10s);
  ASSERT_TRUE(has_lock(node)) << "a lock was freed early";
  ASSERT_EQ(node.core().replica()->latest().servers.size(), 1U) << "it was admitted too soon";
  ASSERT_TRUE(s.pass_until([&] { return !has_lock(node); }));
  ASSERT_TRUE(s.settle());
  EXPECT_EQ(s.at(1).core().node().parameters().owner_timeout, 2s);
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::fixed_options
