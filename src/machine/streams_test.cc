// Streams in the log, on attempts and in snapshots, with clocks that the test sets.
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/attempt.h"
#include "machine/testing/testing.h"
#include "store/store_slot.h"
#include "value/arguments.h"
#include "value/collections/views.h"
#include "value/streams/stream.h"
#include "value/streams/stream_walk.h"

namespace ram::machine {
namespace {
namespace streams_test {

using testing::Transaction;
using value::ArgumentWriter;
using value::id_bytes;
using value::Operation;
using value::Outcome;
using value::StreamId;
using value::StreamView;

constexpr NodeId kOrigin{7};

struct Time {
  int64_t elapsed = 1'000;
  int64_t wall = 1'000'000;

  value::Now now() const {
    return {.stamp = ElapsedMs(elapsed), .wall = WallMs(wall), .elapsed = ElapsedMs(elapsed)};
  }
};

Transaction on_stream(Operation operation, const std::vector<std::string>& words) {
  ArgumentWriter arguments;
  for (const std::string& word : words) arguments.add(word);
  operation.table = "t";
  operation.key = "s";
  Transaction transaction;
  transaction.operation(arguments.in(operation));
  return transaction;
}

Transaction add_entry() {
  return on_stream({.kind = value::kStreamAdd, .flags = value::kStreamAutoId}, {"f", "v"});
}
Transaction create_group() {
  return on_stream({.kind = value::kStreamCreateGroup, .flags = value::kStreamCreatesKey},
                   {"g", id_bytes({})});
}
Transaction deliver(const std::string& consumer, uint64_t count) {
  return on_stream(
      {.kind = value::kStreamDeliver, .delta = static_cast<int64_t>(count), .second = INT64_MAX},
      {"g", consumer, ""});
}
Transaction auto_claim(const std::string& consumer, int64_t idle_min, StreamId from = {}) {
  return on_stream({.kind = value::kStreamAutoClaim, .delta = idle_min, .second = 5'000},
                   {"g", consumer, id_bytes(from)});
}

value::Answer first_answer(const value::Reply& reply) {
  value::Answer answer;
  value::AnswerReader(reply).next(answer);
  return answer;
}

// Two nodes that apply the same records. The second can be replaced by a snapshot of the first.
class Pair : private ReplySink {
 public:
  Pair()
      : slot_(std::make_unique<store::Store>(1)),
        machine_(slot_.current(), testing::Node::parameters()) {
    send_snapshot();
  }

  value::Reply apply(const Transaction& transaction, Time time) {
    ++sent_;
    const std::string record = testing::record_of(kOrigin, sent_, sent_ - 1, {transaction.bytes()},
                                                  time.wall, time.elapsed);
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, this, kOrigin));
    RAM_CHECK(other_->apply(other_->applied().next(), record, nullptr, NodeId(8)));
    EXPECT_EQ(other_->digest(), machine_.digest());
    return reply_;
  }

  // Runs it on an attempt at the time `seen`, and commits that at `time`. Returns the attempt's
  // reply, with the commit's outcome.
  value::Reply attempt(const Transaction& transaction, Time seen, Time time) {
    const store::Reading reading(slot_);
    Attempt attempt(reading, seen.now());
    value::Reply reply;
    attempt.run(transaction.bytes(), reply);
    Transaction sent;
    for (const Operation& edit : attempt.edits()) sent.operation(edit);
    if (!attempt.edits().empty()) reply.outcome = apply(sent, time).outcome;
    return reply;
  }

  void send_snapshot() {
    other_.reset();
    other_store_ = std::make_unique<store::Store>(2 + sent_);
    StateLoader loader(*other_store_);
    for (const std::string& piece : testing::pieces_of(*machine_.freeze(4'000))) {
      RAM_CHECK(loader.add(piece).ok());
    }
    other_ = loader.take();
  }

  template <class Look>
  auto look(Look at) const {
    const store::Reading reading(slot_);
    Attempt attempt(reading, {});
    return at(StreamView(value::Views::of(attempt.look("t", "s"))));
  }
  uint64_t orphans() const {
    return look([](const StreamView& stream) {
      return stream.group("g").value_or(value::StreamGroup()).orphans;
    });
  }
  uint64_t rows() const {
    return look([](const StreamView& stream) { return stream.rows().size(); });
  }

 private:
  void on_reply(Sequence, const value::Reply& reply) override { reply_ = reply; }
  void on_gap(Sequence, Sequence) override { FAIL(); }

  store::StoreSlot slot_;
  Machine machine_;
  std::unique_ptr<store::Store> other_store_;
  std::unique_ptr<Machine> other_;
  uint64_t sent_ = 0;
  value::Reply reply_;
};

// A stream with one group.
struct Model {
  struct Pending {
    std::string consumer;
    int64_t delivered = 0;
    uint64_t deliveries = 1;

    bool operator==(const Pending&) const = default;
  };

  std::set<StreamId> entries;
  StreamId last_delivered;
  std::set<std::string> consumers;
  std::map<StreamId, Pending> pending;

  bool operator==(const Model&) const = default;
};

// Reads a Model from a stream, and checks that the two lists of pending entries agree.
class ModelReader final : public value::StreamVisitor {
 public:
  static Model read(const StreamView& stream) {
    ModelReader reader(stream);
    for (value::StreamWalk walk(stream, {}); walk.step(stream, reader);) {
    }
    const std::map<StreamId, Model::Pending>& pending = reader.model_.pending;
    EXPECT_TRUE(reader.by_consumer_ == pending);
    const value::StreamGroup group = stream.group("g").value_or(value::StreamGroup());
    EXPECT_EQ(stream.pending_count(group), pending.size());
    if (!pending.empty()) {
      EXPECT_TRUE(stream.pending_bounds(group) ==
                  std::pair(pending.begin()->first, pending.rbegin()->first));
    }
    return reader.model_;
  }

 private:
  explicit ModelReader(const StreamView& stream) : stream_(stream) {}

  void entry(const value::StreamEntry& entry) override { model_.entries.insert(entry.id); }
  void end_of_entries() override {}
  void group(const value::StreamGroup& group) override {
    model_.last_delivered = group.last_delivered;
  }
  void group_pending(const value::StreamGroup& group, const value::StreamPending& one) override {
    model_.pending[one.id] = {std::string(stream_.consumer_name(group, one.consumer).value_or("?")),
                              static_cast<int64_t>(one.delivered.at), one.deliveries};
  }
  void consumer(const value::StreamGroup&, const value::StreamConsumer& consumer) override {
    consumer_ = *model_.consumers.emplace(consumer.name).first;
  }
  void consumer_pending(const value::StreamPending& one) override {
    by_consumer_[one.id] = {consumer_, static_cast<int64_t>(one.delivered.at), one.deliveries};
  }

  const StreamView& stream_;
  Model model_;
  std::string consumer_;
  std::map<StreamId, Model::Pending> by_consumer_;
};

// Applies random commands to a Pair and to a Model, some of them on attempts whose clock lags.
class StreamModel : public ::testing::Test {
 protected:
  void step() {
    time_.elapsed += 10;
    time_.wall += random_.one_in(4) ? -500 : 10;
    seen_ = time_;
    if (random_.one_in(2)) seen_ = {time_.elapsed - 7, time_.wall - 7};
    const std::string consumer(1, "abc"[random_.below(3)]);
    const uint64_t choice = random_.below(16);
    if (choice < 3) return add();
    if (choice < 6) return read(consumer, 1 + random_.below(60));
    if (choice < 9) return acknowledge();
    if (choice < 11) return claim_idle(consumer, static_cast<int64_t>(1 + random_.below(300)));
    if (choice < 12) return trim();
    if (choice < 13) return erase();
    if (choice < 15) return rewind(some_id());
    erase_consumer(consumer);
  }

  value::Answer run(const Transaction& transaction) {
    reply_ = seen_.elapsed == time_.elapsed ? pair_.apply(transaction, time_)
                                            : pair_.attempt(transaction, seen_, time_);
    EXPECT_EQ(reply_.outcome, Outcome::kApplied);
    return first_answer(reply_);
  }

  StreamId some_id() { return added_[random_.below(added_.size())]; }

  void add() {
    const StreamId id = value::id_in(run(add_entry()).value.value_or(""));
    const StreamId last = added_.empty() ? StreamId() : added_.back();
    EXPECT_TRUE(id == std::max(StreamId{static_cast<uint64_t>(seen_.wall), 0},
                               StreamId{last.ms, last.sequence + 1}));
    added_.push_back(id);
    model_.entries.insert(id);
  }

  void read(const std::string& consumer, uint64_t count) {
    run(deliver(consumer, count));
    model_.consumers.insert(consumer);
    for (auto id = model_.entries.upper_bound(model_.last_delivered);
         id != model_.entries.end() && count > 0; ++id, --count) {
      model_.pending[*id] = {consumer, time_.elapsed};
      model_.last_delivered = *id;
    }
  }

  void acknowledge() {
    const StreamId id = some_id();
    EXPECT_EQ(run(on_stream({.kind = value::kStreamAcknowledge}, {"g", id_bytes(id)})).number,
              static_cast<int64_t>(model_.pending.erase(id)));
  }

  // From close to the end, so that most entries stay with their consumers.
  void claim_idle(const std::string& consumer, int64_t idle_min) {
    const StreamId from = added_[added_.size() - 1 - random_.below(200)];
    run(auto_claim(consumer, idle_min, from));
    model_.consumers.insert(consumer);
    for (auto one = model_.pending.lower_bound(from); one != model_.pending.end();) {
      if (!model_.entries.contains(one->first)) {
        one = model_.pending.erase(one);
        continue;
      }
      if (seen_.elapsed - one->second.delivered >= idle_min) {
        one->second = {consumer, time_.elapsed, one->second.deliveries + 1};
      }
      ++one;
    }
  }

  void trim() {
    run(on_stream({.kind = value::kStreamTrim, .delta = std::ssize(model_.entries) - 1}, {""}));
    model_.entries.erase(model_.entries.begin());
  }

  void erase() {
    const StreamId id = random_.one_in(2) ? added_.back() : some_id();
    EXPECT_EQ(run(on_stream({.kind = value::kStreamErase}, {id_bytes(id)})).number,
              static_cast<int64_t>(model_.entries.erase(id)));
  }

  void rewind(StreamId id) {
    run(on_stream({.kind = value::kStreamSetGroup}, {"g", id_bytes(id)}));
    model_.last_delivered = id;
  }

  void erase_consumer(const std::string& consumer) {
    const size_t owned = std::erase_if(
        model_.pending, [&](const auto& one) { return one.second.consumer == consumer; });
    model_.consumers.erase(consumer);
    EXPECT_EQ(run(on_stream({.kind = value::kStreamEraseConsumer}, {"g", consumer})).number,
              static_cast<int64_t>(owned));
  }

  // Leaves a group whose deleted consumer had more entries than are removed at once.
  void make_orphans() {
    while (model_.entries.size() < 2'400) add();
    rewind({});
    read("large", 1'100);
    read("a", 3);
    read("large", 1'200);
    erase_consumer("large");
    ASSERT_GT(pair_.orphans(), 1'000U);
  }

  // The header, the field names, the group, and two rows for each consumer and each pending entry.
  uint64_t rows_without_orphans() const {
    return 3 + model_.entries.size() + 2 * (model_.consumers.size() + model_.pending.size());
  }

  Pair pair_;
  Model model_;
  Random random_{1};
  Time time_;
  Time seen_;
  std::vector<StreamId> added_;
  value::Reply reply_;
};

TEST_F(StreamModel, MatchesOnEveryNodeAndLeavesNoOrphans) {
  run(create_group());
  for (int round = 0; round < 3 && !HasFailure(); ++round) {
    make_orphans();
    for (int steps = 0; (steps < 60 || pair_.orphans() > 0) && !HasFailure(); ++steps) {
      ASSERT_LT(steps, 500);
      if (steps % 20 == 0) {
        ASSERT_TRUE(pair_.look(ModelReader::read) == model_) << round << " " << steps;
        pair_.send_snapshot();
      }
      step();
    }
    ASSERT_TRUE(pair_.look(ModelReader::read) == model_);
    EXPECT_EQ(pair_.rows(), rows_without_orphans());
  }
}

TEST_F(StreamModel, TheLastConsumerAndTheGroupTakeAllTheirRowsWithThem) {
  run(create_group());
  make_orphans();
  erase_consumer("a");
  EXPECT_EQ(pair_.rows(), rows_without_orphans());
  make_orphans();
  run(on_stream({.kind = value::kStreamEraseGroup}, {"g"}));
  EXPECT_EQ(pair_.rows(), 2 + model_.entries.size());
}

uint32_t claimed_in(const value::Reply& reply) {
  value::AnswerReader parts = value::AnswerReader::of_list(first_answer(reply));
  value::Answer part;
  EXPECT_TRUE(parts.next(part) && parts.next(part));
  return value::AnswerReader::of_list(part).left() / 2;
}

TEST(StreamClaims, GoByClusterTimeWhateverTheWallClockDoes) {
  Pair pair;
  for (const Transaction& each : {create_group(), add_entry(), deliver("a", 1)}) {
    pair.apply(each, {.elapsed = 1'000});
  }
  EXPECT_EQ(claimed_in(pair.apply(auto_claim("b", 100), {.elapsed = 1'099, .wall = 9'000'000})), 0);
  EXPECT_EQ(claimed_in(pair.apply(auto_claim("b", 100), {.elapsed = 1'100, .wall = 5})), 1);
}

TEST(StreamClaims, AnAttemptWhoseClockIsAheadConflicts) {
  Pair pair;
  for (const Transaction& each : {create_group(), add_entry(), deliver("a", 1)}) {
    pair.apply(each, {.elapsed = 1'000});
  }
  const Time ahead{.elapsed = 1'200};
  EXPECT_EQ(pair.attempt(auto_claim("b", 100), ahead, {.elapsed = 1'099}).outcome,
            Outcome::kConditionFailed);
  EXPECT_EQ(pair.look(ModelReader::read).pending.begin()->second.consumer, "a");
  EXPECT_EQ(pair.attempt(auto_claim("b", 100), ahead, {.elapsed = 1'100}).outcome,
            Outcome::kApplied);
  EXPECT_EQ(pair.look(ModelReader::read).pending.begin()->second.consumer, "b");
}

TEST(StreamRows, HaveTheDocumentedBytes) {
  Pair pair;
  for (const Transaction& each : {create_group(), add_entry(), deliver("c", 1)}) {
    pair.apply(each, {.elapsed = 5, .wall = 0x0102});
  }
  std::vector<std::string> rows;
  pair.look([&rows](const StreamView& stream) {
    stream.rows().for_each([&rows](const Element& row) {
      rows.push_back(testing::to_hex(row.key) + " " + testing::to_hex(row.value));
      return true;
    });
  });
  EXPECT_EQ(rows,
            (std::vector<std::string>{"0167 000201020001010100", "02000163 00058202", "02000200 63",
                                      "02000302010200 0005820201", "0200040002010200 ",
                                      "03 000000000001", "0402010200 01660176"}));
}

}  // namespace streams_test
}  // namespace
}  // namespace ram::machine
