#include "resp/admin/error_reference.h"

#include <string_view>

namespace ram::resp {
namespace {
namespace error_page {

// An error that the C++ API has too.
struct Failure {
  std::string_view code;
  std::string_view enumerator;
  std::string_view applied;
  std::string_view cause;
  std::string_view advice;
};

constexpr Failure kFailures[] = {
    {"ERR", "kInvalid", "no, [unless it says so](#err-after-a-write-was-applied)",
     "the call is wrong, or exceeds a [limit](limits.md)", "correct it; the same call fails again"},
    {"CLUSTERDOWN", "kUnavailable", "no",
     "there is no quorum, the node is leaving, the slot is not served, or the write could not be "
     "sent before its deadline",
     "retry later, or on another node"},
    {"LOADING", "kJoining", "no",
     "the node is loading its data, is not part of a cluster yet, or is stopping",
     "retry later, or on another node"},
    {"TRYAGAIN", "kOverloaded", "no",
     "a queue is full, or [other clients hold the "
     "memory](../operating/plan.md#clients-that-wait-for-memory)",
     "retry after a pause"},
    {"TRYAGAIN", "kUnavailable", "no",
     "an [optimistic "
     "transaction](../programming/transactions.md#optimistic-transactions-and-conflicts) kept "
     "conflicting until its deadline",
     "see [TRYAGAIN](../programming/transactions.md#tryagain); the message has the cause"},
    {"OOM", "kOutOfMemory", "no",
     "the [memory limit](../operating/plan.md#when-memory-is-full) is reached, or a command "
     "[needs more than is free](../operating/plan.md#what-can-exceed-the-room)",
     "delete keys, raise the limit, or give the node more memory; if the limit is that of a dead "
     "member, `ram evict` that member"},
    {"MISCONF", "kUnavailable", "no",
     "too many voters have a [full disk](../operating/recover.md#full-disks)",
     "delete keys, or free space on the nodes that the message names"},
    {"INDOUBT", "kUnknownOutcome", "**perhaps**",
     "the write was sent, but its outcome did not become known in time", "see below"},
};

struct ProtocolError {
  std::string_view code;
  std::string_view cause;
};

constexpr ProtocolError kProtocolErrors[] = {
    {"BUSYGROUP", "the consumer group exists already"},
    {"BUSYKEY", "the key of a `RESTORE` exists already"},
    {"CROSSSLOT",
     "the node has `--shard`, and the keys of the request are in different hash slots"},
    {"DENIED", "the node has no password, so it serves only its own machine, at 127.0.0.1 or ::1"},
    {"EXECABORT",
     "a command was refused between `MULTI` and `EXEC`, or a large transaction stayed unfinished "
     "while its memory was needed"},
    {"GONE",
     "a watch position is too old for this node, or from another cluster; try other nodes, or "
     "watch "
     "without it and then read the data"},
    {"INVALIDOBJ", "the key holds a corrupt HyperLogLog"},
    {"MOVED",
     "another shard has the key, or the node is leaving and has "
     "[`--redis-cluster`](../programming/clients.md#redis-cluster-clients); retry on the named "
     "node, "
     "as cluster clients do"},
    {"NOAUTH", "the connection must authenticate first (`AUTH`)"},
    {"NOGROUP",
     "the stream or its [consumer group](../programming/queues.md#streams) does not exist"},
    {"NOPERM",
     "the user lacks the [right](../operating/secure.md) to the command, table, key or channel"},
    {"NOPROTO", "`HELLO` named a protocol version other than 2 or 3"},
    {"READONLY", "the table is in [import mode](../operating/migrate-from-redis.md#import-mode)"},
    {"NOQUORUM",
     "it replaces `CLUSTERDOWN` or `LOADING` in a pipeline whose other writes may have been "
     "applied, so that [no library repeats those](../programming/clients.md#errors-in-a-pipeline); "
     "retry only this command, later or on another node. `SENTINEL CKQUORUM` also uses it if this "
     "node cannot reach a majority"},
    {"NOSCRIPT",
     "the script of an `EVALSHA` is not [cached](limits.md#scripts); send it with `EVAL`"},
    {"NOTBUSY", "`SCRIPT KILL` or `FUNCTION KILL` found nothing to stop on this node"},
    {"UNBLOCKED",
     "`CLIENT UNBLOCK ... ERROR` ended a [blocked "
     "command](../programming/queues.md#blocking-pops), "
     "the stream of a blocked `XREADGROUP` is gone, or the client closed its sending side during "
     "`WAIT` or `WAITAOF`"},
    {"WRONGPASS", "the user or password is wrong, or the user is disabled"},
    {"WRONGTYPE",
     "the key holds another [data type](../concepts/data-model.md#data-types) than the command "
     "needs"},
};

constexpr std::string_view kHead = R"(# Errors

The first word of an error is its code. It says whether the write was **not applied** or
**perhaps applied**.

| Redis error | C++ `Code` | applied | cause | what to do |
|---|---|---|---|---|
)";

constexpr std::string_view kMiddle = R"(
An error that says `needs ram X on all nodes` has applied nothing:
[finish the upgrade](../operating/maintain.md#upgrade).

A script that fails with an error of its own, and a `MULTI` in which one command fails,
[keep their other writes](../programming/transactions.md). A script can also invent error codes.

## Errors of the Redis protocol only

A command that fails with one of these has applied nothing.

| error | cause |
|---|---|
)";

constexpr std::string_view kTail = R"(
After `ERR Protocol error: ...` the server closes the connection.

## `ERR` after a write was applied

In these cases only a reply is lost. Do not repeat the write.

- `ERR the command took effect`: a retry with `RAM.ONCE` found that the first reply was
  [too large to keep](limits.md).
- `ERR the transaction was applied`, for a read in the reply to `EXEC`: the replies exceed
  [their limit](limits.md), or the node was catching up and could not keep a large value.

## `INDOUBT`: perhaps applied

Such a write takes effect at most once, perhaps later. A connection that breaks before the reply
leaves the same doubt.

A retry is a new write, so retry only what is idempotent. Use
[`RAM.ONCE`](../programming/transactions.md#idempotent-retries-ramonce) or a compare-and-set to make
it so.

## Timeouts

A Redis command times out when the cluster makes no progress for
[`--request-timeout`](options.md#defaults), which by default outlasts a usual failover. For a write,
that time restarts whenever its node applies an earlier write, so a deep pipeline does not time out.
A C++ or Erlang call waits for at most its timeout. Scripts have
[their own limit](limits.md#scripts), and
[blocking commands](../programming/queues.md#blocking-pops) their own timeout.

A write that times out is in doubt only if it had been sent. Without a leader, writes wait for the
next one, and fail as not applied once the node knows that there is no quorum.
)";

}  // namespace error_page
}  // namespace

std::string error_reference() {
  std::string text(error_page::kHead);
  for (const error_page::Failure& row : error_page::kFailures) {
    text.append("| `").append(row.code).append("` | `").append(row.enumerator).append("` |");
    for (const std::string_view cell : {row.applied, row.cause, row.advice}) {
      text.append(" ").append(cell).append(" |");
    }
    text += "\n";
  }
  text += error_page::kMiddle;
  for (const error_page::ProtocolError& row : error_page::kProtocolErrors) {
    text.append("| `").append(row.code).append("` | ").append(row.cause).append(" |\n");
  }
  return text.append(error_page::kTail);
}

}  // namespace ram::resp
