// The loop of the subcommands that change slots. They keep no state that matters: each attempt
// starts from the leader's report, so they can be killed and repeated.
//
// Blocking; main thread only.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "base/function_ref.h"
#include "base/shard_admin.h"
#include "cli/client/shard_client.h"
#include "ram/status.h"

namespace ram::cli {

// Repeats `attempt` with the report of the typed node's leader, and returns an ExitCode. `attempt`
// returns the text to print, kInvalid to give up, or what it waits for.
int drive_shard(const std::string& verb, const ShardClient& client,
                std::chrono::nanoseconds timeout,
                FunctionRef<Result<std::string>(const ShardReport&)> attempt);

// Sends `request` to the leader that gave `report`. Never OK, because only the next report shows
// the effect.
Status request_of_leader(const ShardClient& client, const ShardReport& report,
                         ShardRequest request);

std::string shard_slots_line(const ShardSelf& self);

// Prints each note once, however many attempts find it.
class ShardNotes {
 public:
  explicit ShardNotes(std::string verb) : verb_(std::move(verb)) {}
  void add(const std::string& text);

 private:
  std::string verb_;
  std::set<std::string> printed_;
};

}  // namespace ram::cli
