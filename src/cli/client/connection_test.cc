#include "cli/client/connection.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <memory>
#include <string>
#include <thread>

#include "tls/context.h"
#include "tls/session.h"
#include "tls/testing/test_certificates.h"

namespace ram::cli {
namespace {

using Progress = Connection::Progress;

// A TLS server that answers the first request and closes. The reply and the close arrive together.
void answer_and_close(int listener, const tls::Context& context, const std::string& reply) {
  const int client = accept(listener, nullptr, nullptr);
  const std::unique_ptr<tls::Session> session = context.accept();
  std::array<char, 4096> room{};
  for (bool heard = false; !heard;) {
    const ssize_t size = recv(client, room.data(), room.size(), 0);
    if (size <= 0) break;
    session->receive({room.data(), static_cast<size_t>(size)});
    heard = session->read(room) > 0;
    if (heard) {
      session->write(reply);
      session->finish();
    }
    const std::string output = session->take_output();
    (void)send(client, output.data(), output.size(), MSG_NOSIGNAL);
  }
  close(client);
}

TEST(Connection, WhatComesWithTheEndIsHeard) {
  const tls::TestAuthority authority;
  const std::string path = testing::TempDir() + "connection_test_" + std::to_string(getpid());
  std::ofstream(path) << authority.certificate();
  const tls::Issued issued =
      authority.issue({.name = "n1", .uses = "serverAuth", .hosts = "IP:127.0.0.1"});
  const tls::Context context = *tls::Context::for_clients({.from = {},
                                                           .certificate = issued.certificate,
                                                           .key = issued.key,
                                                           .authorities = {},
                                                           .secrets = {}});
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  ASSERT_EQ(bind(listener, generic, size), 0);
  ASSERT_EQ(listen(listener, 1), 0);
  ASSERT_EQ(getsockname(listener, generic, &size), 0);
  std::thread server([&] { answer_and_close(listener, context, "+OK"); });

  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  {
    Result<Connection> connection = Connection::open(
        "127.0.0.1:" + std::to_string(ntohs(address.sin_port)), {.authorities = path}, until);
    EXPECT_TRUE(connection.ok()) << connection.status().message();
    if (connection.ok()) {
      std::string heard;
      EXPECT_EQ(connection->send("RAM.LEAVE", until), Progress::kDone);
      EXPECT_EQ(connection->receive(heard, until), Progress::kDone);
      EXPECT_EQ(heard, "+OK");
      EXPECT_EQ(connection->receive(heard, until), Progress::kEnded);
    }
  }
  server.join();
  close(listener);
  (void)std::remove(path.c_str());
}

}  // namespace
}  // namespace ram::cli
