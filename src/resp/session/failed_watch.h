// After a WATCH that was answered with an error, by whomever, nobody knows what changes meanwhile:
// the next EXEC does nothing.
#pragma once

#include <memory>

#include "resp/session/connection.h"

namespace ram::resp {

// `command` of this client was answered with an error.
inline void on_failed(const Command& command, Client& client) {
  if (!command.has(kGuardsExec) || client.in_multi()) return;
  if (client.transaction == nullptr) client.transaction = std::make_unique<Transaction>();
  client.transaction->is_blind = true;
}

}  // namespace ram::resp
