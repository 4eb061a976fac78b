// A durable node keeps the data from before a flush for an hour, unless it needs the room.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "node/persistence/rescue.h"
#include "sim/checkers/model.h"
#include "sim/checkers/stored_data.h"
#include "sim/plays/test_play.h"

namespace ram::sim::flush_plays {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kSegment = disk::Sizes::tiny().segment_bytes;

class Flushes : public testing::Test {
 protected:
  // The flushed data is large enough for a snapshot to be worthwhile.
  void start_and_flush(size_t nodes = 1) {
    Swarm swarm = Script::durable(nodes);
    for (node::CoreLimits& limits : swarm.limits) limits.snapshot_log_bytes = 16 * kSegment;
    s_ = std::make_unique<Script>(1, swarm);
    ASSERT_TRUE(s_->found());
    for (uint64_t bytes = 0; bytes < 8 * kSegment; bytes += 4000) {
      ASSERT_TRUE(s_->written(first(), std::to_string(bytes), std::string(4000, 'v')));
    }
    for (size_t i = 0; i < nodes; ++i) ASSERT_TRUE(s_->saved(s_->at(i)));
    ASSERT_TRUE(s_->written(first(), "last", "in the log"));
    hash_ = StoredData::hash_of(first().slot().current());
    revision_ = flush();
    s_->pass(5s);
  }
  void TearDown() override { EXPECT_EQ(s_->failure(), ""); }

  Place& first() { return s_->at(0); }

  Revision flush() {
    const Transaction clear{.edits = {{.kind = value::OperationKind::kClearAll}}};
    const auto revision = std::make_shared<Revision>();
    first().deliver([bytes = encode(clear), revision](node::NodeCore& core, Instant now) {
      core.submit(now, bytes, kNever, [revision](const Status&, const value::Reply* reply) {
        if (reply != nullptr) *revision = reply->revision;
      });
    });
    EXPECT_TRUE(s_->pass_until([&] { return revision->value != 0; }));
    return *revision;
  }
  // A pause is much cheaper to simulate than heartbeats.
  void skip(Duration time) {
    first().pause(time);
    s_->pass(time);
    first().clock().set_drift_ppm(0);  // a SimClock sets timers only within an hour of this
    s_->pass(5s);
  }
  void restart_after(Duration outage) {
    s_->lose_power();
    s_->pass(outage);
    s_->start_all();
    ASSERT_TRUE(s_->settle());
    s_->pass(5s);
  }
  // "kept", or why not.
  std::string old_data() {
    DiskImage image = first().disk().copy();
    const Result<node::Rescued> old = node::rescue(image.files, false, revision_);
    if (old.ok()) return StoredData::hash_of(old->slot->current()) == hash_ ? "kept" : "wrong data";
    const std::string& why = old.status().message();
    return why.find("only from revision") != std::string::npos ? "erased" : why;
  }

  std::unique_ptr<Script> s_;
  Revision revision_;
  uint64_t hash_ = 0;
};

TEST_F(Flushes, CanBeUndoneForAnHour) {
  start_and_flush();
  ASSERT_TRUE(s_->written(first(), "last", "newer"));
  skip(58min);
  EXPECT_EQ(old_data(), "kept") << "the hour is too short";
  skip(2min);
  EXPECT_EQ(old_data(), "erased");
}

TEST_F(Flushes, ALaterOneDoesNotExtendTheHour) {
  start_and_flush();
  skip(50min);
  ASSERT_TRUE(s_->written(first(), "key", "value"));
  flush();
  skip(10min);
  EXPECT_EQ(old_data(), "erased") << "the hour is too long";
}

TEST_F(Flushes, ARestartNeitherEndsNorExtendsTheHour) {
  start_and_flush();
  // This write records that the flush was applied.
  ASSERT_TRUE(s_->written(first(), "key", "value"));
  restart_after(30min);
  EXPECT_EQ(old_data(), "kept") << "a restart ends the hour";
  skip(30min);
  EXPECT_EQ(old_data(), "erased");
}

TEST_F(Flushes, TheNextOneGetsAnHourOfItsOwn) {
  start_and_flush();
  skip(61min);
  for (uint64_t bytes = 0; bytes < 8 * kSegment; bytes += 4000) {
    ASSERT_TRUE(s_->written(first(), std::to_string(bytes), std::string(4000, 'w')));
  }
  hash_ = StoredData::hash_of(first().slot().current());
  revision_ = flush();
  skip(58min);
  EXPECT_EQ(old_data(), "kept");
}

TEST_F(Flushes, ASaveErasesAtOnce) {
  start_and_flush();
  ASSERT_TRUE(s_->saved(first()));
  EXPECT_EQ(old_data(), "erased");
}

TEST_F(Flushes, ALongLogIsStillReplaced) {
  start_and_flush();
  for (uint64_t bytes = 0; bytes < 40 * kSegment; bytes += 4000) {
    ASSERT_TRUE(s_->written(first(), "key", std::string(4000, 'v'))) << "writes wait for the hour";
  }
  EXPECT_EQ(old_data(), "erased");
}

TEST_F(Flushes, LittleFreeSpaceEndsTheHour) {
  start_and_flush();
  first().disk().set_volume_bytes(first().disk().used_bytes() + 20 * kSegment);
  s_->pass(10s);
  EXPECT_EQ(old_data(), "kept");
  first().disk().set_volume_bytes(first().disk().used_bytes() + 12 * kSegment);
  s_->pass(10s);
  EXPECT_EQ(old_data(), "erased") << "the disk is low";
}

TEST_F(Flushes, AnotherMembersFullDiskEndsTheHour) {
  start_and_flush(3);
  EXPECT_EQ(old_data(), "kept");
  s_->at(1).disk().fill();
  for (int i = 0; i < 50 && s_->at(1).disk_status().state != DiskState::kFull; ++i) {
    ASSERT_TRUE(s_->written(first(), "key", std::string(4000, 'v')));
  }
  s_->pass(5s);
  EXPECT_EQ(old_data(), "erased") << "a member is full";
}

}  // namespace
}  // namespace ram::sim::flush_plays
