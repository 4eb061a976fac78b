// What a client wants done on the scripts' threads: a command that runs a script, or an EXEC that
// has one.
//
// Made on the loop thread, then of the thread that works on it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "access/users.h"
#include "base/clock.h"
#include "ram/owner.h"
#include "ram/table.h"
#include "resp/exec/attempt_run.h"
#include "resp/exec/transaction.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

class LoopLink;

// Whether it runs a script, or is about those that are known.
inline bool is_script(const Command& command) {
  return command.is<Scripted>();
}

// Where a job goes on that does not end where it is.
enum class ScriptPool : uint8_t {
  kWriting,    // with all that may write
  kReading,    // with what only reads, and so waits for nobody's writes
  kSlow,       // alone, for as long as it takes
  kContended,  // with others that are outrun again and again
  kOneByOne,   // its commands, as they only came together
};

// Whether those that are there may take effect as one transaction.
inline bool writes_together(ScriptPool pool) {
  return pool == ScriptPool::kWriting || pool == ScriptPool::kContended;
}

struct ScriptJob {
  // There is a reply for each script and data command. The others are empty.
  struct Replies : CommandReplies {
    // Then nothing was applied, and there are no others: an error line; empty: something that was
    // watched has changed.
    bool is_refused = false;
    std::string refusal;
    // The first, if any.
    std::string_view denied;  // "command", "key", ...; empty: none was
    std::string denied_object;
    Lookups lookups;
    std::vector<Looked> looked;  // if somebody asks
  };

  // Nothing of it is applied, and that is why: as Replies::refusal.
  void refuse(std::string why) {
    replies.each.clear();
    replies.unwritten.clear();
    replies.refusal = std::move(why);
    replies.is_refused = true;
  }
  // With its replies so far. Once.
  void answer() {
    replies.write_unwritten(revision, version);
    done(std::move(replies));
  }

  std::shared_ptr<const Transaction> said;
  // Whether its commands only came together: each has a reply, or an error, of its own.
  bool is_row = false;
  Version version;
  Reads reads;
  bool names_events = false;  // as UpdateCall
  bool asks_for_looks = false;
  size_t memory_limit = 0;  // of the cluster, which sizes the script cache; 0: none
  std::shared_ptr<const access::User> user;
  // Also known where `user` is null: an EXEC runs again after a conflict, and it may be off by
  // then.
  std::string user_name = {};
  // As UpdateCall. Shared: it must not end before what it writes has taken effect, or that stays.
  std::shared_ptr<const Owner> owner = nullptr;
  // The connection's owner, if it has one: these writes are its own (Attempt::written_by).
  std::weak_ptr<const Owner> writer = {};
  std::shared_ptr<LoopLink> loop = nullptr;  // for Control commands that need the node or front
  uint64_t client = 0;                       // who sent it
  Instant asked;
  Instant deadline;
  std::function<void(Replies)> done;  // once, from any thread
  Replies replies;                    // so far
  Duration ran{};                     // so long
  bool writes = false;                // it was about to, at least once
  bool allows_oom = false;            // all its writes come from scripts with that flag
  bool strays = false;                // it read what it had not named
  bool is_outrun = false;             // at least once
  uint64_t revision = 0;              // at which it took effect
};

// Takes a job over.
using PassOn = std::function<void(ScriptJob job, ScriptPool to)>;

}  // namespace ram::resp
