// The subcommands of `ram shard`. Each prints its result, and returns an ExitCode.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/client/shard_client.h"

namespace ram::cli {

struct ShardArguments {
  std::vector<std::string> names;  // valid and distinct
  uint16_t at = 0;                 // 0: the middle of the range
  size_t nodes = 3;
  std::chrono::nanoseconds timeout{};
  bool json = false;
  std::vector<std::string> also;
  std::vector<std::string> without;
  bool accept_loss = false;
  std::string file;
  bool all_lost = false;
  bool no_keys = false;
  std::vector<std::string> command;
};

int run_shard_init(const ShardClient& client, const ShardArguments& arguments);
int run_shard_split(const ShardClient& client, const ShardArguments& arguments);
int run_shard_repair(const ShardClient& client, const ShardArguments& arguments);
int run_shard_restore(const ShardClient& client, const ShardArguments& arguments);
int run_shard_each(const ShardClient& client, const ShardArguments& arguments);
int run_shard_sync(const ShardClient& client, const ShardArguments& arguments);
int run_shard_balance(const ShardClient& client, const ShardArguments& arguments);
int run_shard_status(const ShardClient& client, const ShardArguments& arguments);

}  // namespace ram::cli
