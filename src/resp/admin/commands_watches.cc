// RAM.WATCH and RAM.UNWATCH.
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/push/watchers.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace watches_family {

// False: there is something else among `options`.
bool read_options(Words options, bool& is_prefix, std::optional<std::string_view>& after) {
  for (size_t i = 0; i < options.size(); ++i) {
    if (is_word(options[i], "PREFIX")) {
      is_prefix = true;
    } else if (is_word(options[i], "AFTER") && i + 1 < options.size()) {
      after = options[++i];
    } else {
      return false;
    }
  }
  return true;
}

// First this node gets what is acknowledged by now: so a place that another one told is known here,
// if any node knows it.
bool watch(NodeCall& call, Finish finish, Reply& now) {
  Watched watched{std::string(call.table), std::string(call.words[1]), false};
  std::optional<std::string_view> word;
  if (!call.may_wait) {
    now.error("ERR a watch begins outside of MULTI");
    return false;
  }
  if (!read_options(call.words.subspan(2), watched.is_prefix, word)) {
    now.error(kSyntaxError);
    return false;
  }
  std::optional<Place> after;
  if (word) {
    after = Place::of(*word);
    if (!after) {
      now.error("ERR this is no place; a watch answers with one, and each change tells its own");
      return false;
    }
  }
  Front* const front = &call.front;
  const uint64_t id = call.connection.client().id;
  call.node.fence(call.read_options, [=](const Status& fenced) {
    finish([=](Reply& reply) {
      if (!fenced.ok()) return reply.error(fenced);
      front->watchers().begin(*front->connections().at(id), watched, after, reply);
    });
  });
  return true;
}

void unwatch(LocalCall& call, Reply& reply) {
  Client& client = call.connection.client();
  if (call.words.size() == 1) {
    const size_t all = client.watches.size();
    call.front.watchers().forget(call.connection);
    return reply.integer(uint64_t{all});
  }
  const bool is_prefix = call.words.size() == 3 && is_word(call.words[2], "PREFIX");
  if (call.words.size() > 2 && !is_prefix) return reply.error(kSyntaxError);
  const Watched watched{std::string(client.next_table()), std::string(call.words[1]), is_prefix};
  reply.integer(uint64_t{call.front.watchers().end(call.connection, watched) ? 1U : 0U});
}

const Command kRows[] = {
    row("ram.unwatch", "[key [PREFIX]]", -1, kLoading | kStale | kListening | kUnqueued, "O(1)",
        "Ends RAM.WATCH of that key, or of the keys that begin so; of all if none is named.",
        "integer: how many watches ended", unwatch, "0.2.0"),
    row("ram.watch", "key [PREFIX] [AFTER place]", -2, kReadonly | kAsksOthers | kListening,
        kOneKey, "O(1); with AFTER O(n), n: changes since then",
        "From now on the client is told each change of the key once, in order; with PREFIX, of all "
        "keys that begin so. What it is told: `ram.change`, the key as it was named here, and an "
        "array: place, cause (put, erased, expired, evicted, owner-gone, or cleared: all of the "
        "table), table, key, and the value, if it has one. Whoever is told reads that value from "
        "the same node, or a later one. AFTER goes on where another watch ended, at whichever "
        "node: after the place that was told last. If that is too long ago (--watch-history), or "
        "of another cluster, the answer is `GONE`: watch without AFTER, and then read what there "
        "is. `ram.end` says why a watch ends, and the connection is closed.",
        "bulk: the place after which all changes are told", watch, "0.2.0"),
};

}  // namespace watches_family
}  // namespace

std::span<const Command> watch_commands() {
  return watches_family::kRows;
}

}  // namespace ram::resp
