// Copies that have the name and the advertised address of their original.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "sim/plays/test_play.h"

namespace ram::sim::clone_plays {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

std::string reason(const Place& place, HealthCode code) {
  for (const HealthReason& one : place.status().reasons) {
    if (one.code == code) return one.text;
  }
  return "";
}

bool is_marked(const Place& place) {
  return std::ranges::any_of(place.disk().files(),
                             [](const std::string& name) { return name.starts_with("copy-"); });
}

// Who finds a clone out. It needs the members if its own resolver hides its original.
enum class FoundBy : uint8_t { kItself, kMembers };

// The last place is a clone of the first, and has found that.
class Cloned : public Script {
 public:
  explicit Cloned(size_t founders = 3, FoundBy found_by = FoundBy::kItself)
      : Script(1, durable(founders, 1)), last_(founders) {
    EXPECT_TRUE(found(founders) && settle() && written(original(), "key", "old"));
    pass(1s);
    allow_copy_of(original());
    clone().disk().restore(original().disk().copy());
    clone().set_address(original().address());
    clone().set_join(original().join());
    network().set_clone(last_, 0);
    if (found_by == FoundBy::kMembers) {
      network().resolve_own_address_to_itself(last_);
      network().cut(last_, 0);
    }
    clone().start();
    EXPECT_TRUE(pass_until([this] { return is_withheld(); }, 2s)) << "a clone does not report that";
  }
  Cloned(const Cloned&) = delete;
  ~Cloned() { EXPECT_EQ(failure(), ""); }

  Place& original() { return at(0); }
  Place& clone() { return at(last_); }
  bool is_withheld() { return !reason(clone(), HealthCode::kCopy).empty(); }

 private:
  const size_t last_;
};

TEST(Clones, BothNodesSaySo) {
  for (const size_t founders : {1U, 3U}) {
    Cloned s(founders);
    EXPECT_THAT(reason(s.clone(), HealthCode::kCopy),
                HasSubstr("a copy of node1, which has answered at this node's own advertised"));
    EXPECT_THAT(reason(s.original(), HealthCode::kSameName), HasSubstr("a copy of this node"));
    EXPECT_EQ(s.original().status().state, NodeState::kOk);
  }
}

TEST(Clones, ItStaysOutAfterAPowerCutWhileItsOriginalIsDown) {
  Cloned s;
  size_t frames = 0;
  s.lose([&](size_t from, size_t, const node::Frame&) {
    frames += from == s.clone().number() ? 1U : 0U;
    return false;
  });
  s.original().crash();
  s.clone().lose_power();
  s.clone().start();
  s.pass(10s);
  EXPECT_TRUE(s.is_withheld()) << "a clone forgets what it is";
  EXPECT_EQ(frames, 0U);
  s.lose(nullptr);
}

TEST(Clones, TheMembersKeepOutOneThatReachesItself) {
  Cloned s(3, FoundBy::kMembers);
  const NodeId member = s.original().member();
  s.original().crash();
  s.clone().lose_power();
  s.clone().start();
  s.pass(10s);
  EXPECT_THAT(reason(s.clone(), HealthCode::kCopy), HasSubstr("on an empty data directory"))
      << "a clone that the members have refused gets in";
  s.original().start();
  ASSERT_TRUE(s.pass_until([&] { return s.original().status().state == NodeState::kOk; }));
  EXPECT_EQ(s.original().member(), member);
}

TEST(Clones, OneThatTheMembersHaveRefusedReplacesItsOriginalOnceItIsEmptied) {
  Cloned s(3, FoundBy::kMembers);
  s.original().crash();
  s.clone().crash();
  s.clone().disk().wipe();
  s.network().mend_all();
  s.network().add_address(s.clone().address(), s.clone().number());
  s.clone().start();
  EXPECT_TRUE(s.pass_until([&] { return s.clone().status().state == NodeState::kOk; }, 20s));
  s.expect_value("key", "old");
}

TEST(Clones, ItStartsOnceItsAddressLeadsToIt) {
  Cloned s;
  s.original().crash();
  s.network().add_address(s.clone().address(), s.clone().number());
  s.expect_value("key", "old");
  EXPECT_FALSE(is_marked(s.clone()));
}

TEST(Clones, ANewAdvertisedAddressEndsTheFinding) {
  Cloned s;
  s.original().crash();
  s.clone().crash();
  s.network().set_clone(s.clone().number(), std::nullopt);
  s.clone().set_address("moved:7000");
  s.clone().start();
  s.expect_value("key", "old");
  EXPECT_FALSE(is_marked(s.clone()));
}

TEST(Clones, ANodeWhoseAddressDoesNotAnswerItRestartsAsQuickly) {
  Script s(1, Script::durable());
  ASSERT_TRUE(s.found() && s.settle());
  Place& node = s.other(0, {&s.leader()});
  node.crash();
  s.network().hide_own_addresses();
  node.start();
  EXPECT_TRUE(s.pass_until([&] { return node.core().replica() != nullptr; }, 200ms));
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::clone_plays
