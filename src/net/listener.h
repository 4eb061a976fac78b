// Accepts TCP connections at an address (net/listening_socket.h).
//
// A pass of the loop takes a bounded number of connections, so that a crowd of newcomers does not
// keep those from the loop who are served already. While this process may open no more files, who
// comes is turned away at once, or waits until some are closed; the loop goes on in any case, and a
// line of log now and then says so.
//
// Loop thread only. May be destroyed at any moment, also from on_accept; before its Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "net/address.h"
#include "net/stream.h"
#include "net/tally.h"
#include "net/timer.h"

namespace ram::net {

class ListeningSocket;
class Loop;

// A connection that belongs to no loop yet, so it may be passed to another thread. Closed with
// this, unless attach() was called.
class AcceptedSocket {
 public:
  AcceptedSocket(int descriptor, const Endpoint& peer) : descriptor_(descriptor), peer_(peer) {}
  AcceptedSocket(AcceptedSocket&& other) noexcept
      : descriptor_(std::exchange(other.descriptor_, -1)), peer_(other.peer_) {}
  AcceptedSocket& operator=(AcceptedSocket&&) = delete;
  ~AcceptedSocket();

  const Endpoint& peer() const { return peer_; }
  // Whether the peer has a loopback address, or the address that it has connected to.
  // Requires: attach() was not called.
  bool is_from_this_machine() const;
  // Once, on the thread of `loop`.
  std::unique_ptr<Stream> attach(Loop& loop) {
    return Stream::adopt(loop, std::exchange(descriptor_, -1), peer_);
  }

 private:
  int descriptor_;
  Endpoint peer_;
};

class Listener {
 public:
  using OnSocket = std::function<void(AcceptedSocket)>;
  using OnAccept = std::function<void(std::unique_ptr<Stream>)>;

  // As listen_at(), with its errors.
  static Result<std::unique_ptr<Listener>> open(Loop& loop, Log& log, const Address& address,
                                                std::string_view option, OnAccept on_accept);
  // The same for a caller that chooses the loop of each connection.
  static Result<std::unique_ptr<Listener>> open_unattached(Loop& loop, Log& log,
                                                           const Address& address,
                                                           std::string_view option,
                                                           OnSocket on_accept);
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  uint16_t port() const { return endpoints_.front().port(); }
  // Where it listens: one or more, with the port that was chosen.
  const std::vector<Endpoint>& endpoints() const { return endpoints_; }

 private:
  struct Socket;
  Listener(Loop& loop, Log& log, OnSocket on_accept);
  int add(ListeningSocket& listening);
  void watch();
  void accept_some(Socket& socket);
  int turn_away(const Socket& socket);
  void pause();
  void complain(int error);
  void tell();

  Loop& loop_;
  Log& log_;
  const std::shared_ptr<const OnSocket> on_accept_;  // shared: outlives a Listener it destroys
  std::vector<Socket*> sockets_;                     // each deletes itself when libuv lets go of it
  std::vector<Endpoint> endpoints_;
  int spare_ = -1;  // a file that is closed to accept, and turn away, who else would wait
  Timer pause_;
  Tally failures_;
  int last_error_ = 0;
  Timer tell_later_;
};

}  // namespace ram::net
