#include "node/membership/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

using consensus::Role;
using testing::HasSubstr;

// Of five voters and a standby, ids 1 to 6; the first asks, with 10 entries of term 3.
Recovery recovery(bool others_are_dead, std::string complete_until = "noon",
                  std::map<Term, LogIndex> since = {}) {
  Recovery::Self self{NodeId(1),       Term(3), LogIndex(10), {}, std::move(complete_until),
                      std::move(since)};
  for (uint64_t id = 1; id <= 6; ++id) {
    self.members.servers.push_back({NodeId(id),
                                    encode_description({"n" + std::to_string(id), "h:1", "", "1"}),
                                    id == 6 ? Role::kStandby : Role::kVoter});
  }
  return Recovery(Nonce(7), std::move(self), others_are_dead, Instant(), {});
}

RecoveryAnswer has(Term term, LogIndex last) {
  return {.nonce = Nonce(7), .last_term = term, .last = last};
}

TEST(Recovery, GoesOnWhenTheOthersAreDead) {
  Recovery alone = recovery(true);
  EXPECT_TRUE(alone.verdict().ok());
  EXPECT_EQ(alone.missing(), "n2, n3, n4, n5, n6");
  alone.on_answer(NodeId(6), has(Term(3), LogIndex(10)));
  alone.on_answer(NodeId(2), has(Term(2), LogIndex(99)));
  EXPECT_TRUE(alone.verdict().ok()) << alone.verdict().message();
  EXPECT_EQ(alone.missing(), "n3, n4, n5");
}

TEST(Recovery, WithoutTheOperatorsWordItSaysWhatIsAtStake) {
  Recovery asked = recovery(false);
  asked.on_answer(NodeId(2), has(Term(3), LogIndex(10)));
  const Status verdict = asked.verdict();
  EXPECT_EQ(verdict.code(), Code::kInvalid);
  EXPECT_THAT(verdict.message(), HasSubstr("missing: n3, n4, n5, n6;"));
  EXPECT_THAT(verdict.message(), HasSubstr("until noon"));
  EXPECT_THAT(recovery(false, "").verdict().message(), HasSubstr("is not known"));
}

TEST(Recovery, ASurvivorWithMoreIsNamed) {
  for (const RecoveryAnswer& more : {has(Term(3), LogIndex(11)), has(Term(4), LogIndex(1))}) {
    Recovery asked = recovery(true);
    asked.on_answer(NodeId(3), more);
    EXPECT_THAT(asked.verdict().message(), HasSubstr("n3 has more of the log"));
  }
}

TEST(Recovery, IsRefusedWhereTheClusterLives) {
  Recovery led = recovery(true);
  led.on_answer(NodeId(3), {.nonce = Nonce(7), .quorum = true, .last_term = Term(1)});
  EXPECT_THAT(led.verdict().message(), HasSubstr("n3 has a leader"));
  Recovery majority = recovery(true);
  majority.on_answer(NodeId(3), has(Term(3), LogIndex(10)));
  majority.on_answer(NodeId(4), has(Term(3), LogIndex(10)));
  EXPECT_THAT(majority.verdict().message(), HasSubstr("3 of 5 voters are there"));
  Recovery again = recovery(true);
  again.on_answer(NodeId(3), {.nonce = Nonce(7), .recovered = true});
  EXPECT_THAT(again.verdict().message(), HasSubstr("n3 was recovered already"));
}

TEST(Recovery, OfTwoThatHaveAsMuchTheLowerIdGoesOn) {
  RecoveryAnswer other = has(Term(3), LogIndex(10));
  other.recovering = true;
  Recovery first = recovery(true);
  first.on_answer(NodeId(2), other);
  EXPECT_TRUE(first.verdict().ok());
  Recovery second({Nonce(7), {NodeId(2), Term(3), LogIndex(10), {}, ""}, true, Instant(), {}});
  second.on_answer(NodeId(1), other);
  EXPECT_THAT(second.verdict().message(), HasSubstr("is being recovered"));
}

// By an entry that another survivor may lack: that one does not ask it, and goes on by itself.
TEST(Recovery, WhoMayNotBeAMemberYetGoesOnIfTheOthersKnowIt) {
  const std::map<Term, LogIndex> since = {{Term(2), LogIndex(8)}, {Term(3), LogIndex(10)}};
  Recovery alone = recovery(true, "", since);
  EXPECT_TRUE(alone.verdict().ok()) << alone.verdict().message();
  for (const RecoveryAnswer& aware :
       {has(Term(2), LogIndex(8)), has(Term(2), LogIndex(12)), has(Term(3), LogIndex(10))}) {
    Recovery newcomer = recovery(true, "", since);
    newcomer.on_answer(NodeId(2), aware);
    EXPECT_TRUE(newcomer.verdict().ok()) << newcomer.verdict().message();
  }
  for (const RecoveryAnswer& unaware : {has(Term(2), LogIndex(7)), has(Term(1), LogIndex(9))}) {
    Recovery newcomer = recovery(true, "", since);
    newcomer.on_answer(NodeId(2), unaware);
    EXPECT_THAT(newcomer.verdict().message(), HasSubstr("n2 was a member before"));
  }
}

TEST(Recovery, WhoMayNotBeAMemberYetGoesOnIfTheOthersLeaveItToItWithTheLogThatTheyHave) {
  Recovery newcomer = recovery(true, "", {{Term(3), LogIndex(10)}});
  newcomer.on_answer(NodeId(2), has(Term(2), LogIndex(7)));
  const Deferral of_today{Term(2), LogIndex(7)};
  EXPECT_TRUE(newcomer.verdict({{NodeId(2), of_today}}).ok());
  EXPECT_FALSE(newcomer.verdict({{NodeId(2), {Term(2), LogIndex(6)}}}).ok());
  EXPECT_FALSE(newcomer.verdict({{NodeId(3), of_today}}).ok());
  newcomer.on_answer(NodeId(3), has(Term(4), LogIndex(1)));
  EXPECT_THAT(newcomer.verdict({{NodeId(2), of_today}}).message(), HasSubstr("n3 has more"));
}

TEST(Recovery, ItIsLeftToTheOneWithTheMostAndToNobodyWhereTheClusterLives) {
  Recovery asked = recovery(true);
  EXPECT_FALSE(asked.better());
  asked.on_answer(NodeId(2), has(Term(3), LogIndex(20)));
  asked.on_answer(NodeId(98), has(Term(4), LogIndex(12)), "far:1");
  asked.on_answer(NodeId(99), has(Term(4), LogIndex(11)));
  EXPECT_EQ(asked.better(), NodeId(98));
  EXPECT_THAT(asked.verdict().message(), HasSubstr("the node at far:1 has more"));
  asked.on_answer(NodeId(100), {.nonce = Nonce(7), .recovered = true});
  EXPECT_FALSE(asked.better());
}

TEST(Recovery, WhoeverLivesWhereAMemberDidMaySayThatTheClusterLives) {
  Recovery asked = recovery(true);
  for (uint64_t id = 96; id < 99; ++id) asked.on_answer(NodeId(id), has(Term(3), LogIndex(10)));
  EXPECT_TRUE(asked.verdict().ok()) << "they have no vote that we know of";
  asked.on_answer(NodeId(99), {.nonce = Nonce(7), .quorum = true});
  EXPECT_THAT(asked.verdict().message(), HasSubstr("has a leader"));
}

TEST(Recovery, OnlyAnswersToThisQuestionCount) {
  Recovery asked = recovery(true);
  RecoveryAnswer late = has(Term(9), LogIndex(99));
  late.nonce = Nonce(6);
  asked.on_answer(NodeId(2), late);
  EXPECT_TRUE(asked.verdict().ok());
}

}  // namespace
}  // namespace ram::node
