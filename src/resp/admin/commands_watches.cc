// RAM.CHANGES, RAM.WATCH and RAM.UNWATCH.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "resp/admin/changes_call.h"
#include "resp/protocol/args.h"
#include "resp/protocol/words.h"
#include "resp/push/change_reply.h"
#include "resp/push/completions.h"
#include "resp/push/watchers.h"
#include "resp/registry/command_table.h"
#include "resp/registry/request_slots.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace watches_family {

struct Options {
  bool is_prefix = false;
  bool wants_progress = false;
  std::optional<std::string_view> after;
};

// Returns nullopt if `words` are not valid options.
std::optional<Options> read_options(Words words) {
  Options options;
  for (size_t i = 0; i < words.size(); ++i) {
    if (is_word(words[i], "PREFIX")) {
      options.is_prefix = true;
    } else if (is_word(words[i], "PROGRESS")) {
      options.wants_progress = true;
    } else if (is_word(words[i], "AFTER") && i + 1 < words.size()) {
      options.after = words[++i];
    } else {
      return std::nullopt;
    }
  }
  return options;
}

// A read barrier comes first. So if any node knows a position that the client got from another
// node, this node knows it too.
void watch(ControlCall& call, Reply& now) {
  if (!call.may_wait()) return now.error("ERR RAM.WATCH is not allowed inside MULTI");
  const std::optional<Options> options = read_options(call.words.subspan(2));
  if (!options) {
    return now.error(kSyntaxError);
  }
  std::optional<Place> after;
  if (options->after) {
    after = Place::of(*options->after);
    if (!after) {
      return now.error(
          "ERR invalid watch position; use one from the reply to RAM.WATCH, or from an event");
    }
  }
  const Watched watched{std::string(call.table), std::string(call.words[1]), options->is_prefix};
  const bool wants_progress = options->wants_progress;
  Front* const front = &call.front();
  const uint64_t id = call.connection().client().id;
  const Finish finish = call.later();
  call.node().fence(call.barrier_options(), [=](const Status& fenced) {
    finish([=](Reply& reply) {
      if (!fenced.ok()) return reply.error(fenced);
      Connection& connection = *front->find(id);
      const Result<Place> begun = front->watchers().begin(
          connection, watched, after, wants_progress, front->server().memory()->cluster_limit());
      // In this order, because the node ends only the watches that exist when a slot leaves.
      if (front->options().shard.empty() || watched.is_prefix ||
          serves_slots(front->node().moment(), slots_of_key(watched.key))) {
        return begun.ok() ? reply.bulk(begun->text()) : write_watch_error(begun.status(), reply);
      }
      front->watchers().end(connection, watched);
      reply.error(kNotServedLine);
    });
  });
}

void changes(ControlCall& call, Reply& error) {
  constexpr int64_t kCenturyMs = int64_t{100} * 365 * 86'400'000;
  if (!call.may_wait()) return error.error("ERR RAM.CHANGES is not allowed inside MULTI");
  ChangesRequest request;
  Args args(call.words, error, 2);
  while (args.more()) {
    if (args.flag("PREFIX")) {
      request.is_prefix = true;
    } else if (args.option("AFTER")) {
      request.after = Place::of(args.next());
      args.require(request.after.has_value(),
                   "ERR invalid watch position; use one from a reply to RAM.CHANGES, or leave out "
                   "AFTER to start from now");
    } else if (args.option("COUNT")) {
      request.count =
          static_cast<size_t>(args.integer_in(1, INT64_MAX, "ERR COUNT must be positive"));
    } else if (args.option("BLOCK")) {
      const int64_t ms = args.integer("ERR timeout is not an integer or out of range");
      args.require(ms >= 0, "ERR timeout is negative");
      request.blocks_until = kNever;
      if (ms > 0 && ms < kCenturyMs) {
        request.blocks_until = call.front().clock().now() + std::chrono::milliseconds(ms);
      }
    } else {
      args.fail();
    }
  }
  if (args.finish()) start_changes_call(call, request);
}

void unwatch(ControlCall& call, Reply& reply) {
  Client& client = call.connection().client();
  if (call.words.size() == 1) {
    const size_t all = client.watches.size();
    call.front().watchers().forget(call.connection());
    return reply.integer(uint64_t{all});
  }
  const bool is_prefix = call.words.size() == 3 && is_word(call.words[2], "PREFIX");
  if (call.words.size() > 2 && !is_prefix) return reply.error(kSyntaxError);
  const Watched watched{std::string(client.next_table()), std::string(call.words[1]), is_prefix};
  reply.integer(uint64_t{call.front().watchers().end(call.connection(), watched) ? 1U : 0U});
}

AccessNeeds needs_of_watch(Words words) {
  return {.keys_are_prefixes = has_word(words.subspan(2), "PREFIX")};
}

const Command kRows[] = {
    row("ram.changes", "key [PREFIX] [AFTER position] [COUNT count] [BLOCK milliseconds]", -2,
        kReadonly | kAsksOthers | kBlocks, one_key(use::kRead),
        "O(n), n: changes since the position",
        "Returns the changes of a key after a position, in order, or starts from now. With PREFIX "
        "it covers all keys with that prefix. Each call may go to another node. A reply ends after "
        "COUNT changes (1,000) or about 1 MiB, even inside a transaction. BLOCK waits for a change "
        "(0: no limit). Changes and `GONE` are as in RAM.WATCH. Not allowed in MULTI or scripts.",
        "array: the position to pass next, and an array of changes, which may be empty before the "
        "timeout",
        changes, "0.6.0")
        .inspected_by(needs_of_watch),
    row("ram.unwatch", "[key [PREFIX]]", -1, kLoading | kStale | kListening | kUnqueued, "O(1)",
        "Ends the RAM.WATCH of a key or prefix, or all watches if none is given.",
        "integer: how many watches ended", unwatch, "0.2.0"),
    row("ram.watch", "key [PREFIX] [AFTER position] [PROGRESS]", -2,
        kReadonly | kAsksOthers | kListening, one_key(use::kRead),
        "O(1); with AFTER O(n), n: changes since then",
        "Sends the client every change of a key, once and in order. With PREFIX it covers all keys "
        "with that prefix. Each event is `ram.change`, the key as given here, and an array: "
        "position, cause, table, key, and the value if there is one. The cause is `put`, "
        "`erased`, `expired`, `evicted`, `owner-gone`, `edited` for a collection, or `cleared` for "
        "the whole table. A read on "
        "the same node after an event returns that value or a newer one. AFTER resumes after a "
        "position, on any node. If the position is too old (`--watch-history`) or from another "
        "cluster, the reply is `GONE`: watch without AFTER, and then read the current data. With "
        "PROGRESS the client also gets `ram.progress`, the key as given, and a newer position to "
        "resume from: about once a second while other keys change, and before `ram.end`. `ram.end` "
        "says why a watch has ended, and the connection is then closed.",
        "bulk: the position after which all changes are sent", watch, "0.2.0")
        .inspected_by(needs_of_watch),
};

}  // namespace watches_family
}  // namespace

std::span<const Command> watch_commands() {
  return watches_family::kRows;
}

}  // namespace ram::resp
