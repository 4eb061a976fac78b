// Lets a script's thread get the reply of a Control command that is written on the loop thread,
// such as INFO, and wake that thread.
//
// Shared between the front and its script jobs, because the node may answer after the front is
// gone. Thread-safe, except where noted.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "ram/node.h"
#include "resp/protocol/reply.h"
#include "resp/registry/finish.h"

namespace ram::resp {

class Front;
class ServerState;

class LoopLink : public std::enable_shared_from_this<LoopLink> {
 public:
  // `wake` must cause a run() soon. `server` and `node` outlive every script; `front` exists until
  // close().
  LoopLink(Front& front, ServerState& server, Node& node, std::function<void()> wake);
  ~LoopLink();

  Front& front() const { return front_; }
  ServerState& server() const { return server_; }
  Node& node() const { return node_; }

  struct Expected {
    Finish finish;
    std::future<std::optional<std::string>> reply;  // empty: the front was closed first
  };
  Expected expect(Version version);
  // Causes a turn of the front, unless it is closed.
  void wake();

  // Loop thread only. Writes the replies that have arrived.
  void run() {
    if (has_arrived_.load(std::memory_order_acquire)) write_arrived();
  }
  // Loop thread only. No reply is written from now on, and `wake` is not called again.
  void close();

 private:
  class Pending;

  void arrive(std::unique_ptr<Pending> pending);
  void write_arrived();

  Front& front_;
  ServerState& server_;
  Node& node_;
  std::atomic<bool> has_arrived_ = false;
  std::mutex mutex_;
  std::function<void()> wake_;  // empty once closed
  std::vector<std::unique_ptr<Pending>> arrived_;
};

}  // namespace ram::resp
