// Blocks a connection until a key has data for it: BLPOP, XREAD BLOCK and their relatives. The node
// keeps the queue of waiting calls (ram/blocking.h). This file ties such a call to a connection.
//
// Loop thread only.
#pragma once

#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "ram/blocking.h"
#include "resp/protocol/reply.h"
#include "resp/registry/calls.h"

namespace ram::resp {

// The blocking form of a command. It must copy what it needs of the request's words.
class BlockingCommand : public Consumer {
 public:
  // On the connection's thread, after it was served.
  virtual void write_reply(Reply& reply) = 0;
  // Likewise. The size of what that reply copies from data that other clients may be sent too.
  virtual size_t copied_bytes() const { return 0; }
  // Likewise. Whether it has changed data that give_back() does not restore.
  virtual bool has_lasting_effect() const { return false; }
  // On the connection's thread, after it has ended. The keys whose contents a client may cache.
  virtual std::vector<Looked> keys_read() const { return {}; }

  // Call it on the connection's thread. Returns false if the command has already had to wait.
  // Otherwise `waiting` is stopped as soon as the command would block, until the caller calls
  // forget_waiting(), which it must do.
  bool stop_when_blocked(const Waiting& waiting);
  void forget_waiting();
  bool has_waited();

 private:
  void on_blocked() final;

  std::mutex mutex_;
  bool has_waited_ = false;
  Waiting to_stop_{nullptr};  // which owns this
};

// Blocks the connection of `call`, and defers its reply. A timeout replies with a null array.
// It waits for collections of `kind`.
// Requires: call.may_wait().
void block_on_keys(ControlCall& call, std::shared_ptr<BlockingCommand> command, Kind kind,
                   KeyWait options);

}  // namespace ram::resp
