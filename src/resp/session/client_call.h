// A Control command that a client's connection runs.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "resp/registry/calls.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {

class ClientCall final : public ControlCall {
 public:
  ClientCall(Front& front, Connection& connection, Words request, bool in_transaction)
      : ControlCall(request, connection.client().table),
        front_(front),
        connection_(connection),
        in_transaction_(in_transaction) {
    connection.pipeline().invalidate_context();  // HELLO, AUTH, RESET and RAM.READS change it
  }

  bool in_script() const override { return false; }
  Node& node() const override { return front_.node(); }
  ServerState& server() const override { return front_.server(); }
  Front& front() const override { return front_; }
  Connection& connection() const override { return connection_; }
  std::shared_ptr<const access::User> user() const override {
    return connection_.login().claimed().user;
  }
  ReadOptions read_options() const override {
    return {.reads = connection_.client().reads, .timeout = front_.options().request_timeout};
  }
  int64_t wall_us() const override { return front_.clock().wall_us(); }
  bool may_wait() const override { return !in_transaction_; }
  Finish later() override {
    deferred_ = front_.calls().begin_call(connection_.caller());
    return front_.calls().finish_of(*deferred_);
  }

  // The number of the call at the front, if the handler has deferred its reply.
  std::optional<uint32_t> deferred() const { return deferred_; }

 private:
  Front& front_;
  Connection& connection_;
  const bool in_transaction_;
  std::optional<uint32_t> deferred_;
};

}  // namespace ram::resp
