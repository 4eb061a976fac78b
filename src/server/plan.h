// Turns ServerOptions into the options of each part of a server, and checks them. A node joins its
// cluster as soon as it starts, so mistakes have to be found before that.
#pragma once

#include <memory>
#include <vector>

#include "base/process_memory.h"
#include "base/shard_admin.h"
#include "http/server.h"
#include "ram/server_options.h"
#include "ram/status.h"
#include "resp/server.h"
#include "server/password_file.h"
#include "server/port_check.h"

namespace ram::server {

struct Plan {
  ServerOptions options;  // with the defaults filled in
  resp::ServerOptions front;
  http::ServerOptions page;  // no web server if its address is empty
  std::shared_ptr<PasswordFile> passwords;
  ShardFlags shard;
  ProcessMemory memory;
};

// Reads the password and TLS files. The node checks its own options when it starts.
// Errors: kInvalid.
Result<Plan> make_plan(ServerOptions options);

// Runs the node's own checks without starting it. It writes and locks nothing.
Status check_node(const Plan& plan);

std::vector<Listening> listeners_of(const ServerOptions& options);

}  // namespace ram::server
