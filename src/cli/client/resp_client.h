// A small client of the Redis protocol, for the verbs that ask a running node.
//
// Blocking, one request at a time, RESP2. Every wait is bounded by the timeout. Total on whatever
// the other side sends: replies are bounded in size and depth. Not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/client/connection.h"
#include "cli/client/credentials.h"
#include "cli/client/reply_reader.h"
#include "ram/status.h"

namespace ram::cli {

// If `error` is how a server turns a connection away: why, and what to do. Otherwise OK.
Status explain_rejection(const std::string& address, std::string_view error);

class RespClient {
 public:
  // `address` is HOST:PORT. The Status of a failure says what and what to do.
  static Result<RespClient> connect(const std::string& address, std::chrono::milliseconds timeout,
                                    const Credentials& credentials = {});

  // Of each call from now on.
  void set_timeout(std::chrono::milliseconds timeout) { timeout_ = timeout; }
  // Sends `words` and returns the reply; kUnavailable also if the reply is an error.
  Result<RespValue> call(const std::vector<std::string_view>& words);
  // The same for many at once, encoded one behind the other; errors are among the replies.
  Result<std::vector<RespValue>> call_all(std::string_view requests, size_t count);
  // Waits until the other side closes; false after the timeout.
  bool wait_until_closed();
  // The connection, for who speaks for himself. Nothing is on its way there.
  Connection release() && { return std::move(connection_); }

 private:
  RespClient(Connection connection, std::string address, std::chrono::milliseconds timeout)
      : connection_(std::move(connection)), address_(std::move(address)), timeout_(timeout) {}

  Status log_in(const Credentials& credentials);
  Status closed() const;
  // Why there was no reply.
  Status no_answer(Connection::Progress progress) const;

  Connection connection_;
  std::string address_;
  std::chrono::milliseconds timeout_;
  bool answered_ = false;  // it is a ram node, then
};

}  // namespace ram::cli
