// An operator's mistakes with data directories, lists and names (docs/internals/identity.md).
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "disk/directory.h"
#include "disk/testing/manual_jobs.h"
#include "disk/testing/simulated_file_system.h"
#include "node/node_core.h"
#include "node/testing/test_village.h"

namespace ram::node::identity {
namespace {

using List = std::vector<std::string>;
using Flags = std::function<void(CoreOptions&)>;

const List kThree = {"n0:1", "n1:1", "n2:1"};

// Machine N has the address "nN:1" and a disk. An election timeout is 100 ms.
class Machines : public ::testing::Test {
 protected:
  Machines() {
    for (size_t at = 0; at < machines_.size(); ++at) village.kill(at);
    village.configure([this](size_t at, CoreOptions& options) {
      const Machine& machine = machines_.at(at);
      options.join = machine.list;
      options.disk = machine.directory.get();
      if (machine.flags) machine.flags(options);
    });
    village.before_each_step([this] {
      for (Machine& machine : machines_) machine.jobs.run();
    });
  }

  void start(size_t at, List list, Flags flags = nullptr) {
    Machine& machine = machines_.at(at);
    kill(at);
    machine.list = std::move(list);
    machine.flags = std::move(flags);
    machine.directory = std::make_unique<disk::Directory>(
        machine.files, machine.jobs, disk::DirectoryOptions{.sizes = disk::Sizes::tiny()});
    village.start(at);
  }
  void kill(size_t at) {
    village.kill(at);
    machines_.at(at).jobs = {};
    machines_.at(at).files.restart();
  }
  void kill_three() {
    for (size_t at = 0; at < 3; ++at) kill(at);
  }
  void start_three(const List& list = kThree) {
    for (size_t at = 0; at < 3; ++at) start(at, list);
  }
  // Changes the join list of a running node, as Node::set_join does.
  void set_list(size_t at, const List& list) {
    machines_.at(at).list = list;
    village.core(at).membership().suggest_addresses(list);
  }
  static Flags named(const std::string& name) {
    return [name](CoreOptions& options) { options.name = name; };
  }
  static void unnamed(CoreOptions& options) { options.name = options.address; }
  disk::SimulatedFileSystem& files(size_t at) { return machines_.at(at).files; }
  std::string stored_name(size_t at) { return *disk::stored_name(files(at)); }

  NodeStatus status(size_t at) { return village.core(at).status(village.now()); }
  // The text of that health reason, or an empty string if the node does not report it.
  std::string reason(size_t at, HealthCode code) {
    for (const HealthReason& one : status(at).reasons) {
      if (one.code == code) return one.text;
    }
    return "";
  }
  bool has(size_t at, HealthCode code) { return !reason(at, code).empty(); }
  bool is_ok(size_t at) { return status(at).state == NodeState::kOk; }
  List names(size_t at) {
    List all;
    for (const Member& member : village.core(at).reporter().members(village.now())) {
      all.push_back(member.name);
    }
    std::ranges::sort(all);
    return all;
  }

  template <class Holds>
  bool soon(Holds holds) {
    for (int step = 0; step < 500 && !holds(); ++step) village.run(20ms);
    return holds();
  }
  bool gets(size_t at, HealthCode code) {
    return soon([&] { return has(at, code); });
  }
  // Whether the node serves, and has saved its id.
  bool serves(size_t at) {
    return soon([&] { return is_ok(at) && village.core(at).node().has_disk(); });
  }
  bool three_serve() { return serves(0) && serves(1) && serves(2); }
  bool founds_three(const List& list = kThree) {
    start_three(list);
    return three_serve() && village.write_and_wait(0, "k", "old");
  }
  // Leaves a stopped cluster of one on the machine.
  bool ran_alone(size_t at, const Flags& flags = nullptr) {
    start(at, {}, flags);
    const bool has_run = serves(at) && village.write_and_wait(at, "k", std::to_string(at));
    kill(at);
    return has_run;
  }
  bool recovers(size_t at, HealthCode after = HealthCode::kNoQuorum) {
    if (!gets(at, after)) return false;
    const auto ended = std::make_shared<std::optional<bool>>();
    village.core(at).recovery().recover(
        village.now(), true, [ended](const Result<std::string>& report) { *ended = report.ok(); });
    return soon([&] { return ended->has_value(); }) && *ended == true;
  }

 private:
  struct Machine {
    disk::SimulatedFileSystem files;
    disk::ManualJobs jobs;
    std::unique_ptr<disk::Directory> directory;
    List list;
    Flags flags;
  };
  std::array<Machine, 5> machines_;  // they outlive the nodes

 protected:
  Village village{5};
};

// ---- recoveries ----

using IdentityRecoveries = Machines;

TEST_F(IdentityRecoveries, ABackupThatIsRecoveredElsewhereTakesOverNothing) {
  ASSERT_TRUE(founds_three());
  files(3) = files(0);
  ASSERT_TRUE(village.write_and_wait(0, "k", "new"));
  const std::string cluster = status(0).cluster;
  kill_three();
  start(3, {}, named("n0"));
  ASSERT_TRUE(recovers(3));

  // It is called while it waits for the silent members, and then without a quorum.
  village.cut_off(0, true);
  village.cut_off(2, true);
  start(1, kThree);
  village.run(7s);
  ASSERT_EQ(status(1).cluster, cluster) << "it has joined the backup";
  EXPECT_NE(reason(1, HealthCode::kOtherCluster).find("n3:1"), std::string::npos);
  for (const size_t at : {0U, 2U}) {
    village.cut_off(at, false);
    start(at, kThree);
  }
  ASSERT_TRUE(three_serve());
  for (size_t at = 0; at < 3; ++at) EXPECT_EQ(village.read(at, "k"), "new");
}

TEST_F(IdentityRecoveries, ARecoveredNodeCountsAtAnyListedName) {
  ASSERT_TRUE(founds_three());
  kill_three();
  files(3) = files(0);
  start(3, {}, named("n0"));
  ASSERT_TRUE(recovers(3) && serves(3) && village.write_and_wait(3, "k", "new"));
  const List list = {"moved:1"};
  start(1, list);
  ASSERT_TRUE(gets(1, HealthCode::kNoQuorum));
  village.add_alias("moved:1", 3);
  EXPECT_TRUE(serves(1)) << "a running node does not join";
  start(2, list);
  EXPECT_TRUE(serves(2)) << "a starting node does not join";
  EXPECT_EQ(village.read(2, "k"), "new");
}

TEST_F(IdentityRecoveries, ASurveyedNodeJoinsARecoveryAtAnUnknownAddress) {
  ASSERT_TRUE(founds_three());
  village.cut_off(0, true);
  ASSERT_TRUE(soon([&] { return village.write_and_wait(1, "k", "new"); }));
  files(3) = files(1);
  start(3, {}, named("n1"));
  ASSERT_TRUE(gets(3, HealthCode::kCopy));
  kill(1);
  kill(2);
  village.cut_off(0, false);
  start(3, {}, named("n1"));
  ASSERT_TRUE(gets(0, HealthCode::kNoQuorum) && recovers(3));
  ASSERT_TRUE(serves(0)) << "the surveyed node does not join";
  EXPECT_EQ(village.read(0, "k"), "new");
}

// ---- copies ----

class IdentityCopies : public Machines {
 protected:
  void SetUp() override {
    ASSERT_TRUE(founds_three());
    files(3) = files(2);
  }
  bool is_refused(size_t at) {
    return soon([&] { return status(at).waiting_for.starts_with("name n2 is in use"); });
  }
  bool takes_the_seat(size_t at, size_t of) {
    kill(of);
    return serves(at) && names(at) == List{"n0", "n1", "n2"};
  }
};

TEST_F(IdentityCopies, ACopyStaysOutWhileItsOriginalRestarts) {
  start(3, {}, named("n2"));
  ASSERT_TRUE(gets(3, HealthCode::kCopy)) << "the copy keeps asking";
  EXPECT_TRUE(
      reason(3, HealthCode::kCopy).starts_with("/data is a copy of n2, which runs at n2:1"));
  EXPECT_EQ(village.lines_with("start it with --join"), 0U);
  const uint64_t operations = files(3).operations();
  const uint64_t member = status(2).id;
  kill(2);
  village.run(10ms);
  const size_t answers = village.sent_to("n3:1");
  village.run(2s);
  start(2, kThree);
  ASSERT_TRUE(serves(2));
  EXPECT_EQ(status(2).id, member);
  EXPECT_EQ(status(3).state, NodeState::kJoining);
  EXPECT_EQ(village.sent_to("n3:1"), answers) << "the copy calls somebody";
  EXPECT_EQ(files(3).operations(), operations);
}

TEST_F(IdentityCopies, ARestartTriesAgain) {
  start(3, {}, named("n2"));
  ASSERT_TRUE(gets(3, HealthCode::kCopy));
  start(3, {}, named("n2"));
  EXPECT_TRUE(takes_the_seat(3, 2));
}

TEST_F(IdentityCopies, ANewListTriesAgain) {
  start(3, {}, named("n2"));
  ASSERT_TRUE(gets(3, HealthCode::kCopy));
  set_list(3, kThree);
  EXPECT_TRUE(takes_the_seat(3, 2)) << "the new list is ignored";
}

TEST_F(IdentityCopies, ANodeWhoseListLeadsToTheLeaderKeepsAsking) {
  village.add_alias("cluster:1", 0);
  start(3, {"cluster:1"}, named("n2"));
  ASSERT_TRUE(is_refused(3));
  village.run(1s);
  EXPECT_NE(status(3).waiting_for.find("/data may be a copy"), std::string::npos);
  EXPECT_TRUE(takes_the_seat(3, 2)) << "it has stopped asking";
}

TEST_F(IdentityCopies, ANodeAtItsStoredAddressKeepsAsking) {
  kill(2);
  start(3, {}, named("n2"));
  ASSERT_TRUE(serves(3));
  start(2, {});
  ASSERT_TRUE(is_refused(2));
  village.run(1s);
  EXPECT_EQ(status(2).waiting_for.find("may be a copy"), std::string::npos);
  EXPECT_TRUE(takes_the_seat(2, 3)) << "it has stopped asking";
}

TEST_F(IdentityCopies, AShortOverlapIsAMove) {
  start(3, {}, named("n2"));
  ASSERT_TRUE(is_refused(3) && takes_the_seat(3, 2)) << "it has stopped asking";
}

TEST_F(IdentityCopies, WithAListAndAnotherNameItBecomesAnotherMember) {
  start(3, kThree);
  ASSERT_TRUE(serves(3)) << "it waits for its stored name";
  EXPECT_EQ(names(3), (List{"n0", "n1", "n2", "n3"}));
}

// ---- moved nodes ----

// Machines 3 and 4 have copies of n1 and n2, and a list of their own.
class IdentityOwnLists : public Machines {
 protected:
  void SetUp() override {
    ASSERT_TRUE(founds_three());
    village.run(200ms);
    files(3) = files(1);
    files(4) = files(2);
  }
  void start_copies() {
    start(3, own_list, named("n1"));
    start(4, own_list, named("n2"));
  }
  // The list that the reason `code` tells the operator to use.
  List advised_list(size_t at, HealthCode code) {
    const std::string text = reason(at, code);
    std::istringstream addresses(text.substr(text.rfind("--join ") + std::strlen("--join ")));
    List list;
    for (std::string one; std::getline(addresses, one, ',');) list.push_back(one);
    return list;
  }

  const List own_list = {"n3:1", "n4:1"};
};

TEST_F(IdentityOwnLists, ACopyDoesNotTakeTheSeatOfAnOriginalThatIsDown) {
  const uint64_t member = status(2).id;
  kill(2);
  ASSERT_TRUE(soon([&] { return village.write_and_wait(0, "k", "new"); }));
  start_copies();
  ASSERT_TRUE(gets(3, HealthCode::kCopy) && gets(4, HealthCode::kCopy)) << "a copy has resumed";
  village.run(6s);
  EXPECT_TRUE(has(4, HealthCode::kCopy));
  start(2, kThree);
  ASSERT_TRUE(serves(2));
  EXPECT_EQ(status(2).id, member);
}

TEST_F(IdentityOwnLists, CopiesThatResumeDuringAnOutageNeverCallTheOriginals) {
  kill_three();
  start_copies();
  ASSERT_TRUE(serves(3) && serves(4) && village.write_and_wait(3, "k", "drill"));
  start_three();
  ASSERT_TRUE(three_serve());
  village.run(6s);
  for (size_t at = 0; at < 3; ++at) EXPECT_EQ(village.read(at, "k"), "old") << "they have met";
  EXPECT_EQ(village.read(4, "k"), "drill");
}

TEST_F(IdentityOwnLists, NoClientIsSentToAnOriginal) {
  const auto with_client = [](CoreOptions& options) { options.client = options.address + "0"; };
  for (size_t at = 0; at < 3; ++at) start(at, kThree, with_client);
  ASSERT_TRUE(three_serve());
  village.run(200ms);
  files(3) = files(1);
  kill_three();
  start(3, own_list, named("n1"));
  ASSERT_TRUE(gets(3, HealthCode::kNoQuorum));
  ASSERT_EQ(names(3), (List{"n0", "n1", "n2"}));
  for (const Member& member : village.core(3).reporter().members(village.now())) {
    EXPECT_EQ(member.client, "") << member.name;
  }
}

TEST_F(IdentityOwnLists, ARecoveryMakesTheCopiesAClusterOfTheirOwn) {
  start_copies();
  ASSERT_TRUE(gets(3, HealthCode::kCopy) && gets(4, HealthCode::kCopy));
  ASSERT_TRUE(recovers(3, HealthCode::kCopy) && serves(3) && serves(4));
  ASSERT_TRUE(village.write_and_wait(4, "k", "drill"));
  EXPECT_EQ(village.read(3, "k"), "drill");
  EXPECT_EQ(names(3), (List{"n1", "n2"}));
  for (size_t at = 0; at < 3; ++at) EXPECT_EQ(village.read(at, "k"), "old");
}

TEST_F(IdentityOwnLists, ACopyThatHasHeardOfTheRecoveryStillKeepsToItsList) {
  start_copies();
  ASSERT_TRUE(gets(3, HealthCode::kCopy) && gets(4, HealthCode::kCopy));
  village.limit_bulk_links(1);  // so that it gets no snapshot
  ASSERT_TRUE(recovers(3, HealthCode::kCopy));
  ASSERT_TRUE(soon([&] { return village.lines_with("was recovered elsewhere") > 0; }));
  village.run(50ms);
  kill(3);
  kill(2);
  start(4, own_list, named("n2"));
  EXPECT_TRUE(gets(4, HealthCode::kCopy));
}

TEST_F(IdentityOwnLists, AListedNameThatResolvesToAStoredAddressEndsTheBar) {
  kill(1);
  kill(2);
  files(4) = files(2);
  start(4, {"name-of-n1:1"}, named("n2"));
  village.core(4).membership().resolved(village.now(), "name-of-n1:1", {"name-of-n1:1"}, {"n1:1"});
  EXPECT_TRUE(serves(4));
}

TEST_F(IdentityOwnLists, AMovedNodeNamesTheListThatLetsItIn) {
  const uint64_t member = status(2).id;
  kill(2);
  files(4) = files(2);
  start(4, {"typo:1"}, named("n2"));
  ASSERT_TRUE(gets(4, HealthCode::kCopy));
  start(4, advised_list(4, HealthCode::kCopy), named("n2"));
  ASSERT_TRUE(serves(4));
  EXPECT_EQ(status(4).id, member);
}

TEST_F(IdentityOwnLists, ItAlsoNamesThatListIfTheClusterNeedsItsVote) {
  kill(1);
  kill(2);
  files(4) = files(2);
  ASSERT_TRUE(gets(0, HealthCode::kNoQuorum));
  start(4, {"typo:1"}, named("n2"));
  ASSERT_TRUE(gets(4, HealthCode::kNoJoin));
  start(4, advised_list(4, HealthCode::kNoJoin), named("n2"));
  EXPECT_TRUE(serves(4) && serves(0));
}

TEST_F(IdentityOwnLists, AListThatLeadsToAMemberEndsTheBar) {
  kill(2);
  files(4) = files(2);
  start(4, {"cluster:1"}, named("n2"));
  ASSERT_TRUE(gets(4, HealthCode::kCopy));
  village.add_alias("cluster:1", 0);
  EXPECT_TRUE(serves(4)) << "it ignores where its list leads";
}

TEST_F(IdentityOwnLists, ALaterListEndsTheBar) {
  kill(2);
  files(4) = files(2);
  start(4, {"typo:1"}, named("n2"));
  ASSERT_TRUE(gets(4, HealthCode::kCopy));
  set_list(4, {"n1:1"});
  EXPECT_TRUE(serves(4));
}

TEST_F(IdentityOwnLists, AMemberThatCallsByItselfIsFollowed) {
  kill(2);
  files(4) = files(2);
  start(4, {"typo:1"}, named("n2"));
  ASSERT_TRUE(gets(4, HealthCode::kCopy));
  set_list(0, {"n1:1", "n4:1"});
  EXPECT_TRUE(serves(4)) << "it ignores the member's call";
}

TEST_F(IdentityOwnLists, NodesThatMoveOneByOneFindEachOther) {
  kill(1);
  files(3) = files(1);
  start(3, own_list, named("n1"));
  ASSERT_TRUE(gets(3, HealthCode::kCopy));
  ASSERT_TRUE(soon([&] { return village.write_and_wait(2, "k", "new"); }));
  kill(0);
  kill(2);
  files(4) = files(2);
  start(4, own_list, named("n2"));
  ASSERT_TRUE(serves(3) && serves(4)) << "the finding outlasts its cause";
  EXPECT_EQ(village.read(3, "k"), "new");
}

// ---- only members ----

using IdentityOnlyMembers = Machines;

TEST_F(IdentityOnlyMembers, OfThreeBehindOneListNoneServesUntilTwoAreEmptied) {
  for (size_t at = 0; at < 3; ++at) ASSERT_TRUE(ran_alone(at));
  start_three();
  village.run(6s);
  for (size_t at = 0; at < 3; ++at) {
    ASSERT_TRUE(has(at, HealthCode::kWrongCluster)) << "an only member has resumed";
  }
  for (const size_t at : {1U, 2U}) {
    kill(at);
    files(at).wipe();
    start(at, kThree);
  }
  village.run(4s);
  EXPECT_FALSE(is_ok(0)) << "it has resumed early";
  ASSERT_TRUE(three_serve());
  EXPECT_EQ(village.read(2, "k"), "0");
}

TEST_F(IdentityOnlyMembers, TheOneThatServesKeepsServing) {
  ASSERT_TRUE(ran_alone(0) && ran_alone(1));
  village.add_alias("first:1", 0);
  village.add_alias("second:1", 1);
  const List list = {"first:1", "second:1"};
  start(0, list);
  ASSERT_TRUE(serves(0));
  start(1, list);
  EXPECT_TRUE(gets(1, HealthCode::kWrongCluster)) << "an only member has resumed";
  EXPECT_TRUE(gets(0, HealthCode::kOtherCluster));
  EXPECT_EQ(status(0).health, Health::kOk);
}

TEST_F(IdentityOnlyMembers, ItWaitsIfItsListNamesOnlyAnotherCluster) {
  ASSERT_TRUE(ran_alone(0) && ran_alone(1));
  start(0, {});
  start(1, {"n0:1"});
  EXPECT_TRUE(gets(1, HealthCode::kWrongCluster)) << "an only member has resumed";
  start(1, {});
  EXPECT_TRUE(serves(1));
}

TEST_F(IdentityOnlyMembers, ItWaitsIfItsListLeadsToTheOriginalOfItsDirectory) {
  ASSERT_TRUE(ran_alone(0));
  files(1) = files(0);
  start(0, {});
  ASSERT_TRUE(serves(0));
  start(1, {"n0:1"}, named("n0"));
  EXPECT_TRUE(gets(1, HealthCode::kWrongCluster)) << "an only member has resumed";
}

TEST_F(IdentityOnlyMembers, ItResumesBesideAClusterThatHasReusedAListedAddress) {
  ASSERT_TRUE(ran_alone(0) && ran_alone(1));
  start(0, {});
  village.add_alias("self:1", 1);
  for (const char* own : {"n1:1", "self:1"}) {
    start(1, {"n0:1", own});
    ASSERT_TRUE(serves(1)) << "an unrelated cluster keeps it from resuming";
    EXPECT_TRUE(has(1, HealthCode::kOtherCluster));
  }
}

TEST_F(IdentityOnlyMembers, ShardsAndDiscoveredListsAreExempt) {
  const auto shard = [](CoreOptions& options) { options.shard = "a"; };
  ASSERT_TRUE(ran_alone(0, shard) && ran_alone(1, shard) && ran_alone(2));
  start(0, {}, shard);
  ASSERT_TRUE(serves(0));
  start(1, {"n0:1"}, shard);
  start(2, {});
  set_list(2, {"n0:1"});
  EXPECT_TRUE(serves(1) && serves(2)) << "an exempt node does not resume";
}

TEST_F(IdentityOnlyMembers, ARecoveredNodeResumesBesideThoseThatItLeftBehind) {
  ASSERT_TRUE(founds_three());
  kill(1);
  kill(2);
  ASSERT_TRUE(recovers(0));
  kill(0);
  start(1, kThree);
  ASSERT_TRUE(gets(1, HealthCode::kNoQuorum));
  start(0, kThree);
  EXPECT_TRUE(serves(0) && serves(1));
  EXPECT_EQ(village.lines_with("another cluster"), 0U) << "an ancestor counts as a meeting";
}

// ---- other meetings ----

using IdentityMeetings = Machines;

TEST_F(IdentityMeetings, AClusterAtAListedAddressIsANoteWhileItAnswers) {
  start(0, {});
  ASSERT_TRUE(serves(0));
  start(1, {"n0:1", "n2:1"});
  ASSERT_TRUE(serves(1));
  start(2, {});
  ASSERT_TRUE(gets(1, HealthCode::kOtherCluster)) << "nobody asks the listed address";
  village.run(16s);
  EXPECT_NE(reason(1, HealthCode::kOtherCluster).find("n2:1"), std::string::npos);
  EXPECT_FALSE(has(2, HealthCode::kOtherCluster)) << "it was merely asked";
  kill(2);
  village.run(15s);
  EXPECT_FALSE(has(1, HealthCode::kOtherCluster)) << "the note does not end";
}

TEST_F(IdentityMeetings, AFirstNodeWithoutAListIsWarnedBeforeAndAfterItLosesItsDisk) {
  start(0, {});
  ASSERT_TRUE(serves(0));
  EXPECT_FALSE(has(0, HealthCode::kNoJoin));
  for (const size_t at : {1U, 2U}) {
    start(at, {"n0:1"});
    ASSERT_TRUE(serves(at));
  }
  ASSERT_TRUE(soon([&] { return status(0).voters == 3; }));
  EXPECT_TRUE(reason(0, HealthCode::kNoJoin).ends_with("--join n0:1,n1:1,n2:1"));
  EXPECT_FALSE(has(1, HealthCode::kNoJoin));
  start(0, {});
  ASSERT_TRUE(serves(0));
  EXPECT_EQ(village.lines_with("start it with --join n0:1,n1:1,n2:1"), 1U);

  kill(0);
  files(0).wipe();
  start(0, {});
  EXPECT_TRUE(gets(0, HealthCode::kOtherCluster)) << "a call as a member is not reported";
  EXPECT_TRUE(gets(1, HealthCode::kOtherCluster));
}

// ---- starting ----

using IdentityStarts = Machines;

TEST_F(IdentityStarts, ARefusedConnectionIsAnAnswerAndSilenceIsNot) {
  ASSERT_TRUE(founds_three());
  for (const bool is_silent : {false, true}) {
    kill_three();
    village.cut_off(2, is_silent);
    start(0, kThree);
    start(1, kThree);
    village.run(2s);
    EXPECT_EQ(is_ok(0), !is_silent) << "the wait is wrong";
    EXPECT_TRUE(serves(0));
  }
}

TEST_F(IdentityStarts, AnOldMajorityWaitsAMomentForTheRecoveredNode) {
  ASSERT_TRUE(founds_three());
  kill(1);
  kill(2);
  ASSERT_TRUE(recovers(0) && serves(0) && village.write_and_wait(0, "k", "new"));
  kill(0);
  start(1, kThree);
  start(2, kThree);
  village.run(50ms);
  EXPECT_EQ(status(1).cluster, "") << "it has resumed at once";
  start(0, kThree);
  ASSERT_TRUE(three_serve());
  EXPECT_EQ(village.read(1, "k"), "new");
}

TEST_F(IdentityStarts, WithNoBootstrapAnEmptyNodeOnlyJoins) {
  const auto flag = [](CoreOptions& options) { options.no_bootstrap = true; };
  start(3, {}, flag);
  for (size_t flagged = 0; flagged < 2; ++flagged) {  // it would propose, and it would accept
    for (size_t at = 0; at < 3; ++at) {
      kill(at);
      files(at).wipe();
      start(at, kThree, at == flagged ? Flags(flag) : nullptr);
    }
    village.run(1s);
    for (size_t at = 0; at < 4; ++at) ASSERT_EQ(status(at).cluster, "") << "it has bootstrapped";
    EXPECT_NE(status(flagged).waiting_for.find("--no-bootstrap"), std::string::npos);
    EXPECT_NE(status(flagged).waiting_for.find("--bootstrap-from"), std::string::npos);
  }
  start(1, kThree);
  ASSERT_TRUE(three_serve());
  start(3, kThree, flag);
  EXPECT_TRUE(serves(3));
}

TEST_F(IdentityStarts, ARecoveryWithoutDataOverridesNoBootstrap) {
  ASSERT_TRUE(ran_alone(0));
  files(0).flip_bit("log-1", 200);
  start(0, {}, [](CoreOptions& options) { options.no_bootstrap = true; });
  ASSERT_TRUE(recovers(0));
  ASSERT_TRUE(serves(0)) << "it does not start empty";
  EXPECT_EQ(village.read(0, "k"), "(absent)");
}

TEST_F(IdentityStarts, NoRecoveryIsAdvisedWhileAMajorityAnswers) {
  ASSERT_TRUE(founds_three());
  files(3) = files(2);
  start(3, {}, named("n2"));
  ASSERT_TRUE(gets(3, HealthCode::kCopy));
  kill(2);
  village.cut(0, 1);
  ASSERT_TRUE(gets(0, HealthCode::kNoQuorum) && gets(1, HealthCode::kNoQuorum));
  start(3, {}, named("n2"));
  ASSERT_TRUE(gets(3, HealthCode::kNoQuorum));
  EXPECT_TRUE(status(3).waiting_for.ends_with("wait for its election"));
  kill(1);
  EXPECT_TRUE(soon([&] { return status(3).waiting_for.ends_with("--others-are-dead`"); }));
}

// ---- names ----

using IdentityNames = Machines;

TEST_F(IdentityNames, TwoNodesTradeNamesAndKeepTheirIds) {
  ASSERT_TRUE(founds_three());
  const uint64_t member = status(0).id;
  start(0, kThree, named("n1"));
  ASSERT_TRUE(gets(2, HealthCode::kSameName)) << "it is not renamed";
  start(1, kThree, named("n0"));
  ASSERT_TRUE(soon([&] { return !has(2, HealthCode::kSameName); }) && three_serve());
  EXPECT_EQ(village.member(2, 1).id, member);
  EXPECT_EQ(stored_name(0), "n1") << "the name is not stored";
  start(0, kThree, unnamed);
  ASSERT_TRUE(serves(0));
  EXPECT_EQ(status(0).id, member);
  EXPECT_EQ(status(0).name, "n1");
}

// The parameter is the machine that stops first.
class IdentityOfOneName : public Machines, public ::testing::WithParamInterface<size_t> {};
INSTANTIATE_TEST_SUITE_P(Either, IdentityOfOneName, ::testing::Values(size_t{0}, size_t{1}));

TEST_P(IdentityOfOneName, AnEvictionMeansTheMemberThatHasBeenSilentForLonger) {
  const List five = {"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"};
  for (size_t at = 0; at < 5; ++at) start(at, five);
  ASSERT_TRUE(three_serve() && serves(3) && serves(4));
  start(0, five, named("n1"));
  ASSERT_TRUE(gets(2, HealthCode::kSameName) && serves(0));
  const size_t gone = GetParam();
  const uint64_t stays = status(1 - gone).id;
  for (const size_t at : {gone, 1 - gone}) {
    kill(at);
    village.run(2s);
  }
  const size_t leader = village.leader();
  ASSERT_LT(leader, 5U);
  village.core(leader).operate(village.now(), AdminKind::kEvict, "n1", village.now() + 5s,
                               [](const Status& status) { EXPECT_TRUE(status.ok()); });
  ASSERT_TRUE(soon([&] { return names(leader).size() == 4; }));
  village.run(1s);
  EXPECT_EQ(village.member(leader, 1).id, stays);
}

TEST_F(IdentityNames, ANodeResumesIfOnlyItsManifestHasTheNewName) {
  ASSERT_TRUE(founds_three());
  kill(0);
  ASSERT_TRUE(soon([&] { return village.leader() < 3; }));
  start(0, kThree, named("new"));
  ASSERT_TRUE(village.until([&] { return status(0).name == "new" && is_ok(0); }));
  village.cut_off(0, true);
  village.run(500ms);
  ASSERT_EQ(stored_name(0), "new");
  ASSERT_EQ(names(1), (List{"n0", "n1", "n2"}));
  start(0, kThree, named("new"));
  village.cut_off(0, false);
  EXPECT_TRUE(soon([&] { return names(1) == List{"n1", "n2", "new"}; })) << "it is not renamed";
}

TEST_F(IdentityNames, ADamagedNodeReplacesItsMemberBeforeItIsRenamed) {
  ASSERT_TRUE(founds_three());
  kill(0);
  files(0).flip_bit("log-1", 200);
  start(0, kThree, named("new"));
  EXPECT_TRUE(soon([&] { return names(1) == List{"n1", "n2", "new"}; })) << "its member stays";
}

TEST_F(IdentityNames, AnEmptyNodeWhoseAddressIsAnothersNameAppendsASuffix) {
  for (size_t at = 0; at < 3; ++at) start(at, kThree, unnamed);
  ASSERT_TRUE(three_serve());
  kill_three();
  std::swap(files(0), files(1));
  files(0).wipe();
  for (size_t at = 0; at < 3; ++at) start(at, kThree, unnamed);
  ASSERT_TRUE(three_serve()) << "it waits for its name";
  EXPECT_EQ(status(0).name, "n0:1-2");
  start(0, kThree, unnamed);
  ASSERT_TRUE(serves(0));
  EXPECT_EQ(status(0).name, "n0:1-2");
}

}  // namespace
}  // namespace ram::node::identity
