#include "changes/watches.h"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/limits.h"
#include "changes/testing/testing.h"

namespace ram::changes {
namespace {

using testing::text_of;
using testing::Writer;

class WatchesTest : public ::testing::Test {
 protected:
  WatchesTest() { writer.restart(); }

  Watches::Listener listener(const std::string& name) {
    return [this, name](const Result<Change>& heard) {
      said += name + ":" + (heard.ok() ? text_of(*heard) : "(" + heard.status().message() + ")");
      said += " ";
      if (heard.ok()) last = heard->place;
    };
  }
  Watch watch(Topic topic, const std::string& name, const std::optional<Place>& after = {}) {
    Result<Watch> made = watches->watch(std::move(topic), after, listener(name));
    EXPECT_TRUE(made.ok()) << made.status().message();
    return *std::move(made);
  }
  std::string hear() {
    while (watches->tell()) {
    }
    return std::exchange(said, {});
  }

  std::shared_ptr<Watches> watches = std::make_shared<Watches>(size_t{1} << 20);
  Writer writer{watches->history()};
  std::string said;
  Place last;
};

TEST_F(WatchesTest, ReplayContinuesWhereItWasStopped) {
  const Watch prefix = watch({"t", "a"}, "prefix");
  Place place = watches->history().now();
  std::string wanted;
  for (int i = 0; i < 200; ++i) {
    writer.write_all({"t/a=" + std::to_string(i), "t/b=0", "t/ab=1"});
    wanted += "t/a=" + std::to_string(i) + " t/ab=1 ";
  }
  std::string replayed;
  while (place != watches->history().now()) {
    int left = 3;
    place = *prefix.replay(place, [&](const Change& change) {
      if (left-- == 0) return false;
      replayed += text_of(change) + " ";
      return true;
    });
  }
  EXPECT_EQ(replayed, wanted);
  writer.write("t/a=0");
  writer.restart();
  EXPECT_EQ(prefix.replay(place, [](const Change&) { return true; }).status().code(),
            Code::kInvalid);
}

TEST_F(WatchesTest, AWatchReceivesOnlyLaterChanges) {
  writer.write("t/a=0");
  const Watch key = watch({"t", "a", false}, "key");
  const Watch prefix = watch({"t", "a"}, "prefix");
  const Watch all = watch({}, "all");
  writer.write("t/a=1");
  EXPECT_EQ(hear(), "all:t/a=1 key:t/a=1 prefix:t/a=1 ");
  writer.write("t/ab=2");
  writer.write("u/a=3");
  EXPECT_EQ(hear(), "all:t/ab=2 prefix:t/ab=2 all:u/a=3 ");
  writer.write_all({"t/", "t/a=4"});
  EXPECT_EQ(hear(), "all:t/ key:t/ prefix:t/ all:t/a=4 key:t/a=4 prefix:t/a=4 ");
}

TEST_F(WatchesTest, GoesOnWhereAnotherEnded) {
  std::optional<Watch> first = watch({"t", ""}, "first");
  writer.write("t/a=1");
  writer.write_all({"t/b=2", "t/c=3"});
  EXPECT_EQ(hear(), "first:t/a=1 first:t/b=2 first:t/c=3 ");
  const Place after = last;
  first.reset();
  writer.write("t/d=4");
  EXPECT_EQ(hear(), "");
  const Watch next = watch({"t", ""}, "next", after);
  writer.write("t/e=5");
  EXPECT_EQ(hear(), "next:t/d=4 next:t/e=5 ");
  const Watch middle = watch({"t", ""}, "middle", Place{after.revision, 1});
  EXPECT_EQ(hear(), "middle:t/c=3 middle:t/d=4 middle:t/e=5 ");
}

TEST_F(WatchesTest, APlaceGoesOnWhileOtherKeysChange) {
  const Watch quiet = watch({"t", "quiet", false}, "quiet");
  const Place begin = quiet.place();
  EXPECT_EQ(begin.revision, writer.revision().value);
  writer.write("t/a=1");
  EXPECT_EQ(quiet.place(), begin);  // not delivered yet
  EXPECT_EQ(hear(), "");
  EXPECT_EQ(quiet.place().revision, writer.revision().value);
}

TEST_F(WatchesTest, APlaceIsNeverBeforeWhatWasTold) {
  const Place begin = watches->history().now();
  writer.write_all({"t/a=1", "t/b=2"});
  Watch watched;
  int told = 0;
  watched = *watches->watch({"t", ""}, begin, [&](const Result<Change>& heard) {
    EXPECT_EQ(watched.place(), heard->place) << heard->key;
    ++told;
  });
  hear();  // the changes that it missed
  writer.write_all({"t/c=3", "t/d=4"});
  hear();
  EXPECT_EQ(told, 4);
}

TEST_F(WatchesTest, APlaceOutlivesItsNode) {
  const Watch quiet = watch({"t", "quiet", false}, "quiet");
  hear();
  writer.write("t/a=1");
  hear();
  const Place end = watches->history().now();
  watches->history().close(Status::unavailable("stopped"));
  EXPECT_EQ(hear(), "quiet:(stopped) ");
  watches.reset();
  EXPECT_EQ(quiet.place(), end);
}

TEST_F(WatchesTest, ASlowWatchGetsAnError) {
  const Watch slow = watch({"t", "a", false}, "slow");
  writer.write("t/a=1");
  EXPECT_EQ(hear(), "slow:t/a=1 ");
  const Place heard = slow.place();
  for (int i = 0; i < 200; ++i) writer.write("t/b=" + std::string(10'000, 'x'));
  const Watch late = watch({"t", "b", false}, "late");
  writer.write("t/b=1");
  const std::string all = hear();
  EXPECT_TRUE(all.starts_with("slow:(this watch fell behind")) << all;
  EXPECT_TRUE(all.ends_with("late:t/b=1 ")) << all;
  EXPECT_EQ(slow.place(), heard);
}

TEST_F(WatchesTest, AnotherStateEndsThoseOfTheOneBefore) {
  const Watch before = watch({}, "before");
  writer.write("t/a=1");
  writer.restart();
  const Watch after = watch({}, "after");
  writer.write("t/b=2");
  EXPECT_EQ(hear(), "before:(another state) after:t/b=2 ");
  watches->history().close(Status::unavailable("stopped"));
  EXPECT_EQ(hear(), "after:(stopped) ");
  EXPECT_EQ(watches->watch({}, {}, listener("none")).status().code(), Code::kUnavailable);
}

TEST_F(WatchesTest, AListenerMayTakeBackItsWatchAndBeginAnother) {
  Watch watched, other;
  watched = *watches->watch({"t", ""}, {}, [&](const Result<Change>& heard) {
    said += text_of(*heard) + " ";
    other = watch({"t", ""}, "other", heard->place);
    watched = Watch();
  });
  writer.write("t/a=1");
  writer.write("t/b=2");
  EXPECT_EQ(hear(), "t/a=1 other:t/b=2 ");
}

TEST_F(WatchesTest, TheirNumberIsBounded) {
  std::vector<Watch> all;
  const std::string key(kKeyBytesMax, 'k');
  for (;;) {
    Result<Watch> made = watches->watch({"t", key}, {}, listener(""));
    if (!made.ok()) {
      EXPECT_EQ(made.status().code(), Code::kOverloaded);
      break;
    }
    all.push_back(*std::move(made));
  }
  EXPECT_GT(all.size(), 900U);
  watches->set_memory_limit(size_t{1} << 30);
  EXPECT_TRUE(watches->watch({"t", key}, {}, listener("")).ok());
  watches->set_memory_limit(0);
  all.pop_back();
  EXPECT_TRUE(watches->watch({"t", key}, {}, listener("")).ok());
  EXPECT_EQ(watches->watch({"t", key + "k"}, {}, listener("")).status().code(), Code::kInvalid);
}

// Three threads: one writes, one delivers, and one watches.
TEST_F(WatchesTest, EachHearsAllWhileOthersComeAndGo) {
  constexpr int kWrites = 3'000;
  std::thread teller([this] { watches->deliver_until_stopped(); });
  std::mutex mutex;
  std::condition_variable changed;
  int heard = 0;
  bool ended = false;
  const Result<Watch> steady = watches->watch({"t", ""}, {}, [&](const Result<Change>& change) {
    const std::lock_guard lock(mutex);
    if (change.ok()) {
      EXPECT_EQ(*change->value, std::to_string(heard));
      ++heard;
    }
    ended = !change.ok();
    changed.notify_one();
  });
  ASSERT_TRUE(steady.ok());
  std::thread visitor([this] {
    for (int i = 0; i < 500; ++i) {
      uint64_t before = 0;
      const auto hears = [&before](const Result<Change>& change) {
        if (!change.ok()) return;
        EXPECT_GT(change->place.revision, before);
        before = change->place.revision;
      };
      const Result<Watch> made = watches->watch({"t", "k"}, Place{110}, hears);
      EXPECT_TRUE(made.ok()) << made.status().message();
    }
  });
  for (int i = 0; i < kWrites; ++i) {
    writer.write("t/k=" + std::to_string(i));
    watches->ring();
  }
  {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return heard == kWrites; });
  }
  visitor.join();
  watches->history().close(Status::unavailable("stopped"));
  watches->stop();
  teller.join();
  EXPECT_TRUE(ended);
}

}  // namespace
}  // namespace ram::changes
