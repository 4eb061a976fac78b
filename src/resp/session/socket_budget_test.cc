#include "resp/session/socket_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace socket_budget_test {

constexpr size_t kMiB = size_t{1} << 20U;
constexpr size_t kReplies = 8 * kMiB;
constexpr size_t kValueBytes = 10'000;

// The socket of a client that does not read.
class StalledWire final : public Wire {
 public:
  void send(std::string& output) override { written += std::exchange(output, {}).size(); }
  void send_stored(SharedBytes value) override { written += value.size(); }
  void share(const SharedBytes& output) override { written += output.size(); }
  size_t unsent_bytes() const override { return written - kernel_output_bytes(); }
  size_t unsent_shared_bytes() const override { return 0; }
  uint64_t acknowledged_bytes() const override { return 0; }
  void when_acknowledged(std::function<void()> /*then*/) override {}
  void pause() override { paused = true; }
  void resume() override { paused = false; }
  void wake_within(Duration /*time*/) override {}
  void finish() override {}
  void close() override { closed = true; }
  void limit_kernel_output(size_t bytes) override { limit = bytes == 0 ? kSocketBytesMax : bytes; }
  size_t kernel_output_bytes() const override { return std::min(written, limit); }
  size_t kernel_input_bytes() const override { return input; }
  void reset_on_close() override { resets = true; }

  size_t written = 0;
  size_t input = 0;
  size_t limit = kSocketBytesMax;
  bool paused = false;
  bool closed = false;
  bool resets = false;
};

struct StalledClient {
  StalledClient(Front& front, Client client) : connection(front, wire, std::move(client)) {}

  StalledWire wire;
  Connection connection;
};

// The room is used up, so the sockets have their lowest bounds.
class SocketBudgetTest : public FrontTest {
 protected:
  explicit SocketBudgetTest(uint64_t room = 1, uint64_t limit = 0)
      : FrontTest(
            {.all_unread_bytes_max = kReplies, .memory_room = room, .memory_shared_for = limit}) {
    fake_node().lease = true;
    ask(connect(), request({"SET", "a", std::string(kValueBytes, 'a')}));
  }

  // The client sends for as long as the connection reads.
  StalledClient& stall(size_t gets) {
    Client client;
    client.id = server_->next_client_id();
    StalledClient& added = stalled_.emplace_back(*front_, std::move(client));
    const std::string get = request({"GET", "a"});
    for (size_t sent = 0; sent < gets; ++sent) {
      if (added.wire.paused) settle();
      if (added.wire.paused) break;
      std::ranges::copy(get, added.connection.space().begin());
      added.connection.filled(get.size());
    }
    settle();
    return added;
  }
  void sweep() {
    clock_.pass(std::chrono::seconds(1));
    for (StalledClient& client : stalled_) {
      client.connection.sweep(clock_.now());
      front_->mark(client.connection);
    }
    front_->output_budget().sweep();
    settle();
  }
  size_t kernel_bytes() const {
    size_t bytes = 0;
    for (const StalledClient& client : stalled_) bytes += client.wire.kernel_output_bytes();
    return bytes;
  }

  std::deque<StalledClient> stalled_;
};

TEST(SocketBounds, LeaveTheProcessItsMemoryAndAReserve) {
  const SocketBounds full = SocketBounds::of(240 * kMiB, 170 * kMiB, 11 * kMiB);
  EXPECT_EQ(full.granted, 25 * kMiB);
  EXPECT_EQ(full.kept, 95 * kMiB / 2);
  EXPECT_EQ(full.most, 55 * kMiB);
  const SocketBounds exceeded = SocketBounds::of(240 * kMiB, 300 * kMiB, 11 * kMiB);
  EXPECT_EQ(exceeded.granted, 11 * kMiB);
  EXPECT_EQ(exceeded.kept, 22 * kMiB);
  EXPECT_EQ(SocketBounds::of(0, 170 * kMiB, 11 * kMiB).kept, SIZE_MAX);
}

TEST_F(SocketBudgetTest, OnePipelineGetsAWholeSendBufferUntilItHasRead) {
  StalledWire& wire = stall(450).wire;
  EXPECT_EQ(wire.limit, kSocketBytesMax);
  wire.written = 0;
  sweep();
  EXPECT_EQ(wire.limit, kSocketBytesMin);
}

TEST_F(SocketBudgetTest, ACrowdGetsTheSmallestBuffersAndIsNotClosed) {
  constexpr size_t kClients = 150;
  for (size_t i = 0; i < kClients; ++i) stall(150);
  sweep();
  EXPECT_LE(kernel_bytes(), kReplies + kClients * kSocketBytesMin);
  EXPECT_EQ(front_->stats().connections_evicted, 0U);
  EXPECT_EQ(
      ask(connect(), request({"GET", "a"}) + request({"GET", "a"}) + request({"GET", "a"})).size(),
      3 * (kValueBytes + 10));
}

// Nearly all of its room is free, but the data may take that.
class SocketBudgetOfAnEmptyNode : public SocketBudgetTest {
 protected:
  SocketBudgetOfAnEmptyNode() : SocketBudgetTest(65'536 * kMiB, 46'000 * kMiB) {}
};

TEST_F(SocketBudgetOfAnEmptyNode, ACrowdDoesNotGetTheMemoryOfTheData) {
  constexpr size_t kClients = 50;
  for (size_t i = 0; i < kClients; ++i) stall(150);
  sweep();
  EXPECT_LE(kernel_bytes(), kReplies + kClients * kSocketBytesMin);
}

TEST_F(SocketBudgetTest, WithoutSpareMemoryLittleInputIsReadAhead) {
  for (int i = 0; i < 10; ++i) stall(150);
  for (int i = 0; i < 2; ++i) stall(100'000);
  StalledClient& deep = stall(100'000);
  EXPECT_TRUE(deep.wire.paused);
  EXPECT_LT(deep.connection.input_bytes(), 2 * kSocketBytesMin);
}

TEST_F(SocketBudgetTest, ARefusedPipelineGetsItsBufferWhenOthersHaveGone) {
  for (int i = 0; i < 10; ++i) stall(150);
  const StalledWire& last = stall(1'000).wire;
  ASSERT_LT(last.limit, kMiB);
  while (stalled_.size() > 1) stalled_.pop_front();
  for (int i = 0; i < 3; ++i) sweep();
  EXPECT_EQ(last.limit, kSocketBytesMax);
}

TEST_F(SocketBudgetTest, ABlockedWriterGetsItsBufferBesideClientsThatHaveTakenAll) {
  for (int i = 0; i < 10; ++i) stall(150);
  const StalledWire& writer = stall(100'000).wire;
  for (int i = 0; i < 4; ++i) sweep();
  EXPECT_EQ(writer.limit, kSocketBytesMax);
  EXPECT_FALSE(writer.closed);
}

TEST_F(SocketBudgetTest, ALargeReceiveBufferClosesItsClientOnceThatHasReadNothingForAWhile) {
  const StalledWire& small = stall(1'000).wire;
  StalledWire& large = stall(1'000).wire;
  large.input = 13 * kMiB;
  sweep();
  EXPECT_FALSE(large.closed);
  sweep();
  EXPECT_TRUE(large.closed && large.resets);
  EXPECT_FALSE(small.closed);
  EXPECT_EQ(front_->stats().connections_evicted, 1U);
  EXPECT_TRUE(log_.lines.back().starts_with("closed clients=1 ")) << log_.lines.back();
}

TEST_F(SocketBudgetTest, AClientWhoseRepliesAreAllInTheKernelMakesRoomForABlockedWriter) {
  const StalledWire& idle = stall(300).wire;
  ASSERT_EQ(idle.unsent_bytes(), 0U);
  StalledWire& writer = stall(100'000).wire;
  for (int i = 0; i < 2; ++i) sweep();
  ASSERT_FALSE(idle.closed);
  writer.input = 9 * kMiB;
  sweep();
  EXPECT_TRUE(idle.closed);
  EXPECT_FALSE(writer.closed);
}

TEST_F(SocketBudgetTest, AboveTheLastBoundItIsClosedAtOnce) {
  StalledWire& wire = stall(1'000).wire;
  wire.input = 3 * kReplies;
  sweep();
  EXPECT_TRUE(wire.closed);
}

TEST_F(SocketBudgetTest, AKilledClientLeavesNoFullBufferInTheKernel) {
  StalledClient& client = stall(1'000);
  client.connection.kill();
  EXPECT_TRUE(client.wire.resets);
}

}  // namespace socket_budget_test
}  // namespace
}  // namespace ram::resp
