// A MULTI that begins with RAM.IMPORT WRITE is all or nothing. Otherwise a loader that has lost the
// reply could never learn that one of its commands had failed.
#pragma once

#include "resp/exec/transaction.h"

namespace ram::resp {

// Requires: it has a command.
inline bool is_import(const Transaction& transaction) {
  return transaction.commands.front().command().name == "ram.import|write";
}

}  // namespace ram::resp
