// A node that does nothing: with three such, clients and nodes send and receive what they would at
// ram, and that is all. No table, no log, no checksum, no clock, one thread, and messages without
// the values. So they take what the kernel takes for these messages: bench/compare and bench/ways
// set them beside the others. Like a busy leader of ram (node/outbox.h), theirs does not announce
// that its own writes are stable.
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
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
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

class Hollow {
 public:
  // Says on standard output when others may come. Requires: the leader has said so.
  Hollow(uint32_t place, const char* client_port, const char* leader_port)
      : place_(place), listener_(listener_at(client_port)) {
    const int door = place == kLeader ? listener_at(leader_port) : -1;
    RAM_CHECK(std::puts("listening") >= 0 && std::fflush(stdout) == 0);
    peers_ = place == kLeader
                 ? std::vector{accept(door, nullptr, nullptr), accept(door, nullptr, nullptr)}
                 : std::vector{socket_at(leader_port, connect)};
    watch(listener_);
    for (const int peer : peers_) watch(peer);
  }

  void pass() {
    const int count = epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()), -1);
    for (int i = 0; i < count; ++i) {
      const int fd = events_[static_cast<size_t>(i)].data.fd;
      fd == listener_ ? watch(accept(listener_, nullptr, nullptr)) : read_from(fd);
    }
    if (const uint32_t writes = std::exchange(unsent_, 0)) {
      const Message forward{Message::Kind::kForward, place_, writes};
      place_ == kLeader ? hear(-1, forward) : tell_peers(forward);
    }
    for (const int fd : written_) {
      std::string& out = connections_[fd].out;
      (void)!write(fd, out.data(), out.size());  // blocks; fails for who is gone
      out.clear();
    }
    written_.clear();
  }

 private:
  struct Connection {
    std::string in;
    std::string out;
    ram::resp::Parser parser;
    size_t haves = 0;  // of a follower: for records that are not stable yet
  };

  void watch(int fd) {
    epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
    RAM_CHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0);
  }

  void read_from(int fd) {
    const ssize_t size = read(fd, scratch_.data(), scratch_.size());
    if (size <= 0) {
      std::ranges::replace(writers_, fd, -1);
      std::erase(written_, fd);
      connections_.erase(fd);
      close(fd);
      return;
    }
    std::string& in = connections_[fd].in;
    in.append(scratch_.data(), static_cast<size_t>(size));
    const bool is_peer = std::ranges::find(peers_, fd) != peers_.end();
    in.erase(0, is_peer ? take_messages(fd, in) : take_requests(fd, in));
  }

  // These two return how many bytes they took.
  size_t take_messages(int fd, std::string_view in) {
    size_t at = 0;
    for (Message message{}; at + sizeof message <= in.size(); at += sizeof message) {
      std::memcpy(&message, in.data() + at, sizeof message);
      hear(fd, message);
    }
    return at;
  }

  size_t take_requests(int fd, std::span<char> in) {
    ram::resp::Parser& parser = connections_[fd].parser;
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
        say(fd, hash_);
      } else {
        say(fd, name == "GET" ? std::string_view(value_) : "-ERR unknown command\r\n");
      }
    }
    return at;
  }

  void hear(int from, Message message) {
    switch (message.kind) {
      case Message::Kind::kForward:
        return tell_peers({Message::Kind::kAppend, message.origin, message.writes});
      case Message::Kind::kAppend:
        return tell_peers({Message::Kind::kHave, message.origin, message.writes});
      case Message::Kind::kHave:
        // Both answer in the same order: who has fewer answers than the other gives the second.
        if (size_t& others = connections_[peers_[from == peers_[0] ? 1 : 0]].haves; others > 0) {
          --others;
          if (message.origin != kLeader) {
            tell_peers({Message::Kind::kStable, message.origin, message.writes});
          }
          answer(message);
        } else {
          ++connections_[from].haves;
        }
        return;
      case Message::Kind::kStable:
        return answer(message);
    }
  }

  void answer(const Message& stable) {
    if (stable.origin != place_) return;
    for (uint32_t i = 0; i < stable.writes; ++i) {
      if (writers_.front() >= 0) say(writers_.front(), "+OK\r\n");
      writers_.pop_front();
    }
  }

  void tell_peers(const Message& message) {
    for (const int peer : peers_)
      say(peer, {reinterpret_cast<const char*>(&message), sizeof message});
  }

  void say(int fd, std::string_view bytes) {
    std::string& out = connections_[fd].out;
    if (out.empty()) written_.push_back(fd);
    out += bytes;
  }

  const uint32_t place_;
  const int listener_;
  const int epoll_ = epoll_create1(0);
  std::vector<int> peers_;
  std::map<int, Connection> connections_;
  std::vector<int> written_;  // to, in this pass
  std::deque<int> writers_;   // one for each SET that is not answered; -1: gone
  uint32_t unsent_ = 0;       // the last of them
  std::string value_ = "$-1\r\n";
  std::string hash_ = "*0\r\n";  // the last HSET of several fields, as HGETALL returns it
  std::array<epoll_event, 1024> events_{};
  std::array<char, 65'536> scratch_{};
};

}  // namespace

int main(int count, char** arguments) {
  if (count != 4) {
    std::fputs("usage: bench_hollow PLACE CLIENT_PORT LEADER_PORT; bench/compare starts it\n",
               stderr);
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  Hollow node(static_cast<uint32_t>(std::stoi(arguments[1])), arguments[2], arguments[3]);
  for (;;) node.pass();
}
