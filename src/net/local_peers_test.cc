// tests/cluster/test_local_users.py has the cases that need a second user.
#include "net/local_peers.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "base/platform.h"
#include "net/address.h"

namespace ram::net {
namespace {

class LocalPeersTest : public testing::Test {
 protected:
  void SetUp() override {
    const int table = platform::open_socket_table();
    if (table < 0) GTEST_SKIP() << "this system cannot tell who owns a socket";
    ::close(table);
    const Endpoint any = Endpoint::literal({"127.0.0.1", 0}).front();
    sockaddr address = any.raw();
    socklen_t size = sizeof address;
    ASSERT_EQ(::bind(listener, &address, size), 0);
    ASSERT_EQ(::listen(listener, 1), 0);
    ASSERT_EQ(::getsockname(listener, &address, &size), 0);
    ASSERT_EQ(::connect(dialled, &address, size), 0);
    accepted = ::accept(listener, nullptr, nullptr);
  }
  ~LocalPeersTest() override {
    for (const int socket : std::array{listener, dialled, accepted}) ::close(socket);
  }

  const LocalPeers peers{/*has_client_credentials=*/true};
  int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  int dialled = ::socket(AF_INET, SOCK_STREAM, 0);
  int accepted = -1;
};

TEST_F(LocalPeersTest, BothEndsAcceptTheirOwnUser) {
  EXPECT_TRUE(peers.check(dialled).ok());
  EXPECT_TRUE(peers.check(accepted).ok());
}

// A node that runs as root would otherwise take it for its own.
TEST_F(LocalPeersTest, AClosedSocketHasNoUser) {
  ::close(std::exchange(dialled, -1));
  EXPECT_EQ(peers.check(accepted).code(), Code::kUnavailable);
}

// The kernel would answer with the listener.
TEST_F(LocalPeersTest, AResetSocketHasNoUser) {
  platform::reset_on_close(accepted);
  ::close(std::exchange(accepted, -1));
  char byte = 0;
  ASSERT_EQ(::recv(dialled, &byte, 1, 0), -1);
  EXPECT_EQ(peers.check(dialled).code(), Code::kUnavailable);
}

}  // namespace
}  // namespace ram::net
