// EXEC at work (connection_exec.cc): the commands of a transaction, on their way to one reply. Or a
// command alone that is an attempt.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "ram/attempt.h"
#include "ram/batch.h"
#include "resp/exec/on_attempt.h"
#include "resp/exec/script_job.h"
#include "resp/exec/transaction.h"
#include "resp/registry/command.h"

namespace ram::resp {

struct Execution {
  struct Part {
    const Deferred& command;
    bool is_about_keys;  // else: about the client or the server
    size_t step = 0;     // of the batch, if it is one
    Written written;
    std::string reply;
    std::vector<std::string> pieces;  // that follow it
  };
  enum class Stage : uint8_t { kSteps, kAttempt, kCommit, kScripts, kRest };

  Execution(std::shared_ptr<Transaction> said, bool is_alone, Instant until);

  // Gathers what a read in several turns has made.
  void take_pieces(Part& part) {
    part.pieces = std::move(progress.pieces);
    progress = {};
  }

  const std::shared_ptr<Transaction> transaction;  // with the scripts' threads, which only read it
  const bool is_alone;                             // its reply is that of its only command
  const Instant deadline;                          // of attempts
  std::vector<Part> parts;
  Stage stage = Stage::kSteps;
  size_t next = 0;                   // part to be run
  bool asks = false;                 // the node, for what that part wants
  std::unique_ptr<Attempt> attempt;  // while commands run on it
  bool is_fresh = false;             // its moment has all that was acknowledged before
  uint64_t revision = 0;             // at which it took effect, if it changed something
  // Of scripts, and of all that is about keys beside them.
  const std::shared_ptr<ScriptJob::Replies> scripted = std::make_shared<ScriptJob::Replies>();
  Progress progress;           // of the one at hand
  std::vector<Looked> looked;  // by its reads, if somebody asks
  size_t bytes = 0;            // of all replies so far
};

}  // namespace ram::resp
