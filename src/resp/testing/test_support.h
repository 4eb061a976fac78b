// What the tests of this directory share: a front with clients whose sockets are strings.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "ram/node.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"
#include "resp/testing/fake_node.h"

namespace ram::resp {

class TestClock final : public Clock {
 public:
  Instant now() const override {
    return Instant(Duration(passed_ += each_look_)) - Duration(each_look_);
  }
  WallMs wall() const override {
    const auto passed =
        std::chrono::duration_cast<std::chrono::milliseconds>(Instant(Duration(passed_)) - kStart);
    return WallMs(static_cast<int64_t>(FakeNode::kWallAtStart) + passed.count());
  }
  void pass(Duration time) { passed_ += time.count(); }
  // From now on so much passes with each look at it.
  void run(Duration each_look) { each_look_ = each_look.count(); }

 private:
  static constexpr Instant kStart{std::chrono::hours(1)};
  // Scripts have threads of their own.
  mutable std::atomic<int64_t> passed_{kStart.time_since_epoch().count()};
  std::atomic<int64_t> each_look_{0};
};

// As clients send commands.
inline std::string request(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

class TestWire final : public Wire {
 public:
  void send(std::string& output) override {
    unsent += reads ? 0 : output.size();
    sent_total += reads ? output.size() : 0;
    received += output;
    largest = std::max(largest, output.size());
    output.clear();
  }
  void send_stored(SharedBytes value) override {
    ++stored_values;
    std::string copy(value.view());
    send(copy);
  }
  void share(const SharedBytes& output) override {
    if (!reads) shared.push_back(output);
    std::string copy(output.view());
    send(copy);
  }
  size_t unsent_bytes() const override { return unsent; }
  size_t unsent_shared_bytes() const override {
    size_t bytes = 0;
    for (const SharedBytes& each : shared) bytes += each.size();
    return bytes;
  }
  uint64_t acknowledged_bytes() const override { return sent_total; }
  void when_acknowledged(std::function<void()> then, Duration) override {
    on_acknowledged = std::move(then);
  }
  size_t kernel_input_bytes() const override { return waiting_input; }
  void pause() override { paused = true; }
  void resume() override { paused = false; }
  void wake_within(Duration time) override { wakes_within = time; }
  void finish() override { finished = true; }
  void close() override {
    closed = true;
    unsent = 0;
    shared.clear();
  }

  std::string received;
  size_t largest = 0;        // that was sent at once
  size_t stored_values = 0;  // that were sent without a copy
  size_t unsent = 0;
  std::vector<SharedBytes> shared;  // of that
  uint64_t sent_total = 0;
  size_t waiting_input = 0;  // in the kernel
  std::function<void()> on_acknowledged;
  Duration wakes_within{};  // as last asked for
  bool reads = true;        // false: the kernel takes nothing
  bool paused = false;
  bool finished = false;
  bool closed = false;
};

class TestLog final : public Log {
 public:
  void write(Severity, std::string_view line) override { lines.emplace_back(line); }
  bool enabled(Severity) const override { return true; }

  std::vector<std::string> lines;
};

class FrontTest : public testing::Test {
 protected:
  struct TestClient {
    TestClient(Front& front, Client client) : connection(front, wire, std::move(client)) {}

    void type(std::string_view bytes) {
      while (!bytes.empty()) {
        const std::span<char> space = connection.space();
        const size_t count = std::min(space.size(), bytes.size());
        std::copy_n(bytes.begin(), count, space.begin());
        connection.filled(count);
        bytes.remove_prefix(count);
      }
    }
    // What was received since the last call.
    std::string replies() { return std::exchange(wire.received, {}); }

    TestWire wire;
    Connection connection;
  };

  FrontTest() : FrontTest(FrontOptions()) {}
  explicit FrontTest(FrontOptions options) {
    node_ = std::move(*Node::start({.name = "n1"}));
    make_front(std::move(options));
  }
  ~FrontTest() override {
    clients_.clear();
    front_.reset();
    server_.reset();
  }

  void make_front(FrontOptions options) {
    clients_.clear();
    front_.reset();
    server_ = std::make_unique<ServerState>(*node_, clock_, log_, std::move(options));
    front_ = std::make_unique<Front>(*server_, [this] { ++wakes_; });
  }

  TestClient& connect() { return connect_to(*front_); }
  TestClient& connect_to(Front& front) {
    Client client;
    client.id = server_->next_client_id();
    client.address = "127.0.0.1:" + std::to_string(1000 + client.id);
    client.local_address = "127.0.0.1:6379";
    clients_.push_back(std::make_unique<TestClient>(front, std::move(client)));
    return *clients_.back();
  }

  virtual void turn_fronts() { front_->turn(); }

  // Turns, and answers of the node, until nothing more happens.
  void settle() {
    size_t happened = 1;
    while (happened > 0) {
      wakes_ = 0;
      turn_fronts();
      happened = fake_node().run_all() + wakes_;
    }
  }

  // Time passes, here and in the cluster, which removes what is due by then.
  void pass(std::chrono::milliseconds time) {
    clock_.pass(time);
    fake_node().pass(time);
    fake_node().remove_due();
  }

  // One command, or several, and everything that comes of it.
  std::string ask(TestClient& client, std::string_view bytes) {
    client.type(bytes);
    settle();
    return client.replies();
  }
  std::string ask(std::string_view line) {
    if (clients_.empty()) connect();
    return ask(*clients_.front(), std::string(line) + "\r\n");
  }

  std::unique_ptr<Node> node_;
  TestClock clock_;
  TestLog log_;
  std::atomic<size_t> wakes_ = 0;  // scripts have threads of their own
  std::unique_ptr<ServerState> server_;
  std::unique_ptr<Front> front_;
  std::vector<std::unique_ptr<TestClient>> clients_;
};

}  // namespace ram::resp
