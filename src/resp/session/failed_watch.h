// A WATCH that fails watches nothing, so the next EXEC must not run.
#pragma once

#include <memory>

#include "resp/session/client.h"

namespace ram::resp {

// Call it when `command` of this client was answered with an error.
inline void on_failed(const Command& command, Client& client) {
  if (!command.has(kGuardsExec) || client.in_multi()) return;
  if (client.transaction == nullptr) client.transaction = std::make_unique<Transaction>();
  client.transaction->has_failed_watch = true;
}

}  // namespace ram::resp
