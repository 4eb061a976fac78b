#include "cli/admin/status_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "resp/admin/metrics.h"

#include "options/units.h"

namespace ram::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

RespValue text(std::string value) {
  return {.kind = RespValue::Kind::kText, .text = std::move(value)};
}
RespValue number(int64_t value) {
  return {.kind = RespValue::Kind::kInteger, .integer = value};
}
RespValue array(std::vector<RespValue> items) {
  return {.kind = RespValue::Kind::kArray, .items = std::move(items)};
}

RespValue status_of(int64_t voters) {
  return array({text("name"),      text("n1"),     text("state"),   text("ok"),
                text("role"),      text("leader"), text("cluster"), text("c0ffee"),
                text("leader"),    text("n1"),     text("term"),    number(3),
                text("members"),   number(voters), text("voters"),  number(voters),
                text("revision"),  number(12),     text("applied"), number(20),
                text("commit"),    number(20),     text("version"), text("0.1.0"),
                text("uptime_ms"), number(61'000), text("health"),  text("ok")});
}

RespValue member(const std::string& name, int64_t leader, int64_t since_ms = 61'000) {
  return array({text("name"), text(name), text("role"), text("voter"), text("state"), text("up"),
                text("leader"), number(leader), text("address"), text("127.0.0.1:7371"),
                text("since_ms"), number(since_ms), text("lag"), number(0), text("id"),
                text("id-" + name), text("client"), text("127.0.0.1:6371")});
}

// How n2, which follows n1, is.
RespValue follower() {
  return array({text("name"), text("n2"), text("state"), text("ok"), text("role"), text("follower"),
                text("id"), text("id-n2")});
}
RespValue leader(std::string id, std::string role) {
  return array({text("name"), text("n1"), text("role"), text(std::move(role)), text("id"),
                text(std::move(id))});
}

TEST(StatusReport, TheTableSaysHowTheNodeAndItsClusterAre) {
  const StatusReport report(status_of(3), array({member("n1", 1), member("n2", 0, 5000)}));
  EXPECT_EQ(report.table(),
            "node     n1, version 0.1.0, up 1m 1s\n"
            "health   ok\n"
            "state    ok, leader\n"
            "cluster  c0ffee, 3 members, 3 voters, leader n1, term 3\n"
            "data     revision 12, applied 20 of 20 committed\n"
            "\n"
            "MEMBER  ROLE    STATE  SINCE  LAG  LEASE  DELAYED  CLIENTS         PEERS           "
            "VERSION  LEVEL\n"
            "n1      leader  up     1m 1s  0    -      -        127.0.0.1:6371  127.0.0.1:7371  -  "
            "      -\n"
            "n2      voter   up     5.0s   0    -      -        127.0.0.1:6371  127.0.0.1:7371  "
            "-        -\n");
}

TEST(StatusReport, AVersionIsShownWithoutWhatMembersTellWithIt) {
  RespValue newer = member("n2", 0);
  newer.items.push_back(text("version"));
  newer.items.push_back(text("0.2.0+level.1.memory.4294967296"));
  const std::string table = StatusReport(status_of(2), array({member("n1", 1), newer})).table();
  EXPECT_THAT(table, HasSubstr("  0.2.0 "));
  EXPECT_THAT(table, Not(HasSubstr("memory")));
}

TEST(StatusReport, SaysWhoJoinsAndWhatItWaitsFor) {
  const RespValue joiner =
      array({text("name"),         text("n2"),        text("role"),     text("joining"),
             text("state"),        text("joining"),   text("leader"),   number(0),
             text("lag"),          number(0),         text("lease"),    number(0),
             text("lease_reason"), text("joining"),   text("since_ms"), number(5000),
             text("waiting_for"),  text("the state"), text("address"),  text("127.0.0.1:7372")});
  const std::string table = StatusReport(status_of(1), array({member("n1", 1), joiner})).table();
  EXPECT_THAT(table, HasSubstr("\ncluster  c0ffee, 1 member, 1 voter, "));
  EXPECT_THAT(table, HasSubstr("\njoining  n2, which waits for the state\n"));
  EXPECT_THAT(table, HasSubstr("\nn2      joining  joining  5.0s   -    joining  "));
}

TEST(StatusReport, KnowsForHowLongTheNodeMayTryToLeave) {
  const auto told = [](int64_t ms) {
    return StatusReport(array({text("leave_timeout_ms"), number(ms)}), {}).leave_timeout().count();
  };
  EXPECT_EQ(told(5000), 5000);
  EXPECT_EQ(told(-1), 0);
  EXPECT_EQ(StatusReport(array({}), {}).leave_timeout().count(), 0);
}

TEST(StatusReport, SaysHowMuchMemoryTheDataTakesAndMayTake) {
  const RespValue status = array({text("name"), text("n1"), text("memory_bytes"), number(3 << 19),
                                  text("memory_bytes_max"), number(512 << 20)});
  EXPECT_THAT(StatusReport(status, array({})).table(),
              HasSubstr("memory  1.5 MiB of data, of 512.0 MiB (--max-memory of n1)\n"));
  const RespValue limited = array({text("name"), text("n1"), text("memory_bytes_max"),
                                   number(512 << 20), text("memory_limited_by"), text("n2")});
  EXPECT_THAT(StatusReport(limited, array({})).table(), HasSubstr("(--max-memory of n2)\n"));
}

TEST(StatusReport, SaysThatMemoryIsNearlyFullAndWhatFoundNone) {
  const auto memory = [](int64_t percent, int64_t refused) {
    const RespValue status = array({text("name"), text("n1"), text("memory_bytes"),
                                    number(percent << 20), text("memory_bytes_max"),
                                    number(100 << 20), text("writes_refused"), number(refused)});
    const std::string table = StatusReport(status, array({})).table();
    return table.substr(table.find("(--max-memory of n1)"));
  };
  EXPECT_EQ(memory(90, 0), "(--max-memory of n1)\n");
  EXPECT_EQ(memory(91, 0), "(--max-memory of n1), 91 % full\n");
  EXPECT_EQ(memory(100, 1), "(--max-memory of n1), 100 % full; 1 write refused so far\n");
}

TEST(StatusReport, HasEachMetricThatHasALineInIt) {
  std::vector<RespValue> fields{text("cluster"), text("c0ffee")};
  for (const resp::Metric& metric : resp::all_metrics()) {
    if (!metric.line.empty())
      fields.insert(fields.end(), {text(std::string(metric.name)), number(7)});
  }
  const std::string table = StatusReport(array(fields), array({})).table();
  for (const resp::Metric& metric : resp::all_metrics()) {
    if (metric.line.empty()) continue;
    const size_t line = table.find("\n" + std::string(metric.line) + " ");
    ASSERT_NE(line, std::string::npos) << metric.line;
    EXPECT_THAT(table.substr(line + 1, table.find('\n', line + 1) - line - 1),
                HasSubstr(" 7 " + std::string(metric.words)));
  }
}

TEST(StatusReport, SaysWhoHasALeaseWhoHasNoneAndWhoDelaysWrites) {
  const auto row = [](std::vector<RespValue> fields) {
    fields.insert(fields.end(), {text("name"), text("n2")});
    const std::string table = StatusReport(status_of(3), array({array(fields)})).table();
    return table.substr(table.find("\nn2") + 1);
  };
  const auto none = [&](std::string why, int64_t readmit_ms) {
    return row({text("lease"), number(0), text("lease_reason"), text(why), text("readmit_ms"),
                number(readmit_ms)});
  };
  EXPECT_THAT(row({text("lease"), number(1), text("lease_ms"), number(280)}), HasSubstr(" 280ms "));
  EXPECT_THAT(none("lags", 850), HasSubstr(" lags "));
  EXPECT_THAT(none("readmission", 850), HasSubstr(" readmission in 850ms "));
  EXPECT_THAT(row({text("delayed_ms"), number(1500)}), HasSubstr(" 1.5s "));
  EXPECT_THAT(row({text("delayed_ms"), number(1500), text("delaying_ms"), number(120)}),
              HasSubstr(" 1.5s, now 120ms "));
  const RespValue delayed = array({text("name"), text("n1"), text("delayed_by"), text("n2")});
  EXPECT_THAT(StatusReport(delayed, array({})).table(), HasSubstr("writes  waiting for n2\n"));
}

TEST(StatusReport, SaysHowReadsAreAnswered) {
  const auto report = [](int64_t lease) {
    return StatusReport(array({text("name"), text("n1"), text("cluster"), text("c0ffee"),
                               text("lease"), number(lease), text("lease_ms"), number(240),
                               text("lease_reason"), text(lease != 0 ? "" : "no-leader"),
                               text("reads_local"), number(7), text("reads_waited"), number(1),
                               text("reads_asked"), number(2), text("reads_refused"), number(0)}),
                        array({}))
        .table();
  };
  EXPECT_THAT(report(1), HasSubstr("reads    from memory, under a lease for 240ms; so far 7 from "
                                   "memory, 1 waited for a write, 2 asked, 0 refused\n"));
  EXPECT_THAT(report(0),
              HasSubstr("reads    through the leader, without a lease (no-leader); so far 7"));
}

TEST(StatusReport, SaysHowReadsThatAreNotLocalAreAnswered) {
  const auto reads = [](std::string state, std::string how, std::string reason) {
    const std::string table =
        StatusReport(
            array({text("name"), text("n1"), text("state"), text(std::move(state)), text("lease"),
                   number(reason.empty()), text("lease_reason"), text(std::move(reason)),
                   text("reads"), text(std::move(how)), text("reads_local"), number(7)}),
            array({}))
            .table();
    const size_t begin = table.find("\nreads  ") + 8;
    return table.substr(begin, table.find(';', begin) - begin);
  };
  EXPECT_EQ(reads("ok", "leader", ""), "through the leader");
  EXPECT_EQ(reads("ok", "quorum", ""), "through the leader, which asks a quorum");
  EXPECT_EQ(reads("ok", "local", "off"),
            "through the leader, which asks a quorum, as leases are off");
  EXPECT_EQ(reads("no-quorum", "local", "no-leader"), "refused, except stale reads");
}

TEST(StatusReport, ANodeWithoutDataOffersNoStaleReads) {
  const StatusReport report(array({text("name"), text("n1"), text("state"), text("no-quorum"),
                                   text("reads"), text("local"), text("reads_local"), number(7),
                                   text("health_codes"), text("no-quorum,data-dropped")}),
                            array({}));
  EXPECT_NE(report.table().find("refused, including stale reads"), std::string::npos);
}

TEST(StatusReport, OnlyAFollowerHasALeaderToAsk) {
  const RespValue members = array({member("n1", 1), member("n2", 0)});
  EXPECT_FALSE(StatusReport(status_of(3), members).leader());
  const auto leader = StatusReport(follower(), members).leader();
  ASSERT_TRUE(leader);
  EXPECT_EQ(leader->name, "n1");
  EXPECT_EQ(leader->client, "127.0.0.1:6371");
  EXPECT_FALSE(StatusReport(follower(), array({member("n1", 0), member("n2", 0)})).leader());
}

TEST(StatusReport, TheLeadersMembersTakeThePlaceOfTheAskedNodes) {
  StatusReport report(follower(), array({member("n1", 1), member("n2", 0)}));
  ASSERT_TRUE(report
                  .set_leaders_answer(leader("id-n1", "leader"),
                                      array({member("n1", 1), member("n3", 0, 7000)}))
                  .ok());
  EXPECT_THAT(report.table(), HasSubstr("members  as the leader n1 knows them\n"));
  EXPECT_THAT(report.table(), HasSubstr("n3      voter   up     7.0s"));
  EXPECT_THAT(report.table(), Not(HasSubstr("n2      voter")));
  EXPECT_THAT(report.json(), HasSubstr("\"members_from\": \"n1\"\n}"));
}

TEST(StatusReport, AFollowerShowsTheLeadersNoteAboutSlowMembers) {
  const auto noting = [](RespValue status, const std::string& note) {
    status.items.insert(status.items.end(),
                        {text("health_codes"), text("writes-delayed"), text("health_advice"),
                         text("writes-delayed: " + note)});
    return status;
  };
  const RespValue members = array({member("n1", 1), member("n2", 0)});
  StatusReport report(noting(follower(), "two pods"), members);
  ASSERT_TRUE(
      report.set_leaders_answer(noting(leader("id-n1", "leader"), "seven pods"), members).ok());
  EXPECT_THAT(report.table(), HasSubstr("note     writes-delayed: seven pods\n"));
  EXPECT_THAT(report.table(), Not(HasSubstr("two pods")));
  EXPECT_THAT(report.codes(), testing::ElementsAre("writes-delayed"));
}

TEST(StatusReport, TheChecksAtAFollowerSeeANoteThatOnlyTheLeaderHas) {
  const auto noting = [](RespValue status, const std::string& code, const std::string& note) {
    status.items.insert(status.items.end(), {text("health_codes"), text(code),
                                             text("health_advice"), text(code + ": " + note)});
    return status;
  };
  const RespValue members = array({member("n1", 1), member("n2", 0)});
  StatusReport report(noting(follower(), "disk-low", "little room"), members);
  const RespValue leaders = noting(leader("id-n1", "leader"), "writes-delayed", "seven pods");
  ASSERT_TRUE(report.set_leaders_answer(leaders, members).ok());
  EXPECT_THAT(report.codes(), testing::ElementsAre("disk-low", "writes-delayed"));
  ASSERT_EQ(report.advice().size(), 2U);
  EXPECT_EQ(report.advice().back().text, "seven pods");
  EXPECT_THAT(report.json(), HasSubstr("writes-delayed: seven pods"));
  const std::string table = report.table();
  EXPECT_THAT(table, HasSubstr("seven pods"));
  EXPECT_EQ(table.find("seven pods"), table.rfind("seven pods"));
}

TEST(StatusReport, InAFleetJoinersShareARowAndDeadStandbysComeLast) {
  const auto pod = [](const std::string& name, const char* state) {
    return array({text("name"), text(name), text("role"), text("standby"), text("state"),
                  text(state), text("waiting_for"), text("a snapshot")});
  };
  RespValue members = array({pod("dead", "silent"), pod("living", "up"), member("n1", 1)});
  for (int i = 0; i < 20; ++i) members.items.push_back(pod("new" + std::to_string(i), "joining"));
  const std::string table = StatusReport(status_of(1), members).table();
  EXPECT_THAT(table, HasSubstr("\njoining  20 nodes, each of which waits for a snapshot\n\n"));
  EXPECT_THAT(table, testing::ContainsRegex("\nn1 .*\nliving .*\nnew19 .*\ndead "));
}

TEST(StatusReport, AnAnswerThatIsNotTheLeadersChangesNothing) {
  StatusReport report(follower(), array({member("n1", 1), member("n2", 0)}));
  for (const RespValue& wrong :
       {leader("id-other", "leader"), leader("id-n1", "follower"), number(1)}) {
    EXPECT_FALSE(report.set_leaders_answer(wrong, array({member("n9", 0)})).ok());
  }
  report.set_trouble("the leader n1 could not be asked (why)");
  EXPECT_THAT(report.table(),
              HasSubstr("members  as n2 knows them; the leader n1 could not be asked (why)\n"));
  EXPECT_THAT(report.table(), HasSubstr("n2      voter"));
  EXPECT_THAT(report.json(), HasSubstr("\"members_from\": \"n2\",\n  \"trouble\": \"the leader"));
}

TEST(StatusReport, WhatIsJoiningIsSaidOnce) {
  const StatusReport report(array({text("name"), text("n1"), text("state"), text("joining"),
                                   text("role"), text("joining")}),
                            array({}));
  EXPECT_THAT(report.table(), HasSubstr("state  joining\n"));
}

TEST(StatusReport, ANodeWithoutAClusterSaysWhatItWaitsFor) {
  const StatusReport report(array({text("name"), text("n1"), text("state"), text("joining"),
                                   text("waiting_for"), text("the node at 127.0.0.1:7372")}),
                            array({}));
  EXPECT_THAT(report.table(), HasSubstr("waiting  the node at 127.0.0.1:7372"));
  EXPECT_THAT(report.table(), Not(HasSubstr("MEMBER")));
}

TEST(StatusReport, JsonHasEveryFieldWithItsType) {
  const StatusReport report(array({text("name"), text("a \"quoted\"\nname"), text("later_field"),
                                   number(7), text("nothing"), RespValue()}),
                            array({array({text("name"), text("n1")})}));
  EXPECT_EQ(report.json(),
            "{\n  \"status\": {\"name\": \"a \\\"quoted\\\"\\u000aname\", \"later_field\": 7, "
            "\"nothing\": null},\n  \"members\": [\n    {\"name\": \"n1\"}\n  ],\n"
            "  \"members_from\": \"a \\\"quoted\\\"\\u000aname\"\n}\n");
}

TEST(StatusReport, NamesOfOthersAreTextAndNothingElse) {
  const StatusReport report(status_of(2), array({member("узел-1", 1), member("n\x1b[2J", 0)}));
  EXPECT_THAT(report.table(), HasSubstr("\nузел-1    leader  up "));
  EXPECT_THAT(report.table(), HasSubstr("\nn\\x1b[2J  voter   up "));
  EXPECT_THAT(report.json(), HasSubstr("\"n\\u001b[2J\""));
}

TEST(StatusReport, ARestartIsAllowedByCodes) {
  const auto allows = [](const char* codes) {
    return StatusReport(array({text("health"), text("degraded"), text("health_reason"),
                               text("memory is full"), text("health_codes"), text(codes)}),
                        array({}))
        .allows_restart();
  };
  EXPECT_TRUE(allows("memory-full"));
  EXPECT_TRUE(allows("not-durable,memory-full,few-voters"));
  EXPECT_FALSE(allows("not-durable,disk-slow"));
  EXPECT_FALSE(allows("memory-full,of-a-later-version"));
}

TEST(StatusReport, ListsEachReasonAndNoteAsText) {
  const StatusReport report(
      array({text("health"), text("down"), text("health_codes"), text("copy,no-join"),
             text("health_advice"), text("copy: /a | b: c\x1b is a copy; stop | no-join: add it")}),
      array({}));
  EXPECT_THAT(report.table(), HasSubstr("\nreason  copy: /a | b: c\\x1b is a copy; stop\n"
                                        "note    no-join: add it\n"));
}

StatusReport waiting_report(const std::string& code, const std::string& advice,
                            const std::string& waiting) {
  return {
      array({text("health"), text("down"), text("health_codes"), text(code), text("health_advice"),
             text(code + ": " + advice), text("waiting_for"), text(waiting)}),
      array({})};
}

TEST(StatusReport, GivesTheFaultAndEachStepOfALostQuorumOneLine) {
  const std::string waiting = "a leader: no answer from n2; start it; or run `ram recover`";
  const std::string table =
      waiting_report("no-quorum", "no quorum; waiting: " + waiting, waiting).table();
  EXPECT_THAT(table, HasSubstr("\nreason   no-quorum: waiting for a leader: no answer from n2\n"
                               "         start it\n"
                               "         or run `ram recover`\n"));
  EXPECT_THAT(table, HasSubstr("\nwaiting  a leader\n"));
}

TEST(StatusReport, TheCodeDecidesTheLayoutAndTheWordsDoNot) {
  const std::string advice = "reworded; it needs x; y; more";
  EXPECT_THAT(waiting_report("no-quorum", advice, "x; y").table(),
              HasSubstr("\nreason   no-quorum: waiting for x\n         y\n"));
  EXPECT_THAT(waiting_report("joining", advice, "x; y").table(),
              HasSubstr("\nreason   joining: reworded; more\n"));
  EXPECT_THAT(waiting_report("joining", "reworded; it needs x", "x").table(),
              HasSubstr("\nreason   joining: reworded\n"));
  EXPECT_THAT(waiting_report("loading", advice, "x; y").table(),
              HasSubstr("\nreason   loading: " + advice + "\n"));
  EXPECT_TRUE(waiting_report("joining", advice, "x; y").advice_explains_wait());
  EXPECT_FALSE(waiting_report("joining", advice, "z").advice_explains_wait());
}

TEST(StatusReport, AReasonDoesNotRepeatWhatTheNodeWaitsFor) {
  const std::string table =
      waiting_report("joining", "it is joining; waiting: a; b; see recover.md", "a; b").table();
  EXPECT_THAT(table, HasSubstr("\nreason   joining: it is joining; see recover.md\n"));
  EXPECT_THAT(table, HasSubstr("\nwaiting  a; b\n"));
}

TEST(TableSizes, AreReadFromInfoKeyspace) {
  EXPECT_EQ(TableSizes("# Keyspace\r\n").line(), "none");
  const std::string info =
      "# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\ntable_a%3Ab%:keys=9,expires=2,avg_ttl=0\r\n";
  EXPECT_EQ(TableSizes(info).line(), "a:b% (9 keys), 0 (1 key)");
  EXPECT_EQ(TableSizes(info + "tables_other:keys=4,expires=0,avg_ttl=0\r\n").line(),
            "a:b% (9 keys), 0 (1 key), and 4 keys in other tables (RAM.TABLES)");
}

TEST(TableSizes, AreSortedByMemoryWhereTheNodeReportsIt) {
  const TableSizes sizes(
      "db0:keys=9,expires=0,avg_ttl=0\r\ntables_other:keys=4,expires=0,avg_ttl=0\r\n"
      "memory_of_jobs:bytes=2097152,entries=1,expires=0\r\n"
      "memory_of_0:bytes=2048,entries=9,expires=0\r\n");
  EXPECT_EQ(sizes.line(), "jobs (1 key, " + format_size(2 << 20) + "), 0 (9 keys, " +
                              format_size(2048) + "), and 3 keys in other tables (RAM.TABLES)");
  EXPECT_EQ(sizes.keys(), 13U);
}

TEST(StatusReport, MalformedRepliesAreLeftOut) {
  const StatusReport report(number(1), array({number(2), array({text("name")})}));
  EXPECT_THAT(report.json(), HasSubstr("\"status\": {}"));
}

}  // namespace
}  // namespace ram::cli
