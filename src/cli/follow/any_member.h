// Connects to the members of a cluster in turn. It starts with one address, and learns the others
// from each node that it reaches.
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <utility>

#include "cli/client/credentials.h"
#include "cli/client/resp_client.h"
#include "ram/status.h"

namespace ram::cli {

class AnyMember {
 public:
  AnyMember(const std::string& address, Credentials credentials)
      : typed_(address), credentials_(std::move(credentials)), addresses_{address} {}

  // Each call tries the next address.
  Result<RespClient> connect(std::chrono::milliseconds timeout);

 private:
  void learn(const std::string& address);

  const std::string typed_;
  const Credentials credentials_;
  std::deque<std::string> addresses_;  // the next one first
};

}  // namespace ram::cli
