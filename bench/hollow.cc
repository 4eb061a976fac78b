// A node that does nothing: with three such, clients and nodes send and receive what they would at
// ram, and that is all. No table, no log, no checksum, no clock, and messages without
// the values. So they take what the kernel takes for these messages: bench/compare and bench/ways
// set them beside the others. Like a busy leader of ram (node/outbox.h), theirs does not announce
// that its own writes are stable. Like ram, they serve clients and peers on separate threads
// (docs/decisions/0012-resp-server-thread.md).
//
//   bench_hollow PLACE CLIENT_PORT LEADER_PORT      places 0 and 1 follow, 2 leads; on loopback
//
// A GET is answered with what a SET at this node said last. Replies keep their order only while a
// client has one kind of request on its way.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/named_thread.h"
#include "net/loop_wakeup.h"
#include "resp/protocol/parser.h"

namespace {

constexpr uint32_t kLeader = 2;

// The path of a write (docs/internals/architecture.md), of `writes` that came together at `origin`.
struct Message {
  enum class Kind : uint32_t { kForward, kAppend, kHave, kStable };
  Kind kind;
  uint32_t origin;
  uint32_t writes;
};

// `use`: bind or connect.
template <class Use>
int socket_at(const char* port, Use use) {
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  RAM_CHECK(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0);
  RAM_CHECK(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);  // is inherited
  const sockaddr_in address{.sin_family = AF_INET,
                            .sin_port = htons(static_cast<uint16_t>(std::stoi(port))),
                            .sin_addr = {htonl(INADDR_LOOPBACK)},
                            .sin_zero = {}};
  RAM_CHECK(use(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  return fd;
}

int listener_at(const char* port) {
  const int fd = socket_at(port, bind);
  RAM_CHECK(listen(fd, SOMAXCONN) == 0);
  return fd;
}

// The connections of one thread.
class Sockets {
 public:
  struct Connection {
    std::function<void()> on_readable;
    std::string in;
    std::string out;
    ram::resp::Parser parser;
    size_t haves = 0;  // of a follower: for records that are not stable yet
  };

  Sockets() {
    watch(wakeup_.fd(), [this] { wakeup_.silence(); });
  }

  Connection& operator[](int fd) { return connections_[fd]; }

  void watch(int fd, std::function<void()> on_readable) {
    connections_[fd] = {.on_readable = std::move(on_readable)};
    epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
    RAM_CHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0);
  }

  // Thread-safe.
  void wake() { wakeup_.ring(); }

  void poll() {
    const int count = epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()),
                                 wakeup_.may_wait() ? -1 : 0);
    (void)wakeup_.has_rung();
    for (int i = 0; i < count; ++i) {
      connections_[events_[static_cast<size_t>(i)].data.fd].on_readable();
    }
  }

  // False: the connection is closed.
  bool receive(int fd) {
    const ssize_t size = read(fd, scratch_.data(), scratch_.size());
    if (size <= 0) {
      std::erase(written_, fd);
      close(fd);
      return false;
    }
    connections_[fd].in.append(scratch_.data(), static_cast<size_t>(size));
    return true;
  }

  void say(int fd, std::string_view bytes) {
    std::string& out = connections_[fd].out;
    if (out.empty()) written_.push_back(fd);
    out += bytes;
  }

  void flush() {
    for (const int fd : written_) {
      std::string& out = connections_[fd].out;
      (void)!write(fd, out.data(), out.size());  // blocks; fails if the peer is gone
      out.clear();
    }
    written_.clear();
  }

 private:
  const int epoll_ = epoll_create1(0);
  ram::net::LoopWakeup wakeup_;
  std::map<int, Connection> connections_;
  std::vector<int> written_;  // to, in this pass
  std::array<epoll_event, 1024> events_{};
  std::array<char, 65'536> scratch_{};
};

class Clients {
 public:
  Clients(Sockets& sockets, const char* port) : sockets_(sockets), listener_(listener_at(port)) {
    sockets_.watch(listener_, [this] {
      const int fd = accept(listener_, nullptr, nullptr);
      sockets_.watch(fd, [this, fd] { read_from(fd); });
    });
  }

  uint32_t take_writes() { return std::exchange(unsent_, 0); }

  void answer(uint32_t writes) {
    for (; writes > 0; --writes, writers_.pop_front()) {
      if (writers_.front() >= 0) sockets_.say(writers_.front(), "+OK\r\n");
    }
  }

 private:
  void read_from(int fd) {
    if (sockets_.receive(fd)) {
      std::string& in = sockets_[fd].in;
      in.erase(0, take_requests(fd, in));
    } else {
      std::ranges::replace(writers_, fd, -1);
    }
  }

  // Returns how many bytes it took.
  size_t take_requests(int fd, std::span<char> in) {
    ram::resp::Parser& parser = sockets_[fd].parser;
    size_t at = 0;
    for (; parser.next(in.subspan(at)) == ram::resp::Parser::Progress::kRequest; parser.accept()) {
      const std::span<const ram::resp::Span> words = parser.words();
      const std::string_view request(in.data() + at, parser.size());
      at += request.size();
      const std::string_view name =
          words.empty() ? "" : request.substr(words[0].offset, words[0].size);
      if (name == "SET" && words.size() == 3) {
        value_ = request.substr(words[1].offset + words[1].size + 2);
        writers_.push_back(fd);
        ++unsent_;
      } else if (name == "HSET" && words.size() >= 4) {
        if (words.size() > 4) {
          hash_ = '*' + std::to_string(words.size() - 2);
          hash_ += request.substr(words[1].offset + words[1].size);
        }
        writers_.push_back(fd);
        ++unsent_;
      } else if (name == "HGETALL") {
        sockets_.say(fd, hash_);
      } else {
        sockets_.say(fd, name == "GET" ? std::string_view(value_) : "-ERR unknown command\r\n");
      }
    }
    return at;
  }

  Sockets& sockets_;
  const int listener_;
  std::deque<int> writers_;  // one for each SET that is not answered; -1: gone
  uint32_t unsent_ = 0;      // the last of them
  std::string value_ = "$-1\r\n";
  std::string hash_ = "*0\r\n";  // the last HSET of several fields, as HGETALL returns it
};

class Replication {
 public:
  // Says on standard output when others may come. Requires: the leader has said so.
  Replication(Sockets& sockets, uint32_t place, const char* leader_port)
      : sockets_(sockets), place_(place) {
    const int door = place == kLeader ? listener_at(leader_port) : -1;
    RAM_CHECK(std::puts("listening") >= 0 && std::fflush(stdout) == 0);
    peers_ = place == kLeader
                 ? std::vector{accept(door, nullptr, nullptr), accept(door, nullptr, nullptr)}
                 : std::vector{socket_at(leader_port, connect)};
    for (const int peer : peers_) sockets_.watch(peer, [this, peer] { read_from(peer); });
  }

  void submit(uint32_t writes) {
    if (writes == 0) return;
    tell_peers(
        {place_ == kLeader ? Message::Kind::kAppend : Message::Kind::kForward, place_, writes});
  }

  uint32_t take_stable() { return std::exchange(stable_, 0); }

 private:
  void read_from(int fd) {
    if (!sockets_.receive(fd)) std::_Exit(0);
    std::string& in = sockets_[fd].in;
    size_t at = 0;
    for (Message message{}; at + sizeof message <= in.size(); at += sizeof message) {
      std::memcpy(&message, in.data() + at, sizeof message);
      hear(fd, message);
    }
    in.erase(0, at);
  }

  void hear(int from, Message message) {
    switch (message.kind) {
      case Message::Kind::kForward:
        return tell_peers({Message::Kind::kAppend, message.origin, message.writes});
      case Message::Kind::kAppend:
        return tell_peers({Message::Kind::kHave, message.origin, message.writes});
      case Message::Kind::kHave:
        // Both answer in the same order: who has fewer answers than the other gives the second.
        if (size_t& others = sockets_[peers_[from == peers_[0] ? 1 : 0]].haves; others > 0) {
          --others;
          if (message.origin != kLeader) {
            tell_peers({Message::Kind::kStable, message.origin, message.writes});
          }
          on_stable(message);
        } else {
          ++sockets_[from].haves;
        }
        return;
      case Message::Kind::kStable:
        return on_stable(message);
    }
  }

  void on_stable(const Message& message) {
    if (message.origin == place_) stable_ += message.writes;
  }

  void tell_peers(const Message& message) {
    for (const int peer : peers_) {
      sockets_.say(peer, {reinterpret_cast<const char*>(&message), sizeof message});
    }
  }

  Sockets& sockets_;
  const uint32_t place_;
  std::vector<int> peers_;
  uint32_t stable_ = 0;  // own writes that are not answered yet
};

void hand_over(uint32_t writes, std::atomic<uint32_t>& mailbox, Sockets& to) {
  if (writes == 0) return;
  mailbox += writes;
  to.wake();
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 4) {
    std::fputs("usage: bench_hollow PLACE CLIENT_PORT LEADER_PORT; bench/compare starts it\n",
               stderr);
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  Sockets of_clients;
  Sockets of_peers;
  Clients clients(of_clients, arguments[2]);
  Replication replication(of_peers, static_cast<uint32_t>(std::stoi(arguments[1])), arguments[3]);
  std::atomic<uint32_t> submitted{0};
  std::atomic<uint32_t> stable{0};
  const ram::SizedThread io_thread = ram::named_thread("no-op-io", [&] {
    for (;; of_clients.flush()) {
      of_clients.poll();
      hand_over(clients.take_writes(), submitted, of_peers);
      clients.answer(stable.exchange(0));
    }
  });
  for (;; of_peers.flush()) {
    of_peers.poll();
    hand_over(replication.take_stable(), stable, of_clients);
    replication.submit(submitted.exchange(0));
  }
}
