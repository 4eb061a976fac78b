#include "channels/subscriber_count.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"

namespace ram::channels {
namespace {

class CountUpdates : public ::testing::Test {
 protected:
  static constexpr NodeId kSender{7};
  static constexpr size_t kStepBytes = 100;

  static Counts all_of(const SubscriberCount& counts) {
    Counts all;
    for (const auto kind : {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
      all.insert(counts.totals(kind).begin(), counts.totals(kind).end());
    }
    return all;
  }
  void set(const std::string& name, uint64_t count, ChannelKind kind = ChannelKind::kPlain) {
    sender_.add({kind, name}, count - count_in(sender_.totals(kind), {kind, name}));
  }
  void set_many(const std::string& prefix, size_t names, uint64_t count) {
    for (size_t i = 0; i < names; ++i) set(prefix + std::to_string(i), count);
  }
  size_t channels() const { return receiver_.totals(ChannelKind::kPlain).size(); }
  CountUpdate next() const { return sender_.update(receiver_.position(kSender), kStepBytes); }
  bool is_current() const { return receiver_.position(kSender).has(sender_.last()); }
  void catch_up() {
    for (int steps = 0; steps < 10'000 && !is_current(); ++steps) receiver_.apply(kSender, next());
    EXPECT_TRUE(is_current() && all_of(receiver_) == all_of(sender_)) << "the counts differ";
  }

  SubscriberCount sender_;
  SubscriberCount receiver_;
};

TEST_F(CountUpdates, AChangeAmongManyIsSentAlone) {
  set_many("room:", 1'000, 1);
  catch_up();
  set("room:5", 0);
  set("room:5", 4, ChannelKind::kPattern);
  const Counts changed{{{ChannelKind::kPlain, "room:5"}, 0},
                       {{ChannelKind::kPattern, "room:5"}, 4}};
  EXPECT_EQ(next().counts, changed);
  catch_up();
}

TEST_F(CountUpdates, ATransferAfterAGapKeepsCountingWhatStays) {
  set_many("gone:", 100, 1);
  set_many("stays:", 100, 1);
  catch_up();
  set_many("gone:", 100, 0);
  set_many("new:", 100, 1);
  set_many("new:", 100, 2);
  for (int steps = 0; steps < 100 && !is_current(); ++steps) {
    EXPECT_LE(next().counts.size(), kStepBytes / 8);
    receiver_.apply(kSender, next());
    EXPECT_EQ(count_in(all_of(receiver_), {ChannelKind::kPlain, "stays:99"}), 1U);
  }
  catch_up();
}

TEST_F(CountUpdates, ALateOrEarlyUpdateChangesNothing) {
  set_many("room:", 3, 1);
  const CountUpdate first = next();
  set("room:0", 2);
  const CountUpdate second = sender_.update(first.to, kStepBytes);
  receiver_.apply(kSender, second);
  EXPECT_EQ(channels(), 0U) << "an update was applied out of order";
  for (const CountUpdate& update : {first, second, first}) receiver_.apply(kSender, update);
  EXPECT_EQ(all_of(receiver_), all_of(sender_));
}

TEST_F(CountUpdates, ManyTopicsAreRemovedInSteps) {
  constexpr size_t kStep = SubscriberCount::kRemovalsPerStep;
  set_many("room:", 3 * kStep + 5, 1);
  catch_up();
  set_many("room:", 3 * kStep + 5, 0);
  receiver_.apply(kSender, next());
  EXPECT_EQ(channels(), 2 * kStep + 5);
  EXPECT_FALSE(is_current());
  receiver_.forget(kSender);
  EXPECT_TRUE(receiver_.remove_forgotten());
  EXPECT_EQ(channels(), kStep + 5);
  set("back", 1);
  catch_up();
  EXPECT_FALSE(receiver_.remove_forgotten());
  EXPECT_EQ(channels(), 1U);
}

TEST_F(CountUpdates, LossRepeatsAndReorderingEndEqual) {
  Random random(5);
  std::vector<CountUpdate> sent;
  set("first", 1);
  for (int round = 1; round <= 10'000; ++round) {
    for (uint64_t left = random.one_in(100) ? 80 : random.below(3); left > 0; --left) {
      set("c" + std::to_string(random.below(25)), random.below(3),
          static_cast<ChannelKind>(random.below(3)));
    }
    sent.push_back(next());
    const size_t age = random.below(random.one_in(10) ? sent.size() : 3) % sent.size();
    receiver_.apply(kSender, sent[sent.size() - 1 - age]);
    if (random.one_in(200)) receiver_.forget(kSender);
    if (random.one_in(10)) receiver_.remove_forgotten();
    if (is_current()) {
      ASSERT_EQ(all_of(receiver_), all_of(sender_)) << "in round " << round;
    }
  }
  catch_up();
}

}  // namespace
}  // namespace ram::channels
