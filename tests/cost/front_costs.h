// A test fixture that counts the instructions of the Redis server, without those of the fake node.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <thread>

#include "resp/testing/test_support.h"
#include "tests/cost/counting.h"

namespace ram::resp {

class FrontCosts : public FrontTest {
 protected:
  // Sends `sent`, and runs the server until it has answered, which must be with `expected`.
  void exchange(TestClient& client, const std::string& sent, const std::string& expected) {
    client.type(sent);
    for (turn(); client.wire.received.size() < expected.size(); turn()) await_node();
    cost::uncounted([&] {
      EXPECT_EQ(client.wire.received, expected);
      client.wire.received.clear();
    });
  }

 private:
  void turn() {
    wakes_ = 0;
    front_->turn();
  }
  void await_node() {
    cost::uncounted([&] {
      while (fake_node().run_all() > 0 || wakes_ == 0) std::this_thread::yield();
    });
  }
};

}  // namespace ram::resp
