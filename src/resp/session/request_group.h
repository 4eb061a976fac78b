// Pipelined requests that try to share one commit (docs/internals/pipelines.md).
//
// Only the first request has been started. The others, its followers, were found by looking ahead
// in the input, and stay there until they have their replies. So a group that fails undoes nothing:
// its first request goes on alone, and the followers are parsed again.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "resp/exec/transaction.h"

namespace ram::resp {

struct RequestGroup {
  static constexpr size_t kFollowersMax = 63;
  static constexpr size_t kCommandsMax = 1'024;
  static constexpr size_t kBytesMax = size_t{256} << 10;

  // A command, or a block from MULTI to EXEC.
  struct Follower {
    size_t begin;  // its range in the commands
    size_t end;
    uint64_t input_end;
    bool is_block;
  };

  // The commands of all requests. A follower whose commands are removed has not run.
  std::shared_ptr<Transaction> transaction;
  std::vector<Follower> followers;
  Instant asked;

  // The result: an error line for all requests, or a reply for each command. With neither, no
  // follower has run.
  std::string error;
  std::vector<std::string> replies;
  bool restarts = false;  // its first request is a blocking pop, and has yet to run alone
};

}  // namespace ram::resp
