#include "resp/push/completions.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/limits.h"

namespace ram::resp {
namespace {

TEST(Completions, WakesOnceForAllThatGathers) {
  int wakes = 0;
  const auto completions = Completions::create([&] { ++wakes; });
  completions->expect(3);
  completions->push(1, BatchResult{.revision = 7});
  completions->push_fence(5, Status::unavailable("x"));
  EXPECT_EQ(wakes, 1);
  Completed taken;
  completions->take(taken);
  ASSERT_EQ(taken.writes.size(), 1U);
  EXPECT_EQ(taken.writes[0].result->value().revision, 7U);
  ASSERT_EQ(taken.fences.size(), 1U);
  taken.clear();
  completions->push(2, [](Reply& reply) { reply.ok(); });
  EXPECT_EQ(wakes, 2);
}

TEST(Completions, OffersOnlyLightResults) {
  int wakes = 0;
  int offers = 0;
  const auto completions = Completions::create([&] { ++wakes; });
  completions->on_light_results([&] { ++offers; });
  completions->push_heard(1, Message{.channel = "c", .text = "short"});
  completions->expect(1);
  completions->push(1, BatchResult{.revision = 7});
  EXPECT_EQ(offers, 1);
  EXPECT_EQ(wakes, 0) << "the offer covers both";
  completions->push_lost(1);
  completions->push_lost(2);
  EXPECT_EQ(wakes, 1) << "other results do not wait for the end of the node's pass";
  Completed taken;
  EXPECT_FALSE(completions->take_if(taken, [](const Completed& all) { return all.is_light(); }));
  EXPECT_TRUE(taken.empty());
  completions->take(taken);
  EXPECT_EQ(taken.heard.size() + taken.writes.size() + taken.lost.size(), 4U);
  const std::string large(size_t{32} << 10U, 'x');
  completions->push_heard(1, Message{.channel = "c", .text = large});
  EXPECT_EQ(offers, 1);
  EXPECT_EQ(wakes, 2);
}

TEST(Completions, AFloodEndsOnlyItsOwnSubscription) {
  const auto completions = Completions::create([] {});
  const std::string large(kMessagesWaitingBytesMax / 2, 'x');
  for (const std::string_view text : {std::string_view("1"), std::string_view(large),
                                      std::string_view(large), std::string_view("2")}) {
    completions->push_heard(1, Message{.channel = "c", .text = text});
  }
  completions->push_heard(2, Message{.channel = "quiet", .text = "3"});
  Completed taken;
  completions->take(taken);
  ASSERT_EQ(taken.heard.size(), 4U);
  EXPECT_EQ(taken.heard[1].text.size(), large.size());
  EXPECT_EQ(taken.heard[2].ended.code(), Code::kOverloaded);
  EXPECT_EQ(taken.heard[3].text, "3");
}

TEST(Completions, OutlivesItsOwnerWhileAnswersAreOutstanding) {
  int wakes = 0;
  auto completions = Completions::create([&] { ++wakes; });
  const std::weak_ptr<Completions> watch = completions;
  Completions* const late = completions.get();
  completions->expect(2);
  completions->close();
  completions.reset();
  EXPECT_FALSE(watch.expired());
  late->push(1, BatchResult());
  EXPECT_FALSE(watch.expired());
  late->push_fence(1, Status());
  EXPECT_TRUE(watch.expired()) << "the last answer lets go of it";
  EXPECT_EQ(wakes, 0);
}

TEST(Completions, TakesFromManyThreads) {
  std::atomic<int> wakes = 0;
  const auto completions = Completions::create([&] { ++wakes; });
  constexpr uint32_t kThreads = 4;
  constexpr uint32_t kEach = 10'000;
  completions->expect(kThreads * kEach);
  std::vector<std::thread> threads;
  for (uint32_t thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([&, thread] {
      for (uint32_t i = 0; i < kEach; ++i) completions->push(thread * kEach + i, BatchResult());
    });
  }
  std::vector<bool> seen(kThreads * kEach);
  size_t count = 0;
  Completed taken;
  while (count < seen.size()) {
    completions->take(taken);
    for (const Completed::Write& write : taken.writes) {
      EXPECT_FALSE(seen[write.call]);
      seen[write.call] = true;
      ++count;
    }
    taken.clear();
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_GT(wakes, 0);
}

}  // namespace
}  // namespace ram::resp
