// MULTI DISCARD WATCH UNWATCH, and the row of EXEC, which runs commands itself
// (exec/executor.h).
#include <memory>
#include <string>
#include <utility>

#include "base/limits.h"
#include "resp/exec/transaction.h"
#include "resp/push/absent_keys.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "resp/session/connection.h"

namespace ram::resp {
namespace {
namespace transactions_family {

Transaction& transaction_of(Client& client) {
  if (client.transaction == nullptr) client.transaction = std::make_unique<Transaction>();
  return *client.transaction;
}

void multi(ControlCall& call, Reply& reply) {
  Client& client = call.connection().client();
  if (client.in_multi()) return reply.error("ERR MULTI calls can not be nested");
  transaction_of(client).is_open = true;
  client.transaction->table = client.table;
  call.connection().output().acknowledge(reply, "OK");
}

void discard(ControlCall& call, Reply& reply) {
  Client& client = call.connection().client();
  if (!client.in_multi()) return reply.error("ERR DISCARD without MULTI");
  client.transaction.reset();
  reply.ok();
}

// Reads all keys from one snapshot, a few thousand in each turn.
void watch(ReadCall& call, Reply& reply) {
  if (call.client->in_multi()) return reply.error("ERR WATCH inside MULTI is not allowed");
  const Words keys = call.words.subspan(1);
  const auto add = [&call](Reply&, std::string_view key) {
    std::shared_ptr<const uint64_t> written;
    if (!call.contains(key)) {
      written = call.client->absent_keys->follow(call.table, key, call.moment->revision());
    }
    return transaction_of(*call.client).watch(*call.moment, call.table, key, std::move(written));
  };
  stream(call, reply, each_of(keys), add, [&keys](Reply& out, uint64_t added) {
    if (added == keys.size()) return out.ok();
    out.error("ERR the names of what is watched are larger than " +
              std::to_string(kTransactionBytesMax) + " bytes");
  });
}

// Inside MULTI, EXEC has already dropped all watches when this runs.
void unwatch(ControlCall& call, Reply& reply) {
  call.connection().client().transaction.reset();
  reply.ok();
}

constexpr uint32_t kAlways = kLoading | kStale | kFast;

const Command kRows[] = {
    row("discard", "", 1, kAlways | kUnqueued, "O(1)",
        "Discards the commands queued since MULTI, and ends all watches.", "OK", discard),
    row("exec", "", 1, kLoading | kStale | kUnqueued, "that of its commands",
        "Runs the commands queued since MULTI as one transaction. No client of any node sees a "
        "part of it. A command that fails does not undo the others.",
        "array: the reply of each command. Null if a watched key has changed. `EXECABORT` if a "
        "command was refused when it was queued",
        Exec()),
    row("multi", "", 1, kAlways | kUnqueued, "O(1)",
        "Starts a transaction. The following commands are queued until EXEC or DISCARD.", "OK",
        multi),
    row("unwatch", "", 1, kAlways, "O(1)", "Ends all watches that WATCH has set.", "OK", unwatch),
    row("watch", "key [key ...]", -2, kAlways | kUnqueued | kGuardsExec, all_keys(use::kMetadata),
        "O(n), n: keys",
        "Makes the next EXEC apply nothing if one of the keys changes before it. Every write "
        "counts, even of the same value. So do a new TTL, a deletion, and a key that is created "
        "and deleted again.",
        "OK", watch)
        .capturing(Capture::kNothing),
};

}  // namespace transactions_family
}  // namespace

std::span<const Command> transaction_commands() {
  return transactions_family::kRows;
}

}  // namespace ram::resp
