#include "node/membership/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

using testing::HasSubstr;
using Decision = Recovery::Verdict::Kind;

// Five voters and a standby, with the ids 1 to 6. Node 2 is asked, and has 10 entries of term 3.
class RecoverySurvey : public testing::Test {
 protected:
  static constexpr Duration kTimeout = std::chrono::seconds(1);

  RecoverySurvey() {
    self.id = NodeId(2);
    self.name = "n2";
    self.last_term = Term(3);
    self.last = LogIndex(10);
    self.complete_until = "noon";
    for (uint64_t id = 1; id <= 6; ++id) {
      self.members.servers.push_back(
          {NodeId(id), encode_description({"n" + std::to_string(id), "h:1", "", "1"}),
           id == 6 ? consensus::Role::kStandby : consensus::Role::kVoter});
    }
    begin(true);
  }
  void begin(bool others_are_dead, NodeId delegated_by = {}, Nonce delegation = {}) {
    survey.emplace(Nonce(7), Recovery::Request{others_are_dead, delegated_by, delegation, {}},
                   Instant(), Timeouts(kTimeout));
  }
  static Recovery::Survivor with_log(uint64_t term, uint64_t last) {
    Recovery::Survivor survivor;
    survivor.address = "far:1";
    survivor.report.name = "far";
    survivor.report.answer = {.nonce = Nonce(7), .last_term = Term(term), .last = LogIndex(last)};
    return survivor;
  }
  void hear(uint64_t id, const Recovery::Survivor& survivor) {
    survey->on_answer(NodeId(id), survivor);
  }
  Recovery::Verdict verdict(int timeouts = 2) const {
    return survey->decide(Instant(timeouts * kTimeout), self);
  }
  std::string refusal(int timeouts = 2) const { return verdict(timeouts).refusal.message(); }

  Recovery::Self self;
  std::optional<Recovery> survey;
};

TEST_F(RecoverySurvey, TheBestSurvivorContinuesWhenTheSurveyEnds) {
  EXPECT_EQ(verdict(1).kind, Decision::kWait);
  EXPECT_EQ(verdict().kind, Decision::kContinue);
  EXPECT_EQ(survey->missing(self), "n1, n3, n4, n5, n6");
  hear(6, with_log(3, 10));
  hear(1, with_log(2, 99));
  EXPECT_EQ(verdict().kind, Decision::kContinue) << refusal();
  EXPECT_EQ(survey->missing(self), "n3, n4, n5");
}

TEST_F(RecoverySurvey, WithoutConfirmationItSaysWhatIsAtStake) {
  begin(false);
  hear(1, with_log(3, 10));
  EXPECT_EQ(verdict().refusal.code(), Code::kInvalid);
  EXPECT_THAT(refusal(), HasSubstr("missing: n3, n4, n5, n6; survivors: n2, n1;"));
  EXPECT_THAT(refusal(), HasSubstr("until noon"));
  self.complete_until.clear();
  EXPECT_THAT(refusal(), HasSubstr("is not known"));
}

TEST_F(RecoverySurvey, DelegatesToTheBestLogEvenOfANonMember) {
  hear(3, with_log(3, 20));
  EXPECT_EQ(verdict().best, NodeId(3));
  hear(97, with_log(4, 1));
  hear(98, with_log(4, 2));
  hear(99, with_log(4, 2));
  EXPECT_EQ(verdict().kind, Decision::kDelegate);
  EXPECT_EQ(verdict().best, NodeId(98));
  survey->delegate(NodeId(98), self);
  EXPECT_THAT(*survey->relay(true, "recovered"), HasSubstr("recovered; far has more of the log"));
  EXPECT_THAT(survey->relay(false, "no").status().message(), HasSubstr("answers: no"));
  EXPECT_TRUE(survey->check_delegate(Instant(7 * kTimeout)).ok());
  EXPECT_EQ(survey->check_delegate(Instant(8 * kTimeout)).code(), Code::kUnknownOutcome);
}

TEST_F(RecoverySurvey, IsRefusedWhileTheClusterLives) {
  hear(3, with_log(3, 10));
  hear(4, with_log(3, 10));
  EXPECT_THAT(refusal(), HasSubstr("3 of 5 voters are reachable"));
  Recovery::Survivor led = with_log(1, 1);
  led.report.answer.quorum = true;
  hear(99, led);
  EXPECT_THAT(refusal(), HasSubstr("far has a leader"));
}

TEST_F(RecoverySurvey, NonMembersDoNotCountAsVoters) {
  for (uint64_t id = 96; id < 99; ++id) hear(id, with_log(3, 10));
  EXPECT_EQ(verdict().kind, Decision::kContinue) << refusal();
}

TEST_F(RecoverySurvey, ALateAnswerDoesNotHideARecovery) {
  Recovery::Survivor recovered = with_log(0, 0);
  recovered.report.answer.recovered = true;
  hear(3, recovered);
  hear(3, with_log(3, 9));
  EXPECT_THAT(refusal(), HasSubstr("n3 was recovered already"));
}

TEST_F(RecoverySurvey, OfTwoEqualAttemptsTheLowerIdContinues) {
  Recovery::Survivor rival = with_log(3, 10);
  rival.report.answer.recovering = true;
  hear(6, rival);
  EXPECT_EQ(verdict().kind, Decision::kContinue);
  hear(1, rival);
  EXPECT_THAT(refusal(), HasSubstr("n1 is being recovered"));
}

TEST_F(RecoverySurvey, ADelegatedRequestNeedsConfirmationFromTheAskedNode) {
  begin(true, NodeId(3), Nonce(5));
  EXPECT_THAT(refusal(), HasSubstr("no confirmation"));
  Recovery::Survivor asked = with_log(3, 9);
  asked.report.delegation = Nonce(4);
  hear(3, asked);
  EXPECT_THAT(refusal(), HasSubstr("no confirmation"));
  asked.report.delegation = Nonce(5);
  hear(3, asked);
  EXPECT_EQ(verdict().kind, Decision::kContinue);
}

TEST_F(RecoverySurvey, ALeavingNodeContinuesOnlyIfNoSurvivorStays) {
  self.leaving = true;
  EXPECT_EQ(verdict().kind, Decision::kContinue);
  hear(3, with_log(0, 0));
  EXPECT_EQ(verdict().kind, Decision::kContinue) << "that one has no data to discard";
  hear(3, with_log(3, 9));
  EXPECT_THAT(refusal(), HasSubstr("n2 has the most data, but it is leaving"));
  hear(3, with_log(3, 10));
  EXPECT_EQ(verdict().kind, Decision::kDelegate);
  Recovery::Survivor leaving = with_log(3, 11);
  leaving.report.leaving = true;
  hear(4, leaving);
  EXPECT_THAT(refusal(), HasSubstr("n4 has the most data, but it is leaving"));
}

TEST_F(RecoverySurvey, OnlyAnswersToThisSurveyCount) {
  Recovery::Survivor other = with_log(9, 99);
  other.report.addresses = {"beyond:1"};
  other.report.answer.nonce = Nonce(6);
  hear(3, other);
  EXPECT_EQ(verdict().kind, Decision::kContinue);
  EXPECT_TRUE(survey->addresses().empty());
  other.report.answer.nonce = Nonce(7);
  hear(3, other);
  EXPECT_TRUE(survey->addresses().contains("beyond:1"));
}

TEST_F(RecoverySurvey, ANodeThatRejectsThisOneIsNotMissing) {
  self.running.add("n3", "wrong secret");
  self.running.add("n4", "wrong secret");
  self.running.add("n5", "wrong CA");
  EXPECT_EQ(verdict().kind, Decision::kContinue);
  begin(false);
  EXPECT_THAT(refusal(), HasSubstr("missing: n1, n6;"));
  EXPECT_THAT(refusal(),
              HasSubstr("n3, n4 are running, but the handshake with each fails: wrong secret;"));
  EXPECT_THAT(refusal(), HasSubstr("n5 is running, but the handshake with it fails: wrong CA;"));
  EXPECT_THAT(refusal(), HasSubstr("would leave out n3, n4, n5: two clusters"));
}

}  // namespace
}  // namespace ram::node
