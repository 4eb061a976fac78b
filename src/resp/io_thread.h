// One of the threads that serve Redis clients: an event loop, a Front, and the sockets of its
// connections. A connection stays on its thread until it closes.
//
// The owner calls the constructor, start(), join() and the destructor. The other functions say
// which thread may call them.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/clock.h"
#include "base/sized_thread.h"
#include "net/listener.h"
#include "net/loop.h"
#include "net/timer.h"
#include "resp/session/client.h"
#include "tls/session.h"

namespace ram::resp {

class Front;
class ServerState;

class IoThread {
 public:
  static constexpr Duration kSweepEvery = std::chrono::seconds(1);
  // How long a client that is turned away has to read the reason.
  static constexpr Duration kRejectedPatience = std::chrono::seconds(1);

  // A connection that has just been accepted.
  struct Arrival {
    net::AcceptedSocket socket;
    Client client;
    std::unique_ptr<tls::Session> tls;  // null: it came to the plain port
  };
  // Called on this thread when a connection ends over its handshake or its certificate.
  using OnTlsFailure = std::function<void(const net::Endpoint& from, std::string_view why)>;

  IoThread(size_t number, OnTlsFailure on_tls_failure);
  // Requires: join(), if it was started.
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  // `server` must exist until join() has returned. The thread calls `first`, if that is not empty,
  // before it serves.
  Status start(ServerState& server, const std::function<void()>& first);
  // Ends the thread, and closes the connections that are left.
  void join();

  net::Loop& loop() { return loop_; }
  // This thread only.
  Front& front() { return *front_; }

  // ---- reserved connections, which are beyond the limit on clients; this thread only ----

  void add_reserved(Arrival arrival);
  size_t reserved_count() const { return reserved_.size(); }
  // Makes all but the newest `count` ordinary connections.
  void keep_reserved(size_t count);
  // Closes the oldest one that is not in use. False: all are.
  bool close_unused_reserved();

  // ---- any thread ----

  void add(Arrival arrival);
  // Includes connections that were added and have not reached the thread yet.
  size_t connection_count() const { return connection_count_.load(std::memory_order_relaxed); }
  // Takes no more requests, and calls `drained` when all connections have closed or `patience` is
  // over. The loop keeps running, because commands on other threads may need its answers.
  void drain(Duration patience, std::function<void()> drained);

 private:
  class Peer;
  struct Handle;

  // Destroys the connection at the end of the pass, since a turn may be running.
  void on_closed(uint64_t client) { closed_.push_back(client); }
  void pass();
  // These two run on the thread that has a result.
  void on_light_results();
  void visit();
  void sweep();
  void check_drained(Instant deadline, const std::function<void()>& drained);

  const size_t number_;
  const OnTlsFailure on_tls_failure_;
  const std::shared_ptr<Handle> handle_;
  net::Loop loop_;
  net::Timer sweep_timer_{loop_};
  net::Timer drain_timer_{loop_};
  std::unique_ptr<Front> front_;
  std::unordered_map<uint64_t, std::unique_ptr<Peer>> peers_;
  std::vector<uint64_t> closed_;
  std::atomic<size_t> connection_count_ = 0;  // guards no other memory
  std::vector<uint64_t> reserved_;            // the oldest first
  SizedThread thread_;
};

}  // namespace ram::resp
