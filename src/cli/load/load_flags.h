// The command line of `ram load`, and how to print it again.
#pragma once

#include <chrono>
#include <string>

#include "cli/client/credentials.h"

namespace ram::cli {

// For one reply, and for an unreachable node or a lost quorum.
constexpr std::chrono::milliseconds kLoadReplyTimeout = std::chrono::minutes(1);
constexpr std::chrono::milliseconds kLoadConnectTimeout = std::chrono::seconds(30);

struct LoadFlags {
  std::string source;
  std::string address;
  std::string from;
  std::string shard;
  bool partial = false;
  bool users = false;
  bool follows = false;
  bool cuts_over = false;
  bool aborts = false;
  bool writers_stopped = false;
  std::string max_lag = "100ms";
  std::string block_replicas;
  std::string source_password_file;
  tls::Files source_tls;
  CredentialFlags credentials;
};

// The command that resumes this load. `stream` is the --from of a pipe, or empty.
std::string same_again(const LoadFlags& flags, const std::string& stream);

}  // namespace ram::cli
