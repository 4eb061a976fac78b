#include "net/listener.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/testing/test_file_limit.h"
#include "net/testing/test_support.h"

namespace ram::net {
namespace {

using namespace std::chrono_literals;

TEST(Listener, SaysWhichAddressAndWhyAndWhatToDo) {
  Loop loop;
  TestLog log;
  const auto nobody = [](std::unique_ptr<Stream>) {};
  const auto open = [&](const char* text) {
    return Listener::open(loop, log, *Address::parse(text), "--cluster-listen", nobody);
  };
  Result<std::unique_ptr<Listener>> first = open("127.0.0.1:0");
  ASSERT_TRUE(first.ok());
  const std::string taken = (*first)->endpoints().front().text();
  const auto second = open(taken.c_str());
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.status().code(), Code::kUnavailable);
  EXPECT_EQ(second.status().message(),
            "--cluster-listen: " + taken + " is in use by another process; name a free port");

  const auto elsewhere = open("192.0.2.1:0");
  ASSERT_FALSE(elsewhere.ok());
  EXPECT_EQ(elsewhere.status().message(),
            "--cluster-listen: 192.0.2.1:0 is not an address of this machine; name one that it "
            "has, or 0.0.0.0 for all");

  const auto unknown = open("no-such-host.invalid:7379");
  ASSERT_FALSE(unknown.ok());
  const std::string why = unknown.status().message();
  EXPECT_EQ(why.rfind("--cluster-listen: cannot resolve no-such-host.invalid: ", 0), 0U) << why;
  EXPECT_NE(why.find("; name an address of this machine"), std::string::npos) << why;
}

TEST(Listener, ListensAtEveryAddressOfAName) {
  Loop loop;
  TestLog log;
  const auto listener = Listener::open(loop, log, *Address::parse("localhost:0"), "--listen",
                                       [](std::unique_ptr<Stream>) {});
  ASSERT_TRUE(listener.ok()) << listener.status().message();
  for (const Endpoint& endpoint : (*listener)->endpoints()) {
    EXPECT_EQ(endpoint.port(), (*listener)->port());
  }
}

TEST(Listener, MayBeDestroyedByWhatItAccepts) {
  Loop loop;
  TestLog log;
  std::unique_ptr<Listener> listener;
  std::unique_ptr<Stream> accepted;
  listener = std::move(*Listener::open(loop, log, *Address::parse("127.0.0.1:0"), "--listen",
                                       [&](std::unique_ptr<Stream> stream) {
                                         listener.reset();
                                         accepted = std::move(stream);
                                       }));
  End end;
  end.stream = std::move(*Stream::dial(loop, listener->endpoints().front()));
  end.stream->start(end.events());
  ASSERT_TRUE(run_until(loop, [&] { return accepted != nullptr && end.connected; }));
  EXPECT_EQ(listener, nullptr);
}

TEST(Listener, OutlivesALackOfDescriptors) {
  Loop loop;
  TestLog log;
  std::vector<std::unique_ptr<Stream>> accepted;
  const auto listener =
      Listener::open(loop, log, *Address::parse("127.0.0.1:0"), "--listen",
                     [&](std::unique_ptr<Stream> one) { accepted.push_back(std::move(one)); });
  ASSERT_TRUE(listener.ok());
  std::vector<int> sockets(8);
  for (int& fd : sockets) fd = ::socket(AF_INET, SOCK_STREAM, 0);
  {
    const FileLimit two_are_left(static_cast<rlim_t>(sockets.back()) + 3);
    for (const int fd : sockets) {
      ASSERT_EQ(::connect(fd, &(*listener)->endpoints().front().raw(), sizeof(sockaddr_in)), 0);
    }
    run_passes(loop, 20);
    EXPECT_LE(accepted.size(), 2U);
    for (const int fd : sockets) ::close(fd);
    accepted.clear();
    run_passes(loop, 5);
  }
  End end;
  end.stream = std::move(*Stream::dial(loop, (*listener)->endpoints().front()));
  end.stream->start(end.events());
  ASSERT_TRUE(run_until(loop, [&] { return accepted.size() == 1 && end.connected; }));
}

TEST(Listener, TakesThousandsOfConnections) {
  Loop loop;
  TestLog log;
  std::vector<std::unique_ptr<Stream>> accepted;
  const auto listener = Listener::open(
      loop, log, *Address::parse("127.0.0.1:0"), "--listen",
      [&](std::unique_ptr<Stream> stream) { accepted.push_back(std::move(stream)); });
  ASSERT_TRUE(listener.ok());
  const long limit = sysconf(_SC_OPEN_MAX);
  const size_t count = static_cast<size_t>(std::min(2000L, (limit - 100) / 2));
  std::vector<std::unique_ptr<End>> ends;
  for (size_t i = 0; i < count; ++i) {
    Result<std::unique_ptr<Stream>> dialled = Stream::dial(loop, (*listener)->endpoints().front());
    ASSERT_TRUE(dialled.ok()) << dialled.status().message();
    ends.push_back(std::make_unique<End>());
    ends.back()->stream = std::move(*dialled);
    ends.back()->stream->start(ends.back()->events());
  }
  ASSERT_TRUE(run_until(loop, [&] { return accepted.size() == count; }));
  size_t echoed = 0;
  for (auto& stream : accepted) {
    StreamEvents events;
    events.on_data = [&echoed](std::string_view unread) {
      echoed += unread.size();
      return unread.size();
    };
    stream->start(std::move(events));
  }
  for (auto& end : ends) end->stream->write("x");
  ASSERT_TRUE(run_until(loop, [&] { return echoed == count; }));
}

TEST(Listener, TakesACrowdInPortionsAndLeavesNobodyOut) {
  Loop loop;
  TestLog log;
  std::vector<std::unique_ptr<Stream>> accepted;
  const auto listener =
      Listener::open(loop, log, *Address::parse("127.0.0.1:0"), "--listen",
                     [&](std::unique_ptr<Stream> one) { accepted.push_back(std::move(one)); });
  ASSERT_TRUE(listener.ok());
  std::vector<std::unique_ptr<RawPeer>> crowd;
  while (crowd.size() < 5 * kAcceptsAtOnce) {
    crowd.push_back(std::make_unique<RawPeer>((*listener)->endpoints().front()));
  }
  ASSERT_TRUE(run_until(loop, [&, before = size_t{0}]() mutable {
    EXPECT_LE(accepted.size(), before + kAcceptsAtOnce);
    before = accepted.size();
    return before == crowd.size();
  }));
}

TEST(Listener, LetsTheLoopGoOnWhileNoFileCanBeOpened) {
  int passes = 0;
  Loop loop;
  loop.on_pass([&passes] { ++passes; });
  TestLog log;
  std::vector<std::unique_ptr<Stream>> accepted;
  const auto listener =
      Listener::open(loop, log, *Address::parse("127.0.0.1:0"), "--listen",
                     [&](std::unique_ptr<Stream> one) { accepted.push_back(std::move(one)); });
  ASSERT_TRUE(listener.ok());
  const RawPeer waiting((*listener)->endpoints().front());
  {
    const FileLimit no_files(0);
    bool rang = false;
    Timer timer(loop);
    timer.start(500ms, [&rang] { rang = true; });
    ASSERT_TRUE(run_until(loop, [&rang] { return rang; }));
    EXPECT_LT(passes, 50);  // it does not spin
    EXPECT_TRUE(accepted.empty());
    EXPECT_EQ(log.count("cannot accept connections: too many open files"), 1U) << log.all();
  }
  EXPECT_TRUE(run_until(loop, [&] { return accepted.size() == 1; }));
}

TEST(Listener, TurnsAwayWhoComesWhileNoFileIsFree) {
  Loop loop;
  TestLog log;
  const auto listener = Listener::open(loop, log, *Address::parse("127.0.0.1:0"), "--listen",
                                       [](std::unique_ptr<Stream>) { FAIL(); });
  ASSERT_TRUE(listener.ok());
  RawPeer peer((*listener)->endpoints().front());
  const FileLimit few(256);  // or it would take all that the machine has
  std::vector<int> files;
  for (int file = ::dup(0); file >= 0; file = ::dup(0)) files.push_back(file);
  EXPECT_TRUE(run_until(loop, [&] { return !peer.receive(); }));
  for (const int file : files) ::close(file);
}

}  // namespace
}  // namespace ram::net
