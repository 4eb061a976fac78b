#include "node/writes/own_records.h"

#include <gtest/gtest.h>

#include "machine/record.h"
#include "machine/testing/testing.h"
#include "node/writes/work_estimate.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"

namespace ram::node {
namespace {
namespace own_records_test {

using namespace std::chrono_literals;

constexpr Instant at(Duration time) {
  return Instant(time);
}

struct Origin {
  explicit Origin(CoreLimits limits = {}) : own(NodeId(7), limits) {}

  // What became of write `index`, in words.
  void add(Instant deadline = at(5s), std::string transaction = "transaction") {
    const size_t index = ended.size();
    ended.push_back("waits");
    own.add(std::move(transaction), deadline,
            [this, index](const Status& status, const value::Reply* reply) {
              EXPECT_EQ(ended[index], "waits") << "told twice";
              EXPECT_EQ(status.ok(), reply != nullptr);
              ended[index] = status.ok() ? "applied" : std::string(code_name(status.code()));
            });
  }
  void add_group(const std::shared_ptr<WriteGroup>& group, size_t work = 0) {
    group->for_each([&](uint32_t index, std::string_view transaction) {
      own.add(group, index, transaction, /*is_reserved=*/false, {.work = work});
    });
  }
  // The transactions of each record that was sent, joined.
  std::vector<std::string> contents() const {
    std::vector<std::string> all;
    for (const SharedBytes& record : sent) {
      machine::RecordReader reader(record.view());
      all.emplace_back();
      for (std::string_view next; reader.next(next);) all.back() += next;
      EXPECT_TRUE(reader.finished());
    }
    return all;
  }
  void pack(size_t records_max = kRecordsInFlightMax) {
    own.pack(at(0s), records_max, [this](const SharedBytes& record) { sent.push_back(record); });
    own.check_invariants();
  }
  void reply(uint64_t sequence) {
    own.on_reply(Sequence(sequence), value::Reply());
    own.check_invariants();
  }
  machine::RecordHeader header(size_t index) {
    return machine::RecordReader(sent.at(index).view()).header();
  }

  OwnRecords own;
  std::vector<std::string> ended;
  std::vector<SharedBytes> sent;
};

// Has a transaction for each letter, and notes its calls.
struct Letters final : WriteGroup {
  explicit Letters(std::string_view letters) {
    for (const char& letter : letters) transactions.end().bytes({&letter, 1});
    count = static_cast<uint32_t>(letters.size());
  }
  void on_reply(uint32_t index, const value::Reply&) override {
    calls += std::to_string(index) + " ";
  }
  void on_failure(uint32_t index, const Status& why) override {
    calls += std::to_string(index) + ":" + std::string(code_name(why.code())) + " ";
  }
  void flush() override { calls += "flush "; }

  std::string calls;
};

TEST(OwnRecords, APatientWriteTimesOutOnlyWithoutProgress) {
  Origin origin({.record_bytes = machine::kRecordHeaderBytes + 2});
  const auto group = std::make_shared<Letters>("abcde");
  group->deadline = at(2s);
  group->queueing.patience = 2s;
  origin.add_group(group);
  origin.add(at(2s));
  origin.pack(1);
  EXPECT_EQ(origin.own.expire(at(1s)), at(2s));
  for (int second = 1; second <= 3; ++second) {
    origin.reply(static_cast<uint64_t>(second));
    origin.pack(1);
    origin.own.expire(at(second * 1s));
  }
  EXPECT_EQ(origin.ended[0], "unavailable");
  EXPECT_EQ(origin.own.expire(at(4s)), at(5s));
  EXPECT_EQ(std::exchange(group->calls, {}), "0 flush 1 flush 2 flush ");
  origin.own.expire(at(5s));
  EXPECT_EQ(group->calls, "4:unavailable 3:unknown outcome ");
}

TEST(OwnRecords, WritesThatGoAheadKeepTheirOwnOrder) {
  Origin origin;
  origin.add(kNever, "c");
  for (const char* const letter : {"a", "b"}) {
    const auto group = std::make_shared<Letters>(letter);
    group->queueing.goes_ahead = true;
    origin.add_group(group);
    origin.pack(0);
  }
  EXPECT_FALSE(origin.own.has_waiting(0));
  EXPECT_TRUE(origin.own.has_waiting(origin.own.last_arrival()));
  origin.pack();
  EXPECT_EQ(origin.contents(), std::vector<std::string>{"abc"});
}

TEST(OwnRecords, AnswersTheWritesOfAGroupWithEachOfTheirRecords) {
  Origin origin({.record_bytes = machine::kRecordHeaderBytes + 6});
  const auto first = std::make_shared<Letters>("abcd");
  const auto second = std::make_shared<Letters>("efg");
  second->writers = {9};
  origin.add_group(first);
  origin.add_group(second);
  origin.pack();
  EXPECT_EQ(origin.contents(), (std::vector<std::string>{"abc", "def", "g"}));
  EXPECT_EQ(first->transactions.size() + second->transactions.size(), 0U);
  EXPECT_TRUE(origin.own.group_of(Sequence(4)).writers.empty());
  EXPECT_EQ(origin.own.group_of(Sequence(5)).writers, owners::Writers{9});
  for (uint64_t sequence = 1; sequence <= 6; ++sequence) origin.reply(sequence);
  origin.own.on_reply_lost();
  EXPECT_EQ(first->calls, "0 1 2 flush 3 flush ");
  EXPECT_EQ(second->calls, "0 1 flush 2:unknown outcome flush ");
}

TEST(OwnRecords, EachWriteOfAGroupEndsByItself) {
  Origin origin({.mailbox_calls = 3, .transactions_in_flight = 2});
  const auto group = std::make_shared<Letters>("abcd");
  group->deadline = at(1s);
  origin.add_group(group);
  origin.pack();
  EXPECT_EQ(origin.own.expire(at(1s)), kNever);
  origin.reply(1);
  origin.reply(2);
  origin.pack();
  EXPECT_EQ(group->calls, "3:overloaded 2:unavailable 0:unknown outcome 1:unknown outcome ");
  EXPECT_EQ(origin.contents(), std::vector<std::string>{"ab"});
}

TEST(OwnRecords, LeavesOutTheWritesOfAGroupThatWereNotAdded) {
  Origin origin;
  const auto group = std::make_shared<Letters>("abcde");
  group->for_each([&](uint32_t index, std::string_view transaction) {
    if (index == 3) origin.add(at(5s), "-");
    if (index != 1) origin.own.add(group, index, transaction, /*is_reserved=*/false, {});
  });
  origin.pack();
  EXPECT_EQ(origin.contents(), std::vector<std::string>{"ac-de"});
  for (uint64_t sequence = 1; sequence <= 5; ++sequence) origin.reply(sequence);
  EXPECT_EQ(group->calls, "0 flush 2 flush 3 4 flush ");
}

TEST(OwnRecords, PacksAllThatWaitsIntoOneRecord) {
  Origin origin;
  for (int i = 0; i < 3; ++i) origin.add();
  origin.pack();
  ASSERT_EQ(origin.sent.size(), 1u);
  EXPECT_EQ(origin.header(0).origin, NodeId(7));
  EXPECT_EQ(origin.header(0).first, Sequence(1));
  EXPECT_EQ(origin.header(0).count, 3u);
}

TEST(OwnRecords, WithdrawsThePartOfASeriesThatDoesNotFitItsRecord) {
  Origin origin({.record_bytes = 2'500});
  int withdrawn = 0;
  for (const uint64_t series : {1U, 1U, 1U, 0U, 1U, 2U}) {
    const auto done = [&withdrawn](const Status& status, const value::Reply* reply) {
      if (status.ok() && reply == nullptr) ++withdrawn;
    };
    const auto write = std::make_shared<SingleWrite>(std::string(1'000, 'x'), kNever, done);
    write->series = series;
    origin.add_group(write);
  }
  origin.pack();
  EXPECT_EQ(withdrawn, 2);
  ASSERT_EQ(origin.sent.size(), 2U);
  EXPECT_EQ(origin.header(1).count, 2U);
  EXPECT_EQ(origin.own.waiting_bytes(), 0U);
}

TEST(OwnRecords, NumbersWithoutGapsAndTellsWhatItHasRepliesFor) {
  Origin origin;
  origin.add();
  origin.add();
  origin.pack();
  origin.reply(1);
  origin.add();
  origin.pack();
  EXPECT_EQ(origin.header(1).first, Sequence(3));
  EXPECT_EQ(origin.header(1).floor, Sequence(1));
}

std::string transaction_of(const value::Operation& operation) {
  std::string section;
  const Level level = value::encode(section, operation);
  return value::encode_transaction(0, {}, 1, section, level);
}

// How many of 1,000 pipelined `edits` of a large sorted set are sent before any is applied.
size_t sent_at_once(value::Operation edit) {
  value::ArgumentWriter members;
  for (int i = 0; i < 2'000; ++i) members.add_score(i).add(std::to_string(i));
  store::Store store(/*hash_seed=*/1);
  machine::Machine machine(store, machine::testing::Node::parameters());
  const std::string fill =
      transaction_of(members.in({.kind = value::kSortedSetAdd, .table = "t", .key = "z"}));
  RAM_CHECK(machine.apply(LogIndex(1), machine::testing::record_of(NodeId(7), 1, 0, {fill}),
                          nullptr, NodeId(7)));

  edit.table = "t";
  edit.key = "z";
  const size_t work = WorkEstimator().survey(store, transaction_of(edit)).work;
  Origin origin;
  const auto ignore = [](const Status&, const value::Reply*) {};
  for (int i = 0; i < 1'000; ++i) {
    origin.add_group(std::make_shared<SingleWrite>(transaction_of(edit), at(5s), ignore), work);
  }
  origin.pack();
  const size_t at_once = origin.own.in_flight();
  for (uint64_t sequence = 1; sequence <= 1'000; ++sequence) {
    origin.reply(sequence);
    origin.pack();
  }
  return at_once;
}

TEST(OwnRecords, BoundsTheWorkInFlight) {
  EXPECT_LT(sent_at_once({.kind = value::kSortedSetPop, .delta = 1'000}), 100u);
  EXPECT_LT(sent_at_once({.kind = value::kSortedSetEraseByRank, .second = 999}), 100u);
  EXPECT_EQ(sent_at_once({.kind = value::kSortedSetEraseByRank, .second = 9}), 1'000u);
}

TEST(OwnRecords, ClosesARecordAtItsSize) {
  CoreLimits limits;
  limits.record_bytes = 100;
  Origin origin(limits);
  for (int i = 0; i < 4; ++i) origin.add(at(5s), std::string(40, 'x'));
  origin.add(at(5s), std::string(400, 'x'));  // larger than a record is wanted: alone
  origin.pack();
  EXPECT_GT(origin.sent.size(), 2u);
  EXPECT_EQ(origin.header(origin.sent.size() - 1).count, 1u);
}

TEST(OwnRecords, KeepsWaitingWhatExceedsTheWindow) {
  CoreLimits limits;
  limits.transactions_in_flight = 2;
  Origin origin(limits);
  for (int i = 0; i < 5; ++i) origin.add();
  origin.pack();
  EXPECT_EQ(origin.own.in_flight(), 2u);
  EXPECT_EQ(origin.own.waiting(), 3u);
  origin.reply(1);
  origin.reply(2);
  origin.pack();
  EXPECT_EQ(origin.own.in_flight(), 2u);
}

TEST(OwnRecords, MergesShortRecordsWhenItSendsThemAgain) {
  Origin origin;
  const auto send = [&](const SharedBytes& record) { origin.sent.push_back(record); };
  const auto add_alone = [&](const char* transaction) {
    origin.add(at(5s), transaction);
    origin.pack();
  };
  for (const char* const transaction : {"a", "b", "c"}) add_alone(transaction);
  origin.own.resend(at(1s), /*logged=*/Sequence(1), send);
  ASSERT_EQ(origin.sent.size(), 4U);
  EXPECT_EQ(origin.header(3).first, Sequence(2));
  EXPECT_EQ(origin.header(3).count, 2U);

  // The first copy of "b" was only late.
  origin.reply(1);
  origin.reply(2);
  add_alone("d");
  origin.own.resend(at(2s), /*logged=*/Sequence(2), send);
  ASSERT_EQ(origin.sent.size(), 6U);
  EXPECT_EQ(origin.header(5).first, Sequence(2));
  std::string transactions;
  machine::RecordReader reader(origin.sent[5].view());
  for (std::string_view next; reader.next(next);) transactions += next;
  EXPECT_EQ(transactions, "bcd");
  origin.reply(3);
  origin.reply(4);
  EXPECT_EQ(origin.own.in_flight_bytes(), 0U);
}

TEST(OwnRecords, SendsAgainWhatIsNeitherAppliedNorLogged) {
  CoreLimits limits;
  limits.record_bytes = 1;
  Origin origin(limits);
  for (int i = 0; i < 4; ++i) origin.add();
  origin.pack();
  origin.reply(1);
  origin.sent.clear();
  const auto send = [&](const SharedBytes& record) { origin.sent.push_back(record); };
  origin.own.resend(at(1s), /*logged=*/Sequence(2), send);
  ASSERT_EQ(origin.sent.size(), 2u);
  EXPECT_EQ(origin.header(0).first, Sequence(3));
  EXPECT_EQ(origin.own.oldest_sent(), at(1s));
}

TEST(OwnRecords, AtItsDeadlineAWriteIsNotAppliedOnlyIfItWasNotSent) {
  Origin origin;
  origin.add(at(1s));
  origin.pack();
  origin.add(at(1s));
  origin.add(at(2s));
  EXPECT_EQ(origin.own.expire(at(1s)), at(2s));
  EXPECT_EQ(origin.ended, (std::vector<std::string>{"unknown outcome", "unavailable", "waits"}));
  origin.reply(1);  // comes after all: no one is told twice
  origin.pack();
  EXPECT_EQ(origin.header(1).first, Sequence(2)) << "what was withdrawn took no number";
}

TEST(OwnRecords, RefusesBeyondItsLimit) {
  CoreLimits limits;
  limits.mailbox_calls = 2;
  Origin origin(limits);
  for (int i = 0; i < 3; ++i) origin.add();
  EXPECT_EQ(origin.ended, (std::vector<std::string>{"waits", "waits", "overloaded"}));
}

TEST(OwnRecords, EndsEverythingWhenTheNodeStops) {
  Origin origin;
  origin.add();
  origin.pack();
  origin.add();
  origin.own.fail_all(Status::unavailable("stopped"));
  EXPECT_EQ(origin.ended, (std::vector<std::string>{"unknown outcome", "unavailable"}));
}

}  // namespace own_records_test
}  // namespace
}  // namespace ram::node
